question: Which work survives the loss of half of a full cluster?
nodes: 4                              # each has 4 CPUs and 4 GiB
profile: lan                          # the timing of real nodes
repeat: 10
steps:
  - run: {name: shop, replicas: 3, cpus: 2, priority: 10}
  - wait: {job: shop, is: running}
  - run: {name: mail, replicas: 2, cpus: 0.5}
  - wait: {job: mail, is: running}
  - run: {name: reports, replicas: 18, cpus: 0.5, priority: -10}
  - wait: {job: reports, is: running}
  - unplug: half
  - wait: {job: shop, is: running}
  - wait: {job: mail, is: running}
  - wait: 3s                          # for the room that is left
measure: [noticed, tasks of shop, tasks of mail, tasks of reports, moves]
expect: {tasks of shop.min: = 3, tasks of mail.min: = 2}
