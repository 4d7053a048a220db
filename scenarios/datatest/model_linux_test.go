package datatest

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// model knows what the task has written, and what orch may have given up of that.
type model struct {
	mu     sync.Mutex // held by agents that start the task, and by the test unless it knows that all agents wait
	writes int

	past []state           // what the volume has had, the oldest first
	owed map[version]bool  // files that must be somewhere
	seen map[place]holding // what was last read where

	last    *machine // where the task runs, or ran last
	shaken  bool     // that machine has been away, or has lost the volume, since the task started there
	setBack bool     // that machine was set back since the task came there, so a copy may have better data
	fewer   bool     // a person has lowered the number of copies, and more are listed
	leave   leave
	moved   time.Time              // when a person last moved the task, or it started
	doubted map[*machine]time.Time // the copy there is damaged up to this moment
}

// leave is what a person has allowed for the next start.
type leave struct {
	empty  bool     // it may have no data
	other  bool     // it may have other data than the task has left on a machine that is not shaken
	chosen *machine // it may use a damaged copy there
}

// state is what the volume had from a time on.
type state struct {
	since time.Time
	files files
}

// place is a volume, or its copy, on a machine.
type place struct {
	on        *machine
	name      string
	unplugged bool // it is on a disk that the machine does not see
}

// holding is what can be read at a place.
type holding struct {
	plain   files     // in the directory of the volume
	moments []moment  // of its copy, the oldest first
	read    time.Time // when these were listed
}

// moment is what a copy has of an earlier time.
type moment struct {
	at    time.Time
	files files
}

// latest returns what the copy shows.
func (h holding) latest() files {
	if len(h.moments) == 0 {
		return nil
	}
	return h.moments[len(h.moments)-1].files
}

// has reports whether the volume or the copy has a file. A history does not count, since it thins.
func (h holding) has(v version) bool {
	return h.plain[v.path] == v.content || h.latest()[v.path] == v.content
}

// never lies after all moments.
var never = epoch.AddDate(100, 0, 0)

func (m *model) init() {
	m.owed, m.seen, m.doubted, m.leave = map[version]bool{}, map[place]holding{}, map[*machine]time.Time{}, leave{empty: true, other: true}
}

// changed notes that the task has replaced the files was by now.
func (m *model) changed(was, now files) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.replace(was, now)
}

func (m *model) replace(was, now files) {
	for _, v := range was.versions() {
		delete(m.owed, v)
	}
	for _, v := range now.versions() {
		m.owed[v] = true
	}
	m.past = append(m.past, state{time.Now(), now})
}

// had reports whether the volume has ever had files like f.
func (m *model) had(f files, like func(got, want string) bool) bool {
	return slices.ContainsFunc(m.past, func(s state) bool { return maps.EqualFunc(f, s.files, like) })
}

func equal(got, want string) bool { return got == want }

// hadAt reports whether f is what the volume had at a moment, which is cut to milliseconds. While no task runs, the model does not
// know which of its earlier states the volume has. Nor does it for a home that was set back and has become a copy: orch dates that
// with the last moment that it sent before its snapshot, so that it does not pass for the newest.
func (c *cluster) hadAt(on *machine, f files, at time.Time) bool {
	m := &c.model
	m.mu.Lock()
	defer m.mu.Unlock()
	if !c.ranAt(at) || at.Before(on.setBackTo) {
		return len(f) == 0 || m.had(f, equal)
	}
	for i, s := range m.past {
		over := i+1 < len(m.past) && m.past[i+1].since.Before(at)
		if !over && !s.since.After(at.Add(time.Millisecond)) && maps.Equal(s.files, f) {
			return true
		}
	}
	return false
}

// ranAt reports whether the task ran at a time, on a machine that would have known if the volume had got another home.
func (c *cluster) ranAt(at time.Time) bool {
	running := map[string]bool{}
	for _, m := range c.machines {
		if slices.ContainsFunc(m.absences, func(s span) bool { return at.After(s.from) && at.Before(s.to.Add(copyEvery)) }) {
			continue
		}
		for _, e := range m.engine.History() {
			if e.Labels.Job == job && e.At.Before(at) && (e.Event == fake.Ran || e.Event == fake.Ended) {
				running[m.name+e.ID] = e.Event == fake.Ran
			}
		}
	}
	return slices.Contains(slices.Collect(maps.Values(running)), true)
}

// pathOf returns a path that a file with that content has had, or "".
func (m *model) pathOf(content string) string {
	for _, s := range m.past {
		for _, v := range s.files.versions() {
			if v.content == content {
				return v.path
			}
		}
	}
	return ""
}

// allow adds to what a person has allowed for the next start, and returns what takes that back.
func (m *model) allow(l leave) (undo func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	was := m.leave
	m.moved = time.Now()
	m.leave = leave{was.empty || l.empty, was.other || l.other, cmp.Or(l.chosen, was.chosen)}
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.leave = was
	}
}

// shake notes that a machine, or any if that is nil, cannot hand on what the task has left there.
func (m *model) shake(on *machine) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.shaken = m.shaken || on == nil || on == m.last
}

// wasSetBack notes that a machine has got the disks of a snapshot.
func (m *model) wasSetBack(on *machine) {
	m.destroyed(func(p place) bool { return p.on == on })
	m.mu.Lock()
	defer m.mu.Unlock()
	m.setBack = m.setBack || on == m.last
}

// destroyed notes that places are gone through no fault of orch. The files that were nowhere else are no longer owed.
func (m *model) destroyed(gone func(place) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.seen, func(p place, _ holding) bool { return gone(p) })
	m.excuse()
}

func (m *model) excuse() {
	for _, v := range m.missing(m.seen) {
		delete(m.owed, v)
	}
}

// missing lists the owed files that are at none of the places.
func (m *model) missing(places map[place]holding) (out []version) {
	for v := range m.owed {
		if !slices.ContainsFunc(slices.Collect(maps.Values(places)), func(h holding) bool { return h.has(v) }) {
			out = append(out, v)
		}
	}
	slices.SortFunc(out, func(a, b version) int { return strings.Compare(a.String(), b.String()) })
	return out
}

// removed notes that a person has removed a volume by name, from one machine or, if that is nil, from all.
func (m *model) removed(name string, from *machine) {
	m.destroyed(func(p place) bool { return p.name == name && (from == nil || p.on == from) })
	if name == volume {
		m.shake(from)
	}
	if name == volume && !slices.ContainsFunc(slices.Collect(maps.Keys(m.seen)), func(p place) bool { return p.name == volume }) {
		m.allow(leave{empty: true, other: true})
	}
}

// volumeDamaged notes that files of the volume on a machine have changed by themselves. Where the task uses them, that is to orch
// as if the task had written them.
func (m *model) volumeDamaged(on *machine, was, now files) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := place{on: on, name: volume}
	h := m.seen[p]
	h.plain = now
	m.seen[p] = h
	if on == m.last {
		m.replace(was, now)
	} else {
		m.past, m.shaken = slices.Insert(m.past, 0, state{files: now}), true
	}
	m.excuse()
}

// copyDamaged notes that a file in the copy on a machine has got a bad content. No moment of that copy is relied on any more.
// A move that is under way may have read the file already. Then it is as if it had been damaged at the new home.
func (m *model) copyDamaged(on *machine, good version) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.leave.chosen == on || m.last.drained {
		m.shaken, m.leave.chosen = true, on
		delete(m.owed, good)
	}
	p := place{on: on, name: volume}
	m.seen[p], m.doubted[on] = holding{plain: m.seen[p].plain}, never
	m.excuse()
}

// verified notes that orch has found the copy on a machine good, so that its later moments have to be.
func (m *model) verified(on *machine) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.doubted[on].Equal(never) {
		m.doubted[on] = time.Now()
	}
}

// unplugged notes that a machine does not see its second disk. What is on that is not lost.
func (m *model) unplugged(on *machine) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for p, h := range maps.Clone(m.seen) {
		if p.on == on && strings.HasPrefix(p.name, volume) {
			delete(m.seen, p)
			m.seen[place{on, p.name, true}] = h
		}
	}
}

// plugged notes that a machine sees its second disk again, and no longer what it had in the place of that.
func (m *model) plugged(on *machine) {
	m.destroyed(func(p place) bool { return p.on == on && !p.unplugged && strings.HasPrefix(p.name, volume) })
	m.mu.Lock()
	defer m.mu.Unlock()
	for p, h := range maps.Clone(m.seen) {
		if p.on == on && p.unplugged {
			delete(m.seen, p)
			m.seen[place{on: on, name: p.name}] = h
		}
	}
}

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
	case !m.leave.other && !m.shaken && !m.setBack && !maps.Equal(has, m.past[len(m.past)-1].files):
		c.t.Errorf("the task starts on %s with other files than it has left on %s, where nothing went wrong", on, m.last)
	}
	if len(has) == 0 {
		m.past = append(m.past, state{time.Now(), files{}})
		has = files{marker: m.fresh(1)}
		if err := store(dir, nil, has); err != nil {
			c.t.Error(err)
		}
	}
	m.replace(nil, has)
	m.moved = time.Now()
	m.last, m.shaken, m.setBack, m.leave = on, false, m.setBack && on == m.last, leave{}
}

// mayBeDamaged reports whether the task may start with the files of a damaged copy. A failover checks only names and sizes, and a
// person may choose any copy.
func (m *model) mayBeDamaged(on *machine, has files) bool {
	return m.had(has, func(got, want string) bool {
		return got == want || !m.doubted[m.leave.chosen].IsZero() || !m.doubted[on].IsZero() && len(got) == len(want)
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
		if now, faults = c.look(); len(faults) == 0 {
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
		} else if gone := forgotten(h, now[p]); len(gone) > 0 && !c.wasTaken(p.on, h, all) {
			faults = append(faults, fmt.Sprintf("the copy on %s no longer has the moments %v", p.on, gone))
		}
	}
	c.pass(0)
	if lost := c.model.missing(now); len(lost) > 0 {
		faults = append(faults, fmt.Sprintf("no listed volume or copy has %v", lost))
	}
	return now, faults
}

// noteDropped tells the model of copies that have gone since a person has asked for fewer.
func (c *cluster) noteDropped(listed []api.VolumeCopy) {
	if !c.model.fewer {
		return
	}
	copies := slices.DeleteFunc(slices.Clone(listed), func(v api.VolumeCopy) bool { return !v.Copy })
	c.model.destroyed(func(p place) bool {
		return p.name == volume && !slices.ContainsFunc(listed, func(v api.VolumeCopy) bool { return v.NodeName == p.on.name })
	})
	j, err := c.service().Job(c.t.Context(), job)
	c.model.fewer = err != nil || len(copies) > j.Copies
}

// recent is how long a history keeps all moments.
const recent = time.Hour

// forgotten lists the moments that a copy has given up too early. A later moment with the same files stands for an earlier one.
func forgotten(was, now holding) (gone []string) {
	for _, old := range was.moments {
		if time.Since(old.at) < recent && !slices.ContainsFunc(now.moments, func(m moment) bool { return maps.Equal(m.files, old.files) }) {
			gone = append(gone, old.at.Format(stamp))
		}
	}
	return gone
}

// wasTaken reports whether the copy on a machine, which had that, has become a volume. An event must say so if it had a history.
func (c *cluster) wasTaken(on *machine, had holding, listed []api.VolumeCopy) bool {
	isVolume := slices.ContainsFunc(listed, func(v api.VolumeCopy) bool { return v.NodeName == on.name && !v.Copy })
	if len(had.moments) == 1 && (isVolume || c.model.moved.After(had.read.Add(-time.Minute))) {
		return true
	}
	return slices.ContainsFunc(c.events(api.EventVolumeHistory), func(e api.Event) bool {
		return e.NodeName == on.name && e.Time.After(had.read.Add(-time.Minute)) && strings.Contains(e.Message, "its copy becomes a volume")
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
			faults = append(faults, fmt.Sprintf("the moment %s on %s has %v, which the volume did not have then", at.Format(stamp), p.on, has))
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
	if _, err := on.agent.CreateVolume(c.t.Context(), api.VolumeCreation{Name: name, Node: on.name, From: volume, At: &at}); err != nil {
		return nil, err
	}
	dir := on.engine.dirOf(name)
	has := c.filesOn(on, name)
	_, err := on.agent.RemoveVolume(c.t.Context(), name, "")
	if c.onDisk { // the engine leaves the directory
		c.must(os.RemoveAll(dir))
	}
	return has, err
}
