package reason

// The faults that a node finds when it tests itself, and their consequences.
const (
	DiskHangs         Code = "its disk is not responding"
	DiskRejectsWrites Code = "its disk rejects writes: %s"
	NetworkLost       Code = "its containers have lost their network"
	NetworkUnproven   Code = "its gateway has never reached a container"

	DiskHangsAlert   Code = "the disk of node %s is not responding, so the node accepts no new tasks; on that node, run: dmesg"
	DiskRejectsAlert Code = "the disk of node %s rejects writes, so the node accepts no new tasks; on that node, run: dmesg"
	NetworkLostAlert Code = "the containers on node %s have lost their network: check its firewall and network manager; " +
		"if this alert remains a minute later, on that node, run: systemctl restart docker"
	NetworkUnprovenAlert Code = "the gateway of node %s has never reached its containers, so service names, domains and ingress ports " +
		"do not reach them: check that node's firewall"
	TaskOnFaultyNode Code = "%s may be down: the %s of node %s has failed, and the task cannot move because its data is there"

	SuspectDisk     Code = "is waiting for its disk"
	SuspectNetwork  Code = "cannot reach its containers"
	SpareForFault   Code = "started as a spare because the %s of node %s failed"
	RepairStalled   Code = "its start made no progress for %s, so another node takes over; check the disk of this node's containers"
	StoppedForFault Code = "stopped for rescheduling because the %s of its node failed"
	OnFaultyNode    Code = "the %s of %s has failed"
)
