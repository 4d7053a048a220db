package volumes

import (
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// BidFacts returns those facts for a bid that are about data. It may ask the engine, so the core must not be locked.
func (m *Manager) BidFacts(ctx context.Context, call bidding.Call) core.LocalFacts {
	facts := core.LocalFacts{Volumes: m.countUnrecordedVolumes(ctx, m.state.Drivers[call.Job.Driver], call)}
	if name := m.missingReplica(ctx, call); name != "" {
		facts.Seen.Incomplete = []string{name}
	}
	facts.Seen.Empty = m.unfilledVolumes(ctx, call)
	facts.Found, facts.Seen.Writers = m.foundVolumes(ctx, call)
	return facts
}

// countUnrecordedVolumes counts the named volumes of a job that the engine has although the table does not know them. After the table
// was lost, replicas do not count: their primaries are on other nodes.
func (m *Manager) countUnrecordedVolumes(ctx context.Context, driver runtime.Driver, call bidding.Call) int {
	d, ok := driver.(runtime.VolumeDriver)
	if !ok || len(call.Job.Volumes) == 0 {
		return 0
	}

	var names []string
	var tableLost bool
	m.state.Read(func(c *core.Core) { names, tableLost = c.Volumes.NewVolumes(call), c.Table.Loss() != nil })
	if len(names) == 0 {
		return 0
	}

	lost, err := d.LostVolumes(ctx, names)
	if err != nil {
		return 0
	}
	return len(slices.DeleteFunc(names, func(name string) bool {
		return slices.Contains(lost, name) || tableLost && m.isReplica(ctx, name)
	}))
}

// missingReplica returns "" if, for at least one slot of the call, this node has complete replicas of all volumes that the slot reads.
// Otherwise it returns the name of a missing volume.
func (m *Manager) missingReplica(ctx context.Context, call bidding.Call) (name string) {
	for _, slot := range call.Slots {
		name = ""
		for _, volume := range call.Job.CopiesRead(slot) {
			if !m.canCopy {
				return volume
			}
			if !m.isReplica(ctx, volume) || m.checkFollows(ctx, volume) != nil {
				name = volume
			}
		}
		if name == "" {
			break
		}
	}
	return name
}

// isReplica reports whether a named volume of the engine is a whole replica of one on another node.
func (m *Manager) isReplica(ctx context.Context, name string) bool {
	if !m.canCopy {
		return false
	}
	at, err := m.replicator.SnapshotTime(ctx, []string{name})
	return err == nil && !at.IsZero()
}

// unfilledVolumes lists the volumes that were taken empty and still have no file, although a slot of the call had data in them.
// Directories do not count: the engine copies those of an image into an empty volume.
func (m *Manager) unfilledVolumes(ctx context.Context, call bidding.Call) (names []string) {
	if len(call.Job.Volumes) == 0 {
		return nil
	}
	for _, name := range state.Get(m.state, func(c *core.Core) []string { return c.Volumes.ToBeFilled(call) }) {
		d := state.DriverWith[runtime.VolumeDriver](m.state)
		contents, err := m.contentsOf(ctx, d, api.NamedVolume(name, ""))

		// An unreadable volume counts as unfilled, so that no task starts without its data.
		unfilled := err != nil || contents == volumes.NoData || contents == volumes.SomeData && m.hasNoFile(ctx, name)
		if unfilled {
			names = append(names, name)
		}
	}
	return names
}

// foundVolumes returns what an earlier cluster has left on this node of the volumes in a call for bids. The caller sets their engine.
// Writers has the containers that still run with them.
func (m *Manager) foundVolumes(ctx context.Context, call bidding.Call) (out []bidding.Found, writers map[string]string) {
	if len(call.Job.Volumes) == 0 {
		return nil, nil
	}

	var names []string
	var tableLost bool
	m.state.Read(func(c *core.Core) {
		names = c.Volumes.Unrecorded(call)
		tableLost = c.Table.Loss() != nil
	})

	writers = map[string]string{}
	for _, name := range names {
		f, _ := m.find(ctx, name, bidScanLimit)              // after an error, the inspector asks again
		if f.Incarnation != 0 && !(f.Replica && tableLost) { // the replicas of this cluster are no newer than their primaries
			out = append(out, bidding.Found{Volume: name, Replica: f.Replica, Changed: f.Changed})
		}
		if f.Writer != "" && !tableLost { // else it is a task of this cluster, which ends when its job is created again
			writers[name] = f.Writer
		}
	}
	return out, writers
}

// RefuseAward refuses an award whose tasks would mount another cluster's data, so that the tasks wait instead of failing repeatedly.
// Otherwise it returns nil. The check queries the engine, which is too slow for a bid.
func (m *Manager) RefuseAward(ctx context.Context, job string, aw bidding.Award) *api.Refusal {
	j := state.Get(m.state, func(c *core.Core) *record.Job { return c.Table.Job(job) })
	if j == nil || len(j.Spec.Volumes) == 0 {
		return nil
	}

	var mounts []api.Volume
	for _, s := range aw.Slots {
		mounts = append(mounts, j.Spec.Access().For(s.Slot).Volumes...)
	}

	ctx, cancel := context.WithTimeout(ctx, bidding.AwardTimeout/4)
	defer cancel()
	why, _ := m.whyTheirs(ctx, mounts) // the start asks again
	return core.RefuseInUse(why)
}

// LostVolumes returns the named volumes that the engine should have for slots of a job, and does
// not. If it does not answer, nothing counts as lost.
func (m *Manager) LostVolumes(ctx context.Context, job string, slots []int) []string {
	var names []string
	var j *record.Job
	m.state.Read(func(c *core.Core) {
		names = append(c.Volumes.VolumesHere(job, slots), c.Bidder.MayBeElsewhere(job, slots)...)
		j = c.Table.Job(job)
	})
	if len(names) == 0 {
		return nil
	}

	d, ok := m.state.Drivers[j.Spec.Driver].(runtime.VolumeDriver)
	if !ok {
		return nil
	}

	lost, err := d.LostVolumes(ctx, names)
	if err != nil {
		m.log.WithError(err).Debug("failed to list the volumes of the container engine")
	}
	return lost
}
