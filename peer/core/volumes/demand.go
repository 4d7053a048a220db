package volumes

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// settingsOf returns the replication settings of a volume group, which are the strictest settings among its volumes. The count is 0 if none
// of the volumes should have copies.
func settingsOf(w *world.World, group record.VolumeGroup) settings {
	var strictest settings
	for _, name := range group.Volumes {
		demand, _ := policy.Copies(w).DemandOf(name)
		strictest = stricterSettings(strictest, settings{
			count:    demand.Count,
			interval: time.Duration(demand.Interval),
			maxPause: time.Duration(demand.MaxPause),
		})
	}
	return strictest
}

// stricterSettings returns settings that satisfy both a and b. Settings that request no copies are ignored.
func stricterSettings(a, b settings) settings {
	if a.count == 0 {
		return b
	}
	if b.count <= 0 {
		return a
	}
	return settings{
		count:    max(a.count, b.count),
		interval: min(a.interval, b.interval),
		maxPause: min(a.maxPause, b.maxPause),
	}
}

// isCopyCountLowered reports whether a user has lowered the number of copies for any of the volumes, and the surplus
// has not been removed yet.
func isCopyCountLowered(w *world.World, volumes ...string) bool {
	return slices.ContainsFunc(volumes, func(name string) bool {
		_, lowered := policy.Copies(w).DemandOf(name)
		return lowered
	})
}

// saveDemands saves the requested replication settings of each given volume whose primary is on this node. It does not wait for the next
// round of replication, because the requesting job may be removed before then.
func (p *Planner) saveDemands(w *world.World, volumes []string) {
	for _, name := range volumes {
		if p.isReplicationSource(w, name) && !isCopyCountLowered(w, name) {
			p.recordDemands(record.VolumeGroup{Volumes: []string{name}}, w.Now)
			p.forgetUserRemovals(w, name)
		}
	}
}

// forgetUserRemovals clears the mark that a user removed copies of a volume, while a job still requests more copies
// than exist. Otherwise those old removals would lower the number of copies as soon as the job is removed.
func (p *Planner) forgetUserRemovals(w *world.World, name string) {
	demand := w.PrimaryOf(name).CopyDemand
	if demand == nil || demand.Job == "" {
		return
	}
	if copyCount(w, name) >= demand.Count {
		return
	}

	var deleted []*record.Volume
	for key, volume := range p.index.VolumeRecords {
		if key.Name == name && isCopyDeletedByUser(volume) {
			deleted = append(deleted, volume)
		}
	}

	slices.SortFunc(deleted, record.PrimaryFirst)
	for _, volume := range deleted {
		p.host.Put(p.writer.RemoveUnrequested(volume).Record, w.Now)
	}
}

// isCopyDeletedByUser reports whether the volume is a copy that a user removed and that its engine has deleted.
func isCopyDeletedByUser(volume *record.Volume) bool {
	removedByUser := volume.Removed && !volume.RemovalUnrequested
	deletedFromEngine := volume.Incarnation == 0
	return volume.Copy && removedByUser && deletedFromEngine
}

// recordDemands saves the number of copies and the timing that jobs request in each volume's record, so that these
// settings outlive the jobs.
func (p *Planner) recordDemands(group record.VolumeGroup, now time.Time) {
	p.updatePrimaries(group, now, func(volume *record.Volume) {
		w := p.host.World(now)
		demand, _ := policy.Copies(w).DemandOf(volume.Key.Name)

		// Remember the group, so that its volumes keep sharing a snapshot after their jobs are removed.
		if len(group.Slots) > 0 {
			demand.Group = group.Volumes[0]
		}
		volume.CopyDemand = &demand
	})
}

// dropCopies removes a volume group's surplus copies after a user has lowered their number, and then records the new settings. If the
// number changes again in the meantime, both steps are left to the next round.
func (f *volumeFlow) dropCopies(state *replication) error {
	p := f.p
	if isCopyCountLowered(p.host.World(f.Now), state.Volumes...) {
		surplus, safe := f.surplusCopies(state)
		if !safe || f.wantedCountChanged(state) {
			return nil
		}
		if err := f.removeCopies(state, surplus); err != nil {
			return err
		}
	}

	if !f.wantedCountChanged(state) {
		p.recordDemands(state.VolumeGroup, f.Now)
	}
	return nil
}

// wantedCountChanged reports whether the wanted number of copies has changed since this round of replication began.
func (f *volumeFlow) wantedCountChanged(state *replication) bool {
	current := settingsOf(f.p.host.World(f.Now), state.VolumeGroup)
	return current.count != state.count
}

// removeCopies removes a volume group's copies from the given engines.
func (f *volumeFlow) removeCopies(state *replication, engines []string) error {
	p := f.p
	var removals []*record.Volume
	for _, engine := range engines {
		mayHaveUniqueData := slices.Contains(p.enginesWithNewerCopies(state.Volumes), engine) || state.snapshotTimes[engine].IsZero()
		if mayHaveUniqueData {
			// Unlike Remove, RemoveUnrequested saves the data in a separate volume.
			removals = append(removals, p.forgetCopies(state, engine, p.writer.RemoveUnrequested)...)
		} else {
			removals = append(removals, p.forgetCopies(state, engine, p.writer.Remove)...)
		}
	}
	return f.storeCopies(state, removals)
}

// surplusCopies lists the engines whose copies exceed the wanted number. The second result reports whether it is safe to remove them,
// which requires that the remaining copies are up to date and intact.
func (f *volumeFlow) surplusCopies(state *replication) (surplus []string, safe bool) {
	p := f.p
	if state.count == 0 {
		// All copies are surplus. Update them first, because only an update shows whether one has newer data.
		if err := f.updateCopies(state); err != nil {
			return nil, false
		}
		all, _ := p.copyEngines(p.host.World(f.Now), state)
		return all, true
	}

	bestFirst, usableCount := p.copyEngines(p.host.World(f.Now), state)
	if len(bestFirst) <= state.count {
		return nil, true
	}
	kept := bestFirst[:state.count]
	worstKept := kept[len(kept)-1]

	// In these cases, a surplus copy may still be the best one.
	if usableCount < state.count || state.snapshotTimes[worstKept].IsZero() {
		return nil, false
	}
	if len(p.nodesWithNewerCopies(state.VolumeGroup, f.Now)) > 0 {
		return nil, false
	}

	return bestFirst[state.count:], f.copiesAreIntact(state, kept)
}

// copiesAreIntact reports whether the copies of a volume group on the engines match their checksums.
func (f *volumeFlow) copiesAreIntact(state *replication, engines []string) bool {
	verify := effect.VerifyCopies{Volumes: state.Volumes}
	for _, engine := range engines {
		node := f.p.host.World(f.Now).NodeOfEngine(engine)
		verify.On = append(verify.On, node.ID)
	}
	return f.Do(verify) == nil
}
