// Package peer is one node of the cluster.
//
// Package peer/core decides everything and does nothing. The other packages in this directory connect it with the world,
// and decide nothing. Each calls only those below it:
//
//	          peer                 starts and stops a node, and lets it join a cluster
//	       ┌────┴─────┐
//	   requests      loop          requests: what users ask for, see api.Service
//	       │          │            loop: carries out what the core decides
//	       └────┬─────┘
//	          state                what the node knows: the core and its lock, the table, the members
//	  ┌─────────┼─────────┐
//	talk      events   identity    talk: questions to other nodes; events: what has happened;
//	  └─────────┼─────────┘        identity: the data directory, and the secret of the cluster
//	          core
//
// Beside them, names lets tasks reach services, images copies images between nodes, carry moves volumes, and copies keeps
// copies of them on other nodes.
//
// Requests and the loop do not know each other. They meet in the state:
//
//   - State.World returns all that the node knows at one moment. It never changes, and needs no lock.
//   - Whoever holds the lock may tell the core something, or have it decide. The lock is held only for moments, never during I/O.
//   - State.Write stores a change of a job, and State.WriteData other records. When the table has changed, the core hears of
//     it, and the loop wakes up.
//   - State.Ask asks another node, or this one. The loop and the requests answer, each what concerns it.
//
// # The path of a job
//
//  1. Requests.Submit checks the job, and State.Write stores it. The user gets an answer once it is on three disks.
//  2. On each node, the loop asks the core what to do. On one of them, the core says: hold an auction.
//  3. The loop asks all nodes for bids, and awards the tasks. The loops of the winners store that they have them.
//  4. There, the core begins a flow for each task. It asks for one effect after the other, such as to fetch an image or to
//     start a container, and loop/effects.go carries them out.
//  5. The core writes how each task stands into the table, where all nodes see it.
//
// # What a node promises
//
//   - An acknowledged write is on the disks of three members, or of all if there are fewer.
//   - A node accepts no task that it has no room for. Awards are decided one at a time, and are on
//     disk before they are answered.
//   - A task whose data a node has starts only there, and only after every earlier task has stopped
//     writing. Before the first start, the node has a record on disk that it has the data.
//   - A node that is not ready answers questions about its table, and does nothing else.
//   - Users cannot keep nodes from asking each other what they need, however much they read. They
//     have streams of their own: one node answers 512 logs and 32 other questions of another at
//     once, and one user follows at most 256 tasks.
//   - A node that misbehaves costs the others little. They answer at most these questions, and 32
//     for its own work, at once. They take messages of at most 1 MiB and 131,072 elements, and at
//     most 64 MiB of answers to one question.
package peer
