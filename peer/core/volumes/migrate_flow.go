package volumes

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// migrationFlow returns a flow that makes one attempt to migrate a volume group. After a failure, it schedules the next attempt with
// backoff.
func (m *Manager) migrationFlow(a action.Migrate) *flow.Flow {
	state := m.migrations[a.Keys()[0]]
	f := m.flow(func(f *volumeFlow) {
		err := f.migrate(a, state)
		state.flow = nil
		state.committed = false
		state.intruder = nil
		state.handingOver = false
		if err == nil {
			return
		}

		state.tries++
		state.retryAt = f.Now.Add(timing.Backoff{Min: migratePause, Max: migratePauseMax}.At(state.tries - 1))
		m.log.WithError(err).WithField("volumes", strings.Join(a.Keys(), ", ")).
			Warn("failed to move volumes to another node, retrying")

		var why *reason.Reason
		if state.tries > 1 { // a single failure may be transient, and users are not told
			why = reason.FromError(err)
		}
		m.noteMigration(a.VolumeGroup, "", why, f.Now)
		m.noteTransferError(a, state, err, f.Now)
	})
	state.flow = f
	return f
}

// noteMigration publishes a migration's progress and failure in the assignments of the group's slots. Empty values clear them. If a slot
// has no active task here, the failure is also written to the volume records.
func (m *Manager) noteMigration(group record.VolumeGroup, progress string, failure *reason.Reason, now time.Time) {
	for _, k := range group.Slots {
		if s := m.index.Slot(k); s != nil {
			m.host.UpdateSlot(k, s.Epoch(), now, func(s *record.Assignment) {
				s.Migration = reason.Cut(progress, maxStatusText)
				s.SetMigrationError(failure, maxStatusText)
			})
		}
	}

	w := m.host.World(now)
	if failure == nil || slices.ContainsFunc(group.Slots, func(k record.SlotKey) bool { return !w.IsActiveOn(k, m.engine) }) {
		m.updatePrimaries(group, now, func(v *record.Volume) { v.MigrationError = reason.Cut(failure.String(), maxStatusText) })
	}
}

// checkMigration returns an error if the table shows that the migration cannot proceed.
func (m *Manager) checkMigration(a action.Migrate, now time.Time) error {
	w := m.host.World(now)
	if why := policy.Moves(w).WhyGroupStays(a.VolumeGroup, a.To); why != nil {
		return why.Err()
	}

	// This node cannot stop the tasks of another node that shares its engine.
	for _, k := range a.Slots {
		if w.IsActiveOn(k, m.engine) && w.Slots(k).Owner() != m.self {
			return reason.New(reason.EngineShared, w.NameOf(w.Slots(k).Owner()), k).Err()
		}
	}
	return nil
}

// migrate sends the volumes to the target while their tasks run, stops the tasks, sends the last changes, and makes the target the
// primary. If this node's data is lost or behind, it falls back to a copy.
func (f *volumeFlow) migrate(a action.Migrate, state *migration) error {
	m := f.m
	if err := m.checkMigration(a, f.Now); err != nil {
		return m.asObstacle(a, err, f.Now)
	}

	found := &effect.InspectVolumes{}
	if len(a.Volumes) > 0 {
		var err error
		found, err = f.inspectPrimary(a.VolumeGroup)
		if err != nil {
			return err
		}
		if why := m.whyNoSource(a.VolumeGroup, found, f.Now); why != nil {
			return f.fallBack(a, state, why, m.newerReplicas(a.VolumeGroup, f.Now), m.unsendable(a.VolumeGroup, found))
		}
	}

	// With a full disk, Docker lists a stopped container as running, and cannot restart it.
	if m.host.DiskFull() {
		return m.asObstacle(a, reason.New(reason.FullDiskBlocksMove, m.name).Err(), f.Now)
	}

	// File systems mounted inside a volume are not sent, so only a user may decide to leave them behind.
	if mounts := reason.List(found.AllMounts()); len(mounts) > 0 && a.To == "" {
		return reason.New(reason.MountsStay, mounts, m.index.LeadingSlot(a.VolumeGroup), "NODE").Err()
	}

	anonymous, err := f.inspectAnonymous(a)
	if err != nil {
		return err
	}
	target, err := f.chooseTarget(a, state)
	if err != nil {
		return err
	}
	return f.migrateTo(a, state, target, anonymous)
}

// migrateTo migrates a volume group to the chosen target. It sends the data while the tasks are running, then stops them, sends the
// remaining changes, and records the target as the primary.
func (f *volumeFlow) migrateTo(a action.Migrate, state *migration, target api.NodeID, anonymous *anonymousTransfer) error {
	m := f.m
	targetName := m.host.World(f.Now).NameOf(target)
	send := m.migrateEffect(a.VolumeGroup, a.Volumes, target, f.Now)
	send.Chosen = a.To != "" && !a.Forced
	sendNamed := func() error {
		if len(send.Volumes) == 0 {
			return nil
		}
		return f.Do(send)
	}

	f.OnProgress = func(_ api.TaskState, detail string) {
		m.noteMigration(a.VolumeGroup, "to "+targetName+": "+detail, nil, f.Now)
	}
	f.OnProgress("", "preparing the target node")

	// If the target's copy turns out to be newer than this primary, use that copy instead of overwriting it.
	if err := sendNamed(); send.Newer {
		return f.fallBack(a, state, whyBehind(m.host.World(f.Now), m.index.LeadingSlot(a.VolumeGroup), target), []api.NodeID{target}, nil)
	} else if err != nil {
		return fmt.Errorf("%s: %w", targetName, err)
	}

	// Only a user may choose a node that already has other data under the same name.
	if len(send.Existing) > 0 && a.To == "" {
		state.excluded[target] = true
		return reason.New(reason.TargetHasVolume, targetName, send.Existing[0]).Err()
	}

	anonymous.plan(m, a, state, target, f.Now)
	if err := f.sendAnonymous(anonymous, state, false); err != nil {
		return err
	}

	chosen := a
	chosen.To = target
	if _, err := f.findTarget(chosen); err != nil { // the transfer took time, so check that the target still accepts the tasks
		return err
	}

	return f.handOver(a, state, target, func() error {
		// The anonymous volumes come first, since the last round of replicated volumes promotes the copies.
		if err := f.sendAnonymous(anonymous, state, true); err != nil {
			return err
		}
		send.Last = true
		if err := sendNamed(); err != nil && m.bug != planted.MigratesHalf { // only the simulator plants bugs
			return err
		}
		return f.recordHandover(a, target, anonymous, func(w *world.World, primary *record.Volume, on api.Node) []*record.Volume {
			return m.migratedVolume(w, primary, on, send)
		})
	})
}

// migrateEffect returns the effect that sends the listed volumes of a group to the target, and makes the target pull the images of the
// group's jobs.
func (m *Manager) migrateEffect(group record.VolumeGroup, volumes []string, target api.NodeID, now time.Time) *effect.MigrateVolumes {
	w := m.host.World(now)
	e := &effect.MigrateVolumes{Volumes: map[string]int64{}, To: target, Outdated: OutdatedOn(w, group.Slots[0], target)}
	engine := w.Node(target).Engine()
	for _, name := range volumes {
		e.Volumes[name] = m.index.NextVolumeIncarnation(record.VolumeKey{Name: name, Engine: engine}, now)
	}
	e.HasReplicas = !slices.ContainsFunc(volumes, func(name string) bool { return !m.index.HasReplica(name, engine) })

	for _, k := range group.Slots {
		if j := m.index.Jobs[k.Job]; j != nil && j.Wants(k.Slot) && !slices.Contains(e.Jobs, k.Job) {
			e.Jobs = append(e.Jobs, k.Job)
		}
	}
	return e
}

// migratedVolume returns the records that make the target the primary of a volume after a transfer. If the target had a copy, the old
// primary is marked to become a copy in its place.
func (m *Manager) migratedVolume(w *world.World, primary *record.Volume, target api.Node, e *effect.MigrateVolumes) []*record.Volume {
	incarnation, sent := e.Incarnations[primary.Key.Name]
	if !sent {
		incarnation = notMigrated
	}
	recs := m.movedVolume(w, primary.Key.Name, primary, target, incarnation)
	for _, v := range recs {
		if v.Key == primary.Key && e.HasReplicas { // the two nodes change places
			v.BeginDemotion(e.SnapshotTime)
		}
	}
	return recs
}

// chooseTarget finds a node for the migrating group. It picks the node to which the last transfer failed only if there is no other.
func (f *volumeFlow) chooseTarget(a action.Migrate, state *migration) (api.NodeID, error) {
	target, err := f.findTarget(a)
	if err == nil || state.avoided == "" || a.To != "" {
		return target, err
	}

	state.avoided = ""
	return f.findTarget(a)
}

// findTarget holds a dry auction, and returns a node that would take all tasks of the migrating group.
func (f *volumeFlow) findTarget(a action.Migrate) (api.NodeID, error) {
	if a.Forced {
		return a.To, nil
	}

	lot, why := f.m.targetLot(a, f.Now)
	if why != nil {
		return "", why.Err()
	}

	ask := &effect.DryAuction{Lot: lot}
	if err := f.Do(ask); err != nil {
		return "", err
	}
	if len(ask.Result.Placed) > 0 {
		return ask.Result.Placed[0].Node, nil
	}
	return "", reason.New(reason.NoBidder, refusalOf(ask.Result)).Err()
}

// handOver runs the final phase of a migration. It dissolves the volumes' quorums, stops the group's tasks, and calls switchPrimary while
// no task is running. That callback must make the target the primary.
func (f *volumeFlow) handOver(a action.Migrate, state *migration, target api.NodeID, switchPrimary func() error) error {
	m := f.m
	if m.migrations[a.Keys()[0]] != state {
		return errors.New("the move was canceled")
	}

	// Save the quorums, so that the new primary can inherit them.
	for _, name := range a.Volumes {
		if primary := record.PrimaryOf(m.index.Volumes[name]); primary != nil && primary.Quorum.Fences() {
			state.quorums[name] = primary.Quorum
		}
	}

	// This flag makes UpdateQuorums dissolve the quorums, so that no failover can race with the handover.
	state.handingOver = true
	if err := f.awaitNoQuorum(a.VolumeGroup); err != nil {
		return err
	}

	state.committed = true
	m.noteMigration(a.VolumeGroup, "to "+m.host.World(f.Now).NameOf(target)+": stopping the task to finish the move", nil, f.Now)
	if err := f.lockSlots(a.Slots); err != nil {
		return err
	}

	err := m.checkMigration(a, f.Now) // a task that runs at most once may have begun
	if err == nil {
		err = f.stopAll(a.Slots)
	}
	if err == nil {
		err = switchPrimary()
	}

	_ = f.Do(effect.List{}) // refresh the container list before the reconciler sees these slots again
	for _, k := range a.Slots {
		m.host.EndWork(k)
	}
	return err
}

// lockSlots waits until no flow works on the containers of the slots, and then marks them all as busy. Unless it fails, the caller has to
// call Host.EndWork for each.
func (f *volumeFlow) lockSlots(slots []record.SlotKey) error {
	m := f.m
	for until := f.Now.Add(handoverWait); slices.ContainsFunc(slots, m.host.Busy); {
		if !f.Now.Before(until) {
			return errors.New("timed out waiting for the volume's tasks to start or stop")
		}
		if err := f.Do(effect.Pause{For: pollPause}); err != nil {
			return err
		}
	}
	for _, k := range slots {
		m.host.BeginWork(k)
	}
	return nil
}

// stopAll stops all containers of the slots, one after the other.
func (f *volumeFlow) stopAll(slots []record.SlotKey) error {
	if f.m.bug == planted.MigratesRunning { // only the simulator plants bugs
		return nil
	}
	if err := f.Do(effect.List{}); err != nil {
		return err
	}

	for _, container := range slices.Clone(f.m.host.Listing().Containers) {
		if container.State == runtime.Exited || !slices.Contains(slots, container.Key()) {
			continue
		}
		err := f.m.host.Stop(f.Flow, container)
		if err != nil && !errors.Is(err, runtime.ErrNotFound) {
			return fmt.Errorf("failed to stop %s: %w", container.Labels.Task(), err)
		}
	}
	return nil
}

// recordHandover records the given node as the new owner of the group's named and anonymous volumes, and reports the local tasks as
// stopped. The recordsFor callback returns the changed records of one named volume, with the new primary's record last.
func (f *volumeFlow) recordHandover(
	a action.Migrate, id api.NodeID, anonymous *anonymousTransfer, recordsFor func(*world.World, *record.Volume, api.Node) []*record.Volume,
) error {
	m, w := f.m, f.m.host.World(f.Now)
	target := api.Node{ID: id, Name: w.NameOf(id)}

	// A target that leaves may be gone before it hears of the volumes.
	// Only the simulator sets planted bugs.
	if n := w.Node(id); (!n.IsMember() || n.State == world.StateLeaving) && m.bug != planted.MigratesToLeaver {
		return fmt.Errorf("%s is leaving the cluster", target.Name)
	}

	recs := m.movedUnmade(w, a.VolumeGroup, target)
	for _, name := range a.Volumes {
		primary := w.PrimaryOf(name)
		if primary == nil || primary.Key.Engine != m.engine {
			return errors.New("the volume was moved by another operation")
		}

		state := m.migrations[name]
		state.failOnOutsideUse(w, name)
		if state.intruder != nil {
			return state.intruder
		}

		recs = append(recs, recordsFor(w, primary, target)...)
		m.passQuorum(recs[len(recs)-1], id)
	}

	all, err := anonymous.records(m, a, target, f.Now)
	if err != nil {
		return err
	}
	named, err := record.EncodeVolumes(recs, f.Now)
	if err != nil {
		return err
	}

	// The local table decides the outcome. Once it names the new node, the handover stands even if Store failed.
	_, err = f.Store(append(all, named...)...)
	if m.stillOwnsAny(a, anonymous) {
		return errors.Join(errors.New("failed to record the new location of the volumes"), err)
	}
	for _, k := range a.Slots {
		m.reportMoved(k, target.Name, f.Now)
	}
	return nil
}

// stillOwnsAny reports whether the table still lists this node as the owner of any volume that the migration has sent.
func (m *Manager) stillOwnsAny(a action.Migrate, anonymous *anonymousTransfer) bool {
	for k := range anonymous.sets {
		if set := m.index.Anonymous[k.Pin()]; set.Exists() && set.Node == m.self {
			return true
		}
	}

	return slices.ContainsFunc(a.Volumes, func(name string) bool {
		primary := record.PrimaryOf(m.index.Volumes[name])
		return primary != nil && primary.Key.Engine == m.engine
	})
}

// reportMoved reports the slot's local task as stopped because its data has moved to the target node.
func (m *Manager) reportMoved(k record.SlotKey, to string, now time.Time) {
	s, j := m.index.Slot(k), m.index.Jobs[k.Job]
	if s == nil {
		return
	}

	m.host.UpdateSlot(k, s.Epoch(), now, func(s *record.Assignment) {
		s.Earlier = nil
		if j != nil && !j.Lifecycle().Batch && !s.IsCurrent(j) {
			s.Replaces = s.LastGood() // the next attempt is an update, which can be rolled back
		}
	})
	m.host.Report(action.Report{Key: k, Epoch: s.Epoch(), State: api.Stopped, Reason: reason.New(reason.HasMoved, to).String()}, now)
}

// passQuorum copies a migrated volume's previous quorum into the new primary's record, so that its tasks run under a lease from the start.
// The new primary would take a few seconds to form its own quorum, and could not do so if it were cut off in the meantime.
func (m *Manager) passQuorum(primary *record.Volume, target api.NodeID) {
	state := m.migrations[primary.Key.Name]
	if state == nil || primary.MayBeEmpty || m.bug == planted.DropsQuorumOnMove { // only the simulator plants bugs
		return
	}
	if q := state.quorums[primary.Key.Name]; q != nil && slices.Contains(q.Voters, target) {
		primary.Quorum = &record.Quorum{Voters: q.Voters, LeaseTime: q.LeaseTime}
	}
}
