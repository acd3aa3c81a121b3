# Code shared by several mutants. It is always added to the copy, and has no effect on its own.
- file: crates/raft-core/src/lib.rs
  find: pub mod codec;
  replace: |
    pub mod codec;
    #[doc(hidden)]
    pub mod deliberate_bug;

- file: crates/raft-kv/src/lib.rs
  find: mod codec;
  replace: |
    mod codec;
    mod deliberate_bug;

- file: crates/raft-replica/src/sessions.rs
  find: |
    /// Limits the results from now on.
  replace: |
    /// Drops all answers.
    pub(crate) fn forget_answers(&mut self) {
        for session in self.table.open.values_mut() {
            let session = Arc::make_mut(session);
            (session.long_bytes, session.answers) = (0, Answers::default());
        }
        self.totals = AnswerTotals::default();
    }

    /// Limits the results from now on.

- file: crates/raft-sim/src/agenda.rs
  find: |
    queue: BTreeMap<(u64, u64), Event>,
  replace: |
    /// For each machine and member, the machine from which it last received that member's messages.
    pub heard_at: BTreeMap<(NodeId, NodeId), NodeId>,
    queue: BTreeMap<(u64, u64), Event>,

- file: crates/raft-sim/src/agenda.rs
  find: |
    queue: BTreeMap::new(),
  replace: |
    heard_at: BTreeMap::new(),
    queue: BTreeMap::new(),
