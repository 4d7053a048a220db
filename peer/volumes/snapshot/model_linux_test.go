package snapshot_test

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

var seeds = flag.Uint64("seeds", 6, "how many seeds TestModel tries")

// model draws random events for a copy, and knows the content of each snapshot.
type model struct {
	*rig
	rng *rand.Rand
}

// size returns a random size at or near the edge of a block or of a chunk.
func (m model) size() int {
	n := m.rng.IntN(4) * block
	if m.rng.IntN(8) == 0 {
		n += 126 * block
	}
	return max(0, n+[]int{0, 0, -1, 1, m.rng.IntN(block)}[m.rng.IntN(5)])
}

// step changes the volume, and returns the step for that. Unlike those of a primary, it may write any part of a block.
func (m model) step() dirsync.Step {
	name := string(rune('a' + m.rng.IntN(5)))
	s := dirsync.Step{Name: strconv.FormatUint(m.id(name), 10)}
	switch n := m.rng.IntN(10); {
	case n == 0:
		s.Do = dirsync.Remove
		delete(m.files, name)
	case n == 1:
		s.Do, m.files[name] = dirsync.Create, nil
	case n < 5:
		s.Do, s.Entry.Size = dirsync.Resize, int64(m.size())
		m.files[name] = resized(m.files[name], int(s.Entry.Size))
	default:
		s.Do, s.Offset, s.Data = dirsync.Write, int64(m.size()), noise(m.rng.Uint64(), 1+m.size()%(3*block))
		if m.rng.IntN(4) == 0 {
			clear(s.Data)
		}
		m.files[name] = patch(m.files[name], int(s.Offset), s.Data)
	}
	return s
}

// raw sends steps as they are drawn, and the names that they change.
func (m model) raw() error {
	had, err := m.store.Names()
	for n := m.rng.IntN(7); n >= 0 && err == nil; n-- {
		err = m.store.Add(new(dirsync.Compressor).Compress(m.step()))
	}
	if err != nil {
		return err
	}
	change := map[string]dirsync.Entry{}
	for name := range had {
		if name != "." {
			change[name] = dirsync.Entry{}
		}
	}
	for name, b := range m.files {
		change[name] = dirsync.Entry{ID: m.id(name), Mode: 0o600, UID: had["."].UID, GID: had["."].GID, Size: int64(len(b))}
		if change[name] == had[name] {
			delete(change, name)
		}
	}
	m.at = m.at.Add(time.Minute)
	m.contents[m.at] = maps.Clone(m.files)
	if err := m.store.PrepareChange(m.at, change); err != nil {
		return err
	}
	return m.commit()
}

// damage damages a file of the copy, and has it found. The primary may change the file before it repairs it.
func (m model) damage() {
	names := slices.Sorted(maps.Keys(m.files))
	if len(names) == 0 {
		return
	}
	name := names[m.rng.IntN(len(names))]
	switch size := len(m.files[name]); {
	case size == 0 || m.rng.IntN(4) == 0:
		testkit.Must(m, os.Remove(m.path(name)))
	case m.rng.IntN(2) == 0:
		testkit.Must(m, os.Truncate(m.path(name), int64(size+1+m.size())%int64(2*size+1)))
		if stat(m, m.path(name)).Size == int64(size) {
			return
		}
	default:
		corrupt(m, m.path(name), int64(m.rng.IntN(size)))
	}
	m.wantVerify(name)
	for range m.rng.IntN(4) {
		m.step()
	}
}

// survive calls do on a node that may crash at any step, and again while it restarts, and then reconnects to it.
func (m model) survive(sound bool, do func() error) (err error) {
	if m.rng.IntN(3) == 0 {
		m.alive = dieAfter(m.rng.IntN(70))
	}
	for failure := do(); failure != nil; failure = m.connect() {
		if err = failure; !errors.Is(err, errKilled) {
			m.Fatal(err)
		}
		if sound && m.free == nil { // a restore does not wait for a primary
			listed := m.snapshots()
			m.wantBack(listed[m.rng.IntN(len(listed))])
		}
		m.alive = nil
		if m.rng.IntN(2) == 0 {
			m.alive = dieAfter(m.rng.IntN(40))
		}
	}
	m.alive = nil
	return err
}

// TestModel draws steps, crashes, damage, a full disk and time. Each snapshot that the copy lists is restored as it was, and none of
// the last hour is dropped without a notification.
func TestModel(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			testkit.InVirtualTime(t, func(t *testing.T) { model{memoryRig(t), rand.New(rand.NewPCG(seed, 7))}.run() })
		})
	}
}

func (m model) run() {
	m.update()
	replaced := map[time.Time]time.Time{}
	for i := range 40 {
		gaps := []time.Duration{time.Second, time.Minute, time.Minute, 20 * time.Minute, 20 * time.Minute, 3 * time.Hour, 2 * day}
		time.Sleep(gaps[m.rng.IntN(7)])
		before, told := m.snapshots(), len(m.told)
		replaced[before[len(before)-1]] = time.Now()
		m.free = nil
		if m.rng.IntN(10) == 0 {
			m.free = func() int64 { _, size := m.history(); return max(30*block, size/2) }
		}
		testkit.Must(m, m.connect())
		var err error
		if m.rng.IntN(6) == 0 {
			m.damage()
			testkit.Must(m, m.connect())
			m.store.SetFree(func() int64 { return 1 << 40 })
			err = m.survive(false, m.try)
		} else {
			err = m.survive(true, m.raw)
		}
		if err != nil { // the primary goes on from what the copy has
			m.store.SetFree(func() int64 { return 1 << 40 })
			m.update()
		}
		m.wantVerify()
		now := m.snapshots()
		for _, at := range before {
			if !slices.Contains(now, at) && time.Since(replaced[at]) < time.Hour && len(m.told) == told && err == nil {
				m.Fatalf("turn %d: the moment %v has gone without a word", i, at)
			}
		}
		m.wantBack(m.at, now[m.rng.IntN(len(now))])
		if i%20 == 19 {
			m.wantBack(now...)
		}
	}
}

// TestKilledAtEachStep crashes at each step of an update that repairs a block, renames files into the history, merges undo records and
// drops one that has expired.
func TestKilledAtEachStep(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	testkit.InVirtualTime(t, func(t *testing.T) {
		base := newRig(t)
		base.addPhotos(100)
		base.files["db"] = noise(1, 3*block)
		base.log()
		delete(base.files, photo(0))
		base.log()
		base.idle(7*day + 22*time.Hour)
		kept := base.at
		for i := range 3 {
			base.files["temporary"] = noise(uint64(i), i%2*10)
			delete(base.files, photo(1+i))
			base.log()
		}
		corrupt(t, base.path("db"), 0)
		base.wantVerify("db")
		base.files["db"] = patch(base.files["db"], block, []byte("new"))
		delete(base.files, photo(5))
		time.Sleep(3 * time.Hour)
		for steps, err := 0, errKilled; err != nil; steps++ {
			dir := filepath.Join(testkit.MemoryDir(t), "copy")
			testkit.Must(t, os.CopyFS(dir, base.root.FS()))
			r := rigIn(t, dir)
			r.files, r.ids, r.at, r.contents, r.alive = maps.Clone(base.files), base.ids, base.at, base.contents, dieAfter(steps)
			if err = r.try(); err != nil && !errors.Is(err, errKilled) {
				t.Fatal(err)
			}
			if got, err := snapshot.Check(r.root); err != nil || len(got) > 1 {
				t.Fatalf("step %d: Check says %q, %v", steps, got, err)
			}
			r.alive = nil
			testkit.Must(t, r.connect())
			r.update()
			r.wantVerify()
			r.wantBack(kept, base.at, r.at)
			if files, _ := r.history(); len(r.snapshots()) > 5 || len(files) > 9 || len(r.told) > 0 {
				t.Fatalf("step %d: the copy lists %v, has %q, and has told %q", steps, r.snapshots(), files, r.told)
			}
			testkit.Must(t, r.store.Close())
		}
	})
}
