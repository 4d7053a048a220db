package reason

import "github.com/exitae337/orchestergo/api"

// This file has the sentences about why a slot is placed, moves, stays or waits.

// FirstPlacement is why a slot is placed that no node has ever had.
const FirstPlacement Code = "first placement"

// RanAllAlong is why a node reclaims a slot after a partition. Its fact is the node with the replacement.
const RanAllAlong Code = "the original task kept running, so its replacement on node %s is stopped"

// Why a slot is placed, or moved to another node.
const (
	AwardDeclined     Code = "the last assignment was declined: %s"
	AttemptFailed     Code = "attempt @%d failed: %s"
	TaskWas           Code = "the previous instance was %s"
	OwnerLeft         Code = "%s left"
	OwnerLate         Code = "%s did not start the task in time"
	OwnerFailed       Code = "%s failed"
	OwnerFailedAs     Code = "%s failed (%s at %s)"
	NodeMoving        Code = "%s is %s"
	DriverLost        Code = "driver %s on its node is unavailable"
	Misplaced         Code = "%s %s"
	ExceedsMaxPerNode Code = "%s exceeds the per-node limit of %d for %s"
)

// Why only some nodes can run a slot: what ties the slot to them.
const (
	BelongsToNode     Code = "the task belongs to node %s"
	StillRuns         Code = "the task is still running on %s"
	HasData           Code = "%s has the task's data (%s)"
	HasVolume         Code = "%s has volume %s"
	MayWrite          Code = "%s may still be running a task of the removed job that writes to the same volume"
	HasNetwork        Code = "%s runs %s, whose network this task shares"
	SidecarHas        Code = "%s shares this task's network, and %s"
	HasSidecarData    Code = "%s has the data (%s)"
	HasSidecarVolume  Code = "%s has the volume %s"
	JoinedByComma     Code = "%s, %s"
	JoinedBySemicolon Code = "%s; %s"
)

// Why a slot is not placed on any node, and what a user can do about that.
const (
	SecretMissing  Code = "secret %s does not exist; to create it, run: orch secret create %[1]s"
	SecretsMissing Code = "secrets %s do not exist; create them with orch secret create"
	ValueMissing   Code = "the content of file %s has not reached this node; to send it again, run: orch deploy"
	SecretsNew     Code = "waiting for the job to pick up its newly created secrets"

	NoNetworkOwner        Code = "needs the network of job %s, which does not exist"
	NetworkOwnerNotWanted Code = "needs the network of task %s, which is not scheduled to run"
	AwaitsNetworkOwner    Code = api.AwaitsNetwork + "%s"
	NetworkOwnerElsewhere Code = "%s, but %s; to start the task with the data on %[4]s, run: orch move %[3]s %[4]s"

	DataSplit           Code = "%s; to move the volumes to one node, run: orch move %s NODE"
	DataNodeUnreachable Code = "%s and has been unreachable since %s; %s"
	DataNodeLeft        Code = "%s and has left the cluster; %s"
	HintMoveWithoutData Code = "to start on another node without the data, run: orch move %s --without-data"
	HintMoveOnceStopped Code = "once you are sure that the old task has stopped, run: orch move %s"

	HintMoveAfterRestore Code = "if you restore the data on another node, run: orch move %s NODE"
	HintMoveToSuccessor  Code = "a new node is now named %s: restore the data there, then run: orch move %s %[1]s"
	DeployThere          Code = "%s; then run on that node: orch deploy"
	TiedToReplacedNode   Code = "the job can run only on the node where it was deployed, but the name %s now belongs to a new node: " +
		"restore the project files on the new node, then run there: orch deploy"
	TiedToDepartedNode Code = "the job can run only on the node where it was deployed, but that node has left the cluster; " +
		"on a node that has the project files, run: orch deploy"

	OnlyOldData     Code = "%s; to start with that data, run: orch move %s %s --without-data"
	HintUseOldData  Code = "to start with that data, run: orch move %s %s --without-data; %s"
	HintSkipOldData Code = "to start without the data, run: orch move %s %s --without-data"
	DeleteVolume    Code = "to start without the data, first delete that old copy: orch volume rm %s --node %s"
	DeletePaths     Code = "to start without the data, first move %s on node %s to another path"

	AwarderLeft Code = "the task runs at most once, and the node that scheduled it has left: " +
		"scheduling resumes when all nodes are reachable; remove permanently lost nodes with orch node rm"
	AwarderUnreachable Code = "the task runs at most once and can only be scheduled by node %s, which is unreachable; " +
		"if the node is permanently gone, remove it with orch node rm"
	AwardUnanswered Code = "assigned to %s, which has not responded yet"
	RanOnce         Code = "the task ran on node %s, which is lost; to run it again: orch restart %s"
	MayHaveRun      Code = "the task may have run on node %s, which is lost; to run it again: orch restart %s"
)

// Why a task stays where it is, although it should run elsewhere or in another version of its job.
const (
	StaysAtMostOnce Code = "runs at most once and cannot move: its node is waiting for the task to finish"
	DataStays       Code = "cannot move because %s, and %s. " +
		"To move it manually: orch stop %s, copy the data to another node, orch move %s NODE, orch restart %[3]s"
	SidecarStays     Code = "stays with %s, whose network it shares"
	MisplacedSidecar Code = "cannot move because %s, although %s"
	MisplacedHolder  Code = "cannot move because %s, although %s; to move the task with its data, see: orch move --help"
	UpdatePaused     Code = "is not replaced because the update is paused; to continue, run: orch update %s --resume"
	NotReplaced      Code = "is not replaced: %s"
	CannotReplace    Code = "cannot be replaced: %s"
	CannotMove       Code = "cannot move: %s"
	ReplacedSoon     Code = api.NotYetReplaced + "%s"
)

// The sentences about silent nodes and spares.
const (
	SpareForSilent   Code = "started as a spare because node %s stopped responding"
	SpareForShutdown Code = "started as a spare because node %s was shut down"
	SpareAddsNoNode  Code = "already runs a task of the job, or has no task network"
	SpareForUpdate   Code = "started as a spare in the previous version because a node failed during the update"
	OnSilentNode     Code = "its node is silent"
	MachineSilent    Code = "silent: not responding, but not yet declared unreachable"
)

// What becomes of the two sides of a preemption.
const (
	Preempted              Code = "preempted on %s for %s, which has priority %d"
	AwaitsPreemption       Code = "starts %s"
	AwaitsFinishing        Code = "starts once the old instance of a moved task has stopped"
	WonByPreempting        Code = "%s, because no node had free capacity"
	PreemptionInsufficient Code = "preemption did not free enough capacity"
)

// The kinds of [Preempted] and [AwaitsPreemption].
const (
	KindPreempted  Kind = "preempted"
	KindAwaitsRoom      = Kind(api.ReasonAwaitsRoom)
)

// Why a node reserves capacity for a task.
const (
	WithheldByPriority Code = "which has priority %d"
	WithheldForService Code = "whose service has no running task"
	WithheldForGlobal  Code = "which can run on no other node"
	WithheldByOrder    Code = "which is ahead in the queue"
)

// InQueue is why a batch task waits for which no auction was held, since the table shows no capacity for it.
const InQueue Code = "waiting in the queue for free capacity"

// The alerts about the queue and about preemptions.
const (
	QueueStuck     Code = "%d batch jobs cannot start. The oldest: %s"
	OftenPreempted Code = "%s has been preempted %d times, most recently by %s: raise its priority or add capacity"
)

// What a node does for a task that no node has taken yet. Users get both with [KindAwaitsRoom].
const (
	CapacityBeingReserved Code = "waiting for capacity on %s, " +
		"which is reserving capacity as other tasks finish (for %d minutes at a time)"
	CapacityAfterPull Code = "waiting for capacity on %s, which %s"
)

// UpdateDoesNotPreempt says how an update gets the capacity of tasks with a lower priority. The facts are the node, and twice the job.
const UpdateDoesNotPreempt Code = "updates do not preempt other tasks: scale down a lower-priority job on %s; " +
	"or, to preempt at the cost of downtime, run: orch stop %s && orch restart %s"

// BehindReservation replaces [InQueue] while a node reserves its capacity for another task.
const BehindReservation Code = "waiting in the queue: node %s is reserving capacity for task %s"

// Rebalanced is the reason for the auction of a slot that a rebalance moves. The facts are the score on the new node and that on the
// old one, each with the name of the node.
const Rebalanced Code = "rebalance: %s, %s"

// KindRebalanced is the kind of [Rebalanced]. The node that accepts the slot knows by it that the new instance has to prove itself.
const KindRebalanced Kind = "rebalanced"

// Why a rebalance leaves a task where it is.
const (
	StaysBatch       Code = "a batch task would have to start over"
	StaysGlobal      Code = "a global job has one task on each node"
	TiedByData       Code = "the task has data on its node"
	StaysStopFirst   Code = "the old instance must stop before a new instance starts"
	NeverTwice       Code = "the task must never run twice (on_partition is freeze)"
	StaysSidecar     Code = "the task shares the network of job %s"
	StaysWithSidecar Code = "job %s shares this task's network"
	StaysAtAddress   Code = "clients connect to the task at its node's address"
	StaysPacked      Code = "the job packs its tasks onto few nodes"
	StaysPaused      Code = "the task is paused"
	StaysCordoned    Code = "node %s is cordoned and keeps its tasks"
	StaysUnreadable  Code = "the job was written by a newer version of orch"
	StaysUnsettled   Code = "%s is being placed, replaced or checked: try again when it is healthy"
)

// Why the move of a task has failed.
const (
	NotChosen            Code = "the rebalance chose node %s"
	ChangedDuringMove    Code = "the task or its job changed during the move"
	MoveNotBegun         Code = "node %s, which coordinates the job, did not start the move: try again"
	MoveLostNode         Code = "node %s became unreachable before the new instance was ready"
	MovedInstanceStopped Code = "the new instance on node %s stopped: %s"
)

// What would become of a task if a node died.
const (
	LossMoves       Code = "another node has capacity"
	LossPreempts    Code = "lower-priority tasks are preempted if needed"
	LossFailsOver   Code = "%s; the task fails over to the latest copy of its data"
	LossLeavesData  Code = "%s; the task starts without its data in %s"
	LossDelayed     Code = "after a failover delay of %s: %s"
	LossNoNetwork   Code = "%s; the task may start on node %s, which has no task network for service names, domains and ingress ports"
	LossLikelyRuns  Code = "%s is likely to be available, unless other tasks claim it first"
	LossLikelyWaits Code = "other tasks are likely to claim the required capacity: %s"
	LossPreempted   Code = "likely to be preempted on node %s by task %s"
	LossNoCapacity  Code = "no eligible node has %s free"
	LossNoNode      Code = "no other node is eligible"
	LossPortOrLimit Code = "on every other eligible node, the port is in use or the per-node task limit is reached"
	LossFrozen      Code = "the task is frozen, and cannot be replaced before you run: orch node rm %s"
	LossNoCopy      Code = "%s, and no reachable node has a copy to fail over to"
	LossNoVotes     Code = "too few nodes would remain for an automatic failover; " +
		"to start from a copy manually, you would run: orch move %s NODE"
	LossNoLease        Code = "node %s would stop the task: too few nodes would remain to confirm that it is the only writer of volume %s"
	LossNoImage        Code = "image %s was not found on any other node or in a registry"
	LossNoOwner        Code = "the task needs the network of task %s"
	LossGlobal         Code = "the tasks of a global job do not move to other nodes"
	LossAtMostOnce     Code = "the task runs at most once"
	LossReplaced       Code = "the task is being replaced, and its previous instance is running on node %s"
	LossCopyFails      Code = "the copies of volume %s may be unusable: %s"
	LossNeedsLocal     Code = "the task needs %s, which other nodes may not have"
	LossImageUnchecked Code = "capacity is available, but node %s runs no containers and cannot check for the image: query another node"
)
