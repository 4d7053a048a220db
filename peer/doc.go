// Package peer is one node of the cluster.
//
// Package peer/core and those below it decide, and do no I/O. The other packages below peer connect them with the
// network, the disk and the container engine. [Open] builds the parts in this order, each from those before it:
//
//	state     the core and its lock, the table, and gossip about the other nodes
//	network   connections to tasks: services, ingress ports, domains
//	monitor   alerts, notifications, events and metrics
//	volumes   the data of tasks: their migration, replicas and snapshots
//	loop      ticks, holds auctions, and executes what the core decides
//	requests  what users ask about jobs, nodes, secrets and tokens
//
// Each part has its own methods of the API, and its own operations between nodes. The parts meet in the state, which
// keeps the core to itself:
//
//   - State.View returns a snapshot of all that the node knows. It needs no lock, but is for one goroutine at a time.
//   - State.Update runs a function with exclusive access to the core, and then puts the records that the core has written into the
//     table. State.Read does the same for a function that only asks. These functions must not block.
//   - State.WriteJob stores a change of a job, and State.WriteRecords other records, and both wait for the disks. When the table has
//     changed, the state tells the core and wakes the loop.
//   - An operation of package rpc calls another node, or this one. Each part registers the handlers for its own.
//
// # The path of a job
//
//  1. Requests.Submit checks the job, and State.WriteJob stores it. The user gets an answer once it is on three disks.
//  2. On each node, the next tick of the loop asks the core what to do. On the job's coordinator, the core says: hold an auction.
//  3. That loop asks the nodes for bids, and awards the slots. The loops of the winners store that they have them.
//  4. There, the core begins a flow for each task. The flow asks for one effect after the other, such as to fetch an image or to
//     start a container, and loop/effects.go executes them.
//  5. The core writes the state of each task into the table, where all nodes see it.
//
// # What a node promises
//
//   - An acknowledged write is on the disks of three members, or of all if there are fewer.
//   - A node accepts no task that it has no room for. Awards are decided one at a time, and are on disk before they are answered.
//   - A task whose data a node has starts only there, and only after every earlier task has stopped writing. Before the first start,
//     the node has a record on disk that it has the data.
//   - A node that is not ready serves what its table says, and does nothing else.
//   - Users cannot keep nodes from calling each other, however much they read. They have streams of their own: one node serves 512 logs
//     and 32 other requests of another at once, and one user follows at most 256 tasks.
//   - A node that misbehaves costs the others little. They serve at most these requests, and 32 for its own work, at once. They take
//     frames of at most 1 MiB and 131,072 elements, and at most 64 MiB of responses to one request.
package peer
