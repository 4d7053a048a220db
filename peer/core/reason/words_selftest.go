package reason

// The faults that a node finds when it tests itself, and their consequences.
const (
	DiskHangs         Code = "its disk is not responding"
	DiskRejectsWrites Code = "its disk rejects writes: %s"
	NetworkLost       Code = "its containers have lost their network"

	DiskHangsAlert   Code = "the disk of node %s is not responding, so the node accepts no new tasks; on that node, run: dmesg"
	DiskRejectsAlert Code = "the disk of node %s rejects writes, so the node accepts no new tasks; on that node, run: dmesg"
	NetworkLostAlert Code = "the containers on node %s have lost their network: check its firewall and network manager; " +
		"then, on that node, run: systemctl restart docker"

	SuspectDisk     Code = "is waiting for its disk"
	SuspectNetwork  Code = "cannot reach its containers"
	SpareForFault   Code = "started as a spare because the %s of node %s failed"
	StoppedForFault Code = "stopped for rescheduling because the disk of its node rejects writes"
	OnFaultyNode    Code = "the %s of %s has failed"
)
