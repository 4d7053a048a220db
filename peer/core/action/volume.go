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

// Migrate moves the volumes of a group from this node to another one, and has their tasks follow.
type Migrate struct {
	record.VolumeGroup
	Anonymous []record.SlotKey // the slots whose anonymous volumes go along
	To        api.NodeID       // the target; "" is any node that takes the tasks
	Forced    bool             // To has other data of the tasks, so that no user has named it and no auction is needed
}

// Keys returns a name for each thing that a moves, by which a node finds the migration. There is at least one.
func (a Migrate) Keys() []string {
	keys := slices.Clone(a.Volumes)
	for _, k := range a.Anonymous {
		keys = append(keys, AnonymousKey(k))
	}
	return keys
}

// AnonymousKey returns the entry of [Migrate.Keys] for the anonymous volumes of slot k. No volume has such a name.
func AnonymousKey(k record.SlotKey) string { return "the anonymous volumes of " + k.String() }

func (a Migrate) String() string {
	return fmt.Sprintf("carry %s to %s", strings.Join(a.Keys(), ", "), cmp.Or(a.To.Short(), "any node"))
}

// Replicate brings the replicas of a volume group up to date, and sees to it that there are as many as its jobs want.
type Replicate struct{ record.VolumeGroup }

func (a Replicate) String() string { return "copy " + strings.Join(a.Volumes, ", ") }

// RecordSnapshotTime writes into the table of which instant this node's replicas of a volume group have the data. Nodes do so
// while the primary is away, so that every node can tell a user what `orch move` would start the tasks with.
type RecordSnapshotTime struct{ record.VolumeGroup }

func (a RecordSnapshotTime) String() string {
	return "date the copies of " + strings.Join(a.Volumes, ", ")
}

// Promote makes this node's replicas of a volume group the primaries, in a failover.
type Promote struct{ record.VolumeGroup }

func (a Promote) String() string { return "take over " + strings.Join(a.Volumes, ", ") }

// Demote turns former primaries on this node into replicas, in place, after their tasks have gone on elsewhere. That is quick and
// loses nothing: before the new primary changes such a replica, what only the replica has is set aside. If no job asks for
// replicas, the volumes stay as they are.
type Demote struct{ Volumes []string }

func (a Demote) String() string { return "make copies of " + strings.Join(a.Volumes, ", ") }

// Discard deletes a removed volume with its data, if the engine still has it.
type Discard struct {
	Volume      record.VolumeKey
	Incarnation int64 // which volume is meant: the engine may have another one of that name by now
	Unfinished  bool  // no user asked for the removal, so complete data are set aside instead
}

// DiscardOf returns the action that deletes the removed volume v.
func DiscardOf(v *record.Volume) Discard { return Discard{v.Key, v.Incarnation, v.Unfinished} }

func (a Discard) String() string { return "delete volume " + a.Volume.Name }

// RenewLeases asks the voters to renew this node's leases of the named volumes, whose primaries it has.
type RenewLeases struct{ Volumes []string }

func (a RenewLeases) String() string { return "ask the members for " + strings.Join(a.Volumes, ", ") }

// ExtendLeases tells the fence, which ends a container when its lease runs out, until when containers of this node may run.
type ExtendLeases struct{ Leases []Lease }

func (ExtendLeases) String() string { return "give containers their leases" }

// Lease says until when containers may run unless the agent extends their lease. It is part of [ExtendLeases], and also the
// effect that applies it.
type Lease struct {
	Containers []string  // the ids of the containers
	Until      time.Time // the end of the lease; zero if the containers may run for ever
}
