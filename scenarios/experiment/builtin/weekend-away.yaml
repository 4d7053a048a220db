question: Does a node that was off while jobs were changed bring back anything old?
nodes: [3, 5]
profile: lan                          # the timing of real nodes
repeat: 10
steps:
  - run: {name: web, replicas: 6}
  - run: {name: old, replicas: 3}
  - wait: {job: web, is: running}
  - wait: {job: old, is: running}
  - unplug: the node with most tasks of web
  - wait: {job: web, is: running}
  - remove: old
  - scale: {job: web, replicas: 9}
  - wait: {job: web, is: running}
  - restart: all that are down
  - wait: {job: web, is: running once}
  - wait: {job: old, is: gone}
measure: [repaired, task-seconds lost, task-seconds twice, moves]
