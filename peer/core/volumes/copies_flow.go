package volumes

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// flowOfCopy returns the flow that sees to the copies of a load.
func (m *Manager) flowOfCopy(a action.Replicate) *flow.Flow {
	t := m.upkeeps[a.Volumes[0]]
	f := m.flow(func(f *volumeFlow) {
		t.due, t.stopped = f.Now.Add(t.every), false
		why := f.copy(t)
		if t.flow = nil; t.stopped {
			t.due = time.Time{}
			return
		}
		for _, k := range t.Slots {
			if s := m.index.Slot(k); s != nil {
				m.host.UpdateSlot(k, s.Epoch(), f.Now, func(s *record.Assignment) { s.ReplicationError = reason.Cut(why.String(), maxCarried) })
			}
		}
	})
	t.flow = f
	return f
}

// copy brings the copies of a load up to date. It returns what is wrong with them, or nil.
func (f *volumeFlow) copy(t *upkeep) *reason.Reason {
	m := f.m
	stays := m.loadStays(t.VolumeGroup, f.Now)
	if stays == nil { // first, since a person who wants fewer copies does not mean the only data
		found, err := f.inspectHome(t.VolumeGroup)
		if err != nil {
			return reason.New(reason.FewReplicas, 0, t.count, err)
		}
		if why := m.whyLost(t.VolumeGroup, found, f.Now); why != nil {
			return why
		}
	}
	if err := f.dropCopies(t); err != nil {
		return reason.FromText(err.Error())
	}
	if t.count == 0 {
		return nil
	}
	if stays != nil {
		return reason.New(reason.FewReplicas, 0, t.count, stays)
	}
	if len(t.shows) == 0 {
		if err := f.awaitGuard(t.VolumeGroup); err != nil {
			return reason.FromText(err.Error())
		}
	}
	lacks := f.addCopies(t)
	if err := f.updateCopies(t); err != nil {
		for engine := range t.shows {
			t.faults[engine] = err.Error()
		}
	}
	return m.whyUncopied(m.host.World(f.Now), t, lacks)
}

// storeCopies writes records of copies, if this node is the home of the load still. Much may have changed since its last look: another node
// may have taken over, and its data must not be removed.
func (f *volumeFlow) storeCopies(t *upkeep, recs []*record.Volume) (greater bool, err error) {
	if len(recs) > 0 && !f.m.holds(f.m.host.World(f.Now), t.Volumes) {
		return false, errors.New("too few other machines answer")
	}
	return f.StoreVolumes(recs...)
}

// dropped returns the records by which an engine has no copies of a load any more.
func (m *Manager) dropped(t *upkeep, engine string, without func(*record.Volume) *record.Volume) (recs []*record.Volume) {
	delete(t.shows, engine)
	delete(t.newer, engine)
	delete(t.faults, engine)
	for _, name := range t.Volumes {
		v := m.index.Volume(record.VolumeKey{Name: name, Engine: engine})
		if v == nil || v.Removed || !v.Replica {
			continue
		}
		recs = append(recs, without(v))
	}
	return recs
}

// addCopies chooses nodes for the copies that are missing. It returns why there are none for all of them, or nil.
func (f *volumeFlow) addCopies(t *upkeep) *reason.Reason {
	m := f.m
	for range t.count {
		w := m.host.World(f.Now)
		engines, usable := m.copyEngines(w, t)
		var on []*world.Node
		for _, engine := range engines[:min(usable, t.count)] { // the load may have got another volume
			on = append(on, w.NodeOfEngine(engine))
		}
		if usable < t.count {
			to, why := f.nodeForCopy(t, engines[:usable])
			if why != nil {
				return why
			}
			on = append(on, m.host.World(f.Now).Node(to))
		}
		var recs []*record.Volume
		for _, n := range on {
			for _, name := range t.Volumes {
				if v, news := m.copyOn(name, n, f.Now); news {
					recs = append(recs, v)
				}
			}
		}
		if _, err := f.storeCopies(t, recs); err != nil {
			return reason.FromText(err.Error())
		}
	}
	return nil
}

// nodeForCopy returns a node that could run the tasks of a load, beside those that have copies. One with room for them is
// better.
func (f *volumeFlow) nodeForCopy(t *upkeep, have []string) (to api.NodeID, why *reason.Reason) {
	for _, room := range []bool{true, false} {
		lot, why := f.m.copyLot(t, have, room, f.Now)
		if why != nil {
			return "", why
		}
		ask := &effect.DryAuction{Lot: lot}
		if err := f.Do(ask); err != nil {
			return "", reason.FromText(err.Error())
		}
		if len(ask.Result.Placed) > 0 {
			return ask.Result.Placed[0].Node, nil
		}
		if !room {
			return "", reason.New(reason.NoBidder, refusalOf(ask.Result))
		}
	}
	return "", nil
}

// refusalOf says why an auction has found no node.
func refusalOf(r bidding.Result) string {
	refused := "none has answered"
	for _, left := range r.Unplaced {
		refused = cmp.Or(left.Why, refused)
	}
	return refused
}

// copyLot returns the lot of an auction that awards nothing, and asks which node could have copies of a load. Why says why
// there is none to ask.
func (m *Manager) copyLot(t *upkeep, have []string, room bool, now time.Time) (lot bidding.Lot, why *reason.Reason) {
	w := m.host.World(now)
	engines := append([]string{m.engine}, have...)
	j, slot := m.index.CombinedJob(t.Slots)
	if !room {
		j.Spec.Resources, j.Spec.Ports = api.Resources{}, nil
	}
	why = reason.New(reason.NoTarget)
	lot, some := m.host.DryLot(j, slot, "to copy its data", now, func(n *world.Node) bool {
		if n.Engine() == "" || !n.Up() || slices.Contains(engines, n.Engine()) {
			return false
		}
		if !n.CanMigrate() {
			why = reason.New(reason.ReleaseCannotMigrate, w.NameOf(n.ID))
			return false
		}
		if !m.canHaveCopy(w, t.VolumeGroup, n) {
			return false
		}
		if now.Before(t.not[n.Engine()]) {
			why = reason.New(reason.OfTask, w.NameOf(n.ID), t.faults[n.Engine()])
			return false
		}
		return !slices.ContainsFunc(t.Volumes, func(name string) bool {
			v := m.index.Volume(record.VolumeKey{Name: name, Engine: n.Engine()})
			if v != nil && !v.Removed && !v.Replica && v.Incarnation != 0 && v.LeftAt.IsZero() {
				why = reason.New(reason.OwnInTheWay, w.NameOf(n.ID), name)
			} else if v != nil && !v.Removed && v.AwaitsDemotion {
				why = reason.New(reason.NotDemoted, w.NameOf(n.ID), name)
			}
			return v != nil && !v.Replica && (v.AwaitsDemotion && !v.Removed || v.Incarnation != 0 && (v.Removed || v.LeftAt.IsZero())) // it is being deleted, or has data of its own
		})
	})
	if !some {
		return lot, why
	}
	for _, engine := range engines {
		if n := w.NodeOfEngine(engine); n != nil && n.ZoneOf(j) != "" {
			lot.Call.Zones[n.ZoneOf(j)]++
		}
	}
	return lot, nil
}

// updateCopies has the copies of a load shown another moment.
func (f *volumeFlow) updateCopies(t *upkeep) error {
	m := f.m
	w := m.host.World(f.Now)
	e := &effect.UpdateReplicas{Volumes: t.Volumes, MaxPause: t.pause}
	engines, _ := m.copyEngines(w, t)
	engineOf := map[api.NodeID]string{}
	for _, engine := range engines {
		n := w.NodeOfEngine(engine)
		if n == nil || !n.Up() {
			continue
		}
		e.To, engineOf[n.ID] = append(e.To, n.ID), engine
	}
	if len(e.To) == 0 {
		return nil
	}
	for _, k := range t.Slots {
		if !slices.Contains(e.Jobs, k.Job) {
			e.Jobs = append(e.Jobs, k.Job)
		}
	}
	if err := f.Do(e); err != nil {
		return err
	}
	var recs []*record.Volume
	for _, id := range e.To {
		engine := engineOf[id]
		if t.faults[engine] = e.Failed[id]; e.Failed[id] == "" {
			t.shows[engine] = e.SnapshotTime
		} else if t.shows[engine].IsZero() {
			t.due = f.Now.Add(firstPause)
		}
		t.newer[engine] = slices.Contains(e.Newer, id) || t.newer[engine] && e.Failed[id] != ""
		if slices.Contains(e.Refused, id) {
			t.not[engine], recs = f.Now.Add(refusedFor), append(recs, m.dropped(t, engine, m.refusedCopy)...)
			t.faults[engine] = e.Failed[id]
		} else {
			recs = append(recs, m.corrected(engine, e.Incarnations[id], e.Failed[id] == "")...)
		}
	}
	_, err := f.storeCopies(t, recs)
	return err
}

// corrected returns those records of copies that say something else than is true of an engine. Made has what that has noted
// with each volume: it may have had one of that name, which is not deleted to make a new one. Current says that its copies are up to date.
func (m *Manager) corrected(engine string, made map[string]int64, current bool) (recs []*record.Volume) {
	for _, name := range slices.Sorted(maps.Keys(made)) {
		if v := m.index.Volume(record.VolumeKey{Name: name, Engine: engine}); m.index.HasReplica(name, engine) && (v.Incarnation != made[name] && made[name] != 0 || v.Damaged && current) {
			next := *v
			next.Incarnation, next.Damaged, next.Stamp = cmp.Or(made[name], v.Incarnation), v.Damaged && !current, m.writer.Next(v.Stamp)
			recs = append(recs, &next)
		}
	}
	return recs
}
