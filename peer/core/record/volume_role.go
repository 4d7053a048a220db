package record

import "time"

// VolumeRole is what a volume is to the tasks that mount its name. It is derived from the fields of a [Volume], and
// not stored. These transitions change it:
//
//	transition          from                      to
//	Promote             any                       primary
//	MarkTasksMovedAway  primary                   left
//	BeginDemotion       left                      demoting
//	BecomeCopy       new, left, demoting       copy
//	BecomeCopy       primary that has lost     copy
//	EndDemotion         copy                   copy, diverged
//	EndDemotion         demoting                  left
//	UndoCopy         copy that was left     left
//	Reinstate           left, demoting            primary
//	GiveUp              primary                   given up
//	TakeOverFrom        given up                  primary
//	AdoptCopy        new                       copy
//	Writer.Remove       any                       removed
//	Writer.UndoRemoval  removed                   the role before
//
// A transition does not check the starting role, because earlier releases have stored other combinations of fields. The methods modify the
// Volume in place, so call them on a clone of the record and give the clone a new stamp.
type VolumeRole string

// The roles of a volume. A record whose fields fit several has the first of them.
const (
	RoleRemoved  VolumeRole = "removed"  // the record is removed, or there is none
	RoleDiverged VolumeRole = "diverged" // a copy that may have writes which the primary lacks
	RoleCopy     VolumeRole = "replica"  // the primary's node keeps it up to date
	RoleDemoting VolumeRole = "demoting" // a former primary that has yet to become a copy
	RoleLeft     VolumeRole = "left"     // a former primary whose tasks were moved away
	RoleGivenUp  VolumeRole = "given up" // a user does not want to wait for it
	RolePrimary  VolumeRole = "primary"  // it claims the tasks; [PrimaryOf] says which record of a name has them
)

// Role returns the role of the volume, which may be nil.
func (v *Volume) Role() VolumeRole {
	switch {
	case v == nil || v.Removed:
		return RoleRemoved
	case v.Copy && v.Diverged:
		return RoleDiverged
	case v.Copy:
		return RoleCopy
	case v.AwaitsDemotion:
		return RoleDemoting
	case v.TasksMovedAway():
		return RoleLeft
	case v.IsGivenUp():
		return RoleGivenUp
	}
	return RolePrimary
}

// Exists reports whether the volume is neither nil nor removed.
func (v *Volume) Exists() bool { return v.Role() != RoleRemoved }

// IsCopy reports whether the volume exists and is a copy, diverged or not.
func (v *Volume) IsCopy() bool {
	role := v.Role()
	return role == RoleCopy || role == RoleDiverged
}

// IsOriginal reports whether the volume exists and is not a copy.
func (v *Volume) IsOriginal() bool { return v.Exists() && !v.IsCopy() }

// IsPlaceholder reports whether the volume exists only to give a reader, such as a global job, something to mount on this engine. No task
// has written to it, so it does not count as a primary and does not prevent a copy on the engine.
func (v *Volume) IsPlaceholder() bool { return v.IsOriginal() && v.ForReaders && v.Unused }

// IsOutdated reports whether the volume is a former primary that tasks have left or a user has given up. It is false for copies.
func (v *Volume) IsOutdated() bool {
	if !v.IsOriginal() {
		return false
	}
	return v.TasksMovedAway() || v.IsGivenUp()
}

// TasksMovedAway reports whether tasks were moved away from the volume, regardless of its current role.
func (v *Volume) TasksMovedAway() bool { return !v.LeftAt.IsZero() }

// IsGivenUp reports whether no task may start on the volume. This is also true of copies.
func (v *Volume) IsGivenUp() bool { return v.Priority == PriorityGivenUp }

// IsDataRequired reports whether tasks must use the volume as it is. They may neither start without it nor recreate it.
func (v *Volume) IsDataRequired() bool { return !v.MayBeEmpty && !v.IsGivenUp() }

// Promote makes this the volume that tasks use (the primary), and clears the state of its earlier roles. Among volumes
// of one name, the highest priority wins. If the volume is missing, tasks may start with an empty one until
// [Volume.MarkPresent] is called.
func (v *Volume) Promote(priority int) {
	v.Priority = priority
	v.MayBeEmpty = true

	// Clear how the volume was used.
	v.Superseded = false
	v.Arrival = 0
	v.Filling = Filling{}
	v.OnNetworkStorage = false
	v.Unused = false
	v.ForReaders = false

	// Clear the state of a copy.
	v.Copy = false
	v.Damaged = false
	v.FailoverRefusal = ""
	v.Diverged = false
	v.SnapshotTime = time.Time{}

	// Clear the state of a former primary.
	v.Lost = false
	v.LeftAt = time.Time{}
	v.MigrateTo = ""
	v.MigrateFor = 0
	v.OnConflict = ""
	v.OnUnsaved = ""
	v.AcceptDamaged = false
	v.AwaitsDemotion = false
	v.Quorum = nil
	v.Failover = nil
	v.NestedMounts = nil
	v.CopyDemand = nil
	v.OutdatedBefore = time.Time{}
}

// Outrank sets the volume's priority to one above the other volume's. Both may be the same record.
func (v *Volume) Outrank(other *Volume) { v.Priority = other.Priority + 1 }

// TakeOverFrom takes over the priority and the requested copies from the record that this one replaces on the same engine. If the old
// volume was given up, the priority becomes 0.
func (v *Volume) TakeOverFrom(old *Volume) {
	v.Priority = max(old.Priority, 0)
	v.CopyDemand = old.CopyDemand
}

// MarkTasksMovedAway records when tasks were moved away from the volume, and clears the fields that only a primary uses.
func (v *Volume) MarkTasksMovedAway(leftAt time.Time) {
	v.LeftAt = leftAt
	v.SnapshotTime = time.Time{}
	v.Lost = false
	v.NestedMounts = nil
	v.CopyDemand = nil
	v.OutdatedBefore = time.Time{}
}

// Reinstate records that tasks use the volume again, because its successor is gone.
func (v *Volume) Reinstate() {
	v.LeftAt = time.Time{}
	v.AwaitsDemotion = false
}

// GiveUp records that no task may start on the volume.
func (v *Volume) GiveUp() { v.Priority = PriorityGivenUp }

// BeginDemotion marks a former primary to be converted to a copy. Pass the time of the last snapshot that it sent during a migration, or
// zero after a failover.
func (v *Volume) BeginDemotion(lastSnapshot time.Time) {
	v.AwaitsDemotion = true
	v.SnapshotTime = lastSnapshot
}

// EndDemotion ends the conversion of a former primary, whether or not it became a copy. A copy is marked as diverged unless all its
// writes had been sent to the new primary.
func (v *Volume) EndDemotion(sentAll bool) {
	v.AwaitsDemotion = false
	v.SnapshotTime = time.Time{}
	v.Diverged = v.Copy && !sentAll
	if v.Copy && v.Incarnation == 0 {
		v.Incarnation = int64(v.Stamp.Major) // so that the copy can be deleted, though orch did not create the volume
	}
}

// BecomeCopy turns a new record or a former primary into a copy.
func (v *Volume) BecomeCopy() {
	v.Copy = true
	v.Priority = PriorityGivenUp
	v.Unused = true
	v.MayBeEmpty = false
	v.AwaitsDemotion = false
	v.Quorum = nil
}

// AdoptCopy marks a new record as describing a copy that a former cluster left on the engine.
func (v *Volume) AdoptCopy() {
	v.Copy = true
	v.Priority = PriorityGivenUp
}

// UndoCopy turns a copy back into the ordinary volume whose data it still has. Tasks still may not start on it.
func (v *Volume) UndoCopy() {
	v.Copy = false
	v.Unused = false
	v.ForReaders = false
}

// MarkPresent records that the engine has the volume, so that no task may start with an empty one in its place.
func (v *Volume) MarkPresent() { v.MayBeEmpty = false }

// MarkUnused records that no task has started with the volume or, for a removed volume, that no task was using it.
func (v *Volume) MarkUnused() { v.Unused = true }

// MarkUsed records that the volume may contain data, so it must be kept even if a task fails to start.
func (v *Volume) MarkUsed() {
	v.Unused = false
	v.ForReaders = false
}

// UndoRemoval returns a record that undoes the removal of a volume.
func (w Writer) UndoRemoval(v *Volume) *Volume {
	next := *v
	next.Removed = false
	next.RemovalUnrequested = false

	// Only a new incarnation can win over a tombstone.
	next.Stamp = w.FirstStamp(v.Stamp.Major + 1)
	return &next
}
