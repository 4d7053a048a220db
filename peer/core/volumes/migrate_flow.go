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

// migrationFlow returns the flow of one try to migrate a volume group. After a failure it sets the time of the next try, with backoff.
func (m *Manager) migrationFlow(a action.Migrate) *flow.Flow {
	t := m.migrations[a.Keys()[0]]
	f := m.flow(func(f *volumeFlow) {
		err := f.migrate(a, t)
		t.flow = nil
		t.committed = false
		t.intruder = nil
		t.handingOver = false
		if err == nil {
			return
		}

		t.tries++
		t.retryAt = f.Now.Add(timing.Backoff{Min: migratePause, Max: migratePauseMax}.At(t.tries - 1))
		m.log.WithError(err).WithField("volumes", strings.Join(a.Keys(), ", ")).
			Warn("failed to move volumes to another node, retrying")

		var why *reason.Reason
		if t.tries > 1 { // a single failure may be transient, and users are not told
			why = reason.FromError(err)
		}
		m.noteMigration(a.VolumeGroup, "", why, f.Now)
		m.noteUnsent(a, t, err, f.Now)
	})
	t.flow = f
	return f
}

// noteMigration writes the progress of a migration, and why it has failed, to the records of the group's slots. "" and nil clear them.
// For slots without an attempt here, it writes the failure to the records of the volumes.
func (m *Manager) noteMigration(g record.VolumeGroup, progress string, failure *reason.Reason, now time.Time) {
	for _, k := range g.Slots {
		if s := m.index.Slot(k); s != nil {
			m.host.UpdateSlot(k, s.Epoch(), now, func(s *record.Assignment) {
				s.Migration = reason.Cut(progress, maxStatusText)
				s.SetMigrationError(failure, maxStatusText)
			})
		}
	}

	w := m.host.World(now)
	if failure == nil || slices.ContainsFunc(g.Slots, func(k record.SlotKey) bool { return !w.IsActiveOn(k, m.engine) }) {
		m.updatePrimaries(g, now, func(v *record.Volume) { v.MigrationError = reason.Cut(failure.String(), maxStatusText) })
	}
}

// checkMigration returns an error if the table shows an obstacle to the migration a.
func (m *Manager) checkMigration(a action.Migrate, now time.Time) error {
	w := m.host.World(now)
	if why := policy.Moves(w).WhyGroupStays(a.VolumeGroup, a.To); why != nil {
		return why.Err()
	}
	for _, k := range a.Slots {
		if w.IsActiveOn(k, m.engine) && w.Slots(k).Owner() != m.self {
			return reason.New(reason.EngineShared, w.NameOf(w.Slots(k).Owner()), k).Err()
		}
	}
	return nil
}

// migrate sends the volumes to the target while their tasks run, stops the tasks, sends the last changes, and makes the target the
// primary. If this node's data are lost or behind, it falls back to a replica.
func (f *volumeFlow) migrate(a action.Migrate, t *migration) error {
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
			return f.fallBack(a, t, why, m.newerReplicas(a.VolumeGroup, f.Now), m.unsendable(a.VolumeGroup, found))
		}
	}
	if m.host.DiskFull() { // Docker then lists a container that it has stopped as running, and cannot start it again
		return m.asObstacle(a, reason.New(reason.DiskHoldsTask, m.name).Err(), f.Now)
	}
	if mounts := reason.List(found.AllMounts()); len(mounts) > 0 && a.To == "" {
		return reason.New(reason.MountsStay, mounts, m.index.LeadingSlot(a.VolumeGroup), "NODE").Err()
	}

	anonymous, err := f.inspectAnonymous(a)
	if err != nil {
		return err
	}
	to, err := f.chooseTarget(a, t)
	if err != nil {
		return err
	}
	return f.migrateTo(a, t, to, anonymous)
}

// migrateTo is the part of [volumeFlow.migrate] that follows the choice of its target.
func (f *volumeFlow) migrateTo(a action.Migrate, t *migration, to api.NodeID, anonymous *anonymousTransfer) error {
	m := f.m
	name := m.host.World(f.Now).NameOf(to)
	e := m.migrateEffect(a.VolumeGroup, a.Volumes, to, f.Now)
	e.Chosen = a.To != "" && !a.Forced
	sendNamed := func() error {
		if len(e.Volumes) == 0 {
			return nil
		}
		return f.Do(e)
	}

	f.OnProgress = func(_ api.TaskState, detail string) {
		m.noteMigration(a.VolumeGroup, "to "+name+": "+detail, nil, f.Now)
	}
	f.OnProgress("", "preparing the target node")
	if err := sendNamed(); e.Newer {
		return f.fallBack(a, t, whyBehind(m.host.World(f.Now), m.index.LeadingSlot(a.VolumeGroup), to), []api.NodeID{to}, nil)
	} else if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}

	// Only a user may choose a node that already has other data under the same name.
	if len(e.Existing) > 0 && a.To == "" {
		t.excluded[to] = true
		return reason.New(reason.TargetHasVolume, name, e.Existing[0]).Err()
	}

	anonymous.plan(m, a, t, to, f.Now)
	if err := f.sendAnonymous(anonymous, t, false); err != nil {
		return err
	}

	chosen := a
	chosen.To = to
	if _, err := f.findTarget(chosen); err != nil { // much may have changed since
		return err
	}

	return f.handOver(a, t, to, func() error {
		// The anonymous volumes come first, since the last round of replicated volumes promotes the replicas.
		if err := f.sendAnonymous(anonymous, t, true); err != nil {
			return err
		}
		e.Last = true
		if err := sendNamed(); err != nil && m.bug != planted.MigratesHalf {
			return err
		}
		return f.recordHandover(a, to, anonymous, func(w *world.World, primary *record.Volume, on api.Node) []*record.Volume {
			return m.migratedVolume(w, primary, on, e)
		})
	})
}

// migrateEffect returns the effect that sends some volumes of the group g to a node, and has that node fetch the images of the group's
// jobs.
func (m *Manager) migrateEffect(g record.VolumeGroup, volumes []string, to api.NodeID, now time.Time) *effect.MigrateVolumes {
	w := m.host.World(now)
	e := &effect.MigrateVolumes{Volumes: map[string]int64{}, To: to, Outdated: OutdatedOn(w, g.Slots[0], to)}
	engine := w.Node(to).Engine()
	for _, name := range volumes {
		e.Volumes[name] = m.index.NextVolumeIncarnation(record.VolumeKey{Name: name, Engine: engine}, now)
	}
	e.HasReplicas = !slices.ContainsFunc(volumes, func(name string) bool { return !m.index.HasReplica(name, engine) })

	for _, k := range g.Slots {
		if j := m.index.Jobs[k.Job]; j != nil && j.Wants(k.Slot) && !slices.Contains(e.Jobs, k.Job) {
			e.Jobs = append(e.Jobs, k.Job)
		}
	}
	return e
}

// migratedVolume returns the records that make the node to the primary of a volume which e has sent there. If the target had a replica,
// the old primary is marked to become one.
func (m *Manager) migratedVolume(w *world.World, primary *record.Volume, to api.Node, e *effect.MigrateVolumes) []*record.Volume {
	made, sent := e.Incarnations[primary.Key.Name]
	if !sent {
		made = notMigrated
	}
	recs := m.movedVolume(w, primary.Key.Name, primary, to, made)
	for _, v := range recs {
		if v.Key == primary.Key && e.HasReplicas { // the two nodes change places
			v.BeginDemotion(e.SnapshotTime)
		}
	}
	return recs
}

// chooseTarget is [volumeFlow.findTarget], but takes the node to which the last transfer has failed only if there is no other.
func (f *volumeFlow) chooseTarget(a action.Migrate, t *migration) (api.NodeID, error) {
	to, err := f.findTarget(a)
	if err == nil || t.avoided == "" || a.To != "" {
		return to, err
	}

	t.avoided = ""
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

// handOver is the last phase of a migration. It dissolves the quorums of the volumes, stops the tasks of the group, and calls give while
// none of them runs. Give has to make the node to the primary.
func (f *volumeFlow) handOver(a action.Migrate, t *migration, to api.NodeID, give func() error) error {
	m := f.m
	if m.migrations[a.Keys()[0]] != t {
		return errors.New("the move was canceled")
	}

	for _, name := range a.Volumes {
		if primary := record.PrimaryOf(m.index.Volumes[name]); primary != nil && primary.Quorum.Fences() {
			t.quorums[name] = primary.Quorum
		}
	}

	t.handingOver = true
	if err := f.awaitNoQuorum(a.VolumeGroup); err != nil {
		return err
	}

	t.committed = true
	m.noteMigration(a.VolumeGroup, "to "+m.host.World(f.Now).NameOf(to)+": stopping the task to finish the move", nil, f.Now)
	if err := f.lockSlots(a.Slots); err != nil {
		return err
	}

	err := m.checkMigration(a, f.Now) // a task that runs at most once may have begun
	if err == nil {
		err = f.stopAll(a.Slots)
	}
	if err == nil {
		err = give()
	}

	_ = f.Do(effect.List{}) // the next decision has to know what was done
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
	if f.m.bug == planted.MigratesRunning {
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

// recordHandover stores that the node id is the primary of the group's volumes, and reports the tasks here as stopped. Anonymous is what
// was sent of their anonymous volumes. Moved returns the changed records of one named volume, that of the new primary last.
func (f *volumeFlow) recordHandover(
	a action.Migrate, id api.NodeID, anonymous *anonymousTransfer, moved func(*world.World, *record.Volume, api.Node) []*record.Volume,
) error {
	m, w := f.m, f.m.host.World(f.Now)
	to := api.Node{ID: id, Name: w.NameOf(id)}

	// A target that leaves may be gone before it hears of the volumes.
	if n := w.Node(id); (!n.IsMember() || n.State == world.StateLeaving) && m.bug != planted.MigratesToLeaver {
		return fmt.Errorf("%s is leaving the cluster", to.Name)
	}

	recs := m.movedUnmade(w, a.VolumeGroup, to)
	for _, name := range a.Volumes {
		primary := w.PrimaryOf(name)
		if primary == nil || primary.Key.Engine != m.engine {
			return errors.New("the volume was moved by another operation")
		}

		t := m.migrations[name]
		t.noteIntruder(w, name)
		if t.intruder != nil {
			return t.intruder
		}

		recs = append(recs, moved(w, primary, to)...)
		m.passQuorum(recs[len(recs)-1], id)
	}

	all, err := anonymous.records(m, a, to, f.Now)
	if err != nil {
		return err
	}
	named, err := record.EncodeVolumes(recs, f.Now)
	if err != nil {
		return err
	}

	_, err = f.Store(append(all, named...)...)
	if m.stillHas(a, anonymous) {
		return errors.Join(errors.New("failed to record the new location of the volumes"), err)
	}
	for _, k := range a.Slots {
		m.reportMoved(k, to.Name, f.Now)
	}
	return nil
}

// stillHas reports whether the table names this node for one of the volumes that the migration a has sent.
func (m *Manager) stillHas(a action.Migrate, anonymous *anonymousTransfer) bool {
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

// reportMoved ends this node's attempt at slot k, whose data the named node has now.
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

// passQuorum gives the record of a new primary the quorum that the volume had before it migrated, so that its tasks have a lease from
// their start. A quorum that the new primary formed itself would come some seconds later, and never if it were cut off meanwhile.
func (m *Manager) passQuorum(primary *record.Volume, on api.NodeID) {
	t := m.migrations[primary.Key.Name]
	if t == nil || primary.MayBeEmpty || m.bug == planted.DropsQuorumOnMove {
		return
	}
	if q := t.quorums[primary.Key.Name]; q != nil && slices.Contains(q.Voters, on) {
		primary.Quorum = &record.Quorum{Voters: q.Voters, LeaseTime: q.LeaseTime}
	}
}
