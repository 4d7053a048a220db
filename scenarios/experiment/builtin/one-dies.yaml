question: How long is a service incomplete after one node dies?
nodes: [3, 5]
profile: lan                          # the timing of real nodes
repeat: 10
steps:
  - run: {name: web, replicas: 9}
  - wait: {job: web, is: running}
  - unplug: the node with most tasks of web
  - wait: {job: web, is: running}
measure: [noticed, repaired, task-seconds lost, moves]
