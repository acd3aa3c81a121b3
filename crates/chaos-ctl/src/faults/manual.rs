//! Translates manual commands into link and disk faults.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chaos_files::fault::FaultKind;
use chaos_net::{Cut, Link, Shape, partition};
use raft_console::units::DurationRange;
use tokio::time::Instant;

use super::FaultInjector;
use super::active::{ActiveFault, Undo};
use super::capabilities::Capabilities;
use super::commands::{Lines, describe_duration};
use super::disks::describe;
use super::links::{between, describe_links, links_cut_by, shape_of};
use super::manual_numbers::ManualNumbers;
use super::processes::with_roles;
use crate::NodeId;
use crate::control::{ControlCommand, Direction, DiskEffect, LinkEffect, Scope};
use crate::events::{HumanMicros, counted, monotonic_us};
use crate::exit::Failure;
use crate::observe::View;
use crate::plan::{self, Links, LinksOf, Scenario, Target};
use crate::record::{FaultRecord, names};
use crate::supervisor::Supervisor;

/// How long to collect evidence of a new fault before responding.
const EVIDENCE_WINDOW: Duration = Duration::from_millis(300);
/// How long a node may take to pick up new disk faults.
const ACTIVATION_TIMEOUT: Duration = Duration::from_secs(2);
/// The default restart delay after a disk error.
const DISK_ERROR_DOWNTIME: Duration = Duration::from_secs(1);

impl FaultInjector {
    /// Numbers manual faults separately from scenario faults. The scenario keeps exclusive control
    /// of the disks.
    pub(crate) fn share_with_scenario(&mut self, scenario: &Scenario) {
        self.manual.numbers = ManualNumbers::in_scenario(scenario);
        self.supervisor.journal().set_scenario_faults_max(self.manual.numbers.base());
    }

    /// Rejects a command that requires proxies or simulated disks if the cluster has none.
    pub(super) fn require_capabilities(&self, command: &ControlCommand) -> Result<(), Failure> {
        let Capabilities { nets, disks, .. } = &self.capabilities;
        let missing = match command {
            ControlCommand::Partition { .. } | ControlCommand::Link { .. } if nets.is_empty() => {
                "link proxies"
            }
            ControlCommand::PowerLoss { .. } | ControlCommand::Disk { .. }
                if disks.is_none() || self.manual.numbers.is_in_scenario() =>
            {
                "simulated disks that accept commands"
            }
            _ => return Ok(()),
        };
        let hint = if self.manual.numbers.is_in_scenario() {
            "a scenario has proxies only if it has link faults, and it controls its disks itself"
        } else {
            "start it with `chaos-ctl up --lab`"
        };
        Err(Failure::usage(format!("this cluster has no {missing}")).hint(hint))
    }

    pub(super) async fn partition(
        &mut self,
        cut: &str,
        one_way: Option<Direction>,
        refuse: bool,
        duration: Option<Duration>,
    ) -> Lines {
        let nodes = self.member_numbers();
        let named_shape = match cut {
            "halves" => Some(("halves", plan::Shape::Halves)),
            "ring" => Some(("a ring", plan::Shape::Ring)),
            _ => None,
        };
        let has_groups = cut.contains('/');
        if one_way.is_some() && (has_groups || named_shape.is_some()) {
            let message = named_shape.map_or("groups", |(message, _)| message);
            return Err(Failure::usage(format!("--one-way requires a single node, not {message}")));
        }
        let (links, description) = if has_groups {
            let groups = partition::groups(&cut.replace('n', ""), &nodes)
                .map_err(|error| Failure::usage(format!("`{cut}`: {error}")))?;
            between(&nodes, &groups)
        } else if let Some((_, shape)) = named_shape {
            links_cut_by(shape, &nodes, 0, rand::random())
        } else {
            let usage = "use groups such as 1,2/3,4,5, or leader, follower, n1, ring or halves";
            let target: Target = cut.parse().map_err(|_other: String| {
                Failure::usage(format!("`{cut}` is not a partition: {usage}"))
            })?;
            let (_, chosen) = self.select(&target, Supervisor::is_running).await?;
            let id = match chosen.first() {
                Some(id) if chosen.len() == 1 => id,
                _ => {
                    return Err(Failure::usage(format!("`{cut}` is not a single node: {usage}")));
                }
            };
            let shape = match one_way {
                None => plan::Shape::Isolate,
                Some(Direction::In) => plan::Shape::OneWayIn,
                Some(Direction::Out) => plan::Shape::OneWayOut,
            };
            links_cut_by(shape, &nodes, id.0, 0)
        };
        if links.is_empty() {
            let count = nodes.len();
            return Err(Failure::usage(format!(
                "`{cut}` does not cut any link between the {count} nodes"
            )));
        }
        let (shape, suffix) =
            if refuse { (Shape::refuse(), ", connections refused") } else { (Shape::hang(), "") };
        self.inject_manual_link_fault(
            FaultKind::Partition,
            format!("{description}{suffix}"),
            links,
            shape,
            duration,
        )
        .await
    }

    pub(super) async fn handle_link(
        &mut self,
        links: &str,
        effect: &LinkEffect,
        duration: Option<Duration>,
    ) -> Lines {
        let (shape, description) = shape_and_description(effect)?;
        let nodes = self.member_numbers();
        let links = match links {
            "leader" | "follower" | "any" => {
                let target = links.parse().map_err(Failure::usage)?;
                let (_, chosen) = self.select(&target, Supervisor::is_running).await?;
                chosen.iter().flat_map(|id| partition::isolate(&nodes, id.0)).collect()
            }
            named => parse_links(named, &nodes).map_err(Failure::usage)?,
        };
        let names: Vec<String> =
            links.iter().map(|link| format!("{}>{}", link.from, link.to)).collect();
        let message = format!("links {} {description}", names.join(" "));
        self.inject_manual_link_fault(FaultKind::Link, message, links, shape, duration).await
    }

    async fn inject_manual_link_fault(
        &mut self,
        kind: FaultKind,
        description: String,
        links: BTreeSet<Link>,
        shape: Shape,
        duration: Option<Duration>,
    ) -> Lines {
        let count = links.len();
        let affected = links.iter().flat_map(|link| [link.from, link.to]).map(NodeId).collect();
        let record = self.create_record(kind, affected, &description, duration);
        let shapes: BTreeMap<Link, Shape> = links.into_iter().map(|link| (link, shape)).collect();
        let undo = self.shape_links(shapes).await?;
        let extent =
            format!("this affects {}, counting each direction separately", counted(count, "link"));
        self.activate(record, undo, duration, extent).await
    }

    /// Creates the record for a manual fault.
    fn create_record(
        &mut self,
        kind: FaultKind,
        nodes: BTreeSet<NodeId>,
        description: &str,
        duration: Option<Duration>,
    ) -> FaultRecord {
        let number = self.manual.numbers.take_next();
        let mut record = FaultRecord::new(Some(number), kind, nodes);
        description.clone_into(&mut record.title);
        record.length = describe_duration(duration, "heal");
        self.announce(&record);
        record
    }

    /// Marks a manual fault as active. The response contains the evidence collected so far.
    async fn activate(
        &mut self,
        record: FaultRecord,
        undo: Undo,
        duration: Option<Duration>,
        extent: String,
    ) -> Lines {
        let mut interim = record.clone();
        let active = ActiveFault::manual(record, duration, undo);
        self.list.add_active(active);
        let timeout = EVIDENCE_WINDOW.min(duration.unwrap_or(EVIDENCE_WINDOW));
        self.supervisor.wait_until(timeout, |_| false).await?;
        match self.list.active().last().map(|active| &active.undo) {
            Some(Undo::Links(links)) => self.measure_links(&mut interim, links),
            Some(Undo::Disks(disks)) => self.measure_disks(&mut interim, disks),
            _ => (),
        }
        interim.conclude("no evidence of an effect");
        let after = HumanMicros(monotonic_us().saturating_sub(interim.at_us));
        Ok(vec![
            format!("{}: {}", interim.name(), interim.description()),
            extent,
            format!("measured in the first {after}: {}", interim.evidence_text()),
        ])
    }

    pub(super) async fn handle_disk(
        &mut self,
        nodes: BTreeSet<NodeId>,
        effect: &DiskEffect,
        duration: Option<Duration>,
        view: &View,
    ) -> Lines {
        // After a disk error, the node exits and is restarted. Later fsyncs succeed.
        let downtime = duration.unwrap_or(DISK_ERROR_DOWNTIME);
        let (kind, duration) = match effect {
            DiskEffect::SlowFsync(_) => (FaultKind::SlowDisk, duration),
            DiskEffect::Full => (FaultKind::DiskFull, duration),
            DiskEffect::IoError => (FaultKind::DiskError, Some(downtime.max(EVIDENCE_WINDOW))),
        };
        let description = describe(effect, &with_roles(&nodes, view));
        let all = nodes.clone();
        let record = self.create_record(kind, nodes, &description, duration);
        let faults = self.apply_disk_fault(&record.nodes, effect.clone(), downtime)?;
        let deadline = Instant::now() + ACTIVATION_TIMEOUT;
        while self.reached(&faults) != all && Instant::now() < deadline {
            self.supervisor.wait_until(Duration::from_millis(10), |_| false).await?;
        }
        let reached = self.reached(&faults);
        let pending: BTreeSet<NodeId> = all.difference(&reached).copied().collect();
        let extent = match (reached.is_empty(), pending.is_empty()) {
            (_, true) => format!("active on {}", names(&reached)),
            (true, false) => format!("not yet active on {}", names(&pending)),
            (false, false) => {
                format!("active on {}, not yet on {}", names(&reached), names(&pending))
            }
        };
        self.activate(record, Undo::Disks(faults), duration, extent).await
    }

    /// Heals manual faults.
    pub(super) async fn heal(&mut self, scope: Scope) -> Lines {
        let mut lines = Vec::new();
        let affected = |active: &ActiveFault| {
            !active.is_from_scenario
                && (scope != Scope::Links || matches!(active.undo, Undo::Links(_)))
        };
        while let Some(index) = self.list.active().iter().position(affected) {
            let active = self.list.remove(index);
            lines.extend(self.end(active).await?);
        }
        if scope == Scope::All {
            for id in self.supervisor.members() {
                if self.supervisor.is_down(id) {
                    lines.push(self.start_node(id).await?);
                }
            }
        }
        if lines.is_empty() {
            lines.push("there are no faults to heal".to_owned());
        }
        Ok(lines)
    }
}

/// The link shape for `effect`, and its description.
fn shape_and_description(effect: &LinkEffect) -> Result<(Shape, String), Failure> {
    let LinkEffect { delay, jitter, loss, rate, hang, reset } = effect.clone();
    if effect == &LinkEffect::default() {
        return Err(Failure::usage("choose a fault: --delay, --loss, --rate, --hang or --reset"));
    }
    if jitter.is_some() && delay.is_none() {
        return Err(Failure::usage("--jitter requires --delay"));
    }
    if rate.is_some_and(|rate| rate.0 < 1024) {
        let description = "a rate below 1KiB lets nothing through; --hang cuts the link";
        return Err(Failure::usage(description));
    }
    let delay = delay.and_then(|delay| {
        DurationRange::new(delay.0, delay.0 + jitter.map_or(Duration::ZERO, |jitter| jitter.0))
    });
    let links = Links {
        links: LinksOf::All,
        target: Target::All.into(),
        delay,
        loss,
        rate,
        reset,
        stall: None,
        hold: None,
        lag: None,
        duration: DurationRange::default(),
    };
    let cut = if hang { Cut::Hang } else { Cut::None };
    let parts = [if hang { "cut".to_owned() } else { String::new() }, describe_links(&links)];
    let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
    Ok((Shape { cut, ..shape_of(&links) }, parts.join(", ")))
}

/// Parses links: `1>2` or `1:2` for one direction, `1-2` for both directions, `all` for all links.
fn parse_links(text: &str, nodes: &BTreeSet<u64>) -> Result<BTreeSet<Link>, String> {
    if text == "all" {
        return Ok(partition::all(nodes));
    }
    let invalid = || {
        format!(
            "`{text}` is not a link: use '1>2' (in quotes, because of the shell), 1:2, 1-2 for \
             both directions, leader or all"
        )
    };
    let node = |name: &str| {
        let digits = name.trim();
        let digits = digits.strip_prefix('n').unwrap_or(digits);
        digits.parse::<u64>().map_err(|_no_number| invalid())
    };
    let (from, to) = text.split_once(['>', ':', '-']).ok_or_else(invalid)?;
    let from = node(from)?;
    let to = node(to)?;
    if let Some(unknown) = [from, to].into_iter().find(|id| !nodes.contains(id)) {
        return Err(format!("there is no node n{unknown}"));
    }
    if from == to {
        return Err(format!("n{from} has no link to itself"));
    }
    let both = text.contains('-').then(|| Link::new(to, from));
    Ok([Link::new(from, to)].into_iter().chain(both).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_names_valid_and_invalid() {
        let nodes: BTreeSet<u64> = (1..=3).collect();
        let link = |from, to| Link::new(from, to);
        assert_eq!(parse_links("1>2", &nodes), Ok([link(1, 2)].into()));
        assert_eq!(parse_links("n1:n2", &nodes), Ok([link(1, 2)].into()));
        assert_eq!(parse_links("2-3", &nodes), Ok([link(2, 3), link(3, 2)].into()));
        assert_eq!(parse_links("all", &nodes).unwrap().len(), 6);
        // The shell turns an unquoted 1>2 into this.
        let lost = parse_links("1", &nodes).unwrap_err();
        assert!(lost.contains("in quotes"), "{lost}");
        assert_eq!(parse_links("1>4", &nodes).unwrap_err(), "there is no node n4");
        assert_eq!(parse_links("1>1", &nodes).unwrap_err(), "n1 has no link to itself");
        assert!(parse_links("one>two", &nodes).is_err());
    }

    #[test]
    fn link_effect_options_are_checked() {
        let effect = LinkEffect { jitter: Some("3ms".parse().unwrap()), ..LinkEffect::default() };
        assert!(
            shape_and_description(&LinkEffect::default()).unwrap_err().error.contains("--delay")
        );
        assert!(shape_and_description(&effect).unwrap_err().error.contains("requires --delay"));
        let narrow = LinkEffect { rate: Some("100B".parse().unwrap()), ..LinkEffect::default() };
        assert!(shape_and_description(&narrow).unwrap_err().error.contains("below 1KiB"));
    }
}
