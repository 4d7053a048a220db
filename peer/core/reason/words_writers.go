package reason

import "github.com/exitae337/orchestergo/api"

// Containers that orch did not start, and that can write to a task's data.
const (
	AwaitsWriter   Code = "waiting because %s"
	SecondWriter   Code = "the data may be corrupted, because %s"
	OtherWriter    Code = "container %s on %s, which orch did not start, can also write to %s"
	WritersUnknown Code = "cannot check whether another container on %s writes to the task's data: %s"

	WriterRuns         Code = "container %s, which orch did not start, runs the same image on %s"
	WriterRestarts     Code = "stopped container %s would restart with Docker, and run the same image on %s"
	WriterAdvice       Code = "%s. To stop the container for good, run on %s: %s"
	WriterKeepsVolume  Code = "its anonymous volume at %s is left behind unless the job mounts it by name (-v %s:%[1]s)"
	WriterDropsVolumes Code = "Docker deletes its anonymous volumes when it stops, unless you first run: docker create --volumes-from %s %s"
)

// The commands that stop such a container for good.
const (
	RunStopContainer    = "docker stop %s"
	RunDisableContainer = "docker update --restart no %s && docker stop %[1]s"
	RunStopSwarmService = "docker service rm %s"
)

// The kinds of those reasons.
const (
	KindAwaitsWriter        = Kind(api.ReasonAwaitsWriter)
	KindSecondWriter   Kind = "second_writer"
	KindWritersUnknown Kind = "writers_unknown"
)
