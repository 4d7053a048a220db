package core

import (
	"reflect"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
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

// RemarkOfWorld adds to each entry of a list of volumes what a person may want to do about it.
func RemarkOfWorld(w *world.World, all []api.VolumeCopy) {
	for i := range all {
		shown := &all[i]
		v := w.Index.Volume(record.VolumeKey{Name: shown.Name, Engine: shown.Engine})
		if v == nil || v.Removed || !slices.ContainsFunc(w.Index.Volumes[shown.Name], func(v *record.Volume) bool { return v.Replica }) {
			continue
		}
		shown.Reason = reason.Join(shown.Reason, whySpareOfWorld(w, v, shown.NodeName).String())
		if n := w.Node(shown.Node); n.Up() && !n.SetsAside && (shown.Used || shown.Copy) {
			shown.Reason = reason.Join(shown.Reason, reason.New(reason.UpgradeNode, shown.NodeName).String())
		}
	}
}

// whySpareOfWorld says that the jobs of a volume ask for fewer copies than there are, if v is one of the youngest. It returns nil otherwise,
// and while anything is wrong with the home or the copies: then v may have data that no other machine has.
func whySpareOfWorld(w *world.World, v *record.Volume, on string) *reason.Reason {
	slots := w.Index.SlotsMounting(v.Key.Name)
	if !v.Replica || len(slots) == 0 || w.LacksPrimary(v.Key.Name) {
		return nil
	}
	if home := w.PrimaryOf(v.Key.Name); home == nil || home.Lost || !w.IsReachable(home) {
		return nil
	}
	wanted, older := 0, 0
	for _, k := range w.GroupOf(slots[0]).Slots {
		if a := w.Slots(k); a != nil && a.ReplicationError != "" {
			return nil
		}
		wanted = max(wanted, w.Index.Jobs[k.Job].Spec.Copies)
	}
	for _, o := range w.Index.Volumes[v.Key.Name] {
		if o.Replica && record.PrimaryFirst(o, v) < 0 && w.IsReachable(o) {
			older++
		}
	}
	switch {
	case wanted == 0:
		return reason.New(reason.ReplicaUnwanted, v.Key.Name, on)
	case older >= wanted:
		return reason.New(reason.ReplicaSurplus, wanted, v.Key.Name, on)
	}
	return nil
}

// whyUpgradeOfWorld names a node of the third release that is the home of the data of slot k or has a copy of them, or returns nil.
func whyUpgradeOfWorld(w *world.World, k record.SlotKey) *reason.Reason {
	for _, name := range w.GroupOf(k).Volumes {
		for _, v := range w.Index.Volumes[name] {
			if n := w.Node(w.NodeOfVolume(v)); (v.Replica || v == w.PrimaryOf(name)) && n.Up() && !n.SetsAside {
				return reason.New(reason.UpgradeNode, w.NameOf(n.ID))
			}
		}
	}
	return nil
}
