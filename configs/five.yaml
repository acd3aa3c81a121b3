# A five-node cluster, which tolerates two failures. It uses separate ports and directories, so it
# can run alongside cluster.yaml, which explains all the keys.
version: 1

cluster:
  name: five
  base_port: 7500

nodes:
  - id: 1
  - id: 2
  - id: 3
  - id: 4
  - id: 5

storage:
  dir: ../.raft/{name}/n{id}

runner:
  logs:
    dir: ../.raft/{name}/logs
