//! Planned faults, and their properties. `spec.rs` lists the types.

use std::time::Duration;

use chaos_files::fault::FaultKind;
use raft_console::units::DurationRange;

use super::spec::{self, LossMode, MembershipChange, with_fault_types};
use super::target::{TargetSelector, down_max};

/// The properties that all faults of one type share.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FaultType {
    /// The key in scenario files.
    pub(crate) name: &'static str,
    /// The effect, in a few words.
    pub(crate) summary: &'static str,
    /// The command that injects the fault manually. Empty if only a scenario can inject it.
    pub(crate) command: &'static str,
    pub(crate) needs: Requirement,
    /// Whether the targeted nodes may be unavailable while the fault is active.
    takes_down: bool,
    /// Why only `raft-server` supports the fault. `None` if other servers do too.
    raft_only: Option<&'static str>,
}

impl FaultType {
    pub(super) const DEFAULT: Self = Self {
        name: "",
        summary: "",
        command: "",
        needs: Requirement::None,
        takes_down: false,
        raft_only: None,
    };

    /// The types that need no definition in a system file, in listing order.
    pub(crate) fn built_in() -> impl Iterator<Item = Self> {
        FAULT_TYPES.iter().copied().filter(|fault| fault.name != "custom")
    }
}

/// The requirement of a fault, returned by [`Fault::needs`]. It must be met before the nodes start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Requirement {
    /// Proxies on the links.
    Net,
    /// Simulated disks.
    Disk,
    /// The libfaketime library.
    Clock,
    /// Log output through a pipe that the supervisor can block.
    Log,
    /// No requirement.
    None,
}

/// Defines [`Fault`] and its accessors from the table of fault types.
macro_rules! define_faults {
    ($(
        $(#[$attribute:meta])*
        $key:ident: $variant:ident($spec:ident { $($parameter:ident: $field:ident),* }) {
            $($property:ident: $value:expr,)*
        }
    )*) => {
        /// A fault.
        #[derive(Clone, Debug, PartialEq)]
        #[cfg_attr(test, derive(schemars::JsonSchema))]
        #[cfg_attr(test, schemars(rename_all = "snake_case"))]
        pub(crate) enum Fault {
            $($(#[$attribute])* $variant(spec::$spec),)*
        }

        #[expect(clippy::needless_update, reason = "a row may set every property")]
        const FAULT_TYPES: &[FaultType] = &[
            $(FaultType { name: stringify!($key), $($property: $value,)* ..FaultType::DEFAULT },)*
        ];

        impl Fault {
            fn fault_type(&self) -> &'static FaultType {
                let name = match self {
                    $(Self::$variant(_) => stringify!($key),)*
                };
                FAULT_TYPES.iter().find(|fault| fault.name == name).expect("both have every row")
            }

            fn parameters(&self) -> Parameters<&TargetSelector, &DurationRange> {
                let mut parameters = Parameters { target: None, duration: None };
                match self {
                    $(Self::$variant(spec) => {
                        $(parameters.$parameter = (&spec.$field).into();)*
                    })*
                }
                parameters
            }

            fn parameters_mut(&mut self) -> Parameters<&mut TargetSelector, &mut DurationRange> {
                let mut parameters = Parameters { target: None, duration: None };
                match self {
                    $(Self::$variant(spec) => {
                        $(parameters.$parameter = (&mut spec.$field).into();)*
                    })*
                }
                parameters
            }
        }
    };
}

with_fault_types!(define_faults);

/// A fault's target, and its duration or downtime, where applicable.
struct Parameters<T, D> {
    target: Option<T>,
    duration: Option<D>,
}

impl Fault {
    /// The fault type. Each custom fault is a type of its own.
    pub(crate) fn kind(&self) -> FaultKind {
        match self {
            Self::Custom(custom) => FaultKind::named(&custom.name),
            _ => FaultKind::named(self.fault_type().name),
        }
    }

    /// The target. `None` if the fault does not target a specific node.
    pub(crate) fn target(&self) -> Option<&TargetSelector> {
        self.parameters().target
    }

    /// The same fault with another target.
    pub(crate) fn with_target(mut self, selector: TargetSelector) -> Self {
        if let Some(target) = self.parameters_mut().target {
            *target = selector;
        }
        self
    }

    /// The duration of the fault or the downtime of its node. `None` if the fault has no duration.
    pub(crate) fn duration(&self) -> Option<DurationRange> {
        self.parameters().duration.copied()
    }

    /// The same fault with exactly this duration.
    pub(crate) fn with_duration(mut self, time: Duration) -> Self {
        if let Some(duration) = self.parameters_mut().duration {
            *duration = DurationRange::exactly(time);
        }
        self
    }

    /// What must be set up before this fault can be injected.
    pub(crate) fn needs(&self) -> Requirement {
        self.fault_type().needs
    }

    /// Whether the targeted nodes may be unavailable while the fault is active.
    pub(crate) fn takes_down(&self) -> bool {
        match self {
            Self::BitFlip(flip) => !flip.running,
            Self::Custom(custom) => custom.definition.stopped || custom.definition.may_exit,
            _ => self.fault_type().takes_down,
        }
    }

    /// Why only `raft-server` supports this fault. `None` if other servers do too.
    pub(crate) fn needs_raft_server(&self) -> Option<&'static str> {
        if self.needs_repair() {
            return Some("only raft-server reports the repair of a file");
        }
        self.fault_type().raft_only
    }

    /// Whether the fault corrupts a file that the running node must repair.
    pub(crate) fn needs_repair(&self) -> bool {
        matches!(self, Self::BitFlip(flip) if flip.running)
    }

    /// Whether the fault's nodes must recover their data from the other members.
    pub(crate) fn destroys_data(&self, members: usize) -> bool {
        match self {
            Self::Custom(custom) => custom.definition.destroys_data,
            // A node may discard a damaged file, but only if other nodes can replace it.
            Self::BitFlip(flip) => !flip.running && down_max(members) > 0,
            Self::DataLoss(_) => true,
            _ => false,
        }
    }

    /// Whether the fault reverts its nodes to an earlier state.
    pub(crate) fn reverts(&self) -> bool {
        matches!(self, Self::DataLoss(loss) if loss.mode != LossMode::Wipe)
    }

    /// The membership change that the fault requests, if any.
    pub(crate) fn membership_change(&self) -> Option<MembershipChange> {
        match self {
            Self::Membership(membership) => Some(membership.change),
            _ => None,
        }
    }

    /// Validates the fault's parameters.
    pub(crate) fn check(&self) -> Result<(), String> {
        if let Some(selector) = self.target() {
            selector.check()?;
        }
        match self {
            Self::Link(links)
                if links.delay.is_none()
                    && links.loss.is_none()
                    && links.rate.is_none()
                    && links.reset.is_none()
                    && links.stall.is_none()
                    && links.hold.is_none()
                    && links.lag.is_none() =>
            {
                Err("a link fault needs delay, loss, rate, reset, stall, hold or lag".to_owned())
            }
            Self::Link(links) if links.rate.is_some_and(|rate| rate.0 < 1024) => {
                Err("a rate below 1k lets nothing through; cut the link instead".to_owned())
            }
            Self::Link(links)
                if links.hold.is_some_and(|hold| hold.max() < Duration::from_millis(1)) =>
            {
                Err("a hold below 1ms has no effect".to_owned())
            }
            Self::Clock(clock) if clock.jump_s.is_none() && clock.rate_percent.is_none() => {
                Err("a clock fault needs jump_s or rate_percent".to_owned())
            }
            _ => Ok(()),
        }
    }
}
