// Package peer implements a cluster node.
//
// Package peer/core and its subpackages make decisions without I/O. The other packages below peer connect them with the network, the disk
// and the container engine. [Open] builds the main parts in this order, each from those before it:
//
//	state     the core and its lock, the table, and gossip about the other nodes
//	network   connections to tasks: services, ingress ports, domains
//	monitor   alerts, notifications, events and metrics
//	volumes   task data: migration, copies and snapshots
//	loop      ticks, holds auctions, and executes what the core decides
//	requests  API requests for jobs, nodes, secrets and tokens
//
// Each part implements its own API methods and RPC operations. The parts access the core only through package state:
//
//   - State.View returns a snapshot of all that the node knows. It needs no lock, but is not safe for concurrent use.
//   - State.Update runs a function with exclusive access to the core, and then puts the records that the core has written into the table.
//     State.Read does the same for a read-only function. These functions must not block.
//   - State.WriteJob stores a change of a job, and State.WriteRecords other records, and both wait for the disks. When the table has
//     changed, the state tells the core and wakes the loop.
//   - An operation of package rpc calls another node, or this one. Each part registers the handlers for its own.
//
// # The path of a job
//
//  1. Requests.Submit checks the job, and State.WriteJob stores it. The user gets an answer once it is on three disks.
//  2. On each node, the next tick of the loop asks the core what to do. On the job's coordinator, the core requests an auction.
//  3. That loop asks the nodes for bids, and awards the slots. The winners store their assignments.
//  4. There, the core begins a flow for each task. The flow asks for one effect after the other, such as to fetch an image or to
//     start a container, and loop/effects.go executes them.
//  5. The core writes the state of each task into the table, where all nodes see it.
//
// # Guarantees
//
//   - An acknowledged write is on the disks of three members, or of all if there are fewer.
//   - A node accepts a task only if it has the capacity. Awards are decided one at a time, and are on disk before they are answered.
//   - A task with data starts only on the node that stores the data, and only after every earlier task has stopped writing. The location is
//     recorded on disk before the first start.
//   - A node that is not ready only serves reads from its table.
//   - User requests have separate streams, so they cannot starve calls between nodes. A node serves at most 512 log streams and 32 other
//     user requests per peer concurrently, and one user can follow at most 256 tasks.
//   - A misbehaving peer has limited impact. In addition to those user requests, it is allowed 32 concurrent internal requests. Frames are
//     limited to 1 MiB and 131,072 elements, and the responses to one request to 64 MiB, except for logs.
package peer
