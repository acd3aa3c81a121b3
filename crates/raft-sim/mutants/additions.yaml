# Code shared by several mutants. It is always added to the mutated source tree and has no effect on its own.
- file: crates/raft-core/src/lib.rs
  find: pub mod codec;
  replace: |
    pub mod codec;
    /// Selects the enabled mutant.
    pub mod deliberate_bug;

- file: crates/raft-kv/src/lib.rs
  find: mod codec;
  replace: |
    mod codec;
    mod deliberate_bug;

- file: crates/raft-sdk/src/lib.rs
  find: mod attempt;
  replace: |
    mod attempt;
    mod deliberate_bug;

- file: crates/raft-replica/src/sessions.rs
  find: |
    /// Enables the size limits on the response cache.
  replace: |
    /// Drops all cached responses.
    pub(crate) fn clear_responses(&mut self) {
        for session in self.table.open.values_mut() {
            let session = Arc::make_mut(session);
            (session.large_result_bytes, session.responses) = (0, ResponseCache::default());
        }
        self.usage = CacheUsage::default();
    }

    /// Enables the size limits on the response cache.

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
