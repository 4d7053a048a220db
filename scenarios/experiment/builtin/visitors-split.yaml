question: How many requests do visitors lose when the network splits?
nodes: 4
profile: lan                          # the timing of real nodes
repeat: 10
steps:
  - run: {name: web, replicas: 2}
  - wait: {job: web, is: running}
  - visit: {job: web, rate: 20}       # needs Linux and root
  - wait: 1s
  - cut: half
  - wait: {job: web, is: running}
  - wait: 2s
measure: [failed requests, slowest request, repaired]
