# A sample cluster file: three nodes on one machine. Copy it into an empty directory, and start
# each node there with `raft-server --id N`. `raft-client` reads the same file.
version: 1

cluster:
  name: sample           # Nodes reject peers with a different cluster name.
  host: 127.0.0.1
  base_port: 7000        # Node 1 uses 7001 for peers, 7101 for clients, 7201 for health checks.

nodes:
  - id: 1
  - id: 2
  - id: 3
  # To run on several machines, give each node an address instead, and run `raft-server certs`:
  #   - {id: 1, addr: 10.0.0.1:7001}

storage:
  dir: data/n{id}        # Relative to this file. The systemd unit requires /var/lib/raft/n{id}.
