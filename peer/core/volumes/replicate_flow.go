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

// replicationFlow returns a flow that runs one round of replication for a volume group. It reports any problem with the copies in the
// assignments of the group's slots.
func (m *Manager) replicationFlow(a action.Replicate) *flow.Flow {
	state := m.replications[a.Volumes[0]]
	f := m.flow(func(f *volumeFlow) {
		state.due, state.stopped = f.Now.Add(state.every), false
		why := f.replicate(state)
		state.flow = nil
		if state.stopped { // the round was canceled, so repeat it as soon as possible
			state.due = time.Time{}
			return
		}

		for _, k := range state.Slots {
			if s := m.index.Slot(k); s != nil {
				m.host.UpdateSlot(k, s.Epoch(), f.Now, func(s *record.Assignment) {
					s.SetReplicationError(why, maxStatusText)
				})
			}
		}
	})
	state.flow = f
	return f
}

// replicate runs one round of replication for a volume group. It removes unwanted copies, adds missing ones, and sends a new snapshot to
// all of them. It returns any problem that users should know about, or nil.
func (f *volumeFlow) replicate(state *replication) *reason.Reason {
	m := f.m
	notCopyable := m.whyNotCopyable(state.VolumeGroup, f.Now)

	// Check the primary before removing any copy, because a copy may hold the only remaining data.
	if notCopyable == nil {
		found, err := f.inspectPrimary(state.VolumeGroup)
		if engines, _ := m.replicaEngines(m.host.World(f.Now), state); err != nil && len(engines) > 0 {
			return reason.New(reason.NotUpdated, err)
		} else if err != nil {
			return reason.New(reason.FewReplicas, 0, state.count, err)
		}
		if why := m.whyLost(state.VolumeGroup, found, f.Now); why != nil {
			return why
		}
	}

	if err := f.dropReplicas(state); err != nil {
		return reason.FromText(err.Error())
	}
	if state.count == 0 {
		return nil
	}
	if notCopyable != nil {
		return reason.New(reason.FewReplicas, 0, state.count, notCopyable)
	}

	// Users expect failover to work once the first copy appears, so give the quorum time to form.
	hasNoCopy := func(name string) bool { return len(ReplicaNodes(m.host.World(f.Now), []string{name})) == 0 }
	if len(state.snapshotTimes) == 0 || slices.ContainsFunc(state.Volumes, hasNoCopy) {
		if err := f.awaitQuorum(state.VolumeGroup); err != nil {
			return reason.FromText(err.Error())
		}
	}

	placementFailure := f.addReplicas(state)
	if err := f.updateReplicas(state); err != nil {
		for engine := range state.snapshotTimes {
			state.failures[engine] = err.Error()
		}
	}
	return m.whyNotReplicated(m.host.World(f.Now), state, placementFailure)
}

// whyNotCopyable returns a reason if this node cannot snapshot the volume group, because it cannot read the files or because another node
// on the same engine runs one of the tasks. Otherwise it returns nil.
func (m *Manager) whyNotCopyable(group record.VolumeGroup, now time.Time) *reason.Reason {
	w := m.host.World(now)
	if !policy.Replicas(w).CanCopy(group.Volumes[0]) {
		return reason.New(reason.CannotMigrateCustomDriver)
	}
	for _, k := range group.Slots {
		s := m.index.Slot(k)
		if s != nil && s.Owner() != m.self && !s.State.Final() && w.Node(s.Owner()).Engine() == m.engine {
			return reason.New(reason.EngineShared, w.NameOf(s.Owner()), k)
		}
	}
	return nil
}

// storeReplicas stores records of copies, and reports whether any of them was superseded by a record in the table. It fails unless this
// node is still the group's primary and holds the lease. Another node may have been promoted while the flow waited, and that node's data
// must not be removed.
func (f *volumeFlow) storeReplicas(state *replication, recs []*record.Volume) (superseded bool, err error) {
	if len(recs) > 0 && !f.m.holdsLeases(f.m.host.World(f.Now), state.Volumes) {
		return false, errors.New("too few other nodes are reachable")
	}
	return f.StoreVolumes(recs...)
}

// forgetReplicas clears the replication state for the group's copies on one engine. It calls remove on each copy's record, and returns the
// resulting records for the caller to store.
func (m *Manager) forgetReplicas(state *replication, engine string, remove func(*record.Volume) *record.Volume) (recs []*record.Volume) {
	delete(state.snapshotTimes, engine)
	delete(state.newer, engine)
	delete(state.failures, engine)
	for _, name := range state.Volumes {
		v := m.index.Volume(record.VolumeKey{Name: name, Engine: engine})
		if !v.IsReplica() {
			continue
		}
		recs = append(recs, remove(v))
	}
	return recs
}

// addReplicas chooses nodes for the missing copies of a volume group, and stores their records. It returns why it could not place all
// of them, or nil.
func (f *volumeFlow) addReplicas(state *replication) *reason.Reason {
	m := f.m
	if why := f.assignReplicas(state, m.replicasToComplete(m.host.World(f.Now), state)...); why != nil {
		return why
	}

	for range state.count {
		engines, usable := m.replicaEngines(m.host.World(f.Now), state)
		if usable >= state.count {
			break
		}
		target, why := f.nodeForReplica(state, engines[:usable])
		if why != nil {
			return why
		}
		if why := f.assignReplicas(state, m.host.World(f.Now).Node(target)); why != nil {
			return why
		}
	}
	return nil
}

// replicasToComplete lists the nodes that already have copies of a group and should also get copies of any volume added to it. A node
// accepts no update until it has all of the group's volumes. Surplus copies are included where possible, because a former primary sets its
// unreplicated writes aside only during an update.
func (m *Manager) replicasToComplete(w *world.World, state *replication) (nodes []*world.Node) {
	engines, usable := m.replicaEngines(w, state)
	for i, engine := range engines {
		n := w.NodeOfEngine(engine)
		if n == nil {
			continue
		}
		needed := i < min(usable, state.count)
		if blocked, _ := m.blocksGroup(w, state, n); needed || staysUp(n) && !blocked {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// staysUp reports whether the node is up and is not leaving the cluster.
func staysUp(n *world.Node) bool { return n.Up() && n.State != world.StateLeaving }

// blocksGroup reports whether an existing volume on the node prevents it from storing a copy of the group. It returns the first obstacle
// that [blocksReplica] finds.
func (m *Manager) blocksGroup(w *world.World, state *replication, n *world.Node) (blocks bool, why *reason.Reason) {
	for _, name := range state.Volumes {
		if blocks, why := blocksReplica(m.index.Volume(record.VolumeKey{Name: name, Engine: n.Engine()}), w.NameOf(n.ID)); blocks {
			return true, why
		}
	}
	return false, nil
}

// assignReplicas records that each of the nodes keeps a copy of every volume in the group. It returns a reason if the records could not be
// stored, or nil.
func (f *volumeFlow) assignReplicas(state *replication, nodes ...*world.Node) *reason.Reason {
	var recs []*record.Volume
	for _, n := range nodes {
		for _, name := range state.Volumes {
			// A former primary must demote itself. If it were recorded as an ordinary copy, it could be deleted with its unreplicated
			// writes.
			demoting := f.m.index.Volume(record.VolumeKey{Name: name, Engine: n.Engine()}).Role() == record.RoleDemoting
			if demoting && f.m.bug != planted.SkipsDemotion { // only the simulator plants bugs
				continue
			}
			if v, isNew := f.m.replicaRecord(name, n, f.Now); isNew {
				recs = append(recs, v)
			}
		}
	}

	if _, err := f.storeReplicas(state, recs); err != nil {
		return reason.FromText(err.Error())
	}
	return nil
}

// nodeForReplica picks a node for one more copy by holding dry auctions, skipping the engines that already have one. It first looks for a
// node with free capacity for all of the group's tasks, then for one that could run them if it had capacity, and finally for one that could
// run just the writers.
func (f *volumeFlow) nodeForReplica(state *replication, copyEngines []string) (target api.NodeID, why *reason.Reason) {
	for _, need := range []replicaNeed{capacityForAll, fitForAll, fitForWriters} {
		w := f.m.host.World(f.Now)
		nodes, obstacle := f.m.replicaCandidates(w, state, copyEngines)
		if len(nodes) == 0 {
			return "", obstacle
		}

		slots := policy.Replicas(w).FailoverSlots(state.VolumeGroup)
		if len(slots) == 0 { // there is no task to bid for
			if i := slices.IndexFunc(nodes, func(id api.NodeID) bool { return w.Node(id).TakesTasks() }); i >= 0 {
				return nodes[i], nil
			}
			return "", obstacle
		}
		if need == fitForWriters {
			writers := policy.Replicas(w).WriterSlots(state.VolumeGroup)
			if len(writers) == len(slots) {
				break // this would repeat the previous auction
			}
			slots = writers
		}

		auction := &effect.DryAuction{Lot: f.m.replicaLot(w, slots, nodes, copyEngines, need == capacityForAll)}
		if err := f.Do(auction); err != nil {
			return "", reason.FromText(err.Error())
		}
		if len(auction.Result.Placed) > 0 {
			return auction.Result.Placed[0].Node, nil
		}
		why = reason.New(reason.NoBidder, refusalOf(auction.Result))
	}
	return "", why
}

// A replicaNeed is a level of requirements for the node of a new copy. The levels are ordered from strictest to weakest.
type replicaNeed int

const (
	capacityForAll replicaNeed = iota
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

// replicaLot prepares a dry auction, which awards nothing, that asks which of the nodes could run the slots after a failover. The given
// engines already have a copy. The tasks' resources and ports are ignored unless mustFit is set.
func (m *Manager) replicaLot(w *world.World, slots []record.SlotKey, nodes []api.NodeID, engines []string, mustFit bool) bidding.Lot {
	j, slot := m.index.CombinedJob(slots)
	if !mustFit {
		j.Spec.Resources, j.Spec.Ports = api.Resources{}, nil
	}
	lot, _ := m.host.DryLot(j, slot, "to copy its data", w.Now, func(n *world.Node) bool { return slices.Contains(nodes, n.ID) })

	// Count the zones that already have the data, so that the auction prefers other zones.
	for _, engine := range append([]string{m.engine}, engines...) {
		if n := w.NodeOfEngine(engine); n != nil && n.ZoneOf(j) != "" {
			lot.Call.Zones[n.ZoneOf(j)]++
		}
	}
	return lot
}

// replicaCandidates lists the nodes that could store a new copy of a volume group, oldest first, skipping the given engines, which already
// have one. It also returns an explanation to show if the candidates are not enough.
func (m *Manager) replicaCandidates(w *world.World, state *replication, engines []string) (nodes []api.NodeID, why *reason.Reason) {
	why = reason.New(reason.NoTarget)
	for _, n := range nodesByAge(w) {
		blocked, obstacle := m.blocksGroup(w, state, n)
		switch {
		case n.Engine() == "", !n.Up(), n.Engine() == m.engine, slices.Contains(engines, n.Engine()): // unavailable, or has the data
		case !n.CanMigrate():
			why = reason.New(reason.TooOldToMigrate, w.NameOf(n.ID))
		case !m.canHoldReplica(w, state.VolumeGroup, n):
			why = cmp.Or(w.WhyCannotRead(n, policy.Replicas(w).WriterSlots(state.VolumeGroup)...), why)
		case w.Now.Before(state.refusedUntil[n.Engine()]):
			why = reason.New(reason.OfTask, w.NameOf(n.ID), state.failures[n.Engine()])
		case blocked:
			why = cmp.Or(obstacle, why)
		default:
			nodes = append(nodes, n.ID)
		}
	}
	return nodes, why
}

// blocksReplica reports whether an existing volume prevents its node from storing a copy under the same name. It does if it is being
// deleted, has its own data, or is a former primary that awaits demotion. The volume may be nil. The reason is for users, and may be nil
// even if the copy is blocked.
func blocksReplica(v *record.Volume, node string) (blocks bool, why *reason.Reason) {
	switch {
	case v == nil:
		return false, nil
	case v.Removed:
		// A removed volume keeps its incarnation until the engine has deleted it.
		return !v.Replica && v.Incarnation != 0, nil
	case v.IsPlaceholder():
		return false, nil
	case !v.Replica && v.Incarnation != 0 && !v.WasLeft():
		return true, reason.New(reason.BlockedByUnusedVolume, node, v.Key.Name)
	case v.AwaitsDemotion:
		return !v.Replica, reason.New(reason.NotDemoted, node, v.Key.Name)
	}
	return false, nil
}

// updateReplicas sends a new snapshot of a volume group to the copies whose nodes are up, and notes the outcome for each.
func (f *volumeFlow) updateReplicas(state *replication) error {
	m := f.m
	w := m.host.World(f.Now)
	update := &effect.UpdateReplicas{Volumes: state.Volumes, MaxPause: state.maxPause}
	engines, _ := m.replicaEngines(w, state)
	engineOf := map[api.NodeID]string{}
	for _, engine := range engines {
		n := w.NodeOfEngine(engine)
		if n == nil || !n.Up() {
			continue
		}
		update.To = append(update.To, n.ID)
		engineOf[n.ID] = engine
	}
	if len(update.To) == 0 {
		return nil
	}

	writers := policy.Replicas(w).WriterSlots(state.VolumeGroup)
	for _, k := range policy.Replicas(w).FailoverSlots(state.VolumeGroup) {
		// A node accepts no update until it has pulled these jobs' images. Skip readers that are not running, because their images may not
		// exist.
		a := w.Slots(k)
		needed := slices.Contains(writers, k) || a != nil && a.State == api.Running
		if needed && !slices.Contains(update.Jobs, k.Job) {
			update.Jobs = append(update.Jobs, k.Job)
		}
	}

	if err := f.Do(update); err != nil {
		return err
	}

	var recs []*record.Volume
	for _, id := range update.To {
		engine := engineOf[id]
		state.failures[engine] = update.Failed[id]
		if update.Failed[id] == "" {
			state.snapshotTimes[engine] = update.SnapshotTime
		} else if state.snapshotTimes[engine].IsZero() {
			state.due = f.Now.Add(firstSnapshotPause)
		}

		// A failed update proves nothing, so a copy that had newer data keeps that mark.
		state.newer[engine] = slices.Contains(update.Newer, id) || state.newer[engine] && update.Failed[id] != ""

		if slices.Contains(update.Refused, id) {
			state.refusedUntil[engine] = f.Now.Add(refusedFor)
			recs = append(recs, m.forgetReplicas(state, engine, m.refusedReplica)...)
			state.failures[engine] = update.Failed[id]
		} else {
			recs = append(recs, m.correctedReplicas(engine, update.Incarnations[id], update.Failed[id] == "")...)
		}
	}

	_, err := f.storeReplicas(state, recs)
	return err
}

// correctedReplicas returns updated records for the copies on an engine whose records are out of date. The incarnations come from the
// engine, which may have reused an existing volume with the same name. If the copies were just updated, they are no longer marked as
// damaged.
func (m *Manager) correctedReplicas(engine string, incarnations map[string]int64, justUpdated bool) (recs []*record.Volume) {
	for _, name := range slices.Sorted(maps.Keys(incarnations)) {
		if !m.index.HasReplica(name, engine) {
			continue
		}

		v := m.index.Volume(record.VolumeKey{Name: name, Engine: engine})
		next := *v
		next.Incarnation = cmp.Or(incarnations[name], v.Incarnation)
		next.Damaged = v.Damaged && !justUpdated
		next.Refusal = ""

		// An older version of orch demoted this adopted volume without recording the adoption.
		if incarnations[name] == 0 && v.WasLeft() {
			next.Origin = api.OriginAdopted
		}

		if !reflect.DeepEqual(&next, v) {
			next.Stamp = m.writer.Next(v.Stamp)
			recs = append(recs, &next)
		}
	}
	return recs
}

// updatePrimaries applies a change to the primary record of each volume in the group, and writes the records that changed. It does nothing
// unless this node is the primary and holds the lease.
func (m *Manager) updatePrimaries(group record.VolumeGroup, now time.Time, change func(*record.Volume)) {
	if !m.holdsLeases(m.host.World(now), group.Volumes) {
		return
	}
	for _, name := range group.Volumes {
		primary := record.PrimaryOf(m.index.Volumes[name])
		next := *primary
		change(&next)
		if !reflect.DeepEqual(&next, primary) {
			next.Stamp = m.writer.Next(primary.Stamp)
			m.host.Put(next.Record, now)
		}
	}
}
