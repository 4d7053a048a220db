package volumes

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// A restored cluster waits for the volumes of the former one, see [record.FormerNode]. A user ends that by having a node take a volume,
// or by moving the task. Neither changes what lies on the node.

// Contents says what lies on a node under the name of an awaited volume.
type Contents int

// The contents of a volume.
const (
	NoData      Contents = iota // there is no such volume, or it is empty
	SomeData                    // the volume has files, or may have
	OnlyReplica                 // the volume is empty, and has a complete replica beside it
)

// Awaits reports whether the cluster waits for the named volume of the former one.
func (m *Manager) Awaits(name string) bool { return record.PrimaryOf(m.index.Volumes[name]).Awaited() }

// AsBefore returns the named volume v, which is awaited or lost, with the driver and options that it had, unless v has some.
func (m *Manager) AsBefore(v api.Volume) api.Volume {
	if v.Driver != "" || len(v.Options) > 0 {
		return v
	}
	before := record.PrimaryOf(m.index.Volumes[v.Source])
	v.Options = before.Options
	if before.Driver != "local" {
		v.Driver = before.Driver
	}
	return v
}

// MayTake returns an error if a job that is not stopped would start empty once this node takes the awaited or lost volume, or
// if the empty one belongs on another node.
func (m *Manager) MayTake(name string, has Contents) error {
	if has != NoData {
		return nil
	}

	starting := slices.DeleteFunc(m.index.JobsMounting(name), func(job string) bool {
		j := m.index.Jobs[job]
		return !j.ShouldRun() || j.Lifecycle().Global
	})
	if len(starting) > 0 {
		return reason.New(reason.WouldBeEmpty, strings.Join(starting, ", "), strings.Join(starting, " ")).Err()
	}
	return m.refuseApart(name)
}

// Take replaces an awaited volume with got, a volume on this node's engine. Each call returns the next record to store, or nil when
// done. The awaited record is deleted last: a node that saw no record at all would start the task with an empty volume.
//
// If the engine has only a replica, Take records it as one and the tasks keep waiting, since a promotion would discard its snapshots.
func (m *Manager) Take(name string, got runtime.Volume, has Contents, now time.Time) (*record.Volume, error) {
	key := record.VolumeKey{Name: name, Engine: m.engine}
	former := m.index.Volume(record.VolumeKey{Name: name, Engine: record.FormerEngine})
	primary := record.PrimaryOf(m.index.Volumes[name])
	own := m.index.Volume(key)
	taken := own.IsOriginal()

	switch {
	case taken && former.Awaited():
		return m.writer.Deleted(former), nil
	case taken, has == OnlyReplica && m.index.HasReplica(name, m.engine):
		return nil, nil
	case !primary.Awaited():
		return nil, api.Errorf(api.VolumeDiffers, "volume %s was just claimed by another node", name)
	}

	if err := m.MayTake(name, has); err != nil {
		return nil, err
	}

	own = &record.Volume{
		Node: m.self, NodeName: m.name, Shared: got.Shared, Incarnation: got.Made, Project: former.Project, Origin: former.Origin,
		Driver: cmp.Or(got.Driver, "local"), Options: got.Options,
		Key: key, Stamp: m.writer.First(uint64(m.index.NextVolumeIncarnation(key, now))),
	}
	own.Outrank(former)

	switch has {
	case NoData:
		own.Filling = record.Filling{TakenEmpty: true, FillFor: m.index.JobsMounting(name)}
	case OnlyReplica:
		own.AdoptReplica()
	}
	return own, nil
}

// TargetOfAwaited returns the node to which a user's move takes slot k, which waits for the data a of the former cluster. To is the node
// that the user has named, or "". Unless withoutData is set, it fails if the task might start without some of its data. The result is ""
// if the move has to choose among the replicas.
func TargetOfAwaited(w *world.World, k record.SlotKey, a *policy.Awaited, to api.NodeID, withoutData bool) (api.NodeID, error) {
	j, replicas := w.Index.Jobs[k.Job], w.ReplicasOf(k)
	refused := api.Errorf(api.NotMovable, "%s %s", k, policy.Recovery(w).WhyAwaits(j, k))
	if withoutData {
		to = cmp.Or(to, a.Rest, policy.Recovery(w).NodeWithoutData(j, k, nil))
		if to == "" {
			return "", refused
		}
		return to, nil
	}

	byReplica := replicas != nil && replicas.Primary == ""
	elsewhere := to != "" && w.Node(to).Engine() != w.Node(a.Rest).Engine()
	lacksVolumes := len(a.Anonymous) > 0 || len(a.Volumes) > 0 && !byReplica
	lacksDirs := len(a.Dirs) > 0 && to == ""
	leavesRest := a.Rest != "" && elsewhere
	if lacksVolumes || lacksDirs || leavesRest {
		return "", refused
	}
	return to, nil
}
