question: How long do jobs wait as the load rises, with and without a dying node?
nodes: 4                              # each has 4 CPUs, so 8 jobs run at a time
profile: lan                          # the timing of real nodes
repeat: 10
steps:
  - arrive: {name: work, load: [50%, 80%, 110%], for: 12s, duration: 5s, cpus: 2}
  - wait: 5s                          # jobs keep arriving
  - unplug: [0, 1]                    # 0 is the control
  - wait: {job: work, is: complete}
measure: [waiting time, ideal waiting time, response ratio]
