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
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	holdPause = 100 * time.Millisecond // between two looks whether something else is done to the containers of a load
	holdWait  = 30 * time.Second       // the longest wait for that
)

// flowOfCarry returns the flow that carries a load.
func (m *Manager) flowOfCarry(a action.Migrate) *flow.Flow {
	t := m.carrying[a.Volumes[0]]
	f := m.flow(func(f *volumeFlow) {
		err := f.bring(a, t)
		t.flow, t.settled, t.alone = nil, false, false
		if err == nil {
			return
		}
		t.tries++
		t.retryAt = f.Now.Add(min(carryPause<<min(t.tries-1, 10), carryPauseMax))
		m.log.WithError(err).WithField("volumes", strings.Join(a.Volumes, ", ")).Warn("volumes were not copied to another node, trying again")
		why := ""
		if t.tries > 1 { // the first failure may only be that of a moment
			why = err.Error()
		}
		m.noteCarry(a.VolumeGroup, "", why, f.Now)
	})
	t.flow = f
	return f
}

// noteCarry has the records of the tasks say how far their data are copied to another node, or why they are not.
func (m *Manager) noteCarry(l record.VolumeGroup, carried, not string, now time.Time) {
	for _, k := range l.Slots {
		if s := m.index.Slot(k); s != nil {
			m.host.UpdateSlot(k, s.Epoch(), now, func(s *record.Assignment) {
				s.Migration, s.MigrationError = reason.Cut(carried, maxCarried), reason.Cut(not, maxCarried)
			})
		}
	}
}

// maxCarried bounds what a record says of a copy, in bytes.
const maxCarried = 600

// bring copies volumes to another node, stops the tasks, copies the rest, and gives the volumes to the other node.
func (f *volumeFlow) bring(a action.Migrate, t *carriage) error {
	m := f.m
	if err := m.loadStays(a.VolumeGroup, f.Now); err != nil {
		return err
	}
	found, err := f.inspectHome(a.VolumeGroup)
	if err != nil {
		return err
	}
	if why := m.whyNoSource(a.VolumeGroup, found, f.Now); why != nil {
		return f.fallBack(a, t, why, m.newerCopies(a.VolumeGroup, f.Now), m.unsendable(a.VolumeGroup, found))
	}
	if m.host.DiskFull() { // Docker then lists a container that it has stopped as running, and cannot start it again
		return reason.New(reason.DiskHoldsTask, m.name).Err()
	}
	if mounts := reason.List(found.AllMounts()); len(mounts) > 0 && a.To == "" {
		return reason.New(reason.MountsStay, mounts, m.index.LeadingSlot(a.VolumeGroup), "NODE").Err()
	}
	to, err := f.taker(a)
	if err != nil {
		return err
	}
	name, e := m.host.World(f.Now).NameOf(to), m.copyVolumes(a.VolumeGroup, a.Volumes, to, f.Now)
	f.OnProgress = func(_ api.TaskState, detail string) { m.noteCarry(a.VolumeGroup, "to "+name+": "+detail, "", f.Now) }
	f.OnProgress("", "first it gets what the task needs")
	if err := f.Do(e); e.Newer {
		return f.fallBack(a, t, whyBehind(m.host.World(f.Now), m.index.LeadingSlot(a.VolumeGroup), to), []api.NodeID{to}, nil)
	} else if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if len(e.Existing) > 0 && a.To == "" {
		t.not[to] = true
		return reason.New(reason.TargetHasVolume, name, e.Existing[0]).Err()
	}
	if _, err := f.taker(action.Migrate{VolumeGroup: a.VolumeGroup, To: to}); err != nil { // much may have changed since
		return err
	}
	return f.handOver(a, t, to, func() error {
		e.Last = true
		if err := f.Do(e); err != nil && !m.bug.MigratesHalf() {
			return err
		}
		return f.give(a, to, func(w *world.World, used *record.Volume, on api.Node) []*record.Volume {
			return m.carriedVolume(w, used, on, e)
		})
	})
}

// copyVolumes returns the effect that copies volumes of a load to a node.
func (m *Manager) copyVolumes(l record.VolumeGroup, volumes []string, to api.NodeID, now time.Time) *effect.MigrateVolumes {
	w := m.host.World(now)
	e, engine := &effect.MigrateVolumes{Volumes: map[string]int64{}, To: to, Outdated: Outdated(w, l.Slots[0], to)}, w.Node(to).Engine()
	for _, name := range volumes {
		e.Volumes[name] = m.index.NextIncarnation(record.VolumeKey{Name: name, Engine: engine}, now)
	}
	e.HasReplicas = !slices.ContainsFunc(volumes, func(name string) bool { return !m.index.HasReplica(name, engine) })
	for _, k := range l.Slots {
		if j := m.index.Jobs[k.Job]; j != nil && j.Wants(k.Slot) && !slices.Contains(e.Jobs, k.Job) {
			e.Jobs = append(e.Jobs, k.Job)
		}
	}
	return e
}

// carriedVolume returns the records by which tasks use what e has brought to a node.
func (m *Manager) carriedVolume(w *world.World, used *record.Volume, to api.Node, e *effect.MigrateVolumes) []*record.Volume {
	made, carried := e.Incarnations[used.Key.Name]
	if !carried {
		made = notCarried
	}
	recs := m.movedVolume(w, used.Key.Name, used, to, made)
	for _, v := range recs {
		if v.Key == used.Key && e.HasReplicas { // the two nodes change places
			v.AwaitsDemotion, v.SnapshotTime = true, e.SnapshotTime
		}
	}
	return recs
}

// loadStays returns why a load cannot leave this node, or nil.
func (m *Manager) loadStays(l record.VolumeGroup, now time.Time) error {
	w := m.host.World(now)
	for _, k := range l.Slots {
		j, s := m.index.Jobs[k.Job], m.index.Slot(k)
		if why := w.WhyNotMigratable(j, k); why != nil {
			return reason.New(reason.MigratesWith, k, why).Err()
		}
		if s != nil && s.Owner() != m.self && !s.State.Final() && w.Node(s.Owner()).Engine() == m.engine {
			return reason.New(reason.EngineShared, w.NameOf(s.Owner()), k).Err()
		}
	}
	return nil
}

// taker returns a node that has room for a load.
func (f *volumeFlow) taker(a action.Migrate) (api.NodeID, error) {
	lot, why := f.m.takerLot(a, f.Now)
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

// handOver stops the tasks of a load, and gives its volumes to another node by calling give while none runs.
func (f *volumeFlow) handOver(a action.Migrate, t *carriage, to api.NodeID, give func() error) error {
	m := f.m
	if m.carrying[a.Volumes[0]] != t {
		return errors.New("it is not wanted any more")
	}
	for _, name := range a.Volumes {
		if home := record.PrimaryOf(m.index.Volumes[name]); home != nil && home.Quorum.Fences() {
			t.guards[name] = home.Quorum
		}
	}
	t.alone = true
	if err := f.unguard(a.VolumeGroup); err != nil {
		return err
	}
	t.settled = true
	m.noteCarry(a.VolumeGroup, "to "+m.host.World(f.Now).NameOf(to)+": stops, to go on there", "", f.Now)
	if err := f.hold(a.Slots); err != nil {
		return err
	}
	err := f.stopAll(a.Slots)
	if err == nil {
		err = give()
	}
	_ = f.Do(effect.List{}) // the next decision has to know what was done
	for _, k := range a.Slots {
		m.host.EndWork(k)
	}
	return err
}

// hold has nothing else done to the containers of slots until endWork is called for each.
func (f *volumeFlow) hold(slots []record.SlotKey) error {
	m := f.m
	for until := f.Now.Add(holdWait); slices.ContainsFunc(slots, m.host.Busy); {
		if !f.Now.Before(until) {
			return errors.New("its tasks are being started or stopped")
		}
		if err := f.Do(effect.Pause{For: holdPause}); err != nil {
			return err
		}
	}
	for _, k := range slots {
		m.host.BeginWork(k)
	}
	return nil
}

// stopAll stops all containers of slots.
func (f *volumeFlow) stopAll(slots []record.SlotKey) error {
	if f.m.bug.MigratesRunning() {
		return nil
	}
	if err := f.Do(effect.List{}); err != nil {
		return err
	}
	for _, h := range slices.Clone(f.m.host.Listing().Containers) {
		if h.State == runtime.Exited || !slices.Contains(slots, h.Key()) {
			continue
		}
		f.m.host.NoteStopAsked(h.ID, f.Now)
		if err := f.Do(effect.End{Container: h, Grace: time.Duration(h.Labels.StopTimeout)}); err != nil && !errors.Is(err, runtime.ErrNotFound) {
			return fmt.Errorf("%s does not stop: %w", h.Labels.Task(), err)
		}
	}
	return nil
}

// give records that another node has the volumes of a load, and that the tasks here have ended. Moved returns the records of
// one volume, that of the other node last.
func (f *volumeFlow) give(a action.Migrate, id api.NodeID, moved func(*world.World, *record.Volume, api.Node) []*record.Volume) error {
	m, w := f.m, f.m.host.World(f.Now)
	to := api.Node{ID: id, Name: w.NameOf(id)}
	if n := w.Node(id); (n.Left || !n.Member || n.State == world.StateLeaving) && !m.bug.MigratesToLeaver() { // it may be gone before it hears of the volumes
		return fmt.Errorf("%s leaves the cluster", to.Name)
	}
	recs := m.movedUnmade(w, a.VolumeGroup, to)
	for _, name := range a.Volumes {
		used := w.PrimaryOf(name)
		if used == nil || used.Key.Engine != m.engine {
			return errors.New("somebody has moved it meanwhile")
		}
		recs = append(recs, moved(w, used, to)...)
		m.passGuard(recs[len(recs)-1], id)
	}
	_, err := f.StoreVolumes(recs...)
	if slices.ContainsFunc(a.Volumes, func(name string) bool {
		used := record.PrimaryOf(m.index.Volumes[name])
		return used != nil && used.Key.Engine == m.engine
	}) {
		return errors.Join(errors.New("the new place of the volumes could not be recorded"), err)
	}
	for _, k := range a.Slots {
		if s := m.index.Slot(k); s != nil {
			m.host.Report(action.Report{Key: k, Epoch: s.Epoch(), State: api.Stopped, Reason: reason.New(reason.HasMoved, to.Name).String()}, f.Now)
		}
	}
	return nil
}

// passGuard gives the record of a new home the guard that the volume had here. Its tasks then have a lease from their start. A guard
// that the new home made itself would come some seconds later, and never if it were cut off meanwhile.
func (m *Manager) passGuard(home *record.Volume, on api.NodeID) {
	t := m.carrying[home.Key.Name]
	if t == nil || home.MayBeEmpty || m.bug.DropsQuorumOnMove() {
		return
	}
	if g := t.guards[home.Key.Name]; g != nil && slices.Contains(g.Voters, on) {
		home.Quorum = &record.Quorum{Voters: g.Voters, LeaseTime: g.LeaseTime}
	}
}
