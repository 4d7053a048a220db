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
	TakenEmpty   Code = "it is empty, since %s had no data under that name: fill it before you start a job that mounts it"
	TakenReplica Code = "%s has only a copy of it: orch volume history %s lists its moments, and orch move TASK %[1]s starts with it"
	StillEmpty   Code = "its volume %s had data before the restore, and is empty: fill it, or go where they are with " +
		"orch move %s NODE --without-data; orch move %[2]s %s --without-data starts empty"
	WouldBeEmpty Code = "it has no data in a volume of that name, and %s would start empty. Name the node that has the data; " +
		"or run orch stop %[1]s first, to get an empty volume that you can fill"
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
	FoundData    Code = "node %s has data in a volume %s of an earlier cluster%s"
	FoundReplica Code = "node %s has a copy of a volume %s of an earlier cluster%s"
	FoundAwaited Code = "%s, and no node has taken that volume since the restore"
	FoundUnused  Code = "%s, while tasks use the one on %s; to go on with those instead, run orch move %s %s"
	FoundInUse   Code = "container %s still runs with the data that an earlier cluster has left in volume %s: run docker stop %[1]s on %[3]s"
	DataAwaited  Code = "it waits for the data that it had before the restore"
)
