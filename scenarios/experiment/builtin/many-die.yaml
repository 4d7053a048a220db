question: How does the repair time depend on the cluster's size and on how many nodes die?
nodes: [3, 7]
profile: lan                          # the timing of real nodes
repeat: 10
steps:
  - run: {name: web, replicas: 14}
  - wait: {job: web, is: running}
  - unplug: [1, 2]                    # how many nodes, chosen at random
  - wait: {job: web, is: running}
measure: [repaired, task-seconds lost]
