question: How many requests do visitors lose when a node dies?
nodes: 4
profile: lan                          # the timing of real nodes
repeat: 10
steps:
  - run: {name: web, replicas: 2}
  - wait: {job: web, is: running}
  - visit: {job: web, rate: 20}       # needs Linux and root
  - wait: 1s
  - unplug: the node with most tasks of web
  - wait: {job: web, is: running}
  - wait: 2s
measure: [failed requests, slowest request, repaired]
