//! The simulated world: nodes, network and clients on a shared virtual clock, and the
//! discrete-event loop that drives them.

mod arrivals;
mod corruption;
mod drills;
mod empty_founders;
mod faults;
mod forced_recovery;
mod lasting_conditions;
mod operator;
mod preferred_leader;
mod readiness;
mod recovery;
mod restores;
mod state_loss;
mod streams;
mod with_applications;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use lin_check::{History, OpId};
use raft_core::{NodeId, Token};
use raft_replica::Outcome;

use crate::agenda::{Arrival, Env, Event, Party};
use crate::applications::{Applications, Origin};
use crate::client::{Ask, Client, Move, Surroundings};
use crate::host::Host;
use crate::invariants::{Violation, Witness};
use crate::message_line::MessageLine;
use crate::plan::{Plan, Planned, Recovery};
use crate::rng::Rng;
use crate::trace::Trace;
use operator::Operator;
use streams::Streams;

/// The sender of a request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Requester {
    /// A client's index, and its step counter when it sent the request.
    Client(usize, u64),
    Operator,
    /// The operator, requesting an upgrade.
    Upgrader,
    /// An application, or a node acting on its behalf.
    Application(Origin),
    /// A drill, or the availability check under sustained WAN latency or slow disks.
    Probe,
}

/// The simulated world for one seed.
pub struct World {
    pub(crate) env: Env,
    pub(crate) hosts: BTreeMap<NodeId, Host>,
    pub(crate) history: History,
    /// The operation to which each command belongs.
    pub(crate) commands: BTreeMap<Bytes, OpId>,
    /// Operations acknowledged by a cluster that then lost its quorum. They may have been lost with
    /// it.
    in_doubt: BTreeSet<OpId>,
    clients: Vec<Client>,
    applications: Option<Applications>,
    operator: Operator,
    /// Each machine's inbound streams.
    streams: BTreeMap<NodeId, Streams>,
    /// The command in each pending request.
    pending_commands: BTreeMap<Token, Bytes>,
    /// The sender of each pending request.
    tokens: BTreeMap<Token, Requester>,
    tokens_issued: u64,
    /// The probe responses, with their arrival times.
    probe_responses: BTreeMap<Token, (u64, Outcome)>,
    /// The machines whose disks the operator replaces as soon as all nodes are ready.
    due_replacements: VecDeque<NodeId>,
    acts: Vec<Planned>,
    recovery: Recovery,
    /// Randomness for request latency and loss, for each client and for the operator (`None`).
    request_rngs: BTreeMap<Option<usize>, Rng>,
    /// The number of network-wide heals.
    heal_count: u64,
    /// The number of events so far.
    event_count: u64,
    /// Whether clients may start new operations.
    open: bool,
}

/// The maximum number of events in a run. It is a hundred times the usual number.
const EVENTS_MAX: u64 = 3_000_000;

impl World {
    /// Creates the initial world, and schedules a start for every machine.
    pub fn new(plan: Plan, trace: Trace) -> Self {
        Self::starting_at(0, plan, trace)
    }

    fn starting_at(now_us: u64, plan: Plan, trace: Trace) -> Self {
        let Plan { scenario, acts, recovery } = plan;
        let witness = Witness::new(&scenario, trace);
        let mut env = Env::new(scenario, witness);
        env.now_us = now_us;
        let scenario = env.scenario.clone();
        let hosts = scenario.ids().into_iter().map(|id| (id, Host::new(&scenario, id))).collect();
        for id in scenario.ids() {
            let mut rng = Rng::stream(scenario.seed, &format!("start {id}"));
            env.after(rng.between(0, 200_000), Event::Start(id));
        }
        let clients: Vec<Client> =
            scenario.clients.iter().map(|&number| Client::new(&scenario, number)).collect();
        for position in 0..clients.len() {
            env.after(scenario.think_us, Event::Client(position, 0));
        }
        for (position, planned) in acts.iter().enumerate() {
            env.after(planned.at.0, Event::Act(position));
        }
        env.after(scenario.habits.gap_us, Event::Upkeep);

        let numbers = scenario.clients.iter().enumerate();
        let mut request_rngs: BTreeMap<_, _> = numbers
            .map(|(client, number)| {
                (Some(client), Rng::stream(scenario.seed, &format!("road {number}")))
            })
            .collect();
        request_rngs.insert(None, Rng::stream(scenario.seed, "road of the operator"));
        Self {
            applications: Applications::new(&env),
            env,
            hosts,
            history: History::new(),
            commands: BTreeMap::new(),
            in_doubt: BTreeSet::new(),
            streams: BTreeMap::new(),
            pending_commands: BTreeMap::new(),
            clients,
            operator: Operator::new(scenario.seed),
            tokens: BTreeMap::new(),
            tokens_issued: 0,
            probe_responses: BTreeMap::new(),
            due_replacements: VecDeque::new(),
            acts,
            recovery,
            request_rngs,
            heal_count: 0,
            event_count: 0,
            open: true,
        }
    }

    /// Runs the plan: first the faults, then the recovery.
    pub fn run(&mut self) -> Result<(), Violation> {
        let deadline_us = self.env.scenario.faults_us;
        self.run_until(deadline_us, |_| false)?;
        self.recover()
    }

    /// Executes events until the deadline, or until `is_done` is true. Returns whether `is_done`
    /// became true.
    fn run_until(
        &mut self,
        deadline_us: u64,
        is_done: impl Fn(&Self) -> bool,
    ) -> Result<bool, Violation> {
        while !is_done(self) {
            let partial_us = self.env.network.partial_due_us();
            let applications_us = self.applications.as_ref().and_then(Applications::due_us);
            let extension_us = self.env.network.extension_due_us();
            let due_us = [partial_us, applications_us, extension_us].into_iter().flatten().min();
            let due_us = due_us.filter(|&due_us| due_us <= deadline_us);
            if let Some(event) = self.env.next(due_us.unwrap_or(deadline_us)) {
                self.handle_event(event)?;
            } else {
                self.env.now_us = self.env.now_us.max(due_us.unwrap_or(deadline_us));
                if due_us.is_none() {
                    return Ok(false);
                }
                if due_us == applications_us {
                    self.step_applications();
                } else if due_us == extension_us {
                    self.deliver_extensions();
                } else if let Some((from, to)) = self.env.network.pop_partial() {
                    self.on_host(to, |host, env| host.receive_partial(env, from));
                }
            }
            self.event_count += 1;
            if self.event_count > EVENTS_MAX {
                let description = format!("the run did not terminate within {EVENTS_MAX} events");
                return Err(Violation::named("every run ends")(description));
            }
        }
        Ok(true)
    }

    fn handle_event(&mut self, event: Event) -> Result<(), Violation> {
        match event {
            Event::Arrive(to, arrival) => {
                self.arrive(to, arrival);
                Ok(())
            }
            Event::Complete(id, life, arrival) => self.on_process(id, life, |host, env| {
                host.arrive(env, arrival);
                Ok(())
            }),
            Event::Wake(id, life) => {
                self.on_process(id, life, Host::wake)?;
                self.check_ready_cluster()?;
                self.notify_applications(id)?;
                self.replace_disk_if_ready();
                Ok(())
            }
            Event::Write(id, life) => self.on_process(id, life, Host::write),
            Event::Snapshot(id, life) => self.on_process(id, life, Host::snapshot),
            Event::Prepare(id, life) => self.on_process(id, life, Host::prepare),
            Event::LookForSpace(id, life, since) => {
                self.on_process(id, life, |host, env| host.look_for_space(env, since))
            }
            Event::Deliver(to, by, message) => {
                if self.accepts_from(to, by, message.from, message.incarnation) {
                    self.arrive(to, Arrival::Message(message));
                }
                Ok(())
            }
            Event::Start(at) => self.try_on_host(at, Host::start),
            Event::EndCopy(at) => {
                self.remove_copy(at);
                Ok(())
            }
            Event::Answer(party, token, outcome) => self.route_response(party, token, outcome),
            Event::Client(client, step) => {
                if self.clients[client].step == step {
                    let (clients, mut context) = self.client_context();
                    let next = clients[client].on_timer(&mut context);
                    self.execute(client, next);
                }
                Ok(())
            }
            Event::Upkeep => {
                self.env.after(self.env.scenario.habits.gap_us, Event::Upkeep);
                self.attend_to_corrupt_disks();
                self.scrub()
            }
            Event::Act(position) => match self.acts.get(position) {
                Some(planned) if self.env.faulty => self.act(planned.act.clone()),
                _ => Ok(()),
            },
            Event::Mend(heal_count, links) => {
                if heal_count == self.heal_count {
                    self.env.network.mend(&links);
                    self.env
                        .witness
                        .trace
                        .note(self.env.now_us, format_args!("all links are repaired"));
                }
                Ok(())
            }
            Event::Free(id) => {
                self.on_host(id, |host, _env| host.disk().limit(None));
                Ok(())
            }
            Event::Hasten(id) => {
                self.on_host(id, |host, _env| host.slow_down(1));
                Ok(())
            }
        }
    }

    /// Routes a response to the requester.
    fn route_response(
        &mut self,
        party: Party,
        token: Token,
        outcome: Outcome,
    ) -> Result<(), Violation> {
        match self.tokens.remove(&token) {
            None => Ok(()),
            Some(Requester::Operator) if party == Party::Former => Ok(()),
            Some(Requester::Operator) => self.on_outcome(token, &outcome),
            Some(Requester::Upgrader) => {
                self.on_upgrade(&outcome);
                Ok(())
            }
            Some(Requester::Application(origin)) => {
                self.check_reply(token, &outcome)?;
                if let Some(applications) = &mut self.applications {
                    applications.on_response(&mut self.env, origin, outcome);
                }
                Ok(())
            }
            Some(Requester::Probe) => {
                self.probe_responses.insert(token, (self.env.now_us, outcome));
                Ok(())
            }
            Some(Requester::Client(client, step)) => {
                self.reply(client, step, party, token, outcome)
            }
        }
    }

    fn deliver_extensions(&mut self) {
        for (by, extension) in self.env.network.pop_extensions() {
            if self.accepts_from(extension.to, by, extension.from, extension.incarnation) {
                self.env.witness.trace.note(self.env.now_us, format_args!("{extension}"));
                self.on_host(extension.to, |host, env| host.receive_extension(env, extension));
            }
        }
    }

    /// Delivers an input to a node.
    fn arrive(&mut self, to: NodeId, arrival: Arrival) {
        if let Arrival::Message(message) = &arrival {
            let line = MessageLine(message);
            self.env.witness.trace.note(self.env.now_us, format_args!("{line}"));
        }
        if let Arrival::Ask(token, ask) = &arrival {
            self.operator.record_arrival(*token);
            // A request that the operator sent to a former cluster no longer matters.
            let is_from_operator = matches!(ask, Ask::Change(..) | Ask::Transfer(_) | Ask::Upgrade);
            if is_from_operator && !self.tokens.contains_key(token) {
                return;
            }
        }
        self.on_host(to, |host, env| {
            if let Some(replica) = host.replica() {
                arrivals::count(replica.node(), &arrival, &mut env.witness.sometimes);
            }
            host.arrive(env, arrival);
        });
    }

    /// Runs `action` on a machine, using the invariant checker for that machine's [`Party`].
    fn on_host<T>(
        &mut self,
        at: NodeId,
        action: impl FnOnce(&mut Host, &mut Env) -> T,
    ) -> Option<T> {
        let host = self.hosts.get_mut(&at)?;
        Some(self.env.among(host.party, |env| action(host, env)))
    }

    /// Runs `action` for a process, unless it has exited.
    fn on_process(
        &mut self,
        id: NodeId,
        life: u64,
        action: impl FnOnce(&mut Host, &mut Env) -> Result<(), Violation>,
    ) -> Result<(), Violation> {
        self.try_on_host(
            id,
            |host, env| if host.life() == life { action(host, env) } else { Ok(()) },
        )
    }

    /// Runs `action` for a machine. If the machine runs on a copied disk, its violations do not
    /// count.
    fn try_on_host(
        &mut self,
        at: NodeId,
        action: impl FnOnce(&mut Host, &mut Env) -> Result<(), Violation>,
    ) -> Result<(), Violation> {
        self.on_host(at, |host, env| match action(host, env) {
            Err(_) if host.party == Party::Copies => Ok(()),
            result => result,
        })
        .unwrap_or(Ok(()))
    }

    /// Gives a client the reply to the request that it sent in this step.
    fn reply(
        &mut self,
        client: usize,
        step: u64,
        party: Party,
        token: Token,
        outcome: Outcome,
    ) -> Result<(), Violation> {
        if party == Party::Cluster {
            self.check_reply(token, &outcome)?;
        }
        if self.clients[client].step == step {
            // Data that the former cluster committed may be lost.
            if party == Party::Former {
                self.in_doubt.extend(self.clients[client].operation());
            }
            let now_us = self.env.now_us;
            let trace = &mut self.env.witness.trace;
            trace.note(now_us, format_args!("client {client} receives {outcome:?}"));
            let (clients, mut context) = self.client_context();
            let next = clients[client].on_answer(&mut context, outcome);
            self.execute(client, next);
        }
        Ok(())
    }

    fn client_context(&mut self) -> (&mut Vec<Client>, Surroundings<'_>) {
        let context = Surroundings {
            now_us: self.env.now_us,
            history: &mut self.history,
            sometimes: &mut self.env.witness.sometimes,
            commands: &mut self.commands,
            open: self.open,
            faulty: self.env.faulty,
        };
        (&mut self.clients, context)
    }

    fn execute(&mut self, client: usize, next: Move) {
        let step = self.clients[client].step;
        if let Some(timer_us) = next.timer_us {
            self.env.after(timer_us, Event::Client(client, step));
        }
        let Some((to, ask)) = next.ask else { return };
        self.env
            .witness
            .trace
            .note(self.env.now_us, format_args!("client {client} sends to {to}: {ask:?}"));
        self.send_request(Requester::Client(client, step), to, ask);
    }

    /// Sends a request to a node.
    fn send_request(&mut self, requester: Requester, to: NodeId, ask: Ask) {
        let token = self.next_token();
        self.tokens.insert(token, requester);
        self.record_request(token, &ask);
        let client = match requester {
            Requester::Client(client, _) => Some(client),
            Requester::Operator
            | Requester::Upgrader
            | Requester::Application(_)
            | Requester::Probe => None,
        };
        let rng = self.request_rngs.get_mut(&client).expect("every requester has an RNG");
        let delay = rng.within(self.env.scenario.delay_us);
        if rng.chance(20) && self.env.faulty {
            return; // The request is lost in transit.
        }
        self.env.after(delay, Event::Arrive(to, Arrival::Ask(token, ask)));
    }

    fn next_token(&mut self) -> Token {
        self.tokens_issued += 1;
        Token(self.tokens_issued)
    }
}
