package reason

// Why a task of a cluster that was restored from a backup waits for its data, and what a user can do about that.
const (
	AwaitsVolume Code = "waits for its volume %s, which was on %s before the restore: " +
		"orch volume create %[1]s --node NODE takes the one that lies there"
	AwaitsDirectories Code = "waits for its data (%s), which were on %s before the restore: " +
		"once they are on a node, orch move %s %s starts it with them"
	AwaitsAnonymous Code = "waits for its data (%s), which were in unnamed volumes on %s before the restore: " +
		"docker volume ls --filter label=orch.job=%s lists these there, orch volume create NAME --node NODE takes one, " +
		"and orch update %[3]s -v NAME:%s mounts it"
	StartsAfresh Code = "orch move %s %s --without-data starts it with what that node has, or empty"
	NotTakenYet  Code = "of the cluster before the restore: orch volume create %s --node NODE takes the one that lies there"
	TakenEmpty   Code = "it was made empty, since %s had no data under that name: fill it, and start the jobs that mount it " +
		"only when that has succeeded. orch volume create --help has an example"
	TakenReplica Code = "%s has only a copy of it: orch volume history %s lists its moments, and orch move TASK %[1]s starts with it"
	StillEmpty   Code = "its volume %s had data before, and is empty: run orch stop %s, and fill it as orch volume create --help shows; " +
		"or go where they are with orch move %s NODE --without-data; orch move %[3]s %s --without-data starts empty"
	StillFilled Code = "waits until job %s has filled its volume %s: orch ps --all %[1]s says how that goes, " +
		"and orch restart --timeout 0 %[1]s tries again if it has failed"
	BeingFilled Code = "waits while job %s fills its volume %s; to look at what is there so far, mount that with :ro"
	HalfFilled  Code = "waits for its volume %s, since job %s was removed before it had filled that: run it again, with --name %[2]s; " +
		"or orch move %s %s --without-data starts it with what is there"
	FilledApart  Code = "%s also needs volume %s, which is on %s: run orch volume create %s --node %[3]s"
	TakenOlder   Code = "%s has newer data under that name: to go on with those, run orch move TASK %[1]s"
	WouldBeEmpty Code = "it has no data in a volume of that name, and %s would start empty. Name the node that has the data; " +
		"or run orch stop %s first, to get an empty volume that you can fill"
)

// What a user can do about a volume that is lost.
const (
	FromBackup     Code = "to get the data from a backup, begin with: orch stop %s && orch volume create %s --node %s"
	ListVolumes    Code = "orch volume ls lists the volumes and their nodes"
	ReplicaRemains Code = "a member has a copy of it: orch ps --no-trunc says how its tasks go on with that. " +
		"If that machine is gone for good too, remove both with orch node rm"
	RemoveFirst Code = "bring that machine back; or if it is gone for good, run orch node rm %s, and then this command again"
	OldInTheWay Code = "that node is gone, but %s has old data under that name: name another node; " +
		"or if you do not need them, orch volume rm %s --node %[1]s makes way"
)

// TryBackupInstead follows the advice about a lost volume whose replicas are listed.
const TryBackupInstead = "if the copies are gone too, or you want a backup: stop the jobs, move with --without-data, and run this again"

// Why a node leaves a volume or a directory to another cluster on its container engine.
const (
	OtherRuns Code = "container %s of cluster %s runs with %s: use another machine. " +
		"Only if that cluster is given up, stop its agent, and run docker stop %[1]s"
	OtherAgent Code = "%s may belong to cluster %s, whose agent (%s) uses the same container engine: use another machine. " +
		"Only if that cluster is given up, stop its agent, and move %[3]s away"
)

// Why a node of a restored cluster does not join, or touches no data, while the former cluster uses its container engine.
const (
	FormerRuns Code = "the cluster of the backup still runs %s on this machine. " +
		"If that cluster is given up, stop them: docker stop $(docker ps -q --filter label=orch.cluster=%s)"
	FormerAgent Code = "an agent of the cluster of the backup (%s) uses the container engine of this machine. " +
		"If that cluster is given up, stop that agent, and then its containers"
	FormerHasData Code = "no data are touched on %s, since %s"

	FormerInTheWay Code = "it has data in a volume %s from before the restore; orch move --without-data starts with them. " +
		"If you do not need them, docker volume rm %[1]s there makes way"
)

// Alerts about data that an earlier cluster has left on a node.
const (
	FoundData     Code = "node %s has data in a volume %s of an earlier cluster%s"
	FoundReplica  Code = "node %s has a copy of a volume %s of an earlier cluster%s"
	FoundAwaited  Code = "%s, and no node has taken that volume since the restore; at the backup it was on %s"
	FoundNewest   Code = "newest of %d: %s"
	FoundOlder    Code = "older than on %s: %s"
	FoundUnranked Code = "one of %d, and their times do not tell the newest: %s"
	FoundSoFar    Code = "%s; wait a moment, since a node that has just come may have newer data"
	FoundLater    Code = "%s; the copy on %s is of a later moment, so it is newer if the task had left this node"
	FoundUnused   Code = "%s, while tasks use the one on %s; to go on with those instead, run orch move %s %s"
	FoundInUse    Code = "container %s still runs with the data that an earlier cluster has left in volume %s: " +
		"if that cluster is given up, run docker stop %[1]s on %[3]s"
	DataAwaited Code = "it waits for the data that it had before the restore"
)
