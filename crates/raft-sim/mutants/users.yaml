- name: the store trusts the rights that a node has seen
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/auth/identity.rs
      find: Identity::Listed(_) | Identity::Node if has_users => Identity::Node.prefix(command),
      replace: |
        Identity::Listed(_) | Identity::Node if has_users => Identity::Node.prefix(command),
        Identity::User { .. } if self.rights(identity).is_ok_and(|rights| rights.allows_some_write()) => {
            Identity::Node.prefix(command)
        }

- name: a token outlasts a new password
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/auth/change.rs
      find: 'self.put_user(User { hash: user.hash.and(hash), serial, ..user })?;'
      replace: 'self.put_user(User { hash: user.hash.clone().and(hash), ..user })?;'

- name: a long command runs without the rights for it
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/store/long_commands.rs
      find: store.authorize(command).ok()?;
      replace: drop(store.authorize(command));

- name: a snapshot disables authentication
  found_by:
    - simulation
  places:
    - file: crates/raft-kv/src/store/image.rs
      find: write_varints(out, [auth.revision(), auth.is_enabled().into()])?;
      replace: write_varints(out, [auth.revision(), 0])?;

- name: a restarted node trusts the rights in its snapshot
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/permissions.rs
      find: self.applied().next().0..=self.node.last().index.0
      replace: self.applied().next().0..=self.node.commit_index().0

- name: a node applies a change of rights before its disk has it
  found_by:
    - simulation
  places:
    - file: crates/raft-replica/src/replica/permissions.rs
      find: self.node.durable_index() < entry.id.index
      replace: self.node.commit_index() < entry.id.index
