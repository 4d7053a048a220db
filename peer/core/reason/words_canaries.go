package reason

// How an update with canaries stands. The first fact is the job.
const (
	CanariesWait      Code = "only its canaries get this version: orch promote %s goes on, and orch rollback %[1]s goes back"
	CanariesForgotten Code = "the update of %s still waits at its canaries: orch promote %[1]s goes on, and orch rollback %[1]s goes back"
)

// The commands for a job with canaries. They are plain format strings, whose verb is for the job.
const (
	RunStats   = "orch stats --no-stream %s"
	TryPromote = "first orch promote %s, or orch rollback %[1]s"
)
