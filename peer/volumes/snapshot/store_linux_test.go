package snapshot_test

import (
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

const day = 24 * time.Hour

var errKilled = errors.New("killed")

// pair is a volume group of two volumes, and their copies.
type pair struct {
	*testing.T
	at, volumeCopy [2]string // the directories
	sources        [2]*dirsync.Source
	stores         []*snapshot.Store
	left           int // the steps until the node with the copies crashes; negative means never
}

func newPair(t *testing.T) *pair {
	p := &pair{T: t, left: -1}
	for i := range p.at {
		p.at[i], p.volumeCopy[i] = t.TempDir(), t.TempDir()
	}
	testkit.Must(t, p.open())
	testkit.Must(t, p.connect())
	return p
}

func (p *pair) alive() error {
	if p.left == 0 {
		return errKilled
	}
	p.left--
	return nil
}

// open opens the copies, as after a start of the node.
func (p *pair) open() error {
	p.Helper()
	p.close()
	for _, dir := range p.volumeCopy {
		root, err := os.OpenRoot(dir)
		testkit.Must(p.T, err)
		s, err := snapshot.Open(root, p.alive)
		testkit.Must(p.T, err)
		p.stores = append(p.stores, s)
	}
	return snapshot.CommitOrAbort(p.stores)
}

func (p *pair) close() {
	for _, s := range p.stores {
		_ = s.Close()
	}
	p.stores = nil
}

// connect has the sources begin with what the copies have.
func (p *pair) connect() error {
	for i, s := range p.stores {
		has, err := s.SparseState()
		if err != nil {
			return err
		}
		root, err := os.OpenRoot(p.at[i])
		testkit.Must(p.T, err)
		p.Cleanup(func() { _ = root.Close() })
		p.sources[i] = dirsync.NewStoreSource(root, has)
	}
	return nil
}

// send updates the copies.
func (p *pair) send(at time.Time) error {
	for i, s := range p.stores {
		if _, err := p.sources[i].Round(true, s.Add); err != nil {
			return err
		}
	}
	for i, s := range p.stores {
		if err := s.Prepare(at, p.sources[i].Names()); err != nil {
			return err
		}
	}
	return snapshot.CommitOrAbort(p.stores)
}

// contents returns what tasks would find after a promotion, and the snapshot time that the copies report.
func (p *pair) contents() (string, time.Time) {
	p.Helper()
	var roots []*os.Root
	for _, dir := range p.volumeCopy {
		root, err := os.OpenRoot(dir)
		testkit.Must(p.T, err)
		defer root.Close()
		roots = append(roots, root)
	}
	at, err := snapshot.Time(roots)
	testkit.Must(p.T, err)
	if at.IsZero() {
		return "", at
	}
	out := ""
	for i, s := range p.stores {
		testkit.Must(p.T, s.BuildTree())
		out += describe(p.T, filepath.Join(p.volumeCopy[i], snapshot.Tree))
	}
	return out, at
}

var links = regexp.MustCompile(`links \d+, `)

// describe returns a line for each path, with content and metadata except the number of links: a copy shares its files with earlier
// snapshots.
func describe(t *testing.T, root string) (out string) {
	t.Helper()
	all := dirtest.Describe(t, root)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		out += name + " " + all[name] + "\n"
	}
	return links.ReplaceAllString(out, "")
}

// TestKilled changes two volumes at random, and interrupts each update after a random number of steps. Whatever happens, both copies
// equal the same one of the snapshots that were sent: the last that was confirmed, or the one after it.
func TestKilled(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	for seed := range uint64(6) {
		p, rng := newPair(t), rand.New(rand.NewPCG(seed, 1))
		states, last, killed, all := map[int64]string{time.Time{}.Unix(): ""}, time.Time{}, 0, 0
		var seen views
		for i := range 25 {
			for range rng.IntN(20) {
				dirtest.Mutate(p.at[rng.IntN(2)], rng)
			}
			at := time.Unix(int64(1000+i), 0).UTC()
			states[at.Unix()] = describe(t, p.at[0]) + describe(t, p.at[1])
			p.left = -1
			if rng.IntN(3) > 0 {
				p.left = rng.IntN(60)
			}
			err := p.send(at)
			if err == nil {
				last = at
			}
			for ; err != nil; err = p.open() { // the node may crash again while it starts
				p.stores = nil // a process that crashes closes nothing
				killed++
				if p.left != 0 {
					t.Fatal(err)
				}
				p.left = -1
				if rng.IntN(2) == 0 {
					p.left = rng.IntN(30)
				}
			}
			p.left = -1
			got, current := p.contents()
			if got != states[current.Unix()] || !current.Equal(last) && !current.Equal(at) {
				t.Fatalf("seed %d, transfer %d: the copies show moment %v, after %v and %v, and have\n%s\nwant\n%s",
					seed, i, current, last, at, got, states[current.Unix()])
			}
			seen.check(t)
			if !current.IsZero() && rng.IntN(3) == 0 {
				seen.add(t, p, states[current.Unix()])
			}
			last = current
			if killed > 0 {
				testkit.Must(t, p.connect())
			}
			all, killed = all+killed, 0
		}
		if all == 0 {
			t.Errorf("seed %d: nothing was killed", seed)
		}
		p.close()
		p.checkHistory(states)
	}
}

// checkHistory restores each snapshot that the copies list, and returns how many there are.
func (p *pair) checkHistory(states map[int64]string) (all []time.Time) {
	p.Helper()
	above, err := os.OpenRoot("/")
	testkit.Must(p.T, err)
	defer above.Close()
	first, err := above.OpenRoot(p.volumeCopy[0][1:])
	testkit.Must(p.T, err)
	defer first.Close()
	all, err = snapshot.List(first)
	testkit.Must(p.T, err)
	for _, at := range all {
		got := ""
		for _, dir := range p.volumeCopy {
			to := p.TempDir()
			testkit.Must(p.T, snapshot.Clone(p.Context(), above, dir[1:], to[1:]))
			root, err := os.OpenRoot(to)
			testkit.Must(p.T, err)
			s, err := snapshot.Open(root, func() error { return nil })
			testkit.Must(p.T, err)
			testkit.Must(p.T, snapshot.CommitOrAbort([]*snapshot.Store{s}))
			testkit.Must(p.T, s.Rollback(at))
			testkit.Must(p.T, s.BuildTree())
			got += describe(p.T, filepath.Join(to, snapshot.Tree))
			testkit.Must(p.T, s.Close())
		}
		if want := states[at.Unix()]; got != want {
			p.Errorf("the copies bring back %v as\n%s\nwant\n%s", at, got, want)
		}
	}
	return all
}

// TestPast changes two volumes for ten days. Their copies keep the snapshots that they should, with the contents of that time.
func TestPast(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	testkit.InVirtualTime(t, func(t *testing.T) {
		p, rng := newPair(t), rand.New(rand.NewPCG(1, 2))
		began, states := time.Now().UTC(), map[int64]string{}
		var all []time.Time
		for end := began.Add(10 * day); ; {
			for range 1 + rng.IntN(5) {
				dirtest.Mutate(p.at[rng.IntN(2)], rng)
			}
			at := time.Now().UTC()
			states[at.Unix()] = describe(t, p.at[0]) + describe(t, p.at[1])
			testkit.Must(t, p.send(at))
			all = append(all, at)
			if at.After(end) {
				break
			}
			step := 10 * time.Hour
			if left := end.Sub(at); left < 2*time.Hour {
				step = 10 * time.Minute
			} else if left < 27*time.Hour {
				step = time.Hour
			}
			time.Sleep(step/2 + time.Duration(rng.Int64N(int64(step/2))))
		}
		p.close()
		got, now := p.checkHistory(states), time.Now()
		for i, at := range all[:len(all)-1] {
			next := all[i+1]
			age := now.Sub(next)
			want := age < time.Hour || age < 25*time.Hour && next.Hour() != at.Hour() || age < 8*day && next.Day() != at.Day()
			if has := slices.Contains(got, at); want && !has || has && age >= 8*day {
				t.Errorf("the moment %v was replaced %v ago, and is remembered: %v", at, age, has)
			}
		}
		if len(got) >= len(all)*9/10 {
			t.Errorf("the copies remember %d of %d moments", len(got), len(all))
		}
	})
}
