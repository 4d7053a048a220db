package reason

// What users read while an import or a restore replaces the data of a volume.
const (
	AwaitsNewData    Code = "restarting: the data of volume %s is being replaced"
	UserBlocksSwap   Code = "container %s is using volume %s, and is not a task of node %s"
	MoveBlocksSwap   Code = "volume %s is being moved to another node"
	SwapLacksLease   Code = "node %s is no longer the primary of volume %s, or reaches too few other nodes"
	CopyHasOldData   Code = "volume %s has the new data, but its copy on %s is not updated yet (%s)"
	FailedOverInSwap Code = "volume %s has failed over before its copies were updated, so it may have its former data again"
)

// TryAwaitingCopy follows [CopyHasOldData].
const TryAwaitingCopy = "orch keeps trying; until it succeeds, a failover to that copy would bring the former data back. " +
	"To check, run: orch volume inspect %s"
