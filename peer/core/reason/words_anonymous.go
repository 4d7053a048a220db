package reason

// This file has the sentences about anonymous volumes.

// Where anonymous volumes are, and why a task waits for them.
const (
	HasShared       Code = "%s has the anonymous volumes of %s (%s)"
	SharedApart     Code = "no node has all of its data: %s, but %s. Use orch move %s NODE to bring them together"
	SharedMisfit    Code = "%s, but %s. Use orch move %s NODE to take them to a node that meets the constraint"
	AnonymousFirst  Code = "waits until its anonymous volumes (%s) are copied from %s"
	AnonymousCopied Code = "copies its anonymous volumes (%s) to %s"
	AnonymousOfTask Code = "anonymous volume at %s of %s"
)

// Why anonymous volumes stay on their node, and what that means.
const (
	AnonymousOldNode Code = "%s runs an earlier release, which cannot move anonymous volumes"
	AnonymousForced  Code = "the drain was forced"
	AnonymousUnknown Code = "the task last ran under an earlier release"
	AnonymousStay    Code = "the anonymous volumes of %s (%s) stay on %s: %s"
	AnonymousLeft    Code = "%s started on %s without its anonymous volumes (%s), which stay on %s: %s"
)

// What a dry run and the alerts say about anonymous volumes.
const (
	PlanAnonymousKept Code = "%s keeps its anonymous volume at %s on %s"
	PlanAnonymousLeft Code = "%s will no longer see its data at %s, which stays in the volume %s on %s"
	PlanAnonymousHint Code = "to keep the data, mount that volume: -v %s:%s, or name: %[1]s below the volume in a Compose file"
	PlanAnonymousOld  Code = "%s would not start on its data at %s: they have moved from the volume %s to %s on %s"
	AnonymousVolumeAt Code = "%s (volume %s)"
	AnonymousNoCopies Code = "%s has copies, but they lack its anonymous volumes, which a failover would lose: %s. " +
		"Mount each volume by name, and mark it as scratch if it may be lost"
)
