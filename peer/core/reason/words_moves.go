package reason

// This file has the sentences about data that have to leave their node, about anonymous volumes, and of dry runs.

// Why the data of a task do not move, or have to.
const (
	DataMisplaced Code = "%s, but %s %s: change the constraint, or orch move %s NODE takes its volumes to a node that meets it"
	UpgradeToMove Code = "%s runs an earlier release, which cannot move these volumes: upgrade it"
	StaysForNow   Code = "%s drains or leaves, and keeps it only until it can go to another node: orch node resume %[1]s keeps it there"
)

// Why a node that drains or leaves keeps data of a job that has no task on it.
const (
	VolumeStays Code = "volume %s, which %s needs, stays: %s"
	NotUsedYet  Code = "no task has started with it there, so orch does not know whether it has data; orch restart %s starts one"
	CopyByHand  Code = "%s. Copy these data to another node, and then: orch move %s NODE"
)

// Why a node could not run a task even with its data.
const (
	UpgradeToRun  Code = "%s runs an earlier release, which cannot run %s: upgrade it"
	PortTakenBy   Code = "%s has port %d there"
	ContainerUses Code = "container %s uses volume %s there"
	ReplicaUnfit  Code = "%s has a copy of its volume %s, but would refuse the task (%s): change that first, and then move it there"
)

// Alerts about data that cannot go where they should, or that a task has left.
const (
	CopyInUse     Code = "container %s on %s uses volume %s, so the copy there cannot take over: stop that container"
	DemotionFails Code = "volume %s on %s, which its tasks have left, cannot become a copy"
	MoveStuck     Code = "volume %s, which %s needs, does not leave %s: %s"
	NewerLeft     Code = "%s ran twice during a partition, and goes on with the data on %s. What it wrote to %s on %s meanwhile is in " +
		"volume %s there"
)

// Where anonymous volumes are, and why a task waits for them.
const (
	HasShared       Code = "%s has the anonymous volumes of %s (%s)"
	SharedApart     Code = "no node has all of its data: %s, but %s. Use orch move %s NODE to bring them together"
	SharedMisfit    Code = "%s, but %s. Use orch move %s NODE to take them to a node that meets the constraint"
	AnonymousFirst  Code = "waits until its anonymous volumes (%s) are copied from %s"
	AnonymousCopied Code = "copies its anonymous volumes (%s) to %s"
	AnonymousOfTask Code = "anonymous volume at %s of %s"
)

// Why anonymous volumes stay on their node, and what that means.
const (
	AnonymousOldNode Code = "%s runs an earlier release, which cannot move anonymous volumes"
	AnonymousForced  Code = "the drain was forced"
	AnonymousUnknown Code = "the task last ran under an earlier release"
	AnonymousStay    Code = "the anonymous volumes of %s (%s) stay on %s: %s"
	AnonymousLeft    Code = "%s started on %s without its anonymous volumes (%s), which stay on %s: %s"
)

// What a dry run and the alerts say about anonymous volumes.
const (
	PlanAnonymousKept Code = "%s keeps its anonymous volume at %s on %s"
	PlanAnonymousLeft Code = "%s will no longer see its data at %s, which stays in the volume %s on %s"
	PlanAnonymousHint Code = "to keep the data, mount that volume: -v %s:%s, or name: %[1]s below the volume in a Compose file"
	PlanAnonymousOld  Code = "%s would not start on its data at %s: they have moved from the volume %s to %s on %s"
	AnonymousVolumeAt Code = "%s (volume %s)"
	AnonymousNoCopies Code = "%s has copies, but they lack its anonymous volumes, which a failover would lose: %s. " +
		"Mount each volume by name, and mark it as scratch if it may be lost"
)

// What a dry run says about the data of a task.
const (
	PlanKept    Code = "%s goes on with %s on %s"
	PlanNew     Code = "%s starts with a new %s, or with what its node has of that name"
	PlanLeft    Code = "%s no longer uses %s, which stays on %s"
	PlanAwaited Code = "%s waits for %s: %s"
	PlanOther   Code = "%s would start with what %s has in %s, but the newest data of %s are on %s"
	PlanBarred  Code = "%s would have to start on %s, but the data of %s are in the volume %s on %s"

	PlanKeepMount  Code = "leave the mount as it was"
	PlanKeepVolume Code = "go on mounting the volume %s: in a Compose file, write x-orch-copies: %d below the service"
	PlanKeepPath   Code = "deploy the project from the path that it had, or write %s in the file"
	PlanTakeThere  Code = "to go on with these, first run orch volume create %s --node %s -o type=none -o o=bind -o device=%s"
)

// What a dry run says about the replicas of a volume.
const (
	PlanCopiesAsked Code = "volume %s has copies, since %s asks for %d"
	PlanCopiesKept  Code = "volume %s keeps its copies on %s"
	PlanCopiesEnded Code = "volume %s loses %d of its copies on %s, with their history"
	PlanEndCopy     Code = "orch volume rm %s --node %s"
	PlanEndCopies   Code = "%s ends them"
	PlanSpareCopies Code = "that is more than jobs ask for, and orch volume ls shows how old each is"
)

// MovesWithout says that a move takes a task away from data that nobody sends.
const MovesWithout Code = "starts without the data of %s on %s"
