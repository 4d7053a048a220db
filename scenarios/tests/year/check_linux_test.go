package year

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// started checks the start of a container with the volume, whose data are in dir. It is called by an agent.
func (c *cluster) started(on *machine, dir string, readOnly bool) {
	if readOnly {
		return
	}
	m := &c.model
	m.mu.Lock()
	defer m.mu.Unlock()
	has, err := read(dir)
	c.note("the task starts on %s with %v", on, has)
	switch {
	case err != nil:
		c.t.Error(err)
	case len(c.writers()) > 1:
		c.t.Errorf("the task runs on %v at once", c.writers())
	case len(has) == 0 && !m.leave.empty:
		c.t.Errorf("the task starts on an empty volume on %s, and nobody has asked for that", on)
	case len(has) > 0 && !m.had(has, equal) && !m.mayBeDamaged(on, has):
		c.t.Errorf("the task starts on %s with files that the volume has never had", on)
	case !m.leave.other && !m.shaken && !slices.Contains(m.setBack, on) &&
		!slices.Contains(m.setBack, m.last) && !maps.Equal(has, m.past[len(m.past)-1].files):
		c.t.Errorf("the task starts on %s with other files than it has left on %s, where nothing went wrong", on, m.last)
	}
	if len(has) == 0 {
		m.past = append(m.past, state{time.Now(), files{}})
		has = files{marker: m.fresh(1)}
		if err := store(dir, nil, has); err != nil {
			c.t.Error(err)
		}
	}
	for _, s := range m.spoilt { // only copies have checksums, so this is to orch as if the task had written the damage
		if maps.Equal(s[1], has) {
			m.forget(s[0].without(has))
		}
	}
	m.replace(nil, has)
	m.moved, m.began = time.Now(), time.Now()
	m.setBack = slices.DeleteFunc(m.setBack, func(left *machine) bool { return left == m.last && left != on })
	m.last, m.shaken, m.leave = on, false, leave{damaged: m.leave.damaged && on == m.last} // the move is still pending then
}

// mayBeDamaged reports whether the task may start with the files of a damaged copy. A failover checks only names and sizes, and a
// person may choose any copy.
func (m *model) mayBeDamaged(on *machine, has files) bool {
	return m.had(has, func(got, want string) bool {
		return got == want || m.leave.damaged || !m.doubted[m.leave.chosen].IsZero() || !m.doubted[on].IsZero() && len(got) == len(want)
	})
}

// check ends the test unless all is true that the model demands. Data may be on their way for a while.
func (c *cluster) check() {
	c.t.Helper()
	var faults []string
	c.within(time.Minute, func() bool {
		if c.t.Failed() { // at the start of a task
			return true
		}
		var now map[place]holding
		now, faults = c.look()
		if len(faults) == 0 {
			c.model.seen = now
		}
		return len(faults) == 0
	})
	if len(faults) > 0 || c.t.Failed() {
		c.fail("%s", strings.Join(faults, "\n"))
	}
}

// look reads all that orch lists, and says what is wrong with it.
func (c *cluster) look() (now map[place]holding, faults []string) {
	began := time.Now()
	all, err := c.service().Volume(c.t.Context(), volume)
	if api.CodeOf(err) != api.VolumeNotFound {
		c.must(err)
	}
	c.noteDropped(all)
	now = map[place]holding{}
	for _, v := range all {
		p := place{on: c.named(v.NodeName), name: volume}
		h := c.model.seen[p] // a copy that is out of reach stays as it was
		if p.on.reachable() {
			var wrong []string
			h.moments, wrong = c.readMoments(p, v)
			h.read, faults = began, append(faults, wrong...)
		}
		now[p] = h
	}
	c.pass(0)
	for _, v := range c.volumes() {
		p := place{on: c.named(v.NodeName), name: v.Name}
		now[p] = holding{c.filesOn(p.on, v.Name), now[p].moments, now[p].read}
	}
	for p, h := range c.model.seen {
		if p.unplugged {
			now[p] = h
		} else if gone := forgotten(h, now[p], slices.MaxFunc([]time.Time{c.model.doubted[p.on], c.model.remade},
			time.Time.Compare)); len(gone) > 0 && !c.mayForget(p, h, now, all) {
			faults = append(faults, fmt.Sprintf("the copy on %s no longer has the moments %v", p.on, gone))
		}
	}
	c.pass(0)
	if lost := c.model.missing(now); len(lost) > 0 && !slices.ContainsFunc(all, c.becameCopyUnseen) {
		faults = append(faults, fmt.Sprintf("no listed volume or copy has %v", lost))
	}
	return now, faults
}

// becameCopyUnseen reports whether a machine has gone away after it made a copy of its old volume, and before it could say so. Nobody
// can read that copy until it is back.
func (c *cluster) becameCopyUnseen(v api.VolumeCopy) bool {
	m := c.named(v.NodeName)
	return !m.reachable() && !v.Used && !v.Copy && len(c.filesOn(m, volume)) == 0 &&
		slices.ContainsFunc(m.parts(), func(dir string) bool { return strings.HasSuffix(dir, "orch-copy") })
}

// noteDropped tells the model of copies that have gone since a user has asked for fewer.
func (c *cluster) noteDropped(listed []api.VolumeCopy) {
	if !c.model.fewer {
		return
	}
	copies := slices.DeleteFunc(slices.Clone(listed), func(v api.VolumeCopy) bool { return !v.Copy })
	c.model.destroyed(func(p place) bool {
		return p.name == volume && !slices.ContainsFunc(listed, func(v api.VolumeCopy) bool { return v.NodeName == p.on.Name })
	})
	for _, v := range listed { // a move may have brought the volume to the machine since
		if p := (place{on: c.named(v.NodeName), name: volume}); !v.Copy {
			c.model.seen[p] = holding{plain: c.model.seen[p].plain}
		}
	}
	j, err := c.service().Job(c.t.Context(), job)
	c.model.fewer = err != nil || len(copies) > j.Copies
}

// recent is how long a history keeps all moments.
const recent = time.Hour

// forgotten lists the moments that a copy has given up too early. A later moment with the same files stands for an earlier one.
// Moments up to doubted may have been damaged, or a user has named their copy.
func forgotten(was, now holding, doubted time.Time) (gone []string) {
	for _, old := range was.moments {
		if old.at.After(doubted) && time.Since(old.at) < recent &&
			!slices.ContainsFunc(now.moments, func(m moment) bool { return maps.Equal(m.files, old.files) }) {
			gone = append(gone, old.at.Format(stamp))
		}
	}
	return gone
}

// mayForget reports whether a machine may have given up moments of its copy, which had that. If the copy has become a volume,
// other machines have to have them, or an event has to say that they are gone.
func (c *cluster) mayForget(p place, had holding, now map[place]holding, listed []api.VolumeCopy) bool {
	isVolume := slices.ContainsFunc(listed, func(v api.VolumeCopy) bool { return v.NodeName == p.on.Name && !v.Copy })
	if isVolume || c.model.moved.After(had.read.Add(-time.Minute)) {
		var all holding
		for _, h := range now {
			all.moments = append(all.moments, h.moments...)
		}
		earlier := holding{moments: had.moments[:len(had.moments)-1]} // the last one has become the volume
		if len(forgotten(earlier, all, c.model.doubted[p.on])) == 0 {
			return true
		}
	}

	return slices.ContainsFunc(c.events(api.EventVolumeHistory), func(e api.Event) bool {
		isAnnounced := strings.Contains(e.Message, "is being set aside") || strings.Contains(e.Message, "too little space")
		return isAnnounced && e.NodeName == p.on.Name && e.Time.After(had.read.Add(-time.Minute))
	})
}

// readMoments restores the moments that are listed for a copy, and says what is wrong with them.
func (c *cluster) readMoments(p place, v api.VolumeCopy) (out []moment, faults []string) {
	m := &c.model
	for _, at := range v.Past {
		has, err := c.restore(p.on, at)
		good := err == nil && c.hadAt(p.on, has, at)
		if good && m.doubted[p.on].Equal(never) && at.Equal(v.Past[len(v.Past)-1]) {
			m.doubted[p.on] = at.Add(-time.Nanosecond)
		}
		switch {
		case good:
			out = append(out, moment{at, has})
		case !at.After(m.doubted[p.on]):
		case err != nil:
			faults = append(faults, fmt.Sprintf("the moment %s on %s cannot be restored: %v", at.Format(stamp), p.on, err))
		default:
			faults = append(faults,
				fmt.Sprintf("the moment %s on %s has %v, which the volume did not have then", at.Format(stamp), p.on, has))
		}
	}
	return out, faults
}

// restored begins the names of the volumes that the test makes to read moments.
const restored = "restored-"

// restore returns the files of a moment of the copy on a machine.
func (c *cluster) restore(on *machine, at time.Time) (files, error) {
	c.restores++
	name := fmt.Sprint(restored, c.restores)
	if _, err := on.Agent.CreateVolume(c.t.Context(), api.VolumeCreation{Name: name, Node: on.Name, From: volume, At: &at}); err != nil {
		return nil, err
	}
	dir := on.Volumes.DirOf(name)
	has := c.filesOn(on, name)
	_, err := on.Agent.RemoveVolume(c.t.Context(), name, "")
	if c.onDisk { // the engine leaves the directory
		c.must(os.RemoveAll(dir))
	}
	return has, err
}

// hadAt reports whether f is what the volume had at a moment, which is cut to milliseconds. While no task runs, the model does not
// know which of its earlier states the volume has. Nor does it for a primary that was set back and has become a copy: orch dates that
// with the last moment that it sent before its snapshot, so that it does not pass for the newest. And a primary that a
// person has given up is dated with that command, though its task writes until it is stopped.
func (c *cluster) hadAt(on *machine, f files, at time.Time) bool {
	m := &c.model
	m.mu.Lock()
	defer m.mu.Unlock()
	if !c.ranAt(at) || at.Before(on.setBackTo) ||
		slices.ContainsFunc(c.forced, func(s span) bool { return at.After(s.from) && at.Before(s.to) }) {
		return len(f) == 0 || m.had(f, equal) || m.tookDamaged && m.had(f, func(string, string) bool { return true })
	}
	early := time.Millisecond
	if slices.ContainsFunc(c.jumps, func(s span) bool { return at.After(s.from.Add(-maxDelay)) && at.Before(s.to.Add(copyEvery)) }) {
		early += maxDelay // the time is that which another machine has told
	}
	for i, s := range m.past {
		over := i+1 < len(m.past) && m.past[i+1].since.Before(at)
		if !over && !s.since.After(at.Add(early)) && maps.Equal(s.files, f) {
			return true
		}
		if maps.Equal(s.files, f) && slices.ContainsFunc(on.behind, func(b span) bool {
			return at.Before(b.to) && s.since.Before(b.to) && !(i+1 < len(m.past) && m.past[i+1].since.Before(b.from))
		}) {
			return true // an earlier primary whose clock is behind dates its data with the last moment that it has sent
		}
	}
	return false
}

// ranAt reports whether the task ran at a time, on a machine that would have known if the volume had got another primary.
func (c *cluster) ranAt(at time.Time) bool {
	running := map[string]bool{}
	for _, m := range c.machines {
		if slices.ContainsFunc(m.absences, func(s span) bool { return at.After(s.from) && at.Before(s.to.Add(copyEvery)) }) {
			continue
		}
		for _, e := range m.Engine.History() {
			if e.Labels.Job == job && e.At.Before(at) && (e.Event == fake.Ran || e.Event == fake.Ended) {
				running[m.Name+e.ID] = e.Event == fake.Ran
			}
		}
	}
	return slices.Contains(slices.Collect(maps.Values(running)), true)
}
