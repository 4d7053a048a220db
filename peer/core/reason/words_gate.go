package reason

// Why a node could not run a task even with its data.
const (
	UpgradeToRun  Code = "%s runs an earlier release, which cannot run %s: upgrade it"
	PortTakenBy   Code = "%s has port %d there"
	ContainerUses Code = "container %s uses volume %s there"
	ReplicaUnfit  Code = "%s has a copy of its volume %s, but would refuse the task (%s): change that first, and then move it there"
)

// Alerts about data that cannot go where they should, or that a task has left.
const (
	CopyInUse     Code = "container %s on %s uses volume %s, so the copy there cannot take over: stop that container"
	DemotionFails Code = "volume %s on %s, which its tasks have left, cannot become a copy"
	MoveStuck     Code = "volume %s, which %s needs, does not leave %s: %s"
	NewerLeft     Code = "%s ran twice during a partition, and goes on with the data on %s. What it wrote to %s on %s meanwhile is in " +
		"volume %s there"
)
