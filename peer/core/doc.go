// Package core makes all decisions of a node.
//
// It has no lock, goroutine, clock, socket, disk or engine. Time and randomness are passed in. A
// real node ([github.com/exitae337/orchestergo/peer.Peer]) and the simulator of scenarios/sim call
// the same methods of [Core]: they tell it what has happened, and carry out what it decides.
//
// # How a node decides
//
// Once a second, and soon after every change, the node looks at everything it knows:
//
//   - [plan.Plan] looks at the slots of all jobs. A slot that is not as its job wants it is put up for
//     auction.
//   - [reconcile.Reconcile] looks at this node's own records and containers, and says what to start, to stop
//     and to report.
//
// Both take a value and return a list of [action.Action] values. They look at how things are, not at what
// happened before. So there is no code for the death of a node, for a drain, an update, or two
// copies of a task after a partition. In each of these cases a slot is not as wanted, and the same
// auction puts it right.
//
// Users and events are told what a [world.World] says, as the plan is. A World never changes, so it can be read while
// the node goes on. The Core itself answers what is asked too often for that, such as where a connection goes.
//
// What says why, returns a [reason.Reason]: a code with the facts. The node decides by the code, and words.go has
// the words that users read.
//
// # What takes several steps
//
// To start a task, a node fetches its image, records where its data is, makes its volumes, opens its
// secrets, and runs its container. Such work is a [flow.Flow]: straight code that asks for one [effect.Effect] after
// the other. A node carries out the effects with its drivers, the simulator with engines that it plays,
// and both run the same flow. To fetch an image for an award, to copy volumes, to ask other nodes about a slot,
// and to leave the cluster are flows too.
//
// # Records
//
// All nodes have the same table (package gossip). These are its keys:
//
//	j/NAME              a job:        [record.Job]
//	a/NAME/LIFE/SLOT    a slot:       [record.Assignment], which node has it and how the attempt stands
//	m/ID                a member:     [record.Member]
//	h/NAME/SLOT         a home:       [record.Pin], which node has the data of a slot
//	v/NAME/ENGINE       a volume:     [record.Volume], a named volume on one container engine
//	s/NAME              a secret:     [record.Secret], whose values are sealed
//	e/NAME              earlier runs: [record.Runs], how the runs of a batch job before this one have ended
//
// The greater stamp wins when two records of one key meet. A stamp has four parts, compared in this
// order:
//
//	job       life, removed, version, writer
//	slot      epoch, owner, count of the owner's writes, writer
//	member    life, removed, version, writer
//	home      a life plus the moves since, life and epoch that ran last, version, writer
//	volume    life, removed, version, writer
//	secret    life, removed, version, writer
//	runs      life that followed, version, writer
//
// These rules keep the table right:
//
//   - A new job of an old name has a new life: its creation time, raised above every life known of
//     that name. Slots and containers carry the life too. Without it, a node that comes back after
//     days would take the containers of a removed job for those of the new one.
//   - A job with a schedule begins a new life with each run, whose number is the time at which the run was due.
//     A write of a user to the life before is repeated, if the run was made without knowing of it: see [record.Timer].
//     A life cannot go back, so after a run by a clock that was ahead, the timer has the time of the last run.
//   - A removal wins over every other write to the same life, also over one made at the same time
//     on the other side of a partition. To get the job back, create it again.
//   - No clock orders two records, and no record is refused for its time. A node with a wrong clock
//     would otherwise overwrite the others, or be ignored. Only lives come from clocks, so a node
//     whose clock is far off does not create jobs, and leaves scheduled runs to others: see [world.ClockState].
//   - The writer is one run of an agent, not a node. A node that starts on an old copy of its disk
//     would otherwise give two different records the same stamp.
//   - While an attempt lasts, only the owner writes the record of its slot. If a node dies, nobody
//     has to write anything: all others see that it is dead.
//   - A container carries in its labels what is needed to write its record again, if the table has
//     lost it.
//
// # Slots
//
// Each award of a slot has a higher epoch than all before it. [world.World.Condition] says how a slot
// stands. A slot is served while a live node has it in a live state. Each of these rules prevents
// something that went wrong without it:
//
//   - Failed, stopped and complete are final for their epoch. If the owner started the task again
//     while the coordinator already places the next attempt, there would be two.
//   - A complete batch task has the highest possible epoch, so that it wins over every copy that
//     still runs. It counts as served for ever, whichever node dies.
//   - An owner says stopped only when the engine says that the container is gone. Otherwise another
//     node could start the task while the old copy still writes.
//   - An old copy stops when the one that replaces it is good, see [record.Earlier], not when that is
//     accepted. Otherwise nothing would serve the slot while an image is pulled, or if the new
//     version of a job crashes. Where there must never be two copies, the old one stops first: but
//     not before the new image has been fetched.
//   - When a partition heals, a node whose healthy task was replaced meanwhile takes the slot again, with a
//     higher epoch, and the replacement stops. Otherwise a machine that loses its link for a moment would
//     come back with all tasks of the cluster. That never undoes a failover, a move or a complete run.
//   - If the tasks of a new version fail, the coordinator gives the job the version again that worked
//     last, see [action.RollBack]. If a user changes the job at the same moment, the user's change wins.
//   - A task that is not healthy any more ends like one that has crashed. Its record says why before it
//     is stopped, since its exit code does not. One that is not healthy yet may be loading its data, and
//     goes on.
//   - A node where a task failed sits out the job's next auctions. A node where every task fails at
//     once always looks the emptiest and would win every time.
//   - A node that was not seen since this one started is unknown, not dead. After a power cut, the
//     first two nodes to start would otherwise place the whole fleet on themselves.
//   - A container of an unknown job is stopped only after this node has compared tables with every
//     live node. Its own disk may be older than the job.
//
// # Global jobs
//
// A global job has one task on each node that may run it. Its slots are not numbered: each belongs to
// a node, and only that node takes it, see [api.NodeIndex]. Which slots the job wants follows from the
// nodes that are there, see [world.World.Wants].
//
// # Who auctions a job
//
// The coordinator of a job is the live node with the highest hash of job and node, see [world.Ranks].
// Nobody elects it. Nodes that see different members may compute different coordinators, and both
// may act. The epochs of their awards decide which copy stays. If the coordinator does nothing, the
// next ranks ask it, and each other, whether anybody takes care of the slot, and take over if
// nobody does.
//
// # Limits
//
// In a partition both sides keep a job running, so a task can run twice until the partition heals.
// A job can ask for "freeze" instead, and a batch job without restarts runs each task at most once:
// see [record.Awarder]. It is not possible to place several tasks all together or not at all, and a large
// task can wait long while small ones take what becomes free.
package core
