package volumes

import (
	"cmp"
	"errors"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// replicationFlow returns the flow of one round of replication for a volume group. It writes what is wrong with the replicas to the
// records of the group's slots.
func (m *Manager) replicationFlow(a action.Replicate) *flow.Flow {
	t := m.replications[a.Volumes[0]]
	f := m.flow(func(f *volumeFlow) {
		t.due, t.stopped = f.Now.Add(t.every), false
		why := f.replicate(t)
		t.flow = nil
		if t.stopped {
			t.due = time.Time{}
			return
		}

		for _, k := range t.Slots {
			if s := m.index.Slot(k); s != nil {
				m.host.UpdateSlot(k, s.Epoch(), f.Now, func(s *record.Assignment) {
					s.SetReplicationError(why, maxStatusText)
				})
			}
		}
	})
	t.flow = f
	return f
}

// replicate drops the replicas of a volume group that are no longer wanted, adds missing ones, and sends a new snapshot to all. It
// returns what is wrong with the replicas, or nil.
func (f *volumeFlow) replicate(t *replication) *reason.Reason {
	m := f.m
	notCopyable := m.whyNotCopyable(t.VolumeGroup, f.Now)
	if notCopyable == nil { // before any replica is dropped: it may have the only data that are left
		found, err := f.inspectPrimary(t.VolumeGroup)
		if engines, _ := m.replicaEngines(m.host.World(f.Now), t); err != nil && len(engines) > 0 {
			return reason.New(reason.NotUpdated, err)
		} else if err != nil {
			return reason.New(reason.FewReplicas, 0, t.count, err)
		}
		if why := m.whyLost(t.VolumeGroup, found, f.Now); why != nil {
			return why
		}
	}

	if err := f.dropReplicas(t); err != nil {
		return reason.FromText(err.Error())
	}
	if t.count == 0 {
		return nil
	}
	if notCopyable != nil {
		return reason.New(reason.FewReplicas, 0, t.count, notCopyable)
	}

	isNew := func(name string) bool { return len(ReplicaNodes(m.host.World(f.Now), []string{name})) == 0 }
	if len(t.snapshotTimes) == 0 || slices.ContainsFunc(t.Volumes, isNew) {
		if err := f.awaitQuorum(t.VolumeGroup); err != nil {
			return reason.FromText(err.Error())
		}
	}

	lacks := f.addReplicas(t)
	if err := f.updateReplicas(t); err != nil {
		for engine := range t.snapshotTimes {
			t.failures[engine] = err.Error()
		}
	}
	return m.whyNotReplicated(m.host.World(f.Now), t, lacks)
}

// whyNotCopyable returns why this node can take no snapshot of a volume group, or nil.
func (m *Manager) whyNotCopyable(g record.VolumeGroup, now time.Time) *reason.Reason {
	w := m.host.World(now)
	if !policy.Replicas(w).CanCopy(g.Volumes[0]) {
		return reason.New(reason.MigratesOnlyLocal)
	}
	for _, k := range g.Slots {
		s := m.index.Slot(k)
		if s != nil && s.Owner() != m.self && !s.State.Final() && w.Node(s.Owner()).Engine() == m.engine {
			return reason.New(reason.EngineShared, w.NameOf(s.Owner()), k)
		}
	}
	return nil
}

// storeReplicas stores records of replicas. It fails unless this node is still the group's primary and holds the lease: another node
// may have been promoted while the flow waited, and its data must not be removed. Greater is set if a record lost to one in the table.
func (f *volumeFlow) storeReplicas(t *replication, recs []*record.Volume) (greater bool, err error) {
	if len(recs) > 0 && !f.m.holds(f.m.host.World(f.Now), t.Volumes) {
		return false, errors.New("too few other nodes are reachable")
	}
	return f.StoreVolumes(recs...)
}

// forgetReplicas clears what t knows about the replicas on an engine. It passes each of their records to remove, and returns the results.
func (m *Manager) forgetReplicas(t *replication, engine string, remove func(*record.Volume) *record.Volume) (recs []*record.Volume) {
	delete(t.snapshotTimes, engine)
	delete(t.newer, engine)
	delete(t.failures, engine)
	for _, name := range t.Volumes {
		v := m.index.Volume(record.VolumeKey{Name: name, Engine: engine})
		if !v.IsReplica() {
			continue
		}
		recs = append(recs, remove(v))
	}
	return recs
}

// addReplicas chooses nodes for the missing replicas of a volume group, and stores their records. It returns why it could not place all
// of them, or nil.
func (f *volumeFlow) addReplicas(t *replication) *reason.Reason {
	m := f.m
	if why := f.assignReplicas(t, m.replicasToComplete(m.host.World(f.Now), t)...); why != nil {
		return why
	}

	for range t.count {
		engines, usable := m.replicaEngines(m.host.World(f.Now), t)
		if usable >= t.count {
			break
		}
		to, why := f.nodeForReplica(t, engines[:usable])
		if why != nil {
			return why
		}
		if why := f.assignReplicas(t, m.host.World(f.Now).Node(to)); why != nil {
			return why
		}
	}
	return nil
}

// replicasToComplete lists the nodes that have replicas of a volume group, and are to get those of any volume that it has gained:
// a node takes no update until it has all. That goes for surplus replicas too, such as an old primary, which sets its late writes
// aside only with an update.
func (m *Manager) replicasToComplete(w *world.World, t *replication) (on []*world.Node) {
	engines, usable := m.replicaEngines(w, t)
	for i, engine := range engines {
		n := w.NodeOfEngine(engine)
		if n == nil {
			continue
		}
		needed := i < min(usable, t.count)
		if blocked, _ := m.blocksGroup(w, t, n); needed || staysUp(n) && !blocked {
			on = append(on, n)
		}
	}
	return on
}

// staysUp reports whether n is up, and does not leave the cluster.
func staysUp(n *world.Node) bool { return n.Up() && n.State != world.StateLeaving }

// blocksGroup is [blocksReplica] for the first volume of a group of which n cannot get a replica.
func (m *Manager) blocksGroup(w *world.World, t *replication, n *world.Node) (blocks bool, why *reason.Reason) {
	for _, name := range t.Volumes {
		if blocks, why := blocksReplica(m.index.Volume(record.VolumeKey{Name: name, Engine: n.Engine()}), w.NameOf(n.ID)); blocks {
			return true, why
		}
	}
	return false, nil
}

// assignReplicas stores that the nodes have a replica of each volume of a group. It returns why it could not, or nil.
func (f *volumeFlow) assignReplicas(t *replication, on ...*world.Node) *reason.Reason {
	var recs []*record.Volume
	for _, n := range on {
		for _, name := range t.Volumes {
			// An old primary becomes a replica only by its own demotion. A plain replica could be deleted with its late writes.
			demoting := f.m.index.Volume(record.VolumeKey{Name: name, Engine: n.Engine()}).Role() == record.RoleDemoting
			if demoting && f.m.bug != planted.SkipsDemotion {
				continue
			}
			if v, isNew := f.m.replicaRecord(name, n, f.Now); isNew {
				recs = append(recs, v)
			}
		}
	}

	if _, err := f.storeReplicas(t, recs); err != nil {
		return reason.FromText(err.Error())
	}
	return nil
}

// nodeForReplica finds a node for one more replica by a dry auction, leaving out the engines in have. It prefers a node with room for the
// group's tasks, and then one that could run them all. At last it settles for one that could run the tasks that write.
func (f *volumeFlow) nodeForReplica(t *replication, have []string) (to api.NodeID, why *reason.Reason) {
	for _, need := range []replicaNeed{roomForAll, fitForAll, fitForWriters} {
		w := f.m.host.World(f.Now)
		nodes, lack := f.m.replicaCandidates(w, t, have)
		if len(nodes) == 0 {
			return "", lack
		}

		slots := policy.Replicas(w).FailoverSlots(t.VolumeGroup)
		if len(slots) == 0 { // there is no task to bid for
			if i := slices.IndexFunc(nodes, func(id api.NodeID) bool { return w.Node(id).TakesTasks() }); i >= 0 {
				return nodes[i], nil
			}
			return "", lack
		}
		if need == fitForWriters {
			writers := policy.Replicas(w).WriterSlots(t.VolumeGroup)
			if len(writers) == len(slots) {
				break
			}
			slots = writers
		}

		ask := &effect.DryAuction{Lot: f.m.replicaLot(w, slots, nodes, have, need == roomForAll)}
		if err := f.Do(ask); err != nil {
			return "", reason.FromText(err.Error())
		}
		if len(ask.Result.Placed) > 0 {
			return ask.Result.Placed[0].Node, nil
		}
		why = reason.New(reason.NoBidder, refusalOf(ask.Result))
	}
	return "", why
}

// A replicaNeed is what an auction for a replica asks of a node, with regard to the tasks of the volume group.
type replicaNeed int

const (
	roomForAll replicaNeed = iota
	fitForAll
	fitForWriters
)

// refusalOf returns why an auction has found no node.
func refusalOf(r bidding.Result) string {
	refused := "no node responded"
	for _, left := range r.Unplaced {
		refused = cmp.Or(left.Why, refused)
	}
	return refused
}

// replicaLot returns a dry auction, which awards nothing, that asks which of the nodes could run the tasks in slots. Have
// lists the engines that have a replica. Without room, the tasks' resources and ports do not count.
func (m *Manager) replicaLot(w *world.World, slots []record.SlotKey, nodes []api.NodeID, have []string, room bool) bidding.Lot {
	j, slot := m.index.CombinedJob(slots)
	if !room {
		j.Spec.Resources, j.Spec.Ports = api.Resources{}, nil
	}
	lot, _ := m.host.DryLot(j, slot, "to copy its data", w.Now, func(n *world.Node) bool { return slices.Contains(nodes, n.ID) })
	for _, engine := range append([]string{m.engine}, have...) {
		if n := w.NodeOfEngine(engine); n != nil && n.ZoneOf(j) != "" {
			lot.Call.Zones[n.ZoneOf(j)]++
		}
	}
	return lot
}

// replicaCandidates lists the nodes that could get a replica of a volume group, oldest first, and says why there are no more. Have
// lists the engines that have one.
func (m *Manager) replicaCandidates(w *world.World, t *replication, have []string) (nodes []api.NodeID, why *reason.Reason) {
	why = reason.New(reason.NoTarget)
	for _, n := range nodesByAge(w) {
		blocked, obstacle := m.blocksGroup(w, t, n)
		switch {
		case n.Engine() == "", !n.Up(), n.Engine() == m.engine, slices.Contains(have, n.Engine()):
		case !n.CanMigrate():
			why = reason.New(reason.ReleaseCannotMigrate, w.NameOf(n.ID))
		case !m.canHoldReplica(w, t.VolumeGroup, n):
			why = cmp.Or(w.WhyCannotRead(n, policy.Replicas(w).WriterSlots(t.VolumeGroup)...), why)
		case w.Now.Before(t.refusedUntil[n.Engine()]):
			why = reason.New(reason.OfTask, w.NameOf(n.ID), t.failures[n.Engine()])
		case blocked:
			why = cmp.Or(obstacle, why)
		default:
			nodes = append(nodes, n.ID)
		}
	}
	return nodes, why
}

// blocksReplica reports whether v, which may be nil, keeps the named node from getting a replica of that volume: v is
// being deleted, has data of its own, or awaits demotion. Why is what users are told, or nil.
func blocksReplica(v *record.Volume, node string) (blocks bool, why *reason.Reason) {
	switch {
	case v == nil:
		return false, nil
	case v.Removed:
		return !v.Replica && v.Incarnation != 0, nil
	case v.IsPlaceholder():
		return false, nil
	case !v.Replica && v.Incarnation != 0 && !v.WasLeft():
		return true, reason.New(reason.OwnInTheWay, node, v.Key.Name)
	case v.AwaitsDemotion:
		return !v.Replica, reason.New(reason.NotDemoted, node, v.Key.Name)
	}
	return false, nil
}

// updateReplicas sends a new snapshot of a volume group to the replicas whose nodes are up, and notes the outcome for each.
func (f *volumeFlow) updateReplicas(t *replication) error {
	m := f.m
	w := m.host.World(f.Now)
	e := &effect.UpdateReplicas{Volumes: t.Volumes, MaxPause: t.maxPause}
	engines, _ := m.replicaEngines(w, t)
	engineOf := map[api.NodeID]string{}
	for _, engine := range engines {
		n := w.NodeOfEngine(engine)
		if n == nil || !n.Up() {
			continue
		}
		e.To = append(e.To, n.ID)
		engineOf[n.ID] = engine
	}
	if len(e.To) == 0 {
		return nil
	}

	writers := policy.Replicas(w).WriterSlots(t.VolumeGroup)
	for _, k := range policy.Replicas(w).FailoverSlots(t.VolumeGroup) {
		// A node takes no update until it has the images of these jobs. That of a reader which does not run may not exist.
		a := w.Slots(k)
		needed := slices.Contains(writers, k) || a != nil && a.State == api.Running
		if needed && !slices.Contains(e.Jobs, k.Job) {
			e.Jobs = append(e.Jobs, k.Job)
		}
	}

	if err := f.Do(e); err != nil {
		return err
	}

	var recs []*record.Volume
	for _, id := range e.To {
		engine := engineOf[id]
		t.failures[engine] = e.Failed[id]
		if e.Failed[id] == "" {
			t.snapshotTimes[engine] = e.SnapshotTime
		} else if t.snapshotTimes[engine].IsZero() {
			t.due = f.Now.Add(firstSnapshotPause)
		}

		// A failed update proves nothing, so a replica that had newer data keeps that mark.
		t.newer[engine] = slices.Contains(e.Newer, id) || t.newer[engine] && e.Failed[id] != ""

		if slices.Contains(e.Refused, id) {
			t.refusedUntil[engine] = f.Now.Add(refusedFor)
			recs = append(recs, m.forgetReplicas(t, engine, m.refusedReplica)...)
			t.failures[engine] = e.Failed[id]
		} else {
			recs = append(recs, m.correctedReplicas(engine, e.Incarnations[id], e.Failed[id] == "")...)
		}
	}

	_, err := f.storeReplicas(t, recs)
	return err
}

// correctedReplicas returns new records for those replicas on an engine of which the table is out of date. Made has the incarnation that
// the engine stores with each volume: it may have reused an existing volume of that name. Current says that the replicas were just
// updated, and so are no longer damaged.
func (m *Manager) correctedReplicas(engine string, made map[string]int64, current bool) (recs []*record.Volume) {
	for _, name := range slices.Sorted(maps.Keys(made)) {
		if !m.index.HasReplica(name, engine) {
			continue
		}

		v := m.index.Volume(record.VolumeKey{Name: name, Engine: engine})
		next := *v
		next.Incarnation = cmp.Or(made[name], v.Incarnation)
		next.Damaged = v.Damaged && !current
		next.Refusal = ""
		if made[name] == 0 && v.WasLeft() { // an earlier release has demoted an adopted volume, and kept no record of the adoption
			next.Origin = api.OriginAdopted
		}

		if !reflect.DeepEqual(&next, v) {
			next.Stamp = m.writer.Next(v.Stamp)
			recs = append(recs, &next)
		}
	}
	return recs
}

// updatePrimaries applies change to the primary record of each volume of a group, and writes those that differ. It does nothing unless
// this node is the primary and has the lease.
func (m *Manager) updatePrimaries(g record.VolumeGroup, now time.Time, change func(*record.Volume)) {
	if !m.holds(m.host.World(now), g.Volumes) {
		return
	}
	for _, name := range g.Volumes {
		primary := record.PrimaryOf(m.index.Volumes[name])
		next := *primary
		change(&next)
		if !reflect.DeepEqual(&next, primary) {
			next.Stamp = m.writer.Next(primary.Stamp)
			m.host.Put(next.Record, now)
		}
	}
}
