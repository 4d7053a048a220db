question: How do the weights of the score change what is lost with the largest node?
nodes:
  - {cpus: 32, memory: 32GiB}         # n1
  - {count: 3, cpus: 4, memory: 4GiB}
weights: ["fit=20", default, "siblings=20"]   # fit prefers the emptiest node, siblings an even spread
repeat: 10
steps:
  - run: {name: work, replicas: 12, duration: 10m, cpus: 1, memory: 1GiB}
  - wait: {job: work, is: running}
  - unplug: n1
  - wait: {job: work, is: running}
measure: [task-seconds lost, moves]
