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

// BidFacts gathers the facts about local volumes that the core needs to compute a bid. It may query the container engine, so the core must
// not be locked.
func (m *Manager) BidFacts(ctx context.Context, call bidding.Call) core.LocalFacts {
	facts := core.LocalFacts{Volumes: m.countUnrecordedVolumes(ctx, m.state.Drivers[call.Job.Driver], call)}
	if name := m.missingReplica(ctx, call); name != "" {
		facts.Seen.Incomplete = []string{name}
	}
	facts.Seen.Empty = m.unfilledVolumes(ctx, call)
	facts.Found, facts.Seen.Writers = m.foundVolumes(ctx, call)
	return facts
}

// countUnrecordedVolumes counts the named volumes of the auctioned job that exist on this node's engine but have no record in the table. If
// the table was lost, local copies are not counted, because their primaries are on other nodes.
func (m *Manager) countUnrecordedVolumes(ctx context.Context, driver runtime.Driver, call bidding.Call) int {
	volumeDriver, ok := driver.(runtime.VolumeDriver)
	if !ok || len(call.Job.Volumes) == 0 {
		return 0
	}

	var names []string
	var tableLost bool
	m.state.Read(func(c *core.Core) { names, tableLost = c.Volumes.NewVolumes(call), c.Table.Loss() != nil })
	if len(names) == 0 {
		return 0
	}

	missing, err := volumeDriver.LostVolumes(ctx, names)
	if err != nil {
		return 0
	}
	return len(slices.DeleteFunc(names, func(name string) bool {
		return slices.Contains(missing, name) || tableLost && m.isReplica(ctx, name)
	}))
}

// missingReplica checks whether this node can run an auctioned task that reads from copies of volumes. It returns "" if all copies are
// complete here for at least one of the offered slots. Otherwise it returns the name of a volume that has no usable copy here.
func (m *Manager) missingReplica(ctx context.Context, call bidding.Call) (missing string) {
	for _, slot := range call.Slots {
		missing = ""
		for _, volume := range call.Job.CopiesRead(slot) {
			if !m.canCopy {
				return volume
			}
			if !m.isReplica(ctx, volume) || m.checkNotDiverged(ctx, volume) != nil {
				missing = volume
			}
		}
		if missing == "" {
			break
		}
	}
	return missing
}

// isReplica reports whether the named volume on this node is a complete copy of a volume on another node.
func (m *Manager) isReplica(ctx context.Context, name string) bool {
	if !m.canCopy {
		return false
	}
	snapshotTime, err := m.replicator.SnapshotTime(ctx, []string{name})
	return err == nil && !snapshotTime.IsZero()
}

// unfilledVolumes lists the volumes of the offered slots that are still waiting for their data. Such a volume used to hold data, was empty
// when this node adopted it, and still contains no files. Directories are ignored, because the engine copies an image's directories into an
// empty volume.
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

// foundVolumes looks for data that an earlier cluster left on this node in the volumes of an auctioned job. The caller must fill in the
// engine of each result. The writers map gives, by volume name, a running container that may still write to the volume.
func (m *Manager) foundVolumes(ctx context.Context, call bidding.Call) (found []bidding.Found, writers map[string]string) {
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
		// An error can be ignored, because the inspector repeats the search in the background.
		leftover, _ := m.findEarlierData(ctx, name, bidScanLimit)

		// After a loss of the table, a copy belongs to this cluster. Skip it, because it is no newer than its primary.
		if leftover.Incarnation != 0 && !(leftover.Replica && tableLost) {
			found = append(found, bidding.Found{Volume: name, Replica: leftover.Replica, Changed: leftover.Changed})
		}

		// After a loss of the table, the writer is a task of this cluster, which stops when its job is created again.
		if leftover.Writer != "" && !tableLost {
			writers[name] = leftover.Writer
		}
	}
	return found, writers
}

// RefuseAward refuses an award whose tasks would mount another cluster's data, so that the tasks wait instead of failing repeatedly.
// Otherwise it returns nil. The check queries the engine, which is too slow for a bid.
func (m *Manager) RefuseAward(ctx context.Context, job string, award bidding.Award) *api.Refusal {
	j := state.Get(m.state, func(c *core.Core) *record.Job { return c.Table.Job(job) })
	if j == nil || len(j.Spec.Volumes) == 0 {
		return nil
	}

	var mounts []api.Volume
	for _, s := range award.Slots {
		mounts = append(mounts, j.Spec.Access().For(s.Slot).Volumes...)
	}

	ctx, cancel := context.WithTimeout(ctx, bidding.AwardTimeout/4)
	defer cancel()
	why, _ := m.whyUsedByOtherCluster(ctx, mounts) // an error is ignored, because the check is repeated when the task starts
	return core.RefuseInUse(why)
}

// LostVolumes returns the named volumes that are expected for the given slots of a job but are missing from this node's engine. If the
// engine does not respond, no volume is reported as lost.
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
