//! The simulated event loop: passes inputs to the driver, checks each turn, and executes its
//! effects.

use raft_core::{Event as CoreEvent, Extension, ExtensionBody, Index, Instant, NodeId};
use raft_replica::driver::Effects;
use raft_replica::{Answer, EntryInspection, Turn};

use super::process::{Facts, Input, LogBeforeTurn};
use super::requests::client_responses;
use super::{End, Host, memory};
use crate::agenda::{Arrival, Env, Event};
use crate::client::Ask;
use crate::invariants::{View, Violation};
use crate::machine::SimStore;
use crate::sometimes::Mark;

impl Host {
    /// Delivers an input to the process. Without a process, the input is lost.
    pub fn arrive(&mut self, env: &mut Env, arrival: Arrival) {
        if self.process.is_none() {
            return;
        }
        if let Arrival::Ask(token, Ask::Read(_)) = &arrival {
            env.witness.on_read(*token);
        }
        if let Arrival::Ask(token, _) = &arrival {
            env.witness.pending.asked(*token, self.id, self.life);
        }
        self.push_input(env, Input::Arrival(arrival));
    }

    /// Delivers part of a message from another machine.
    pub(crate) fn receive_partial(&mut self, env: &mut Env, from: NodeId) {
        self.push_input(env, Input::Partial(from));
    }

    pub(crate) fn receive_extension(&mut self, env: &mut Env, extension: Extension) {
        self.push_input(env, Input::Extension(extension));
    }

    pub(super) fn push_input(&mut self, env: &mut Env, input: Input) {
        let Some(process) = &mut self.process else { return };
        process.inbox.push_back(input);
        // Inputs that arrive close together are batched into one turn.
        let batch_delay = self.latency_rng.within((0, 60));
        self.schedule_wake(env, env.now_us + batch_delay);
    }

    pub(super) fn schedule_wake(&mut self, env: &mut Env, at_us: u64) {
        let at_us = at_us.max(self.paused_until).max(env.now_us);
        if self.wake_at.is_none_or(|planned| at_us < planned) {
            self.wake_at = Some(at_us);
            env.at(at_us, Event::Wake(self.at, self.life));
        }
    }

    /// Processes the pending inputs, in as many turns as the driver needs.
    pub fn wake(&mut self, env: &mut Env) -> Result<(), Violation> {
        if self.wake_at != Some(env.now_us) {
            return Ok(()); // Superseded by an earlier turn.
        }
        self.wake_at = None;
        if env.now_us < self.paused_until {
            self.schedule_wake(env, self.paused_until);
            return Ok(());
        }

        let now = self.clock.local(env.now_us);
        let wall_ms = self.clock.wall_ms + env.now_us / 1_000;
        let Some(process) = &mut self.process else { return Ok(()) };
        let has_late_reads = self.paused_as_leader_in.take().is_some() && process.has_reads();
        env.witness.sometimes.add(Mark::ReadsAfterPause, u64::from(has_late_reads));
        process.driver.set_memory_limits(memory::limits(env, self.quota_max, self.disk_share));
        process.wal.limit_segments(self.disk_share.wal);
        if env.scenario.has_memory_peaks {
            process.memory.draw_peak(env);
        }

        process.update_consulted(self.listed_nodes.as_ref(), env.witness.ledger.membership());
        let mut before = process.before();
        let mut facts = process.facts(now, wall_ms, &env.scenario);
        process.drain_inbox(now, &facts, &env.scenario);
        let driver = loop {
            self.turn(env, now, &before, &facts)?;
            let Some(process) = &mut self.process else { return Ok(()) };
            before = process.before();
            facts = process.facts(now, wall_ms, &env.scenario);
            if !process.driver.resume(now, &facts) {
                break &mut process.driver;
            }
        };
        // Simulated clients have no connections to close.
        driver.clients_drained();
        if driver.is_stopped(now) {
            return self.shut_down(env);
        }
        let deadline = driver.next_deadline(now);
        if deadline != Instant(u64::MAX) {
            self.schedule_wake(env, self.clock.global(deadline));
        }
        Ok(())
    }

    fn turn(
        &mut self,
        env: &mut Env,
        now: Instant,
        before: &LogBeforeTurn,
        facts: &Facts,
    ) -> Result<(), Violation> {
        let Some(process) = &mut self.process else { return Ok(()) };
        process.driver.step(now, facts);
        let Effects { rejected, turn, disk_events, memory, readmitted, .. } =
            process.driver.take(now, facts);
        if let Some(halt) = process.replica().halt() {
            let description = format!("{} halts: {halt}", self.id);
            return self.halt(env, description);
        }
        env.witness.sometimes.add(Mark::Readmitted, u64::from(readmitted.is_some()));
        process.memory.record_turn(now, &memory);
        for event in disk_events {
            env.witness.trace.note(env.now_us, format_args!("{} {event:?}", self.id));
        }
        self.check_repairs(env, &turn.repair_events)?;
        self.check_backpressure(before, &turn)?;
        self.check_turn(env, before.checked, &turn)?;

        let Turn { send, extensions, persist, answers, snapshots, events, repair_events: _ } = turn;
        self.record_events(env, before, &events)?;
        env.send(self.sender(), send)?;
        for extension in extensions {
            let sometimes = &mut env.witness.sometimes;
            let is_report = matches!(extension.body, ExtensionBody::Report(..));
            sometimes.add(Mark::StateReported, u64::from(is_report));
            env.network.send_extension(env.now_us, self.sender(), extension, sometimes);
        }
        self.queue_work(env, persist, snapshots);
        self.send_responses(env, client_responses(rejected, answers)?)
    }

    /// Terminates the process, as a server does. A halt is a violation wherever Raft's guarantees
    /// apply.
    fn halt(&mut self, env: &mut Env, description: String) -> Result<(), Violation> {
        if !env.witness.is_blind() {
            return Err(Violation::named("healthy nodes never halt")(description));
        }
        env.witness.sometimes.hit(Mark::Halted);
        env.witness.trace.note(env.now_us, format_args!("{description}"));
        self.end(env, End::Kill);
        Ok(())
    }

    /// Checks that a node without free memory appends no command, as a leader or as a follower.
    fn check_backpressure(
        &self,
        before: &LogBeforeTurn,
        turn: &Turn<SimStore>,
    ) -> Result<(), Violation> {
        let mut entries = turn.persist.iter().flat_map(|persist| &persist.entries);
        if before.capacity == 0
            && let Some(entry) = entries.find(|entry| EntryInspection::is_command(entry))
        {
            let description = format!("{} appended {} without free memory", self.id, entry.id);
            return Err(Violation::named("the log stays within its memory")(description));
        }
        Ok(())
    }

    /// Checks the invariants after a turn. `checked` is the last index at which the replica had
    /// compared its state before the turn.
    fn check_turn(
        &mut self,
        env: &mut Env,
        checked: Index,
        turn: &Turn<SimStore>,
    ) -> Result<(), Violation> {
        let Some(process) = &mut self.process else { return Ok(()) };
        let replica = process.driver.replica();
        self.committed = replica.durable_commit();
        let data = replica.memory_use().state;
        let quota = memory::limits(env, self.quota_max, self.disk_share).quota;
        if quota < data {
            let description = format!("{} has {data} bytes of data, more than {quota}", self.id);
            return Err(Violation::named("the data stays within its quota")(description));
        }
        process.log_length.on_turn(replica, &turn.snapshots, env.scenario.snapshot_entries())?;
        env.witness.sometimes.add(Mark::StatesCompared, u64::from(checked < replica.checked()));
        let view = View { id: self.id, life: self.life, replica };
        env.witness.on_turn(&view)?;
        let changes_membership =
            |event: &CoreEvent| matches!(event, CoreEvent::MembershipChanged { .. });
        if turn.events.iter().any(changes_membership) {
            env.witness.on_membership(&view)?;
        }
        Ok(())
    }

    fn send_responses(&mut self, env: &mut Env, answers: Vec<Answer>) -> Result<(), Violation> {
        for answer in answers {
            env.witness.on_answer(self.id, &answer)?;
            self.record_response(env, answer.token, &answer.outcome);
            let delay = self.latency_rng.within(env.scenario.delay_us);
            env.after(delay, Event::Answer(self.party, answer.token, answer.outcome));
        }
        Ok(())
    }
}
