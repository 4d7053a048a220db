package datatest

import (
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

	mayBeEmpty bool                   // a person has allowed the next start without data
	chosen     *machine               // a person has named it for the next start
	spoilt     []string               // the contents of files that were damaged in copies
	doubted    map[*machine]time.Time // the copy there is damaged up to this moment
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
	plain   files    // in the directory of the volume
	moments []moment // of its copy, the oldest first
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
	m.owed, m.seen, m.doubted, m.mayBeEmpty = map[version]bool{}, map[place]holding{}, map[*machine]time.Time{}, true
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
// know which of its earlier states the volume has.
func (c *cluster) hadAt(f files, at time.Time) bool {
	m := &c.model
	m.mu.Lock()
	defer m.mu.Unlock()
	if !c.ranAt(at) {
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

// ranAt reports whether the task ran at a time.
func (c *cluster) ranAt(at time.Time) bool {
	running := map[string]bool{}
	for _, m := range c.machines {
		for _, e := range m.engine.History() {
			if e.Labels.Job == job && e.At.Before(at) && (e.Event == fake.Ran || e.Event == fake.Ended) {
				running[m.name+e.ID] = e.Event == fake.Ran
			}
		}
	}
	return slices.Contains(slices.Collect(maps.Values(running)), true)
}

// pathOf returns the path of the file with that content in the volume or copy on a machine, or "".
func (m *model) pathOf(on *machine, content string) string {
	h := m.seen[place{on: on, name: volume}]
	for _, v := range append(h.plain.versions(), h.latest().versions()...) {
		if v.content == content {
			return v.path
		}
	}
	return ""
}

// moving notes that a person moves the task, and returns what takes that back.
func (m *model) moving(to *machine, withoutData bool) (undo func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	empty, chosen := m.mayBeEmpty, m.chosen
	m.mayBeEmpty, m.chosen = empty || withoutData, to
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.mayBeEmpty, m.chosen = empty, chosen
	}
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
	if name == volume && !slices.ContainsFunc(slices.Collect(maps.Keys(m.seen)), func(p place) bool { return p.name == volume }) {
		m.moving(nil, true)
	}
}

// copiesNamed notes that a person has asked for fewer copies.
func (m *model) copiesNamed() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for p, h := range m.seen {
		m.seen[p] = holding{plain: h.plain}
	}
	m.excuse()
}

// volumeDamaged notes that files of the volume have changed by themselves. To orch, that is as if the task had written them.
func (m *model) volumeDamaged(on *machine, was, now files) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, v := range was.without(now).versions() {
		delete(m.owed, v)
	}
	m.past = append(m.past, state{time.Now(), now})
}

// copyDamaged notes that a file in the copy on a machine has got a bad content. No moment of that copy is relied on any more.
func (m *model) copyDamaged(on *machine, bad string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := place{on: on, name: volume}
	m.seen[p], m.doubted[on], m.spoilt = holding{plain: m.seen[p].plain}, never, append(m.spoilt, bad)
	m.excuse()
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
	case len(has) == 0 && !m.mayBeEmpty:
		c.t.Errorf("the task starts on an empty volume on %s, and nobody has asked for that", on)
	case len(has) > 0 && !m.had(has, equal) && !m.mayBeDamaged(on, has):
		c.t.Errorf("the task starts on %s with files that the volume has never had", on)
	}
	if len(has) == 0 {
		m.past = append(m.past, state{time.Now(), files{}})
		has = files{marker: m.fresh(1)}
		if err := store(dir, nil, has); err != nil {
			c.t.Error(err)
		}
	}
	m.replace(nil, has)
	m.mayBeEmpty, m.chosen = false, nil
}

// mayBeDamaged reports whether the task may start with the files of a damaged copy. A failover checks only names and sizes, and a
// person may choose any copy.
func (m *model) mayBeDamaged(on *machine, has files) bool {
	return m.had(has, func(got, want string) bool {
		return got == want || !m.doubted[on].IsZero() && (m.chosen == on || len(got) == len(want))
	})
}

// check ends the test unless all is true that the model demands. Data may be on their way for a while.
func (c *cluster) check() {
	c.t.Helper()
	var faults []string
	c.within(time.Minute, func() bool {
		var now map[place]holding
		if now, faults = c.look(); len(faults) == 0 {
			c.model.seen = now
		}
		return len(faults) == 0 || c.t.Failed()
	})
	if len(faults) > 0 || c.t.Failed() {
		c.fail("%s", strings.Join(faults, "\n"))
	}
}

// look reads all that orch lists, and says what is wrong with it.
func (c *cluster) look() (now map[place]holding, faults []string) {
	all, err := c.service().Volume(c.t.Context(), volume)
	if api.CodeOf(err) != api.VolumeNotFound {
		c.must(err)
	}
	now = map[place]holding{}
	for _, v := range all {
		p := place{on: c.named(v.NodeName), name: volume}
		h := holding{moments: c.model.seen[p].moments} // a copy that is out of reach stays as it was
		if p.on.reachable() {
			var wrong []string
			h.moments, wrong = c.readMoments(p, v)
			faults = append(faults, wrong...)
		}
		now[p] = h
	}
	c.pass(0)
	for _, v := range c.volumes() {
		p := place{on: c.named(v.NodeName), name: v.Name}
		now[p] = holding{c.filesOn(p.on, v.Name), now[p].moments}
	}
	c.pass(0)
	for p, h := range c.model.seen {
		if p.unplugged {
			now[p] = h
		} else if !slices.ContainsFunc(all, func(v api.VolumeCopy) bool { return v.NodeName == p.on.name && !v.Copy }) { // a home has no history
			faults = append(faults, forgotten(p, h, now[p])...)
		}
	}
	if lost := c.model.missing(now); len(lost) > 0 {
		faults = append(faults, fmt.Sprintf("no listed volume or copy has %v", lost))
	}
	return now, faults
}

// recent is how long a history keeps all moments.
const recent = time.Hour

// forgotten says which moments a copy has given up too early. A later moment with the same files stands for an earlier one.
func forgotten(p place, was, now holding) (faults []string) {
	for _, old := range was.moments {
		if time.Since(old.at) < recent && !slices.ContainsFunc(now.moments, func(m moment) bool { return maps.Equal(m.files, old.files) }) {
			faults = append(faults, fmt.Sprintf("the copy on %s no longer has the moment %s", p.on, old.at.Format(stamp)))
		}
	}
	return faults
}

// readMoments restores the moments that are listed for a copy, and says what is wrong with them.
func (c *cluster) readMoments(p place, v api.VolumeCopy) (out []moment, faults []string) {
	m := &c.model
	for _, at := range v.Past {
		has, err := c.restore(p.on, at)
		good := err == nil && c.hadAt(has, at)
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
