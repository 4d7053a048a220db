question: What does it cost to give tasks back to a node that has returned?
nodes: [3, 5]
repeat: 10
steps:
  - kill: any
  - run: {name: web, replicas: 9}
  - wait: {job: web, is: running}
  - restart: all that are down
  - rebalance
  - rebalance # the second one moves nothing
  - wait: {job: web, is: running once}
measure: [moves, task-seconds lost, task-seconds twice]
