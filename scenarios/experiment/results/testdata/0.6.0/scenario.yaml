question: How long does a repair take?
repeat: 2
steps:
  - run: {name: web, replicas: 3}
  - wait: {job: web, is: running}
  - kill: the node with most tasks of web
  - wait: {job: web, is: running}
measure: [noticed, repaired, started, incomplete, task-seconds lost, moves]
