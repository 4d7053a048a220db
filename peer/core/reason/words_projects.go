package reason

// This file has the sentences about the releases of projects.

// What is wrong with a project.
const (
	BetweenReleases Code = "%s was left between releases (%s); the last good one is %d"
	ReleaseHas      Code = "release %d: %s"
)

// RunProjectRollback is the command that takes a project back to a release.
const RunProjectRollback = "orch rollback -p %s %d"
