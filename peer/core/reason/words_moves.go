package reason

// This file has the sentences about data that must leave its node, about anonymous volumes, and of dry runs.

// Why the data of a task does not move, or has to move.
const (
	DataMisplaced Code = "%s, but %s %s: change the constraint, or move the task and its volumes to a matching node: " +
		"orch move %s NODE"
	UpgradeToMove Code = "node %s runs an older version of orch that cannot move these volumes: upgrade the node"
	WillMoveAgain Code = "node %s is draining or leaving, so the task will move again when possible; " +
		"to keep it there, run: orch node resume %[1]s"
)

// Why a node that drains or leaves keeps data of a job that has no task on it.
const (
	VolumeStays Code = "volume %s, used by job %s, cannot move: %s"
	NotUsedYet  Code = "no task has used the volume on this node yet, so it may or may not have data; " +
		"to start a task, run: orch restart %s"
	CopyByHand Code = "%s. Copy the data to another node, then run: orch move %s NODE"
)

// Why a node could not run a task even with its data.
const (
	UpgradeToRun  Code = "node %s runs an older version of orch that cannot run job %s: upgrade the node"
	PortTakenBy   Code = "%s is using port %d on that node"
	ContainerUses Code = "container %s is using volume %s on that node"
	ReplicaUnfit  Code = "%s has a copy of volume %s but cannot run the task (%s): fix the cause, then move the task there"
)

// Alerts about data that cannot go where it should, or that a task has left.
const (
	CopyInUse Code = "container %s on node %s is using volume %s, which blocks failover to the copy on that node: " +
		"stop the container"
	DemotionFails     Code = "volume %s on node %s is no longer the primary but cannot be converted to a copy"
	MoveStuck         Code = "volume %s, used by job %s, cannot move off node %s: %s"
	PartitionLeftData Code = "%s ran twice during a network partition and now uses the data on node %s. " +
		"The other instance's writes to %s on node %s are in volume %s on that node"
)

// Where anonymous volumes are, and why a task waits for them.
const (
	HasSharedVolumes       Code = "node %s has the anonymous volumes of task %s (%s)"
	SharedVolumesSplit     Code = "no node has all of the task's data: %s, but %s; to move the data to one node, run: orch move %s NODE"
	SharedVolumesMisplaced Code = "%s, but %s; to move the volumes to a node that meets the constraint, run: orch move %s NODE"
	AwaitsAnonymousCopy    Code = "waiting for its anonymous volumes (%s) to be copied from node %s"
	AnonymousCopied        Code = "copies its anonymous volumes (%s) to %s"
	AnonymousOfTask        Code = "anonymous volume at %s of %s"
)

// Why anonymous volumes stay on their node, and what that means.
const (
	AnonymousOldNode Code = "node %s runs an older version of orch that cannot move anonymous volumes"
	AnonymousForced  Code = "the drain was forced"
	AnonymousUnknown Code = "the task last ran under an older version of orch"
	AnonymousStay    Code = "the anonymous volumes of task %s (%s) stay on node %s: %s"
	AnonymousLeft    Code = "%s started on node %s without its anonymous volumes (%s), which stay on node %s: %s"
)

// What a dry run and the alerts say about anonymous volumes.
const (
	PlanAnonymousKept Code = "%s keeps its anonymous volume at %s on node %s"
	PlanAnonymousLeft Code = "%s will no longer see its data at %s, which stays in volume %s on node %s"
	PlanAnonymousHint Code = "to keep the data, mount the volume with -v %s:%s, or set name: %[1]s on the volume in the Compose file"
	PlanAnonymousOld  Code = "%s would start without its current data at %s: the data has moved from volume %s to volume %s on node %s"
	AnonymousVolumeAt Code = "%s (volume %s)"
	AnonymousNoCopies Code = "the volume copies of task %s do not include its anonymous volumes, which would be lost in a failover: " +
		"%s. Mount each volume by name, and mark it as scratch if its data is disposable"
)

// What a dry run says about the data of a task.
const (
	PlanKept          Code = "%s keeps using %s on node %s"
	PlanNew           Code = "%s uses %s (created if missing)"
	PlanLeft          Code = "%s no longer uses %s, which stays on node %s"
	PlanAwaited       Code = "%s will wait for %s: %s"
	PlanOutdatedData  Code = "%s would start with the data on node %s in %s, but the newest data of %s is on node %s"
	PlanDataElsewhere Code = "%s would have to start on node %s, but the data of %s is in volume %s on node %s"

	PlanKeepMount      Code = "leave the mount unchanged"
	PlanKeepVolume     Code = "keep mounting volume %s: in the Compose file, set x-orch-copies: %d on the service"
	PlanKeepPath       Code = "deploy the project from its previous path, or use %s in the Compose file"
	PlanAdoptDirectory Code = "to keep using this data, first run: orch volume create %s --node %s -o type=none -o o=bind -o device=%s"
)

// What a dry run says about the copies of a volume.
const (
	PlanCopiesAsked   Code = "volume %s has copies because job %s requests %d"
	PlanCopiesKept    Code = "volume %s keeps its copies on %s"
	PlanCopiesDeleted Code = "volume %s will lose %d of its copies on %s, including their snapshots"
	PlanDeleteCopy    Code = "orch volume rm %s --node %s"
	PlanDeleteCopies  Code = "to delete the copies, run: %s"
	PlanSurplusCopies Code = "there are more copies than jobs require; to see the age of each, run: orch volume ls"
)

// MovesWithoutData says that a move takes a task away from data that nobody sends.
const MovesWithoutData Code = "starts without the data of %s on node %s"
