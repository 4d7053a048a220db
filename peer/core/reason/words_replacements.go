package reason

// Why a planned replacement is due, waits, or has failed.
const (
	JobChanged         Code = "the job has changed"
	WaitsForCapacity   Code = "waiting up to %s for other tasks to free capacity"
	WaitsForSibling    Code = "waiting until %s is ready"
	WaitsForBatchTask  Code = "waiting for %s, which is starting or stopping"
	SiblingOverdue     Code = "%s has to be ready first, and is not (see orch explain %[1]s)"
	ReplacementFailed  Code = "its replacement failed on %s: %s"
	WorkedOn           Code = "it worked on %s before its move failed"
	OutlastsOtherTasks Code = "stops when all other tasks have left %s"
)

// What a dry run says about a replacement that interrupts its task.
const (
	WouldStopFirst    Code = "the old task stops first"
	WouldLackCapacity Code = "the old task stops first, with downtime, because no node has capacity for a second one"
	WouldWait         Code = "waits up to %s for capacity on any node, and otherwise stops the old task first, with downtime"
)

// KindLackedCapacity marks the auction of an update that has stopped waiting for capacity.
const KindLackedCapacity Kind = "lacked_capacity"
