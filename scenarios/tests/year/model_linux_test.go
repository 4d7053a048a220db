package year

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/peertest"
)

// model knows what the task has written, and what orch may have given up of that.
type model struct {
	mu     sync.Mutex // held by agents that start the task, and by the test unless it knows that all agents wait
	writes int

	past   []state           // what the volume has had, the oldest first
	spoilt [][2]files        // old volumes before and after their damage
	owed   map[version]bool  // files that must be somewhere
	seen   map[place]holding // what was last read where

	last   *machine // where the task runs, or ran last
	shaken bool     // that machine has been away, or has lost the volume, since the task started there
	// were set back, or got their disk again, and the task has not left them since: a copy may have better data
	setBack     []*machine
	fewer       bool                   // a user has lowered the number of copies, and more are listed
	remade      time.Time              // when a user raised the number again meanwhile
	leave       leave                  // for the next start
	moved       time.Time              // when a user last moved the task, or it started
	began       time.Time              // when the task last started
	unplug      time.Time              // when a machine last lost its disk
	tookDamaged bool                   // a user has moved the task to a damaged copy, whose files are then copied until it starts
	doubted     map[*machine]time.Time // the copy there is damaged up to this moment
}

// leave is what a user has allowed for the next start.
type leave struct {
	empty   bool     // it may have no data
	other   bool     // it may have other data than the task has left on a machine that is not shaken
	chosen  *machine // it may use a damaged copy of that machine
	damaged bool     // the user was told that the data are damaged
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
var never = peertest.Epoch.AddDate(100, 0, 0)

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
	m.forget(was)
	for _, v := range now.versions() {
		m.owed[v] = true
	}
	m.past = append(m.past, state{time.Now(), now})
}

// forget notes that files are no longer owed.
func (m *model) forget(f files) {
	for _, v := range f.versions() {
		delete(m.owed, v)
	}
}

// had reports whether the volume has ever had files like f.
func (m *model) had(f files, like func(got, want string) bool) bool {
	return slices.ContainsFunc(m.past, func(s state) bool { return maps.EqualFunc(f, s.files, like) })
}

func equal(got, want string) bool { return got == want }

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

// allow adds to what a user has allowed for the next start, and returns what takes that back.
func (m *model) allow(l leave) (undo func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	was := m.leave
	m.moved = time.Now()
	m.tookDamaged = m.tookDamaged || l.damaged || !m.doubted[l.chosen].IsZero()
	m.leave = leave{was.empty || l.empty, was.other || l.other, cmp.Or(l.chosen, was.chosen), was.damaged || l.damaged}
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
	m.setBack = append(m.setBack, on)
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

// removed notes that a user has removed a volume by name, from one machine or, if that is nil, from all.
func (m *model) removed(name string, from *machine) {
	if name != volume { // the copy from which its files were set aside may still have them, but is about to follow its primary
		m.mu.Lock()
		m.forget(m.seen[place{on: from, name: name}].plain.without(m.past[len(m.past)-1].files))
		m.mu.Unlock()
	}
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
	if on.c.writer() != on { // a move may have sent the good files already
		m.shake(on)
	}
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
		m.spoilt = append(m.spoilt, [2]files{was, now})
	}
	if m.leave.chosen == on || m.last.drained { // the task may be about to start with them
		m.forget(was.without(now))
	}
	m.excuse()
}

// copyDamaged notes that a file in the copy on a machine has got a bad content. No moment of that copy is relied on any more.
// A move that is under way may have read the file already. Then it is as if it had been damaged at the new primary.
func (m *model) copyDamaged(on *machine, good version) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.leave.chosen == on || m.last.drained {
		m.shaken, m.leave.chosen = true, on
		maps.DeleteFunc(m.owed, func(v version, _ bool) bool { // a later version is sent as its difference from the good one
			return v == good || v.path == good.path && m.past[len(m.past)-1].files[v.path] == v.content
		})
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
	m.unplug = time.Now()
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
	m.setBack = append(m.setBack, on)
	m.leave.empty = m.leave.empty || m.last == on && m.began.After(m.unplug) // the disk hides what the task has written without it
	for p, h := range maps.Clone(m.seen) {
		if p.on == on && p.unplugged {
			delete(m.seen, p)
			m.seen[place{on: on, name: p.name}] = h
		}
	}
}
