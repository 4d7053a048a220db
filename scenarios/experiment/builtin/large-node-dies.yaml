question: Does a higher weight for an even spread reduce the loss when the largest node dies?
nodes:
  - {cpus: 32, memory: 32GiB}         # n1
  - {count: 3, cpus: 4, memory: 4GiB}
weights: [default, "siblings=20"]     # real nodes have siblings=2
repeat: 10
steps:
  - run: {name: work, replicas: 12, duration: 10m, cpus: 1, memory: 1GiB}
  - wait: {job: work, is: running}
  - wait: 5s                          # an earlier fault could pause the batch job
  - unplug: n1
  - wait: {job: work, is: running}
measure: [task-seconds lost, moves]
