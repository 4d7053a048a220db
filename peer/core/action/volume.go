package action

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Migrate moves a volume group from this node to another one, together with the tasks that use it.
type Migrate struct {
	record.VolumeGroup
	Anonymous []record.SlotKey // the slots whose anonymous volumes go along
	To        api.NodeID       // the target; "" is any node that takes the tasks
	Forced    bool             // the tasks' other data is on To, so neither a user nor an auction chose the target
}

// Keys returns the keys under which a node tracks the migration: one for each named volume, and one for each slot with anonymous volumes.
// There is at least one key.
func (a Migrate) Keys() []string {
	keys := slices.Clone(a.Volumes)
	for _, k := range a.Anonymous {
		keys = append(keys, AnonymousKey(k))
	}
	return keys
}

// AnonymousKey returns the entry in [Migrate.Keys] for a slot's anonymous volumes. It cannot collide with a volume name.
func AnonymousKey(k record.SlotKey) string { return "the anonymous volumes of " + k.String() }

func (a Migrate) String() string {
	return fmt.Sprintf("carry %s to %s", strings.Join(a.Keys(), ", "), cmp.Or(a.To.Short(), "any node"))
}

// Replicate updates the copies of a volume group, and ensures that there are as many as its jobs request.
type Replicate struct{ record.VolumeGroup }

func (a Replicate) String() string { return "copy " + strings.Join(a.Volumes, ", ") }

// RecordSnapshotTime writes the snapshot time of this node's copies of a volume group to the table. Nodes do this while the primary is
// unreachable, so that any node can tell a user how old the data would be after `orch move`.
type RecordSnapshotTime struct{ record.VolumeGroup }

func (a RecordSnapshotTime) String() string {
	return "date the copies of " + strings.Join(a.Volumes, ", ")
}

// Promote makes this node's copies of a volume group the primaries, in a failover.
type Promote struct{ record.VolumeGroup }

func (a Promote) String() string { return "take over " + strings.Join(a.Volumes, ", ") }

// Demote converts former primaries on this node into copies, in place, after their tasks have moved elsewhere. It is fast and loses
// nothing: data that exists only here is set aside before the new primary overwrites it. If no job requests copies, the volumes are left
// unchanged.
type Demote struct{ Volumes []string }

func (a Demote) String() string { return "make copies of " + strings.Join(a.Volumes, ", ") }

// Discard deletes a removed volume with its data, if the engine still has it.
type Discard struct {
	Volume      record.VolumeKey
	Incarnation int64 // which volume is meant: the engine may have another one of that name by now
	Unfinished  bool  // no user asked for the removal, so complete data is set aside instead
}

// DiscardOf returns the action that deletes a removed volume.
func DiscardOf(v *record.Volume) Discard { return Discard{v.Key, v.Incarnation, v.RemovalUnrequested} }

func (a Discard) String() string { return "delete volume " + a.Volume.Name }

// RenewLeases asks the voters to renew this node's leases of the named volumes, whose primaries it has.
type RenewLeases struct{ Volumes []string }

func (a RenewLeases) String() string { return "ask the members for " + strings.Join(a.Volumes, ", ") }

// ExtendLeases passes new lease deadlines to the fence, the process that stops a container when its lease expires.
type ExtendLeases struct{ Leases []Lease }

func (ExtendLeases) String() string { return "give containers their leases" }

// A Lease is the deadline at which containers are stopped unless the agent extends it. It is part of [ExtendLeases], and also serves as the
// effect that applies it.
type Lease struct {
	Containers []string  // the ids of the containers
	Until      time.Time // the end of the lease; zero if the containers may run forever
}
