package reason

// This file has the sentences of the alerts about jobs, their tasks and their volumes.

// What is wrong with a task. The first fact is the task.
const (
	TaskCrashes     Code = "%s ends again and again"
	TaskNeverStarts Code = "%s fails to start, again and again"
	TaskUnhealthy   Code = "%s fails its health check"
	TaskOver        Code = "%s has failed, and does not start again before orch restart %s or an update"
	TaskUnseen      Code = "%s may not run: the engine of node %s does not answer, and no other node starts it, since its data are there"
	TaskPaused      Code = "%s is paused on node %s, and answers nobody"
	TaskDeaf        Code = "%s runs, but does not listen on port %d, to which port %d of all nodes leads"
	TaskWaits       Code = "%s does not run: %s"
	TaskAway        Code = "%s is on node %s, which is away; %s"
	EarlierServes   Code = "%s, while the earlier version goes on"
	OthersToo       Code = "%s (%d tasks in all)"
	JobNowhere      Code = "%s does not run: no node may run it"
	UpdateStands    Code = "the update of %s makes no progress: %s still runs an earlier version; orch rollback %[1]s calls it off"
)

// Why a task does not run, or what becomes of it.
const (
	NoRoom        Code = "no node that may run it has room for it"
	NotRepeated   Code = "it was cut short, and runs at most once: orch restart %s runs it anew, and orch rm %[1]s removes it"
	NoneTakes     Code = "no node takes it"
	LastFailed    Code = "its last attempt has failed"
	HolderAway    Code = "%s, and is away"
	AwaitsMount   Code = "it waits for the disk with its data to be mounted on %s"
	AwaitsLease   Code = "node %s reaches too few other machines to write to data that have copies"
	AwaitsAwarder Code = "it runs at most once, and the node that may award it is away"
	DataLostOn    Code = "node %s has lost its volume %s"
	StaysFrozen   Code = "it may still run there, so it is frozen until that node is back or removed"
	StaysWithData Code = "it waits for that node, which has its data"
	StaysPut      Code = "it runs at most once, so no other node starts it"
	MovesAfter    Code = "another node starts it after %s"
)

// Past events. The first fact is the job.
const (
	WentBack    Code = "the update of %s to version %d has failed, and the job went back to the version before"
	RunFailed   Code = "the run of %s that began at %s has failed"
	RunOverdue  Code = "the run of %s that was due at %s has not begun"
	RunOverlaps Code = "the run of %s that was due at %s was skipped, since the one before had not ended"
	RunUnplaced Code = "no node took the run of %s that was due at %s"
)

// Why a job cannot start. The facts are the job and the image.
const (
	ImageNowhere  Code = "%s needs image %s, which no live node has and no registry gives"
	PinnedNowhere Code = "%s needs image %s, which no live node has and no registry gives; " +
		"if you build it anew, orch update %[1]s --image %[2]s has to follow the push"
)

// What is wrong with the data of a volume. The first fact is the volume.
const (
	CopiesFew     Code = "volume %s has %d of the %d copies that %s asks for"
	GoneButCopied Code = "volume %s is gone from node %s, so its copies have the only data that are left"
	GoneForGood   Code = "volume %s is gone from node %s, as after docker volume prune or without its disk, and has no copies"
	CopiesFault   Code = "volume %s is not copied as %s asks: %s"
	CopyStale     Code = "the copy of volume %s on %s has not been updated since %s"
	UpgradeHome   Code = "if %s runs an earlier release, upgrade it: that stops copies when their jobs change"
	CopyNotWhole  Code = "the copy of volume %s on %s is not whole"
	CopyHasDamage Code = "the copy of volume %s on %s has files that are missing or differ from their checksums"
	KeptAside     Code = "volume %s on %s keeps data of volume %s that may exist nowhere else: a task can mount it to look; " +
		"orch status --dismiss %[1]s keeps it, and orch volume rm %[1]s deletes it"
	VolumeFailedOver Code = "volume %s failed over from %s to %s and has its data as of %s; any later writes are only on %[2]s"
)

// The commands that alerts name. They are plain format strings, whose verb is for a job, task, node or volume.
const (
	RunExplain    = "orch explain %s"
	RunRequestLog = "orch logs --requests %s"
	RunLogs       = "orch logs %s"
	RunTasks      = "orch ps --all --no-trunc %s"
	RunInspect    = "orch inspect %s"
	RunHistory    = "orch history %s -o wide"
	RunAllVolumes = "orch volume ls --no-trunc"
	RunVolumes    = "orch volume ls --no-trunc -f job=%s"
	RunOnNode     = "orch volume ls --no-trunc -f node=%s"
	RunRestart    = "orch restart %s"
	RunServices   = "orch services"
	RunVerify     = "orch volume verify %s"
	RunPush       = "orch image push %s"
	RunRedeploy   = "orch deploy"
	RunDismiss    = "orch status --dismiss %s"
	RunTake       = "orch volume create %s --node %s"
	RunNotifyTest = "orch notify test %s"
)

// What users feel. The first fact is the job or the task.
const (
	ServiceDown    Code = "%s has no ready task: %s"
	ServiceFlaps   Code = "%s comes and goes: it was without a ready task %d times within an hour"
	RequestsFail   Code = "most of the latest requests for %s at %s have failed on %s: they got a status from 500 up, or no answer"
	RunsTwice      Code = "%s runs twice: node %s has not stopped its container, although the task runs on %s; the agent's log there says why"
	RunSlow        Code = "the run of %s that began at %s still goes on, and the ones before took at most %s"
	RunsUnfinished Code = "none of the last runs of %s has come to its end"
	TaskRelapses   Code = "%s keeps crashing, after up to %s each time"
)

// Why a task is not ready, if no alert says it. The first fact is the task.
const (
	UnreadyUnplaced Code = "%s has no node"
	UnreadyAway     Code = "%s is on node %s, which does not answer"
	UnreadyState    Code = "%s is %s on node %s"
	UnreadyHealth   Code = "%s runs, and has not passed its health check"
)

// Additions to the sentence of an alert, which is the first fact.
const (
	ComesAndGoes Code = "%s; this comes and goes (%d times within an hour)"
	CameAndWent  Code = "this comes and goes (%[2]d times within an hour), and is gone for now: %[1]s"
	WithExitCode Code = "%s (exit code %d)"
	WithOOM      Code = "%s (out of memory, exit code %d)"
	WithWaiting  Code = "%s; %s cannot run without it"
)

// Who misses a node that is away. The first fact is its name.
const (
	AwayAwarder Code = "node %s does not answer, and it alone may begin the runs of %s: see whether its machine is on, and has a network"
	AwayEntry   Code = "node %s does not answer, so clients that come to its address reach no domain and no ingress port"
	AwayRelay   Code = "node %s does not answer, and was the relay to %s"
	AwaitsNode  Code = "node %s is away, and no live node may run it"
)
