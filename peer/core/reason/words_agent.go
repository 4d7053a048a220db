package reason

// This file has the sentences in which an agent says why it does not act, or what it has left behind.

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

// What a node could not clean up when it left the cluster.
const (
	StillMember Code = "the others may count this node as failed: orch node rm makes them forget it"
	VolumeLeft  Code = "the removed volume %s could not be deleted, and is left behind: " +
		"remove the containers that use it (docker ps -a --filter volume=%[1]s), and then run docker volume rm %[1]s"
)

// Why the view of a node is not current. The first fact is its name.
const (
	StaleAfterBoot   Code = "node %s has just started, and waits to hear from %s until %s, so that nothing runs twice"
	StaleAfterStall  Code = "node %s was asleep or stalled, and waits to hear from %s until %s, so that nothing runs twice"
	StaleBehindRelay Code = "node %s waits for the members behind its relay %s, which restarts, so that nothing runs twice"
)

// NodeAndMore names one of several nodes, and counts the others.
const NodeAndMore Code = "%s and %d more"
