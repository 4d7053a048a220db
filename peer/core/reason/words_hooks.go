package reason

// This file has the sentences about the hooks of jobs.

// How the hooks of a task stand.
const (
	RunsPostStart   Code = "runs post_start"
	PostStartFailed Code = "post_start has failed: %s"
)

// Why a service is down. The facts are its job, and that of the last step of its pre_start.
const (
	AwaitsPreStart     Code = "%s is stopped for its pre_start, which has not ended: orch logs %s shows how far that is"
	StoppedForPreStart Code = "%s was stopped for its pre_start (%s), and the deploy has not gone on; " +
		"orch restart %[1]s starts the version that it has, on the data as they are now"
)
