# An experiment with real nodes on this computer. It does not need Docker. To run it:
#
#   sudo orch scenario run power-cut.yaml
#
# Without root, the node is only frozen, which takes longer to repair.
question: How soon does a service recover from a power cut?
nodes: 3
profile: lan    # the timing of real nodes
repeat: 10
steps:
  - run: {name: web, replicas: 6}
  - wait: {job: web, is: running}
  - unplug: the node with most tasks of web
  - wait: {job: web, is: running}
measure: [repaired]
