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

// settingsOf returns the strictest demand among the volumes of a group. Its count is 0 if none is to have replicas.
func settingsOf(w *world.World, g record.VolumeGroup) (all settings) {
	for _, name := range g.Volumes {
		d, _ := policy.Replicas(w).DemandOf(name)
		one := settings{d.Count, time.Duration(d.Every), time.Duration(d.MaxPause)}
		if all.count == 0 {
			all = one
		} else if one.count > 0 {
			all = settings{max(all.count, one.count), min(all.every, one.every), min(all.maxPause, one.maxPause)}
		}
	}
	return all
}

// isLowered reports whether a user has asked for fewer replicas of one of the volumes, and these have yet to be dropped.
func isLowered(w *world.World, volumes ...string) bool {
	return slices.ContainsFunc(volumes, func(name string) bool {
		_, lowered := policy.Replicas(w).DemandOf(name)
		return lowered
	})
}

// keepDemands records the demands of those of the volumes whose primary is here. It does not wait for their next round
// of replication, before which the job that asks may be gone.
func (m *Manager) keepDemands(w *world.World, volumes []string) {
	for _, name := range volumes {
		if m.isSource(w, name) && !isLowered(w, name) {
			m.recordDemands(record.VolumeGroup{Volumes: []string{name}}, w.Now)
			m.outdateRemovals(w, name)
		}
	}
}

// outdateRemovals marks the deleted replicas of a volume as withdrawn while a job asks for more replicas than exist. Otherwise those
// earlier removals would lower the number of replicas as soon as the job is removed.
func (m *Manager) outdateRemovals(w *world.World, name string) {
	if d := w.PrimaryOf(name).Demand; d == nil || d.Job == "" || d.Count <= len(ReplicaNodes(w, []string{name})) {
		return
	}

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

// recordDemands writes the demand of each volume of a group to the record of its primary.
func (m *Manager) recordDemands(g record.VolumeGroup, now time.Time) {
	m.updatePrimaries(g, now, func(v *record.Volume) {
		d, _ := policy.Replicas(m.host.World(now)).DemandOf(v.Key.Name)
		if len(g.Slots) > 0 {
			d.Group = g.Volumes[0]
		}
		v.Demand = &d
	})
}

// dropReplicas removes the surplus replicas of a volume group after a user has asked for fewer, and then records the
// demands. If the policy changes meanwhile, it leaves both to the next round.
func (f *volumeFlow) dropReplicas(t *replication) error {
	m := f.m
	current := func() bool { return settingsOf(m.host.World(f.Now), t.VolumeGroup).count == t.count }
	if isLowered(m.host.World(f.Now), t.Volumes...) || m.bug == planted.DropsReplicas {
		surplus, ok := f.surplusReplicas(t)
		if !ok || !current() {
			return nil
		}

		var recs []*record.Volume
		for _, engine := range surplus {
			end := m.writer.Remove
			if t.newer[engine] || t.snapshotTimes[engine].IsZero() {
				end = m.writer.Withdraw // it may have data that this node lacks, so its node sets them aside
			}
			recs = append(recs, m.forgetReplicas(t, engine, end)...)
		}
		if _, err := f.storeReplicas(t, recs); err != nil {
			return err
		}
	}

	if current() {
		m.recordDemands(t.VolumeGroup, f.Now)
	}
	return nil
}

// surplusReplicas lists the engines with replicas beyond the count of t. Ok is false until those that stay are up to date
// and intact.
func (f *volumeFlow) surplusReplicas(t *replication) (surplus []string, ok bool) {
	if t.count == 0 && f.updateReplicas(t) != nil { // only an update tells whether a replica has newer data
		return nil, false
	}

	engines, usable := f.m.replicaEngines(f.m.host.World(f.Now), t)
	switch {
	case t.count == 0:
		return engines, true
	case len(engines) <= t.count:
		return nil, true
	case usable < t.count, t.snapshotTimes[engines[t.count-1]].IsZero(), len(f.m.newerReplicas(t.VolumeGroup, f.Now)) > 0:
		// A surplus replica may still be the best one.
		return nil, false
	}
	return engines[t.count:], f.intact(t, engines[:t.count])
}

// intact reports whether the replicas of a volume group on the engines match their checksums.
func (f *volumeFlow) intact(t *replication, engines []string) bool {
	e := effect.VerifyReplicas{Volumes: t.Volumes}
	for _, engine := range engines {
		e.On = append(e.On, f.m.host.World(f.Now).NodeOfEngine(engine).ID)
	}
	return f.Do(e) == nil
}
