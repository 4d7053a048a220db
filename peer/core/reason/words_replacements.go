package reason

// Why a planned replacement is due, waits, or has failed.
const (
	JobChanged         Code = "the job has changed"
	WaitsForCapacity   Code = "waiting up to %s for other tasks to free capacity"
	WaitsForSibling    Code = "waiting until %s is ready"
	SiblingOverdue     Code = "%s has to be ready first, and is not (see orch explain %[1]s)"
	ReplacementFailed  Code = "its replacement failed on %s: %s"
	OutlastsOtherTasks Code = "stops when all other tasks have left %s"
)

// KindLackedCapacity marks the auction of an update that has stopped waiting for capacity.
const KindLackedCapacity Kind = "lacked_capacity"
