package record

import "time"

// VolumeRole is what a volume is to the tasks that mount its name. It is derived from the fields of a [Volume], and
// not stored. These transitions change it:
//
//	transition      from                      to
//	Promote         any                       primary
//	Leave           primary                   left
//	BeginDemotion   left                      demoting
//	BecomeReplica   new, left, demoting       replica
//	EndDemotion     replica                   replica, diverged
//	EndDemotion     demoting                  left
//	UndoReplica     replica that was left     left
//	Reinstate       left, demoting            primary
//	GiveUp          primary                   given up
//	Succeed         given up                  primary
//	AdoptReplica    new                       replica
//	Writer.Remove   any                       removed
//	Writer.Restore  removed                   the role before
//
// A transition does not check the role that it starts from, since earlier releases write records too. The methods of
// Volume change it in place: call them on a copy, and give that a new stamp.
type VolumeRole string

// The roles of a volume. A record whose fields fit several has the first of them.
const (
	RoleRemoved  VolumeRole = "removed"  // the record is removed, or there is none
	RoleDiverged VolumeRole = "diverged" // a replica that may have writes which the primary lacks
	RoleReplica  VolumeRole = "replica"  // the primary's node keeps it up to date
	RoleDemoting VolumeRole = "demoting" // a former primary that has yet to become a replica
	RoleLeft     VolumeRole = "left"     // a former primary whose tasks were moved away
	RoleGivenUp  VolumeRole = "given up" // a user does not want to wait for it
	RolePrimary  VolumeRole = "primary"  // it claims the tasks; [PrimaryOf] says which record of a name has them
)

// Role returns the role of v, which may be nil.
func (v *Volume) Role() VolumeRole {
	switch {
	case v == nil || v.Removed:
		return RoleRemoved
	case v.Replica && v.Diverged:
		return RoleDiverged
	case v.Replica:
		return RoleReplica
	case v.AwaitsDemotion:
		return RoleDemoting
	case v.WasLeft():
		return RoleLeft
	case v.IsGivenUp():
		return RoleGivenUp
	}
	return RolePrimary
}

// Exists reports whether v is neither nil nor removed.
func (v *Volume) Exists() bool { return v.Role() != RoleRemoved }

// IsReplica reports whether v exists and is a replica, diverged or not.
func (v *Volume) IsReplica() bool {
	role := v.Role()
	return role == RoleReplica || role == RoleDiverged
}

// IsOriginal reports whether v exists and is no replica.
func (v *Volume) IsOriginal() bool { return v.Exists() && !v.IsReplica() }

// IsPlaceholder reports whether v exists only so that a reader, such as a global job, has something to mount on this engine. No task
// has written to it, so it neither stands in for a primary nor keeps a replica away.
func (v *Volume) IsPlaceholder() bool { return v.IsOriginal() && v.ForReaders && v.Unused }

// IsOutdated reports whether v is an original that tasks have left, or that a user has given up.
func (v *Volume) IsOutdated() bool { return v.IsOriginal() && (v.WasLeft() || v.IsGivenUp()) }

// WasLeft reports whether tasks were moved away from v, whatever role it has had since.
func (v *Volume) WasLeft() bool { return !v.LeftAt.IsZero() }

// IsGivenUp reports whether no task may start on v. That holds for replicas too.
func (v *Volume) IsGivenUp() bool { return v.Priority == GivenUp }

// IsSettled reports whether tasks have to take v as it is: they may neither start without it nor make it anew.
func (v *Volume) IsSettled() bool { return !v.MayBeEmpty && !v.IsGivenUp() }

// Promote makes v the primary with that priority, and clears what its earlier roles have recorded. Until
// [Volume.MarkPresent], a task starts with an empty volume if the engine has none.
func (v *Volume) Promote(priority int) {
	v.Priority = priority
	v.MayBeEmpty = true
	v.Filling = Filling{}
	v.Replica = false
	v.Shared = false
	v.Unused = false
	v.ForReaders = false
	v.Damaged = false
	v.Refusal = ""
	v.Diverged = false
	v.Lost = false
	v.SnapshotTime, v.LeftAt = time.Time{}, time.Time{}
	v.MigrateTo = ""
	v.AcceptDamaged = false
	v.AwaitsDemotion = false
	v.Quorum = nil
	v.Failover = nil
	v.Mounts = nil
	v.Demand = nil
}

// Outrank gives v the priority next above that of other, which may be v itself.
func (v *Volume) Outrank(other *Volume) { v.Priority = other.Priority + 1 }

// Succeed gives v, which replaces the record old of the same engine, the priority of old, unless that was given up.
// The demand for replicas passes on too.
func (v *Volume) Succeed(old *Volume) {
	v.Priority = max(old.Priority, 0)
	v.Demand = old.Demand
}

// Leave records that the tasks were moved away from v at that time, and clears what only a primary records of its data.
func (v *Volume) Leave(at time.Time) {
	v.LeftAt = at
	v.SnapshotTime = time.Time{}
	v.Lost = false
	v.Mounts = nil
	v.Demand = nil
}

// Reinstate records that tasks use v again, since its successor is gone.
func (v *Volume) Reinstate() {
	v.LeftAt = time.Time{}
	v.AwaitsDemotion = false
}

// GiveUp records that no task may start on v.
func (v *Volume) GiveUp() { v.Priority = GivenUp }

// BeginDemotion records that the former primary v is to become a replica. Sent is the time of the last snapshot that
// it has sent in a migration, or zero after a failover.
func (v *Volume) BeginDemotion(sent time.Time) {
	v.AwaitsDemotion = true
	v.SnapshotTime = sent
}

// EndDemotion records that v awaits no demotion any more, whether or not it has become a replica. If it has, it is
// diverged unless it had sent all its writes to the new primary.
func (v *Volume) EndDemotion(sentAll bool) {
	v.AwaitsDemotion = false
	v.SnapshotTime = time.Time{}
	v.Diverged = v.Replica && !sentAll
	if v.Replica && v.Incarnation == 0 {
		v.Incarnation = int64(v.Stamp.Major) // so that the replica can be deleted, though orch did not make the volume
	}
}

// BecomeReplica makes a replica of v, a new record or a former primary.
func (v *Volume) BecomeReplica() {
	v.Replica = true
	v.Priority = GivenUp
	v.Unused = true
	v.MayBeEmpty = false
	v.AwaitsDemotion = false
	v.Quorum = nil
}

// AdoptReplica makes the new record v that of a replica which a former cluster has left on the engine.
func (v *Volume) AdoptReplica() {
	v.Replica = true
	v.Priority = GivenUp
}

// UndoReplica turns v back into the volume whose data it still has. It stays given up.
func (v *Volume) UndoReplica() {
	v.Replica = false
	v.Unused = false
	v.ForReaders = false
}

// MarkPresent records that the engine has the volume, so that no task may start with an empty one in its place.
func (v *Volume) MarkPresent() { v.MayBeEmpty = false }

// MarkUnused records that no task has started with v or, if it is removed, that none was using it.
func (v *Volume) MarkUnused() { v.Unused = true }

// MarkUsed records that v may have data, and so has to outlast a task that fails to start.
func (v *Volume) MarkUsed() {
	v.Unused = false
	v.ForReaders = false
}

// Restore returns the version of the removed volume record v that undoes the removal.
func (w Writer) Restore(v *Volume) *Volume {
	next := *v
	next.Removed = false
	next.Unfinished = false
	next.Stamp = w.First(v.Stamp.Major + 1)
	return &next
}
