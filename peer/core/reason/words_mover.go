package reason

// Why a running task moves, if not for its score. The auctions have [KindRebalanced].
const (
	MovedApart   Code = "it shared node %s or its zone with another replica"
	MovedForTask Code = "task %s gets its capacity on node %s"
)

// What moves do for a waiting task.
const (
	MakingRoom        Code = "moving %s off node %s to free capacity"
	RebalanceWouldFit Code = "to free capacity by moving %s off node %s, run: orch rebalance"
	RoomFailed        Code = "moving other tasks to free capacity has failed (see orch events); automatic moves for this task pause until %s"
	WouldMakeRoom     Code = "after moving %s off node %s to free capacity"
	LossNeedsMoves    Code = "fits only after other tasks have moved off node %s, which orch would try by itself"
	AfterMoves        Code = "%s, after moving %s to free capacity"
	WithheldAfterMove Code = "for which other tasks are moving away"
)

// StaysCanaries is why no task of a job moves during a canary update.
const StaysCanaries Code = "%s has canaries: promote or roll back its update first"
