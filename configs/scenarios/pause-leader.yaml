# Run it with `chaos-ctl run pause-leader`.
version: 1
name: pause-leader
shows: A paused leader (SIGSTOP) is replaced, and serves no stale reads when it resumes.
rounds: 10
random:
  every: 300-700ms
  faults:
    - {weight: 3, pause: {target: leader, for: 1-3s}}
    - {weight: 1, pause: {target: leader, for: 50-200ms}}
load: {read_from: any}
expect: {longest_gap: 5s}
