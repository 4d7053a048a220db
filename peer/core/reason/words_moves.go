package reason

// This file has the sentences about data that have to leave their node.

// Why the data of a task do not move, or have to.
const (
	DataMisplaced Code = "%s, but %s %s: change the constraint, or orch move %s NODE takes its volumes to a node that meets it"
	UpgradeToMove Code = "%s runs an earlier release, which cannot move these volumes: upgrade it"
)
