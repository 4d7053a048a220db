package reason

// This file has the hints that go with errors of the API.

// Hints that tell a user what to do about an error of the API. They are plain format strings, not codes.
const (
	TryRecover    = "orch recover lists what is set aside, and where"
	TryConstraint = "orch update %s --constraint says which nodes may run it"
	TryJobs       = "orch jobs lists them"
	TryUpdate     = "orch update %[1]s changes that job; orch rm %[1]s removes it; --name gives this one another name"
	TryRemoveJob  = "orch rm --volumes JOB removes a job with its volumes"
	TryNewVolume  = "keep what it has, or give the new volume another name. To make it anew, " +
		"remove the jobs that use it (orch rm) and then the volume with its data (orch volume rm %s)"
	TryVolumes      = "orch volume ls lists them"
	TryCordon       = "orch node cordon keeps new tasks from a node, and orch node drain has its tasks move"
	TryMoveTogether = "orch move %s %s moves both, with the volumes that are missing there; or run orch stop %s first, and move each"
	TryMoveWithData = "orch move %s NODE takes its volumes along"
	TryCopyData     = "copy the data to another node first, while the job is stopped; then orch move %s NODE"
	TrySecrets      = "orch secret ls lists them"
	TryFewSecrets   = "orch secret ls lists them, and orch secret rm removes those that are not needed"
	TryOtherSecret  = "change or remove what uses it first; orch secret create gives it another value"
	TryTokens       = "orch api-token ls lists them"
	TryFewTokens    = "orch api-token ls lists them, and orch api-token rm removes those that are not needed"
	TryOtherToken   = "choose another name, or remove that one first: orch api-token rm %s"
	TrySomeReplicas = "orch volume ls says what is wrong with each copy. Mend that, or bring back the machine that has the data; " +
		"or orch move %s %s --without-data starts it with those copies that are whole there, and empty volumes for the rest"
	TryRestart = "orch restart %s runs all tasks of the job anew"
)

// MoveCommand is how advice to move a task begins. Package record looks for it in sentences that come without a [Kind].
const MoveCommand = "orch move "
