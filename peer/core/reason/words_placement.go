package reason

import "github.com/exitae337/orchestergo/api"

// This file has the sentences about why a slot is placed, moves, stays or waits.

// FirstPlacement is why a slot is placed that no node has ever had.
const FirstPlacement Code = "first placement"

// RanAllAlong is why a node reclaims a slot after a partition. Its fact is the node with the replacement.
const RanAllAlong Code = "it ran all along, so its replacement on %s stops"

// Why a slot is placed, or moved to another node.
const (
	AwardDeclined Code = "its last award was declined: %s"
	AttemptFailed Code = "attempt @%d failed: %s"
	TaskWas       Code = "it was %s"
	OwnerLeft     Code = "%s left"
	OwnerLate     Code = "%s did not get it running in time"
	OwnerFailed   Code = "%s failed"
	OwnerFailedAs Code = "%s failed (%s at %s)"
	NodeMoving    Code = "%s is %s"
	DriverLost    Code = "driver %s of its node does not work any more"
	Misplaced     Code = "%s %s"
	TooMany       Code = "%s may have only %d of %s"
)

// Why only some nodes can run a slot: what ties the slot to them.
const (
	OwnTask          Code = "it is the task of %s"
	StillRuns        Code = "it still runs on %s"
	HasData          Code = "%s has its data (%s)"
	HasVolume        Code = "%s has its volume %s"
	MayWrite         Code = "%s may still run the task of the job that was removed, which writes to its volume"
	HasNetwork       Code = "%s runs %s, whose network it uses"
	SidecarHas       Code = "%s uses its network, and %s"
	HasSidecarData   Code = "%s has the data (%s)"
	HasSidecarVolume Code = "%s has the volume %s"
	Both             Code = "%s, %s"
	OneAndOther      Code = "%s; %s"
)

// Why a slot is not placed on any node, and what a user can do about that.
const (
	SecretMissing  Code = "secret %s does not exist; orch secret create %[1]s creates it"
	SecretsMissing Code = "secrets %s do not exist; orch secret create creates them"
	ValueMissing   Code = "the content of its file %s has not reached this node; orch deploy sends it again"
	SecretsNew     Code = "its secrets have just been created"

	NoNetworkOwner     Code = "there is no job %s, whose network it uses"
	NetworkOwnerEnds   Code = "%s, whose network it uses, is not to run"
	AwaitsNetworkOwner Code = api.AwaitsNetwork + "%s"
	NetworkOwnerApart  Code = "%s, but %s: orch move %s %s starts it there, with what that has"

	DataApart     Code = "%s: orch move %s NODE brings its volumes together"
	DataGone      Code = "%s, and has been away since %s; %s"
	DataLeft      Code = "%s, and has left the cluster; %s"
	StartsWithout Code = "orch move %s starts it on another node, without the data"
	StartsIfSure  Code = "once you are sure that it does not, orch move %s starts it on another node"

	StartsRestored    Code = "if you put the data back on another node, orch move %s NODE starts it with them"
	StartsOnSuccessor Code = "another node is called %s now: once the data are back there, orch move %s %[1]s starts it with them"
	DeployThere       Code = "%s, and then run orch deploy there"
	HeldToEarlier     Code = "it runs only on the %s on which it was deployed, and another node is called %[1]s now: " +
		"once its files are back there, run orch deploy there"
	HeldToLeft Code = "it runs only on the node on which it was deployed, which has left the cluster: " +
		"run orch deploy on a node that has its files"

	OnlyOldData  Code = "%s; orch move %s %s starts it with that"
	StartsOld    Code = "orch move %s %s starts it with that copy; %s"
	StartsFree   Code = "orch move %s %s starts it without"
	DeleteVolume Code = "to start it without, first delete the copy: orch volume rm %s --node %s"
	DeletePaths  Code = "to start it without, first move %s on %s to another place"

	AwarderLeft Code = "it runs at most once, and the node that awarded it has left: " +
		"another node awards it once that node is in touch with all members; orch node rm forgets a node that is gone for good"
	AwarderAway Code = "it runs at most once, and only node %s may award it, which is away; " +
		"orch node rm forgets a node that is gone for good"
	NotDecided Code = "awarded to %s, which has not answered yet"
	RanOnce    Code = "it ran on %s, which is lost; orch restart %s runs the whole job anew"
	MayHaveRun Code = "it may have run on %s, which is lost; orch restart %s runs the whole job anew"
)

// Why a task stays where it is, although it should run elsewhere or in another version of its job.
const (
	StaysOnce Code = "runs at most once, and is not moved: its node waits until it ends"
	DataStays Code = "stays, since %s, and %s. To move it: orch stop %s, copy the data to another node, orch move %s NODE, " +
		"orch restart %[3]s"
	SidecarStays     Code = "stays with %s, whose network it uses"
	MisplacedSidecar Code = "stays, since %s, although %s"
	MisplacedHolder  Code = "stays, since %s, although %s; orch move --help says how to move both"
	UpdatePaused     Code = "is not replaced, since the update is paused: orch update %s --resume goes on"
	NotReplaced      Code = "is not replaced: %s"
	CannotReplace    Code = "cannot be replaced: %s"
	CannotMove       Code = "cannot move: %s"
	ReplacedSoon     Code = api.NotYetReplaced + "%s"
)

// The sentences about a silent node.
const (
	SpareForSilent Code = "a spare, since %s went silent"
	OnSilentNode   Code = "its node is silent"
	MachineSilent  Code = "silent: its machine does not respond, but has not been declared dead"
)

// What becomes of the two sides of a preemption.
const (
	Preempted       Code = "preempted on %s for %s, which has priority %d"
	AwaitsRoom      Code = "starts %s"
	WonByPreempting Code = "%s, since no node had room"
	RoomNotMade     Code = "the room for it has not become free"
)

// The kinds of [Preempted] and [AwaitsRoom].
const (
	KindPreempted  Kind = "preempted"
	KindAwaitsRoom      = Kind(api.ReasonAwaitsRoom)
)

// Why a node keeps room for a task.
const (
	KeptByPriority Code = "which has priority %d"
	KeptForService Code = "whose service has no running task"
	KeptForGlobal  Code = "which can run on no other node"
	KeptByOrder    Code = "which is ahead in the queue"
)

// InQueue is why a batch task waits for which no auction was held, since the table shows no capacity for it.
const InQueue Code = "waiting in the queue for free capacity"

// The alerts about the queue and about preemptions.
const (
	QueueStuck     Code = "%d batch jobs cannot start. The oldest: %s"
	OftenPreempted Code = "%s has been preempted %d times, last for %s: raise its priority, or add capacity"
)

// What a node does for a task that no node has taken yet. Users get both with [KindAwaitsRoom].
const (
	RoomIsKept     Code = "awaits room on %s, which keeps it free as other tasks end, for %d minutes at a time"
	RoomAfterFetch Code = "awaits room on %s, which %s"
)

// UpdateStopsNone says how an update gets the room of tasks with a lower priority. The facts are the node, and twice the job.
const UpdateStopsNone Code = "an update does not preempt: scale down a job of a lower priority on %s, " +
	"or accept a pause and let it preempt with orch stop %s, then orch restart %s"

// BehindReservation replaces [InQueue] while a node reserves its capacity for another task.
const BehindReservation Code = "waiting in the queue: %s keeps its room for %s"

// Rebalanced is the reason for the auction of a slot that a rebalance moves. The facts are the score on the new node and that on the
// old one, each with the name of the node.
const Rebalanced Code = "rebalance: %s, %s"

// KindRebalanced is the kind of [Rebalanced]. The node that accepts the slot knows by it that the new instance has to prove itself.
const KindRebalanced Kind = "rebalanced"

// Why a rebalance leaves a task where it is.
const (
	StaysBatch       Code = "a batch task would begin its work again"
	StaysGlobal      Code = "a global job has one task on each node"
	TiedByData       Code = "it has data on its node"
	StaysStopFirst   Code = "its old instance has to stop before a new one starts"
	NeverTwice       Code = "it must never run twice (on_partition is freeze)"
	StaysSidecar     Code = "it uses the network of job %s"
	StaysWithSidecar Code = "job %s uses its network"
	StaysAtAddress   Code = "clients reach it at the address of its node"
	StaysPacked      Code = "its job packs its tasks onto few nodes"
	StaysPaused      Code = "it is paused"
	StaysCordoned    Code = "node %s is cordoned, and keeps its tasks"
	StaysUnreadable  Code = "a newer release of orch has written its job"
	StaysUnsettled   Code = "%s is being placed, replaced or checked: try again when it runs well"
)

// Why the move of a task has failed.
const (
	NotChosen     Code = "the rebalance has chosen %s"
	MoveOvertaken Code = "the task or its job has changed meanwhile"
	MoveNotBegun  Code = "node %s, which coordinates the job, has not begun the move: try again"
	MoveLostNode  Code = "node %s has gone before the new instance was good"
	MoveEnded     Code = "the new instance on %s has ended: %s"
)

// What would become of a task if a node died.
const (
	LossMoves       Code = "another node has room"
	LossPreempts    Code = "tasks of a lower priority make room, if there is none"
	LossFailsOver   Code = "%s; it goes on with the last copy of its data"
	LossLeavesData  Code = "%s; it starts without its data in %s"
	LossLikelyRuns  Code = "it is likely to find room for %s, unless other tasks take that first"
	LossLikelyWaits Code = "other tasks are likely to have the room that it needs: %s"
	LossPreempted   Code = "likely to be stopped on %s for %s"
	LossNoRoom      Code = "no node that may run it has %s free"
	LossNoNode      Code = "no other node may run it"
	LossNoPlace     Code = "each other node that may run it has its port taken, or as many of its tasks as allowed"
	LossFrozen      Code = "it is not replaced before orch node rm %s, because of --on-partition freeze"
	LossNoCopy      Code = "%s, and no live node has a copy that could take over"
	LossNoVotes     Code = "too few nodes would be left to agree on a failover; orch move %s NODE goes on with a copy"
	LossNoLease     Code = "%s would stop it, since too few nodes would be left to confirm that it alone writes to %s"
	LossNoImage     Code = "no other node has the image %s, and no registry gives it"
	LossNoOwner     Code = "it needs the network of %s"
	LossGlobal      Code = "each node has its own task of a global job"
	LossOnce        Code = "it runs at most once"
	LossReplaced    Code = "it is being replaced, and its earlier instance runs on %s"
	LossCopyFails   Code = "the copies of %s may be of no use: %s"
	LossNeedsLocal  Code = "it needs %s, which another machine may lack"
	LossImageUnseen Code = "there is room, but %s runs no containers and cannot look for its image: ask another node"
)
