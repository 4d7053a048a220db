// Package core makes all decisions of a node.
//
// The package uses no locks, goroutines, clocks or I/O. Time and randomness are passed in. A real node
// ([github.com/exitae337/orchestergo/peer.Peer]) and the simulator in scenarios/tests/sim call the same methods of [Core]: they report
// events and execute its decisions.
//
// # How a node decides
//
// All nodes have a replica of the same table of records, which package gossip spreads. Once a second, and soon after every change, a
// node ticks. [Core.Tick] builds a [world.World] from the table and from gossip, and asks three deciders:
//
//   - [plan.Plan] goes over the slots of the jobs that this node coordinates. A slot, the place of one task in a job, is put up for auction
//     if it differs from its desired state.
//   - [reconcile.Reconcile] compares this node's own slots with its containers, and decides what to start, stop and report.
//   - [volumes.Planner.Reconcile] decides which volumes to migrate, replicate, promote or delete, and which leases to renew.
//
// Each returns [action.Action] values based only on the current state, not on past events. Node failures, updates, and duplicate
// instances after a partition therefore need no separate code. In each case a slot differs from its desired state, and the same auction
// corrects it. Records that the core writes appear in its index immediately, and reach the table through [Table.Outbox].
//
// # Flows
//
// To start a task, a node pulls the image, records where the data is, creates the volumes, decrypts the secrets, and runs the
// container. Such work is a [flow.Flow]: a coroutine that requests one [effect.Effect] at a time. A real node executes the effects with
// its drivers, and the simulator with simulated engines, but both run the same flow. [Core.Flow] returns the flow for an action.
//
// # The packages below
//
// From the bottom up. None of them imports core.
//
//	reason          explanations: a code for decisions, and a message for users
//	record          the keys and records of the table, and which of two records wins
//	rights          what a deploy token may do
//	index           the decoded table
//	action          what the deciders return
//	effect          what a flow asks the node to do
//	flow            the coroutine
//	world           an immutable snapshot of what a node knows: the table, the nodes, the state of each slot, who coordinates a job
//	capacity        the queue of waiting tasks, preemption, and the sizes of tasks
//	sharing         classifies the data to which two programs write
//	volumes/policy  the rules for data: the gate before a start, copies, moves, recovery
//	plan            the scheduler
//	rebalance       which running tasks would be better on another node
//	autoscale       how many tasks an autoscaled job needs
//	platforms       which nodes can run an image
//	reconcile       the reconciler of this node's containers
//	volumes         migration, replication, leases and failover
//	loss            what would happen to the tasks if one node died
//	deploys         the releases of projects, and the lock of a deploy
//	domains         which job gets a name, and when its certificate is ordered
//	isolation       the networks of jobs, and which jobs may reach which
//	addresses       which node holds a floating address
//	status          what users are shown
//	alerts          what needs attention
//	notifications   which alerts are sent to receivers, and by which node
//	change          the records for users' writes
//	warnings        the risks to data and access in a write, some of which refuse it
//
// The helpers for their tests are below internal.
//
// # The parts
//
// This package holds the state that outlives a tick. Each part of a [Core] owns a share of that state, and may refer to the parts
// listed above it. A part's type is declared in the file named here, and its other files begin with
// the same word, as tasks_start.go does.
//
//	Table          table.go
//	Machine        machine.go
//	Phase          phase.go
//	Clock          clock.go
//	flowSet        flow.go
//	failureMemory  failures.go
//	Ledger         ledger.go
//	Mounts         mounts.go
//	Usage          usage.go
//	Peers          peers.go
//	Freshness      freshness.go
//	CloneCheck     clonecheck.go
//	EngineCheck    enginecheck.go
//	Membership     membership.go
//	Publisher      publisher.go
//	Departure      departure.go
//	Auctioneer     auctioneer.go
//	Prefetcher     prefetcher.go
//	Bidder         bidder.go
//	Tasks          tasks.go
//	Autoscaler     autoscaler.go
//	runTimer       runtimer.go
//	housekeeper    housekeeper.go
//
// Core itself joins them, in core.go and core_*.go. A [Trial], in trial.go, lasts for one dry run.
//
// # Limits
//
// In a partition both sides keep a job running, so a task can run twice until the partition heals. A job can ask for "freeze" instead, and
// a batch job without restarts runs each task at most once: see [record.Awarder]. All-or-nothing placement of several tasks (gang
// scheduling) is not supported.
//
// # Terms
//
// A witness is a member whose view is current, so that a sync with it lets this node catch up. A twin is another agent with the same
// key, and a boot's standing is whether it is the original or a clone. An owner releases a slot when it stops the task on request, so
// that the slot can move. A seat is the capacity on one node that the queue sets aside for a waiting task; the node withholds it from
// other jobs as [bidding.WithheldCapacity].
package core
