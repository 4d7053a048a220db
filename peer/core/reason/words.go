package reason

import "github.com/exitae337/orchestergo/api"

// This file and words_*.go have the sentences that users read. No other file of the core names commands.

// FirstPlacement is why a slot is placed that no node has ever had.
const FirstPlacement Code = "first placement"

// RanAllAlong is why a node reclaims a slot after a partition. Its fact is the node with the replacement.
const RanAllAlong Code = "it ran all along, so its replacement on %s stops"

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

// Why a node that has just started does not schedule or accept writes yet.
const (
	Starting      Code = "starting"
	HasTwin       Code = "another agent runs with this node's key at %s: stop it, or remove the copied data directory and join anew"
	Unreachable   Code = "it is not yet certain that the others can reach this node"
	ReachedNobody Code = "has not reached anybody of the cluster it joins"
	NotCompared   Code = "has not yet compared its table with another node's"
	Settling      Code = "waiting for other nodes to be seen"
)

// What a user has to decide about a node whose replica of the table is damaged or lost. Some have the data directory as a fact.
const (
	TableLost Code = "the table of node %s %s, and no other member has given it back: jobs and secrets may be missing. " +
		"Its containers and volumes stay as they are. " +
		"If you have a backup of %s/table.db, stop the agent, put it back, and start the agent. If not, " +
		"create the secrets and jobs that are missing again under their names: " +
		"they replace their containers, and find their named volumes. Then delete %[3]s/table.lost, " +
		"and the containers of jobs that are still unknown are removed"
	TableDamaged   Code = "was damaged (the file is kept as %s)"
	TableMissing   Code = "was missing"
	OtherTableLost Code = "the table of node %s was damaged or lost, and no other member has given it back. " +
		"Its containers and volumes stay as they are; orch nodes on that machine says how to go on"
	TableAwaited Code = "its table was damaged or lost, and it waits for another member to give it back. " +
		"If all of them are gone for good, stop the agent, delete %s/peers.json, and start it without --join"
	VolumeUnknown Code = "has lost its table, and does not have volume %s, which another machine may have; " +
		"if the volume is a new one, orch volume create %s --node %s makes it"
)

// What users are told when two agents run with one node's key, as after a machine was cloned.
const (
	ChecksKey      Code = "it checks whether another agent runs with this node's key"
	AwaitsOriginal Code = "it has a new address, may be on another machine, and waits up to %s to see whether the node still lives " +
		"at %s"
	ComparesEngine Code = "it checks whether its container engine is that of %s, which has the same id"
	IsClone        Code = "this machine is a clone of node %s: another agent runs with this node's key at %s. " +
		"Nothing runs here until you decide, and the volumes stay as they are. %s"
	CloneSteps Code = "To make it a node of its own, stop its agent, move %s away, " +
		"start the agent under another name (ORCH_NAME), and run orch join PEER. " +
		"To have it replace the original, with the data that it has, stop the original for good and delete %[1]s/clone here"
	HasClone Code = "the machine at %s is a clone of node %s, and runs nothing until you decide. %s. " +
		"To have it replace the original, with the data that it has, stop the original for good and delete the file clone in that " +
		"directory"
	HasRival Code = "the machine at %s is a clone of node %s. It runs an earlier release, which does not stand back: " +
		"stop its agent and its containers now. %s"
	CloneAway Code = "To make it a node of its own, stop its agent, move its data directory away, " +
		"start the agent under another name (ORCH_NAME), and run orch join PEER there"
	SameKey Code = "this machine is a clone: the agent at %s has the same key, so the two cannot be two nodes"

	TryOwnKey = "stop the agent here, move %s away, start the agent, and run orch join again; volumes stay where they are"
)

// Why a slot is placed, or moved to another node.
const (
	AwardDeclined Code = "its last award was declined: %s"
	AttemptFailed Code = "attempt @%d failed: %s"
	TaskWas       Code = "it was %s"
	OwnerLeft     Code = "%s left"
	OwnerLate     Code = "%s did not get it running in time"
	OwnerFailed   Code = "%s failed"
	OwnerFailedAs Code = "%s failed (%s at %s)"
	NodeMoving    Code = "%s is %s"
	DriverLost    Code = "driver %s of its node does not work any more"
	Misplaced     Code = "%s %s"
	TooMany       Code = "%s may have only %d of %s"
)

// Why only some nodes can run a slot: what ties the slot to them.
const (
	OwnTask     Code = "it is the task of %s"
	StillRuns   Code = "it still runs on %s"
	HasData     Code = "%s has its data (%s)"
	HasVolume   Code = "%s has its volume %s"
	MayWrite    Code = "%s may still run the task of the job that was removed, which writes to its volume"
	HasNetwork  Code = "%s runs %s, whose network it uses"
	SidecarHas  Code = "%s uses its network, and %s"
	Both        Code = "%s, %s"
	OneAndOther Code = "%s; %s"
)

// Why a slot is not placed on any node, and what a user can do about that.
const (
	SecretMissing  Code = "secret %s does not exist; orch secret create %[1]s creates it"
	SecretsMissing Code = "secrets %s do not exist; orch secret create creates them"
	SecretsNew     Code = "its secrets have just been created"

	NoNetworkOwner     Code = "there is no job %s, whose network it uses"
	NetworkOwnerEnds   Code = "%s, whose network it uses, is not to run"
	AwaitsNetworkOwner Code = api.AwaitsNetwork + "%s"
	NetworkOwnerApart  Code = "%s, but %s: orch move %s %s starts it there, with what that has"

	DataApart     Code = "%s: orch move %s NODE starts it on one node, with what that has"
	DataGone      Code = "%s, and has been away since %s; %s"
	DataLeft      Code = "%s, and has left the cluster; %s"
	StartsWithout Code = "orch move %s starts it on another node, without the data"
	StartsIfSure  Code = "once you are sure that it does not, orch move %s starts it on another node"

	StartsRestored    Code = "if you put the data back on another node, orch move %s NODE starts it with them"
	StartsOnSuccessor Code = "another node is called %s now: once the data are back there, orch move %s %[1]s starts it with them"
	DeployThere       Code = "%s, and then run orch deploy there"
	HeldToEarlier     Code = "it runs only on the %s on which it was deployed, and another node is called %[1]s now: " +
		"once its files are back there, run orch deploy there"
	HeldToLeft Code = "it runs only on the node on which it was deployed, which has left the cluster: " +
		"run orch deploy on a node that has its files"

	OnlyOldData  Code = "%s; orch move %s %s starts it with that"
	StartsOld    Code = "orch move %s %s starts it with that copy; %s"
	StartsFree   Code = "orch move %s %s starts it without"
	DeleteVolume Code = "to start it without, first delete the copy: orch volume rm %s --node %s"
	DeletePaths  Code = "to start it without, first move %s on %s to another place"

	AwarderLeft Code = "it runs at most once, and the node that awarded it has left: " +
		"another node awards it once that node is in touch with all members; orch node rm forgets a node that is gone for good"
	AwarderAway Code = "it runs at most once, and only node %s may award it, which is away; " +
		"orch node rm forgets a node that is gone for good"
	NotDecided Code = "awarded to %s, which has not answered yet"
	RanOnce    Code = "it ran on %s, which is lost; orch restart %s runs the whole job anew"
	MayHaveRun Code = "it may have run on %s, which is lost; orch restart %s runs the whole job anew"
)

// Why a task stays where it is, although it should run elsewhere or in another version of its job.
const (
	StaysOnce Code = "runs at most once, and is not moved: its node waits until it ends"
	DataStays Code = "stays, since %s, and %s. To move it: orch stop %s, copy the data to another node, orch move %s NODE, " +
		"orch restart %[3]s"
	SidecarStays     Code = "stays with %s, whose network it uses"
	MisplacedSidecar Code = "stays, since %s, although %s"
	MisplacedHolder  Code = "stays, since %s, although %s; orch move --help says how to move both"
	UpdatePaused     Code = "is not replaced, since the update is paused: orch update %s --resume goes on"
	NotReplaced      Code = "is not replaced: %s"
	CannotReplace    Code = "cannot be replaced: %s"
	CannotMove       Code = "cannot move: %s"
	ReplacedSoon     Code = api.NotYetReplaced + "%s"
)

// Why the named volumes of a task are not migrated to another node.
const (
	MigratesNoAtMostOnce  Code = "its job runs at most once"
	MigratesNoDirectories Code = "orch copies volumes, but no directories: in a Compose file, x-orch-copies: " +
		"0 below the service makes volumes of them"
	MigratesOnlyLocal Code = "orch copies no volumes with a driver or options of their own, " +
		"except those that stand for a directory"
	ReleaseCannotMigrate Code = "%s runs an earlier release, which does not copy volumes"
	MigratesWith         Code = "%s has to move with it: %s"
	EngineShared         Code = "%s uses the same engine, and has %s"
	TargetHasVolume      Code = "%s has a volume %s of its own"
	TargetAway           Code = "%s is away, or cannot have volumes"
	NoTarget             Code = "there is no other node that could have it"
	DiskAway             Code = "nothing is mounted at %s: mount that disk; or orch volume rm %s --node %s gives up what it has"
	NoBidder             Code = "no other node takes it: %s"
	NotMigratedYet       Code = "does not move to %s yet: %s. orch move %s %s keeps it where it is"
)

// Why the volumes of a task do not have the replicas that its job wants.
const (
	FewReplicas  Code = "has %d of %d copies of its data: %s"
	NoReplicaYet Code = "has no whole copy of its data on %s yet: %s"
	StaleReplica Code = "has only an old copy of its data on %s, of %s: %s"
	NotUpdated   Code = "cannot update the copies of its data: %s"
	NotDemoted   Code = "the volume of %s becomes a copy once its disk is there, " +
		"and no container uses it (docker ps --filter volume=%s)"
	OwnInTheWay Code = "%s has a volume %s of its own, which no task uses: once you do not need that, " +
		"orch volume rm %[2]s --node %[1]s makes way for a copy"
	GroupSplit      Code = "its copies are not kept up to date, since jobs that share a volume are copied together: %s, and %s"
	ReplicaNodeAway Code = "that node has been away since %s"
)

// Why a primary sends nothing to its replicas, and what a user can do if it has lost its data or its node is lost.
const (
	PrimaryLost   Code = "%s has lost its volume %s, so its copies stay as they are"
	OthersInDoubt Code = "its other volumes (%s) are not copied meanwhile, and are old if that machine was set back"
	PrimaryNoDisk Code = "nothing is mounted at %s on %s, so the copies of its data stay as they are"
	PrimaryBehind Code = "the copy on %s has data that %s lacks, as if its disk was replaced or set back, " +
		"so that copy stays as it is: orch move %s %[1]s goes on with the copy; orch move %[3]s %[2]s goes on as it is. " +
		"Either way, the other data are set aside"
	NewerOnOld Code = "the copy on %s has data that its home lacks, and stays as it is until that node is upgraded and can " +
		"set them aside"
	OldPrimaryMayWrite Code = "starts on %s once %s has been away for %s, since that may only be cut off and still write"
	OldPrimaryStops    Code = "starts on %s once %s has stopped what writes there"
	OnlyReplicas       Code = "only copies of its volume %s are left"
	UseReplicaOfTime   Code = "%s has a copy of its volume %s, of %s; orch move %s %[1]s starts it with that copy"
	UseReplica         Code = "%s has a copy of its volume %s; orch move %s %[1]s starts it with that copy"
	ReplicaDamaged     Code = "%s has a damaged copy of its volume %s; orch move %s %[1]s starts it with what is left"
	NoneWhole          Code = "no copy is whole of %s; %s"
	ReplicaAway        Code = "%s has a copy of its volume %s, and is away: bring that machine back"
	StartsEmpty        Code = "orch move %s %s --without-data starts it with empty volumes"

	MountsNotReplicated Code = "no copy has what is mounted at %s, so no other node takes over by itself"
	MountsStay          Code = "what is mounted at %s would stay behind: orch move %s %s moves the rest"
	DirsStayBehind      Code = "does not take %s along: it starts with what %s has there, or empty"
	StaysBehind         Code = "does not take the data of its volume %s along, which stay on %s"
	MountsLeftOut       Code = "leaves out what is mounted at %s, which stays on %s"

	ReplicaUnwanted Code = "not kept up to date, since no job asks for copies; orch volume rm %s --node %s removes it"
	ReplicaSurplus  Code = "one more than --copies %d asks for; orch volume rm %s --node %s removes it"
	UpgradeNode     Code = "%s runs an earlier release, which may delete copies and their history: upgrade it"
	StaysSince      Code = "stays, since %s"
)

// What the list of volumes says of a volume that ties no task to its node, or that its node has trouble with.
const (
	SetAside    Code = "set aside: %s"
	ToSetAside  Code = "is to keep, and may still be empty: %s"
	AsideNoDisk Code = "its directory is missing, as if its disk is not mounted; it kept %s"
	AsideInDir  Code = "Docker does not have it any more, but its files may still be in %s; " +
		"orch volume rm %s --node %s removes this entry"
	AsideGone Code = "gone: Docker does not have it any more, as after docker volume prune; " +
		"orch volume rm %s --node %s removes this entry"
	OnlyScratch Code = "scratch: a task that starts on another node does not find these data"
	VolumeFault Code = "volume %s on %s: %s"
)

// Why a task that reads replicas of volumes waits, is refused, or has ended.
const (
	NoReplicaHere    Code = "has no copy of volume %s"
	ReplicaNotWhole  Code = "has no whole copy of volume %s yet"
	ReplicaPromoted  Code = "node %s has begun to use its copy of volume %s, so nobody can read that any more"
	NoReplicas       Code = "no machine has a copy of volume %s: orch update %s --copies 1 keeps one"
	ReplicaSoon      Code = "no machine has a copy of volume %s yet, which %s wants: %s"
	ReplicasAway     Code = "the copy of volume %s is on %s, which has been away since %s"
	ReplicasUnwanted Code = "no machine has a copy of volume %s: orch keeps copies for the jobs that use a volume, " +
		"and no job uses this one"
	NoSuchVolume Code = "there is no volume %s, so there is no copy of it; orch volume ls lists all"
)

// What becomes of a task whose node is lost, if other nodes have replicas of its volumes.
const (
	FailsOver     Code = "after %s, the node with the newest copy starts it, if most machines agree"
	LostTooSoon   Code = "it was lost while its data changed hands, so no node takes over by itself"
	Unfenced      Code = "first make sure that %s is off: if it is only cut off, the task still runs there"
	TooFewMembers Code = "%d of %d machines are there, and %d have to agree before a node starts it with a copy by itself"
	FailedOver    Code = "%s had the newest copy of its data, and %d of %d machines agreed that %s was gone"
	LaterThere    Code = "started from a copy of %s; %s may have up to %s of later writes, and more if it was only cut off"
	LaterKept     Code = "started from a copy of %s; the other data that %s had, with later writes if there were any, are in the volume %s"
)

// Why a node does not promote its replicas yet, although the primary is away.
const (
	ReplicaSilent Code = "%s has copies too, and does not say how old they are"
	ReplicaNewer  Code = "%s has newer copies, or as new ones and more room"
	TooFewAgree   Code = "%d members agree that its node is gone, and %d have to, for volume %s"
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

// Why a node with a full disk takes no tasks.
const (
	DiskFull Code = "the disk of node %s is full (%s). Its tasks go on, but it takes no new ones and counts for no write. " +
		"Make room on the disk with its data directory, as with orch rm of a job that fills it and orch volume rm of what that has " +
		"left; the node then recovers by itself"
	DiskHasBytes  Code = "%s of %s free"
	DiskNoInodes  Code = "no inodes left"
	DiskUnwritten Code = "changes of its table are only in memory"
	DiskHoldsTask Code = "the disk of %s is full, so its tasks could not start again if the move failed: " +
		"make a little room there first"
	DiskFullRefuse Code = "has a full disk"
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

// What a node could not clean up when it left the cluster.
const (
	StillMember Code = "the others may count this node as failed: orch node rm makes them forget it"
	VolumeLeft  Code = "the removed volume %s could not be deleted, and is left behind: " +
		"remove the containers that use it (docker ps -a --filter volume=%[1]s), and then run docker volume rm %[1]s"
)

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
	CopyNotWhole  Code = "the copy of volume %s on %s is not whole"
	CopyHasDamage Code = "the copy of volume %s on %s has files that are missing or differ from their checksums"
	KeptAside     Code = "volume %s on %s keeps data of volume %s that may exist nowhere else: a task can mount it to look; " +
		"orch status --dismiss %[1]s keeps it, and orch volume rm %[1]s deletes it"
)

// The commands that alerts name. They are plain format strings, whose verb is for a job, task, node or volume.
const (
	RunExplain    = "orch explain %s"
	RunLogs       = "orch logs %s"
	RunTasks      = "orch ps --all --no-trunc %s"
	RunInspect    = "orch inspect %s"
	RunHistory    = "orch history %s -o wide"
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
