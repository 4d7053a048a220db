package volumes

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// replicationFlow returns the background operation that updates the copies of a volume group once. Any problem appears
// in the status of the tasks that use the volumes.
func (m *Manager) replicationFlow(a action.Replicate) *flow.Flow {
	state := m.replications[a.Volumes[0]]
	state.flow = m.flow(func(f *volumeFlow) {
		state.due = f.Now.Add(state.interval)
		state.canceled = false

		problem := f.replicate(state)
		state.flow = nil
		if state.canceled { // set by cancelReplication during the round
			state.due = time.Time{} // repeat the round as soon as possible
			return
		}

		m.updateTasks(state.Slots, f.Now, func(task *record.Assignment) {
			task.SetReplicationError(problem, maxStatusText)
		})
	})
	return state.flow
}

// replicate runs one round of replication for a volume group. It removes unwanted copies, adds missing ones, and sends a new snapshot to
// all of them. It returns any problem that users should know about, or nil.
func (f *volumeFlow) replicate(state *replication) *reason.Reason {
	m := f.m
	obstacle := m.whyNotCopyable(state.VolumeGroup, f.Now)
	canCopy := obstacle == nil

	// Check the primary before removing any copy, because a copy may hold the only remaining data.
	if canCopy {
		if problem := f.checkPrimary(state); problem != nil {
			return problem
		}
	}
	if err := f.dropReplicas(state); err != nil {
		return reason.FromText(err.Error())
	}

	if state.count == 0 {
		return nil // no copies are wanted
	}
	if !canCopy {
		return reason.New(reason.FewReplicas, 0, state.count, obstacle)
	}

	// Users expect failover to work once the first copy appears, so give the quorum time to form.
	if m.awaitsFirstCopy(state, f.Now) {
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
	return m.replicationProblem(m.host.World(f.Now), state, placementFailure)
}

// checkPrimary inspects a group's local volumes. It returns a reason if that fails or their data is lost.
func (f *volumeFlow) checkPrimary(state *replication) *reason.Reason {
	found, err := f.inspectPrimary(state.VolumeGroup)
	if err != nil {
		if engines, _ := f.m.replicaEngines(f.m.host.World(f.Now), state); len(engines) == 0 {
			return reason.New(reason.FewReplicas, 0, state.count, err)
		}
		return reason.New(reason.NotUpdated, err)
	}
	return f.m.whyLost(state.VolumeGroup, found, f.Now)
}

// awaitsFirstCopy reports whether no snapshot of the group has been sent yet, or any of its volumes has no copy.
func (m *Manager) awaitsFirstCopy(state *replication, now time.Time) bool {
	if len(state.snapshotTimes) == 0 {
		return true
	}

	w := m.host.World(now)
	return slices.ContainsFunc(state.Volumes, func(name string) bool { return replicaCount(w, name) == 0 })
}

// whyNotCopyable returns why this node cannot take a snapshot of the volumes, or nil if it can. The node must be able
// to read their files, and no other node on the same Docker engine may run their tasks.
func (m *Manager) whyNotCopyable(group record.VolumeGroup, now time.Time) *reason.Reason {
	w := m.host.World(now)
	if !policy.Replicas(w).CanCopy(group.Volumes[0]) {
		return reason.New(reason.CannotMigrateCustomDriver)
	}

	if task := policy.NeighbourTask(w, group, m.self, m.engine); task != nil {
		return reason.New(reason.EngineShared, w.NameOf(task.Owner()), task.Key)
	}
	return nil
}

// storeReplicas stores records of copies. It fails unless this node is still the group's primary and holds the lease.
func (f *volumeFlow) storeReplicas(state *replication, records []*record.Volume) error {
	// Another node may have been promoted while the flow waited, and its data must not be removed.
	if len(records) > 0 && !f.m.holdsLeases(f.m.host.World(f.Now), state.Volumes) {
		return errors.New("too few other nodes are reachable to change the volume's copies")
	}

	_, err := f.StoreVolumes(records...)
	return err
}

// forgetReplicas clears the replication state for the group's copies on one engine. It calls remove on each copy's record, and returns the
// resulting records for the caller to store.
func (m *Manager) forgetReplicas(state *replication, engine string, remove func(*record.Volume) *record.Volume) (recs []*record.Volume) {
	delete(state.snapshotTimes, engine)
	m.noteNewerCopy(state.Volumes, engine, false)
	delete(state.failures, engine)
	for _, name := range state.Volumes {
		volume := m.index.Volume(record.VolumeKey{Name: name, Engine: engine})
		if !volume.IsReplica() {
			continue
		}
		recs = append(recs, remove(volume))
	}
	return recs
}

// updateReplicas sends a new snapshot of a volume group to the copies whose nodes are up, and notes the outcome for each.
func (f *volumeFlow) updateReplicas(state *replication) error {
	m := f.m
	w := m.host.World(f.Now)
	engines, _ := m.replicaEngines(w, state)

	var targets []api.NodeID
	engineOf := map[api.NodeID]string{}
	for _, engine := range engines {
		node := w.NodeOfEngine(engine)
		if node != nil && node.Up() {
			targets = append(targets, node.ID)
			engineOf[node.ID] = engine
		}
	}
	if len(targets) == 0 {
		return nil
	}

	update := &effect.UpdateReplicas{
		Volumes:  state.Volumes,
		MaxPause: state.maxPause,
		To:       targets,
		Jobs:     jobsToPull(w, state.VolumeGroup),
	}
	if err := f.Do(update); err != nil {
		return err
	}

	var records []*record.Volume
	for _, id := range update.To {
		records = append(records, f.applyUpdateResult(state, update, id, engineOf[id])...)
	}
	return f.storeReplicas(state, records)
}

// jobsToPull lists the jobs whose images a node must pull before it accepts an update of the group's copies.
func jobsToPull(w *world.World, group record.VolumeGroup) (jobs []string) {
	writers := policy.Replicas(w).WriterSlots(group)
	for _, key := range policy.Replicas(w).FailoverSlots(group) {
		task := w.AssignmentOf(key)
		isRunning := task != nil && task.State == api.Running

		// Readers count only while they run, because their images may not exist otherwise.
		if isRunning || slices.Contains(writers, key) {
			jobs = appendUnique(jobs, key.Job)
		}
	}
	return jobs
}

// applyUpdateResult processes one node's response to a new snapshot. It updates the replication state, and returns the
// volume records that the caller must store.
func (f *volumeFlow) applyUpdateResult(state *replication, update *effect.UpdateReplicas, node api.NodeID, engine string) []*record.Volume {
	failure := update.Failed[node]
	succeeded := failure == ""

	state.failures[engine] = failure
	if succeeded {
		state.snapshotTimes[engine] = update.SnapshotTime
	} else if state.snapshotTimes[engine].IsZero() {
		state.due = f.Now.Add(firstSnapshotPause) // the copy has no snapshot yet, so retry soon
	}

	// Only a successful update proves that the copy no longer has newer data.
	if isNewer := slices.Contains(update.Newer, node); isNewer || succeeded {
		f.m.noteNewerCopy(state.Volumes, engine, isNewer)
	}

	if slices.Contains(update.Refused, node) {
		records := f.m.forgetReplicas(state, engine, f.m.refusedReplica)
		state.failures[engine] = failure // keep the explanation, which forgetReplicas has cleared
		state.refusedUntil[engine] = f.Now.Add(refusalBackoff)
		return records
	}
	return f.m.replicaRecordsAfterUpdate(engine, update.Incarnations[node], succeeded)
}

// replicaRecordsAfterUpdate returns the records of an engine's copies that have to change after it was sent a snapshot.
// The incarnations are the IDs that the engine reported for those copies, by volume name.
func (m *Manager) replicaRecordsAfterUpdate(engine string, incarnations map[string]int64, updateSucceeded bool) (records []*record.Volume) {
	for _, name := range slices.Sorted(maps.Keys(incarnations)) {
		if !m.index.HasReplica(name, engine) {
			continue
		}

		old := m.index.Volume(record.VolumeKey{Name: name, Engine: engine})
		next := *old
		next.FailoverRefusal = ""
		if updateSucceeded {
			next.Damaged = false
		}

		if reported := incarnations[name]; reported != 0 {
			// The engine may have reused an existing volume with the same name.
			next.Incarnation = reported
		} else if old.TasksMovedAway() {
			// An earlier release has stored the record of this adopted volume without its origin.
			next.Origin = api.OriginAdopted
		}

		if !reflect.DeepEqual(&next, old) {
			next.Stamp = m.writer.NextStamp(old.Stamp)
			records = append(records, &next)
		}
	}
	return records
}

// updatePrimaries applies a change to the primary record of each volume in the group, and writes the records that changed. It does nothing
// unless this node is the primary and holds the lease.
func (m *Manager) updatePrimaries(group record.VolumeGroup, now time.Time, change func(*record.Volume)) {
	if !m.holdsLeases(m.host.World(now), group.Volumes) {
		return
	}
	for _, name := range group.Volumes {
		primary := m.primaryOf(name)
		next := *primary
		change(&next)
		if !reflect.DeepEqual(&next, primary) {
			next.Stamp = m.writer.NextStamp(primary.Stamp)
			m.host.Put(next.Record, now)
		}
	}
}
