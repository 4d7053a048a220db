package volumes

import (
	"reflect"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// askedOf returns which job of a load asks for the most copies now, or nil if none wants any.
func (m *Manager) askedOf(l record.VolumeGroup) (most *record.ReplicaDemand) {
	for _, k := range l.Slots {
		if j := m.index.Jobs[k.Job]; j != nil && j.Spec.Copies > 0 && (most == nil || j.Spec.Copies > most.Count) {
			most = &record.ReplicaDemand{Job: k.Job, Incarnation: j.Incarnation(), Count: j.Spec.Copies}
		}
	}
	return most
}

// lowered reports whether a person has changed the job that asked for the copies of a load, so that fewer are wanted.
func (m *Manager) lowered(t *upkeep) bool {
	return slices.ContainsFunc(t.Volumes, func(name string) bool {
		home := record.PrimaryOf(m.index.Volumes[name])
		if home == nil || home.Demand == nil || home.Demand.Count <= t.count {
			return false
		}
		j := m.index.Jobs[home.Demand.Job]
		return j != nil && !j.Removed && j.Incarnation() == home.Demand.Incarnation && j.Rollback == nil && j.Spec.Copies < home.Demand.Count
	})
}

// dropCopies has other nodes delete the copies that a person does not want any more, once those that stay are up to date and intact.
func (f *volumeFlow) dropCopies(t *upkeep) error {
	m := f.m
	if m.lowered(t) || m.bug.DropsReplicas() {
		engines, usable := m.copyEngines(m.host.World(f.Now), t)
		if t.count > 0 && len(engines) > t.count && (usable < t.count || t.shows[engines[t.count-1]].IsZero() || len(m.newerCopies(t.VolumeGroup, f.Now)) > 0) {
			return nil
		}
		if t.count > 0 && len(engines) > t.count && !f.intact(t, engines[:t.count]) {
			return nil // the next update repairs them
		}
		var recs []*record.Volume
		for _, engine := range engines[min(t.count, len(engines)):] {
			followed := !t.shows[engine].IsZero()
			recs = append(recs, m.dropped(t, engine, func(v *record.Volume) *record.Volume {
				if v.Diverged && !followed { // the later writes of an old home are set aside only when its copy first follows
					return m.writer.Withdraw(v)
				}
				return m.writer.Remove(v)
			})...)
		}
		if _, err := f.storeCopies(t, recs); err != nil {
			return err
		}
	}
	if asked := m.askedOf(t.VolumeGroup); m.wishOf(t.VolumeGroup).count == t.count { // else the next look comes first
		m.noteHomes(t.VolumeGroup, f.Now, func(v *record.Volume) { v.Demand = asked })
	}
	return nil
}

// intact reports whether the copies of a load on engines match their checksums.
func (f *volumeFlow) intact(t *upkeep, engines []string) bool {
	e := effect.VerifyReplicas{Volumes: t.Volumes}
	for _, engine := range engines {
		e.On = append(e.On, f.m.host.World(f.Now).NodeOfEngine(engine).ID)
	}
	return f.Do(e) == nil
}

// noteHomes changes the records of the volumes of a load, if this node is their home still.
func (m *Manager) noteHomes(l record.VolumeGroup, now time.Time, change func(*record.Volume)) {
	if !m.holds(m.host.World(now), l.Volumes) {
		return
	}
	for _, name := range l.Volumes {
		home := record.PrimaryOf(m.index.Volumes[name])
		next := *home
		if change(&next); !reflect.DeepEqual(&next, home) {
			next.Stamp = m.writer.Next(home.Stamp)
			m.host.Put(next.Record, now)
		}
	}
}
