question: How long is a service incomplete when all nodes but one die, one after the other?
nodes: [3, 5]
profile: lan                          # the timing of real nodes
repeat: 10
steps:
  - run: {name: web, replicas: 9}
  - wait: {job: web, is: running}
  - unplug: all but one, in turn      # the next one dies when all tasks run again
  - wait: {job: web, is: running}
measure: [noticed, repaired, task-seconds lost, moves]
