package reason

// This file has the sentences of the alerts about nodes, and the commands that they name. A command can be typed on any machine, and does
// no harm there. What has to be done on the node's own machine is in the sentence.

// What is wrong with a node. The first fact is its name.
const (
	AwayBare      Code = "node %s does not answer"
	AwayIdle      Code = "node %s does not answer, and no task waits for it: see whether its machine is on, and has a network"
	AwayWithTasks Code = "node %s does not answer, and has %s"
	LinksBroken   Code = "node %s lives, and has no connection to %s: open the ports of orch between these machines"
	InMinority    Code = "node %s reaches %d of the %d other members: it is cut off, or they are down"
	OnlyRelay     Code = "node %s is the only relay between %s: its loss is a partition, in which tasks run twice and tasks with copies " +
		"may stop; join a second machine with a public address"
	DockerDown   Code = "Docker on node %s cannot be used (%s): look at systemctl status docker on that machine"
	FilterDown   Code = "node %s runs no containers (%s): mend that on its machine, and restart its agent"
	DriverDown   Code = "a driver of node %s does not work (%s)"
	FromSnap     Code = "node %s has Docker from snap, where no task starts: install it from another source"
	ClockDiffers Code = "the clock of node %s is about %s off from the others, so it creates no jobs: set it on that machine"
	KeyShared    Code = "another agent has the key of node %s, at %s: stop it, or make that machine a node of its own"
	PortNotOpen  Code = "node %s does not serve job %s: %s"
	TableGone    Code = "the table of node %s was damaged or lost, and no other member has given it back"
	TableRefuses Code = "the table of node %s is full, and has refused records: remove jobs that are not needed"
	Quarantines  Code = "node %s was away for long, and has set aside jobs that the others do not know: %s"
)

// How the agent of a node has died. The facts are the node, the time, and the path of the trace if there is one.
const (
	AgentCrashed Code = "the agent of node %s crashed at %s, and was started again: the trace is in %s on that machine"
	AgentStuck   Code = "the agent of node %s was stuck, exited at %s, and was started again: the trace is in %s on that machine"
	AgentKilled  Code = "the agent of node %s was killed, and was started again at %s: there is no trace, but the kernel's log on that " +
		"machine says if memory ran out"
)

// ReloadFailed is the alert about an agent whose successor did not start. The fact is the node.
const ReloadFailed Code = "a reload of node %s has failed, so its agent may not start after a restart or a reboot: " +
	"mend what the log on that machine names, and run systemctl reload orch there"

// MemoryUnlimited is the alert about an engine that drops limits of memory. The facts are the node and the jobs.
const MemoryUnlimited Code = "Docker on node %s has no memory cgroup, and ignores the limit of %s: add cgroup_enable=memory to the " +
	"kernel's command line (on a Raspberry Pi in /boot/firmware/cmdline.txt), and reboot"

// Why a node does not work with the others. The first fact is its name, but for KeptOut, which gets the conflict.
const (
	StaysUnready  Code = "the agent of node %s runs, and does not become ready: orch status on that machine says why"
	JobsTooNew    Code = "node %s cannot read some jobs (%s), and leaves their tasks alone: upgrade orch on that machine"
	KeptOut       Code = "a node is kept out of the cluster: %s"
	SecretDiffers Code = "node %s is alone, and the nodes that it knows have another secret: " +
		"if it has missed a rotation, take the token that orch token prints on another node, " +
		"and give it to orch join PEER on this one"
)

// ServiceRefuses is the alert about refused connections. The facts are the service and the nodes that refuse them.
const ServiceRefuses Code = "connections to %s keep being refused on %s: only that node's events say why, " +
	"so run orch events on that machine"

// RelayRestarts is why a member is away and does not count as dead. The fact is the name of its relay.
const RelayRestarts Code = "reached through %s, which restarts"

// What becomes of the tasks of a node that is away.
const (
	WillStay     = "not start elsewhere unless you decide so"
	WillFailOver = "fail over to a copy"
	WillMove     = "start elsewhere when a node can take over"
)

// What is wrong with a disk. The first fact is the node, and the last how much room there is.
const (
	DataDiskFull  Code = "the disk of node %s is full, so it takes no new tasks: %s"
	DataDiskLow   Code = "the disk of node %s is nearly full: %s; docker system df and du there show what takes the room"
	EngineDiskLow Code = "Docker's disk on node %s (%s) is nearly full: %s; docker system df there shows what takes the room"
	BytesLeft     Code = "%s of %s are free"
	FewInodes     Code = "it runs out of inodes"
)

// MemoryLow says that a node is short of memory. The facts are the node, what is free of how much, and who uses most.
const MemoryLow Code = "node %s is short of memory: %s of %s are free; most is used by %s"

// What a node says of the cluster as a whole.
const (
	VersionsDiffer Code = "the members have run different versions for more than a day (%s): finish the upgrade"
	PathsNarrow    Code = "the network drops large packets between %s: orch sends smaller ones, but pulls and other programs may hang; " +
		"have the router clamp the MSS, or lower the MTU of the machines behind it (try 1280)"
	MemberUnheard  Code = "it has just started, and has not heard of node %s yet"
	ReportsMissing Code = "it has just started, and not all nodes have said how they are"
)

// The commands of the alerts about nodes. A node, a job or a file follows those that end with a space or "=".
const (
	ShowNodes     = "orch nodes"
	ShowNode      = "orch node inspect "
	ShowTasksOn   = "orch ps -f node="
	ShowStatsOn   = "orch stats -f node="
	ShowVolumesOn = "orch volume ls -f node="
	ShowAsideOn   = "orch recover --node "
	ShowService   = "orch services "
	ShowJobs      = "orch jobs"
	ShowJoining   = "orch join --help"
	ShowRefusals  = "orch events --filter type=alarm.service"
	ShowTrace     = "head -n 40 "
	ShowAgentLog  = "journalctl -u orch -e"
	ShowKernelLog = "journalctl --dmesg --priority err"
	SetClock      = "timedatectl set-ntp true"
)

// ReceiverFails is the alert about a receiver of notifications. The facts are its name and its host.
const ReceiverFails Code = "no call of receiver %s, at %s, gets through"

// Alarms of a node that name a command.
const (
	QuarantineAlarm Code = "node %s set aside %s that the others did not know: orch recover lists and restores them"
	TableFullAlarm  Code = "the table of node %s is full, and it has refused records: orch rm removes jobs that are not needed"
	TableFullEvent  Code = "the table is full, and new records are refused; orch rm removes jobs that are not needed"
)

// FilterFault begins the fault of a driver that cannot enforce networks. Nodes gossip a fault as text, so it keeps its spelling.
const FilterFault = "networks cannot be isolated"

// NotIsolated is the alert about containers that the filter of an isolated cluster does not cover.
const NotIsolated Code = "tasks of %s on %s are not isolated, because they run on Docker's default bridge. Restart these jobs"

// UnknownOperation is the error of a node that does not serve an operation. Released nodes look for these words.
const UnknownOperation Code = "node %s does not know the question %.40q"
