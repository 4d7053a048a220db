package reason

// This file has the sentences about volumes: their migration, their replicas and failover.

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
	ReplicaNodeAway Code = "that node has been away since %s"
	LateWrites      Code = "may have writes that the new home lacks, which its first update sets aside" // released commands look for this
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
	UpgradeToYield  Code = "%s runs an earlier release, which can undo a failover if you remove a copy while it is cut off: upgrade it"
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
	InDirectory Code = "its files are in the directory %s" // released commands look for these words
	MountedBy   Code = "%s, mounted by %s"
	OnlyScratch Code = "scratch: a task that starts on another node does not find these data"
	VolumeFault Code = "volume %s on %s: %s"
)

// Why a task that reads replicas of volumes waits, is refused, or has ended.
const (
	NoReplicaHere    Code = "has no copy of volume %s"
	WritesToReplica  Code = "keeps a copy of volume %s, which the task would write to: mount it read-only, or use another volume"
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
	FailsOver      Code = "after %s, the node with the newest copy starts it, if most machines agree"
	ReplicaRefuses Code = "%s has a copy, and takes over only when it can run the task: %s"
	ReplicaDrains  Code = "it drains or leaves, which orch node resume %s ends"
	LostTooSoon    Code = "it was lost while its data changed hands, so no node takes over by itself"
	Unfenced       Code = "first make sure that %s is off: if it is only cut off, the task still runs there"
	TooFewMembers  Code = "%d of %d machines are there, and %d have to agree before a node starts it with a copy by itself"
	FailedOver     Code = "%s had the newest copy of its data, and %d of %d machines agreed that %s was gone"
	LaterThere     Code = "started from a copy of %s; %s may have up to %s of later writes, and more if it was only cut off"
	LaterKept      Code = "started from a copy of %s; the other data that %s had, with later writes if there were any, are in the volume %s"
)

// Why a node does not promote its replicas yet, although the primary is away.
const (
	ReplicaSilent Code = "%s has copies too, and does not say how old they are"
	ReplicaNewer  Code = "%s has newer copies, or as new ones and more room"
	TooFewAgree   Code = "%d members agree that its node is gone, and %d have to, for volume %s"
)

// TryAwaitStep is the hint for a service that cannot start beside its step of pre_start.
const TryAwaitStep = "orch restart %s waits for the step, and orch stop %s ends it"
