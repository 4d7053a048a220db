question: Do machines behind NAT keep their tasks when one of the two servers between their homes dies?
nodes: 5
nat: true                           # needs Linux and root
profile: lan
repeat: 10
steps:
  - run: {name: web, replicas: 10}
  - wait: {job: web, is: running}
  - unplug: a relay
  - wait: 15s                       # enough for the homes to take each other for dead
  - wait: {job: web, is: running once}
measure: [noticed, repaired, task-seconds lost, task-seconds twice, moves]
