package reason

import "github.com/exitae337/orchestergo/api"

// This file has the sentences about how a task stands, and why it does not start, stops or gets no connections.

// Why a node stops a container.
const (
	NotWanted    Code = "not wanted"
	JobRemoved   Code = "its job was removed"
	Followed     Code = "the attempt that follows it runs"
	UnknownJob   Code = "nobody knows its job"
	TaskComplete Code = "the task is complete"
	Superseded   Code = "superseded"
	MakesRoom    Code = "it makes room for the attempt that follows it"
	HalfStarted  Code = "it was left half started"
	AttemptEnded Code = "its attempt has ended (%s)"
	DrainOver    Code = "its node drains, and nobody took it in time"
	Unhealthy    Code = "unhealthy: %s"
	LateHealth   Code = "not healthy within its start timeout: %s"
	LatePort     Code = "did not listen on port %d, which its job publishes, within its start timeout"
	NewNetwork   Code = "%s, whose network it uses, has started again"

	// Why a node removes a container that a dead node has left on the engine that they share.
	NodeGone     Code = "its node is gone for good"
	LogsTooOld   Code = "its logs were kept long enough"
	SlotUnwanted Code = "the slot is not wanted"
	SlotTaken    Code = "the slot is another node's"
)

// What the status of a task or job says beside its state.
const (
	OfTask       Code = "%s: %s"
	TaskIs       Code = "%s %s"
	TaskFailed   Code = "%s failed: %s"
	Paused       Code = "paused"
	Restarted    Code = "restarted in place: %s"
	NotRestarted Code = api.NotRestarted + "%s"
	OwnerSilent  Code = "node %s is %s"
	Unchecked    Code = "has not passed a health check yet"
	AwaitsPort   Code = "new: counts as good once it listens on port %d"
	LacksPort    Code = "new: serves once it listens on port %d; if it never will, correct the port in the job, or run orch rollback %s"
	AwaitsTime   Code = "new: counts as good once it has run for %s"
	CutOff       Code = "has no network: %s"
	NoQuorum     Code = "waits until it reaches enough other machines: " +
		"its data have copies, and while %s is cut off, another one may take over"
	Migrating     Code = api.CopiesData + "%s"
	HasMoved      Code = "its data were moved to %s"
	AsFarAsKnown  Code = "still runs as far as is known: %s"
	EngineSilent  Code = "%s on %s %s"
	DataSilent    Code = "%s on %s %s, and no other node starts the task, since its data is there"
	RunSkipped    Code = "it still ran when the run of %s was due, so that was skipped"
	NobodyMay     Code = "no node may run it: see its constraints and its driver"
	NotRolledBack Code = "the job does not go back by itself, since only %d of %d members are alive: orch rollback %s, " +
		"or orch node rm for each that is gone for good"
)

// Why a service, or a task of it, gets no connections.
const (
	NameTaken     Code = "the name %s belongs to the job of that name"
	PortTaken     Code = "port %d of all nodes belongs to %s, which is older"
	PortLeads     Code = "port %d of every node leads to %s"
	JobStopped    Code = "the job is stopped"
	NoTasks       Code = "the job has no tasks"
	NoneRuns      Code = "no task runs yet"
	NobodyAnswers Code = "nobody answers: %s %s"

	NotListening      Code = "listens on no port, or only on 127.0.0.1 in its container"
	RefusedConnection Code = "%s refused a connection at %s: %s" // released commands look for these words
	NetworkOwnerPorts Code = "uses the network of %s: its ports are reached by that name"
	NoPorts           Code = "names no port: -p PORT says on which one it listens"
	NodeSilent        Code = "is on a node that does not answer: %s"
	NotProved         Code = "is new, and the old task goes on until this one has proved itself"
	Ending            Code = "is being stopped"
	HasEnded          Code = "has ended: %s"
	NotRunning        Code = "does not run yet (%s)"
	OfHealth          Code = "is %s"
)

// Why a node does not take a task, or does not start it.
const (
	LacksData     Code = "does not have its data (see orch move --help)"
	DirectoryLeft Code = "does not have the data of %s, which are in the volume %s on another machine: with x-orch-copies: " +
		"0 below the service, it finds them there"
	NotPrimary           Code = "is not the home of its data"
	VolumeLostWithAdvice Code = "has lost its volume %s; %s; %s"
	LacksInstance        Code = "does not run it already"
	LacksNetworkOwner    Code = "does not run the task whose network it uses"
	VolumeLost           Code = "has lost its volume %s: its container engine does not have it any more; " +
		"orch move %s %s starts the task there with an empty one"
	DiskMissing Code = "waits for the disk of its data: nothing is mounted at %s. If the data are in that directory now, " +
		"orch move %s %s starts it with them"
	FailedTwice    Code = "version %d failed too, so it waits for another update or orch restart %s"
	RunsClockWrong Code = "its tasks run at most once, and only node %s may begin the next run, whose clock is wrong: " +
		"set that clock right"
	RunsAwarderAway Code = "its tasks run at most once, and only node %s may begin the next run, which is away; " +
		"orch node rm forgets a node that is gone for good"
)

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

// Why a run of a batch job has failed, or waits.
const (
	PastTimeLimit    Code = "it ran for longer than its time limit of %s"
	RunTooLong       Code = "the run of %s that began at %s was stopped at its time limit"
	RunAwaitsAwarder Code = "the run of %s that was due at %s waits for node %s, which is away and alone may begin it, " +
		"since it runs at most once: start that node, or if it is gone for good, orch node rm %[3]s lets another one go on"
)

// What is wrong with a project.
const (
	BetweenReleases Code = "%s was left between releases (%s); the last good one is %d"
	ReleaseHas      Code = "release %d: %s"
)

// RunProjectRollback is the command that takes a project back to a release.
const RunProjectRollback = "orch rollback -p %s %d"
