package reason

// What a dry run says about the data of a task.
const (
	PlanKept    Code = "%s goes on with %s on %s"
	PlanNew     Code = "%s starts with a new %s, or with what its node has of that name"
	PlanLeft    Code = "%s no longer uses %s, which stays on %s"
	PlanAwaited Code = "%s waits for %s: %s"
	PlanOther   Code = "%s would start with what %s has in %s, but the newest data of %s are on %s"
	PlanBarred  Code = "%s would have to start on %s, but the data of %s are in the volume %s on %s"

	PlanKeepMount  Code = "leave the mount as it was"
	PlanKeepVolume Code = "go on mounting the volume %s: in a Compose file, write x-orch-copies: %d below the service"
	PlanKeepPath   Code = "deploy the project from the path that it had, or write %s in the file"
	PlanTakeThere  Code = "to go on with these, first run orch volume create %s --node %s -o type=none -o o=bind -o device=%s"
)

// What a dry run says about the replicas of a volume.
const (
	PlanCopiesAsked Code = "volume %s has copies, since %s asks for %d"
	PlanCopiesKept  Code = "volume %s keeps its copies on %s"
	PlanCopiesEnded Code = "volume %s loses %d of its copies on %s, with their history"
	PlanEndCopy     Code = "orch volume rm %s --node %s"
	PlanEndCopies   Code = "%s ends them"
	PlanSpareCopies Code = "that is more than jobs ask for, and orch volume ls shows how old each is"
)

// MovesWithout says that a move takes a task away from data that nobody sends.
const MovesWithout Code = "starts without the data of %s on %s"
