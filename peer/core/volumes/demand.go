package volumes

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// settingsOf returns the replication settings of a volume group, which are the strictest settings among its volumes. The count is 0 if none
// of the volumes should have copies.
func settingsOf(w *world.World, group record.VolumeGroup) (strictest settings) {
	for _, name := range group.Volumes {
		demand, _ := policy.Replicas(w).DemandOf(name)
		own := settings{demand.Count, time.Duration(demand.Every), time.Duration(demand.MaxPause)}
		if strictest.count == 0 {
			strictest = own
		} else if own.count > 0 {
			strictest = settings{max(strictest.count, own.count), min(strictest.every, own.every), min(strictest.maxPause, own.maxPause)}
		}
	}
	return strictest
}

// isLowered reports whether a user has lowered the number of copies for any of the volumes, and the surplus has not been removed yet.
func isLowered(w *world.World, volumes ...string) bool {
	return slices.ContainsFunc(volumes, func(name string) bool {
		_, lowered := policy.Replicas(w).DemandOf(name)
		return lowered
	})
}

// saveDemands saves the requested replication settings of each given volume whose primary is on this node. It does not wait for the next
// round of replication, because the requesting job may be removed before then.
func (m *Manager) saveDemands(w *world.World, volumes []string) {
	for _, name := range volumes {
		if m.isSource(w, name) && !isLowered(w, name) {
			m.recordDemands(record.VolumeGroup{Volumes: []string{name}}, w.Now)
			m.outdateRemovals(w, name)
		}
	}
}

// outdateRemovals stops past removals of a volume's copies from counting as a user's wish for fewer copies. It marks them as withdrawn by
// orch while a job requests more copies than exist. Otherwise they would lower the number of copies as soon as that job is removed.
func (m *Manager) outdateRemovals(w *world.World, name string) {
	if d := w.PrimaryOf(name).Demand; d == nil || d.Job == "" || d.Count <= len(ReplicaNodes(w, []string{name})) {
		return
	}

	// Find the copies that a user removed and that their engines have already deleted.
	var removed []*record.Volume
	for k, v := range m.index.VolumeRecords {
		if k.Name == name && v.Removed && v.Replica && !v.Unfinished && v.Incarnation == 0 {
			removed = append(removed, v)
		}
	}

	slices.SortFunc(removed, record.PrimaryFirst)
	for _, v := range removed {
		m.host.Put(m.writer.Withdraw(v).Record, w.Now)
	}
}

// recordDemands saves the requested replication settings of each volume in the group to its primary's record.
func (m *Manager) recordDemands(group record.VolumeGroup, now time.Time) {
	m.updatePrimaries(group, now, func(v *record.Volume) {
		d, _ := policy.Replicas(m.host.World(now)).DemandOf(v.Key.Name)

		// Remember the group, so that its volumes keep sharing a snapshot after their jobs are removed.
		if len(group.Slots) > 0 {
			d.Group = group.Volumes[0]
		}
		v.Demand = &d
	})
}

// dropReplicas removes a volume group's surplus copies after a user has lowered their number, and then records the new settings. If the
// number changes again in the meantime, both steps are left to the next round.
func (f *volumeFlow) dropReplicas(state *replication) error {
	m := f.m
	countUnchanged := func() bool { return settingsOf(m.host.World(f.Now), state.VolumeGroup).count == state.count }
	if isLowered(m.host.World(f.Now), state.Volumes...) || m.bug == planted.DropsReplicas { // only the simulator plants bugs
		surplus, ok := f.surplusReplicas(state)
		if !ok || !countUnchanged() {
			return nil
		}

		var recs []*record.Volume
		for _, engine := range surplus {
			remove := m.writer.Remove
			if state.newer[engine] || state.snapshotTimes[engine].IsZero() {
				remove = m.writer.Withdraw // the copy may have data that this node lacks, so its node sets that data aside
			}
			recs = append(recs, m.forgetReplicas(state, engine, remove)...)
		}
		if _, err := f.storeReplicas(state, recs); err != nil {
			return err
		}
	}

	if countUnchanged() {
		m.recordDemands(state.VolumeGroup, f.Now)
	}
	return nil
}

// surplusReplicas lists the engines whose copies exceed the wanted number. The second result reports whether it is safe to remove them,
// which requires that the remaining copies are up to date and intact.
func (f *volumeFlow) surplusReplicas(state *replication) (surplus []string, ok bool) {
	if state.count == 0 && f.updateReplicas(state) != nil { // only an update tells whether a copy has newer data
		return nil, false
	}

	engines, usable := f.m.replicaEngines(f.m.host.World(f.Now), state)
	switch {
	case state.count == 0:
		return engines, true
	case len(engines) <= state.count:
		return nil, true
	case usable < state.count, state.snapshotTimes[engines[state.count-1]].IsZero(), len(f.m.newerReplicas(state.VolumeGroup, f.Now)) > 0:
		// A surplus copy may still be the best one.
		return nil, false
	}
	return engines[state.count:], f.intact(state, engines[:state.count])
}

// intact reports whether the copies of a volume group on the engines match their checksums.
func (f *volumeFlow) intact(state *replication, engines []string) bool {
	e := effect.VerifyReplicas{Volumes: state.Volumes}
	for _, engine := range engines {
		e.On = append(e.On, f.m.host.World(f.Now).NodeOfEngine(engine).ID)
	}
	return f.Do(e) == nil
}
