package reason

// Why a running task moves, if not for its score. The auctions have [KindRebalanced].
const (
	MovedApart   Code = "it shared node %s or its zone with another replica"
	MovedForTask Code = "task %s needed its capacity on node %s"
)

// What moves do for a waiting task.
const (
	MakingRoom        Code = "moving %s off node %s to free capacity"
	RebalanceWouldFit Code = "to free capacity by moving %s off node %s, run: orch rebalance"
	AfterMoves        Code = "%s, after moving %s to free capacity"
	WithheldAfterMove Code = "for which other tasks are moving away"
)
