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

// A cluster that was restored from a backup waits for the former cluster's volumes, see [record.FormerNode]. A user ends the wait by having
// a node adopt a volume, or by moving the task. Neither changes the data on the node.

// Contents describes what a node stores under the name of a volume that the cluster is waiting for.
type Contents int

// The contents of a volume.
const (
	NoData      Contents = iota // there is no such volume, or it is empty
	SomeData                    // the volume has files, or may have
	OnlyReplica                 // the volume is empty, and has a complete copy beside it
)

// Awaits reports whether the cluster was restored from a backup and is still waiting for a node to provide the named volume.
func (m *Manager) Awaits(name string) bool { return record.PrimaryOf(m.index.Volumes[name]).Awaited() }

// WithFormerOptions fills in the driver and options that a lost or awaited volume used to have, unless the caller has specified either.
func (m *Manager) WithFormerOptions(v api.Volume) api.Volume {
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

// MayAdoptAsReplacement checks whether this node may replace a lost or awaited volume with a local one. A volume with data is always
// accepted. An empty volume is rejected if a job that is not stopped would start with it, or if it belongs on another node with the task's
// other volumes.
func (m *Manager) MayAdoptAsReplacement(name string, contents Contents) error {
	if contents != NoData {
		return nil
	}

	starting := slices.DeleteFunc(m.index.JobsMounting(name), func(job string) bool {
		j := m.index.Jobs[job]
		return !j.ShouldRun() || j.Lifecycle().Global
	})
	if len(starting) > 0 {
		return reason.New(reason.WouldBeEmpty, strings.Join(starting, ", "), strings.Join(starting, " ")).Err()
	}
	return m.refuseSplit(name)
}

// AdoptAwaited adopts a local volume in place of one that a restored cluster is waiting for. Each call returns the next record to store, or
// nil when done. The awaited record is deleted last, because a node that saw no record at all would start the task with an empty volume.
//
// If the engine has only a copy, AdoptAwaited records it as a copy and the tasks keep waiting, because a promotion would
// discard its snapshots.
func (m *Manager) AdoptAwaited(name string, local runtime.Volume, contents Contents, now time.Time) (*record.Volume, error) {
	key := record.VolumeKey{Name: name, Engine: m.engine}
	former := m.index.Volume(record.VolumeKey{Name: name, Engine: record.FormerEngine})
	primary := record.PrimaryOf(m.index.Volumes[name])
	own := m.index.Volume(key)
	taken := own.IsOriginal()

	switch {
	case taken && former.Awaited(): // an earlier call has recorded the local volume
		return m.writer.Deleted(former), nil
	case taken, contents == OnlyReplica && m.index.HasReplica(name, m.engine):
		return nil, nil
	case !primary.Awaited():
		return nil, api.Errorf(api.VolumeDiffers, "volume %s was just claimed by another node", name)
	}

	if err := m.MayAdoptAsReplacement(name, contents); err != nil {
		return nil, err
	}

	own = &record.Volume{
		Node: m.self, NodeName: m.name, Shared: local.Shared, Incarnation: local.Made, Project: former.Project, Origin: former.Origin,
		Driver: cmp.Or(local.Driver, "local"), Options: local.Options,
		Key: key, Stamp: m.writer.First(uint64(m.index.NextVolumeIncarnation(key, now))),
	}
	own.Outrank(former)

	switch contents {
	case NoData:
		own.Filling = record.Filling{TakenEmpty: true, FillFor: m.index.JobsMounting(name)}
	case OnlyReplica:
		own.AdoptReplica()
	}
	return own, nil
}

// TargetOfAwaited returns the target for a user's move of a slot that is waiting for its data after a cluster restore. The requested node
// may be "". Unless withoutData is set, it fails if the task might start without some of its data. It returns "" if the move has to choose
// among the copies.
func TargetOfAwaited(w *world.World, k record.SlotKey, a *policy.Awaited, target api.NodeID, withoutData bool) (api.NodeID, error) {
	j, replicas := w.Index.Jobs[k.Job], w.ReplicasOf(k)
	refused := api.Errorf(api.NotMovable, "%s %s", k, policy.Recovery(w).WhyAwaits(j, k))
	if withoutData {
		target = cmp.Or(target, a.Rest, policy.Recovery(w).NodeWithoutData(j, k, nil))
		if target == "" {
			return "", refused
		}
		return target, nil
	}

	byReplica := replicas != nil && replicas.Primary == ""
	elsewhere := target != "" && w.Node(target).Engine() != w.Node(a.Rest).Engine()
	lacksVolumes := len(a.Anonymous) > 0 || len(a.Volumes) > 0 && !byReplica
	lacksDirs := len(a.Dirs) > 0 && target == ""
	leavesRest := a.Rest != "" && elsewhere
	if lacksVolumes || lacksDirs || leavesRest {
		return "", refused
	}
	return target, nil
}
