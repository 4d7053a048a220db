question: Is a job lost when the node that took the request dies at once?
nodes: [3, 5]
profile: lan                          # the timing of real nodes
repeat: 10
steps:
  - run: {name: web, replicas: 9}
  - unplug: the node that was asked
  - wait: {job: web, is: running}
measure: [started, noticed]
