package core

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	holdPause = 100 * time.Millisecond // between two looks whether something else is done to the containers of a load
	holdWait  = 30 * time.Second       // the longest wait for that
)

// flowOfCarry returns the flow that carries a load.
func (c *Core) flowOfCarry(a Carry) *Flow {
	t := c.carrying[a.Volumes[0]]
	f := c.flow(func(f *Flow) {
		err := f.bring(a, t)
		t.flow, t.settled, t.alone = nil, false, false
		if err == nil {
			return
		}
		t.tries++
		t.retryAt = f.now.Add(min(carryPause<<min(t.tries-1, 10), carryPauseMax))
		c.log.WithError(err).WithField("volumes", strings.Join(a.Volumes, ", ")).Warn("volumes were not copied to another node, trying again")
		why := ""
		if t.tries > 1 { // the first failure may only be that of a moment
			why = err.Error()
		}
		c.noteCarry(a.load, "", why, f.now)
	})
	t.flow = f
	return f
}

// noteCarry has the records of the tasks say how far their data are copied to another node, or why they are not.
func (c *Core) noteCarry(l load, carried, not string, now time.Time) {
	for _, k := range l.Slots {
		if s := c.index.slot(k); s != nil {
			c.update(k, s.Epoch(), now, func(s *Assignment) { s.Carried, s.NotCarried = Cut(carried, maxCarried), Cut(not, maxCarried) })
		}
	}
}

// maxCarried bounds what a record says of a copy, in bytes.
const maxCarried = 300

// bring copies volumes to another node, stops the tasks, copies the rest, and gives the volumes to the other node.
func (f *Flow) bring(a Carry, t *carriage) error {
	c := f.core
	if err := c.loadStays(a.load, f.now); err != nil {
		return err
	}
	to, err := f.taker(a)
	if err != nil {
		return err
	}
	on, name := c.world(f.now).Node(to), c.world(f.now).NameOf(to)
	e := &CopyVolumes{Volumes: map[string]int64{}, To: to}
	for _, volume := range a.Volumes {
		e.Volumes[volume] = c.newVolume(VolumeKey{volume, on.Engine()}, f.now)
	}
	e.Copied = !slices.ContainsFunc(a.Volumes, func(volume string) bool { return !c.index.hasCopy(volume, on.Engine()) })
	for _, k := range a.Slots {
		if c.index.jobs[k.Job].Wants(k.Slot) && !slices.Contains(e.Jobs, k.Job) {
			e.Jobs = append(e.Jobs, k.Job)
		}
	}
	f.tell = func(_ api.TaskState, detail string) { c.noteCarry(a.load, "to "+name+": "+detail, "", f.now) }
	f.tell("", "first it gets what the task needs")
	if err := f.do(e); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if len(e.There) > 0 && a.To == "" {
		t.not[to] = true
		return because(carriedOwn, name, e.There[0]).fault()
	}
	if _, err := f.taker(Carry{a.load, to}); err != nil { // much may have changed since
		return err
	}
	if c.carrying[a.Volumes[0]] != t {
		return errors.New("it is not wanted any more")
	}
	t.alone = true
	if err := f.unguard(a.load); err != nil {
		return err
	}
	t.settled = true
	c.noteCarry(a.load, "to "+name+": stops, to go on there", "", f.now)
	return f.handOver(a, e)
}

// loadStays returns why a load cannot leave this node, or nil.
func (c *Core) loadStays(l load, now time.Time) error {
	w := c.world(now)
	for _, k := range l.Slots {
		j, s := c.index.jobs[k.Job], c.index.slot(k)
		if why := w.whyNotCarried(j, k); why != nil {
			return because(carriedWith, k, why).fault()
		}
		if s != nil && s.Owner() != c.cfg.ID && !s.State.Final() && w.Node(s.Owner()).Engine() == c.engine {
			return because(carriedApart, w.NameOf(s.Owner()), k).fault()
		}
	}
	return nil
}

// taker returns a node that has room for a load.
func (f *Flow) taker(a Carry) (api.NodeID, error) {
	lot, why := f.core.takerLot(a, f.now)
	if why != nil {
		return "", why.fault()
	}
	ask := &AskTakers{Lot: lot}
	if err := f.do(ask); err != nil {
		return "", err
	}
	if len(ask.Result.Placed) > 0 {
		return ask.Result.Placed[0].Node, nil
	}
	return "", because(noTaker, refusalOf(ask.Result)).fault()
}

// handOver stops the tasks of a load, and gives its volumes to another node with all that the tasks have written.
func (f *Flow) handOver(a Carry, e *CopyVolumes) error {
	c := f.core
	if err := f.hold(a.Slots); err != nil {
		return err
	}
	err := f.stopAll(a.Slots)
	if err == nil {
		e.Last = true
		err = f.do(e)
	}
	if err == nil || c.meddling.CarryHalf {
		err = f.give(a, e)
	}
	_ = f.do(List{}) // the next decision has to know what was done
	for _, k := range a.Slots {
		c.endWork(k)
	}
	return err
}

// hold has nothing else done to the containers of slots until endWork is called for each.
func (f *Flow) hold(slots []SlotKey) error {
	c := f.core
	for until := f.now.Add(holdWait); slices.ContainsFunc(slots, c.worksOn); {
		if !f.now.Before(until) {
			return errors.New("its tasks are being started or stopped")
		}
		if err := f.do(Pause{holdPause}); err != nil {
			return err
		}
	}
	for _, k := range slots {
		c.beginWork(k)
	}
	return nil
}

// stopAll stops all containers of slots.
func (f *Flow) stopAll(slots []SlotKey) error {
	if f.core.meddling.CarryRunning {
		return nil
	}
	if err := f.do(List{}); err != nil {
		return err
	}
	for _, h := range slices.Clone(f.core.containers) {
		if h.State == runtime.Exited || !slices.Contains(slots, h.Key()) {
			continue
		}
		f.core.noteStopAsked(h.ID, f.now)
		if err := f.do(End{h, time.Duration(h.Labels.StopTimeout)}); err != nil && !errors.Is(err, runtime.ErrNotFound) {
			return fmt.Errorf("%s does not stop: %w", h.Labels.Task(), err)
		}
	}
	return nil
}

// give records that another node has the volumes of a load, and that the tasks here have ended.
func (f *Flow) give(a Carry, e *CopyVolumes) error {
	c, w := f.core, f.core.world(f.now)
	to := api.Node{ID: e.To, Name: w.NameOf(e.To)}
	if n := w.Node(e.To); (n.Left || !n.Member || n.State == StateLeaving) && !c.meddling.CarryAway { // it may be gone before it hears of the volumes
		return fmt.Errorf("%s leaves the cluster", to.Name)
	}
	var recs []*VolumeCopy
	for _, name := range a.Volumes {
		made, carried := e.Made[name]
		if !carried {
			made = notCarried
		}
		used := w.copyOf(name)
		if used == nil || used.Key.Engine != c.engine {
			return errors.New("somebody has moved it meanwhile")
		}
		recs = append(recs, c.movedVolume(w, name, used, to, made)...)
	}
	_, err := f.storeVolumes(recs...)
	if slices.ContainsFunc(a.Volumes, func(name string) bool {
		used := usedOf(c.index.volumes[name])
		return used != nil && used.Key.Engine == c.engine
	}) {
		return errors.Join(errors.New("the new place of the volumes could not be recorded"), err)
	}
	for _, k := range a.Slots {
		if s := c.index.slot(k); s != nil {
			c.report(Report{Key: k, Epoch: s.Epoch(), State: api.Stopped, Reason: because(hasMoved, to.Name).String()}, f.now)
		}
	}
	return nil
}

// The effects of moving volumes.
type (
	// AskTakers holds an auction that awards nothing.
	AskTakers struct {
		Lot bidding.Lot

		Result bidding.Result
	}

	// CopyVolumes copies named volumes of this node to another one. A second one for the same volumes sends what has
	// changed since.
	CopyVolumes struct {
		Volumes map[string]int64 // the life of each, if the other node has yet to make it
		Jobs    []string         // whose tasks come with them: the other node gets what they need
		To      api.NodeID
		Copied  bool // the other node has copies of them all, so that it needs only what has changed since
		Last    bool // nothing writes to the volumes any more, and afterwards the other node has them whole

		Made  map[string]int64 // the life that each has there
		There []string         // volumes of these names that the other node had already, and that stay as they are
	}
)
