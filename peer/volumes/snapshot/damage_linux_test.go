package snapshot_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

func wantDamaged(t testing.TB, what string, err error, names ...string) {
	t.Helper()
	if !errors.Is(err, snapshot.ErrDamaged) ||
		slices.ContainsFunc(names, func(name string) bool { return !strings.Contains(err.Error(), name) }) {
		t.Fatalf("%s: got %v, want ErrDamaged with the names %q", what, err, names)
	}
}

// TestRepair damages a copy in each way. The primary sends only the damaged blocks, and earlier snapshots are restored intact.
func TestRepair(t *testing.T) {
	r := newRig(t)
	r.files = volume{
		"flipped": noise(1, 300*block), "short": noise(2, 3*block+5), "long": noise(3, 100),
		"missing": noise(4, 2*block), "empty": nil, "good": noise(5, block),
	}
	first := r.update()
	r.files["good"] = noise(6, block)
	second := r.update()
	r.wantVerify()
	if snapshot.LastVerified(r.root).IsZero() {
		t.Error("the verification is not noted")
	}
	corrupt(t, r.path("flipped"), 200*block+7)
	testkit.Must(t, errors.Join(os.Truncate(r.path("short"), 2*block+1), os.Truncate(r.path("long"), 5000),
		os.Remove(r.path("missing")), os.Remove(r.path("empty"))))
	r.wantCheck("empty", "long", "missing", "short")
	all := []string{"empty", "flipped", "long", "missing", "short"}
	r.wantVerify(all...)
	r.wantCheck(all...)
	wantDamaged(t, "Still", r.store.MarkUnchanged(r.at), all...)
	wantDamaged(t, "Prepare", r.try(), all...)
	wantDamaged(t, "View", r.store.View(openRoot(t, t.TempDir())), all...)
	_, err := r.restore(first)
	wantDamaged(t, "Rewind", err, all...)

	testkit.Must(t, r.connect())
	r.sent = 0
	third := r.update()
	if want := block + (block + 5) + 2*block; r.sent != want {
		t.Errorf("the repair took %d bytes, want %d", r.sent, want)
	}
	r.wantCheck()
	r.wantVerify()
	testkit.Must(t, r.store.MarkUnchanged(r.at))
	r.wantBack(first, second, third)
}

// TestStateReadsNoData wants the checksums to be those of the data that arrived, whatever the disk has by now.
func TestStateReadsNoData(t *testing.T) {
	r := newRig(t)
	r.files["a"] = noise(1, 3*block)
	r.update()
	want := r.has.Sums[r.id("a")]
	corrupt(t, r.path("a"), 0)
	testkit.Must(t, r.connect())
	if got := r.has.Sums[r.id("a")]; !slices.Equal(got, want) {
		t.Errorf("got the checksums %x, want %x", got, want)
	}
}

// TestDamageIsReplaced has the primary overwrite and delete data of which the copy has bad bytes.
func TestDamageIsReplaced(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		r := newRig(t)
		r.files = volume{"db": noise(1, 4*block)}
		before := r.update()
		r.files["db"] = patch(r.files["db"], block, noise(2, block))
		bad := r.update()
		corrupt(t, r.path("db"), block)
		r.files["db"] = patch(r.files["db"], block, noise(3, block))
		if deleted {
			r.wantVerify("db")
			testkit.Must(t, r.connect())
			delete(r.files, "db")
		}
		after := r.update()
		if got := r.snapshots(); slices.Contains(got, bad) || len(r.told) != 1 {
			t.Errorf("the copy lists %v and has told %q, want one sentence and no %v", got, r.told, bad)
		}
		r.wantBack(before, after)
	}
}

func TestPartOfDamagedBlock(t *testing.T) {
	r := newRig(t)
	r.files["a"] = noise(1, block)
	r.update()
	corrupt(t, r.path("a"), 0)
	testkit.Must(t, r.store.Add(dirsync.Step{Do: dirsync.Write, Name: "1", Offset: 100, Data: []byte("x")}))
	wantDamaged(t, "a write to a part of a damaged block", r.store.PrepareChange(r.at.Add(1), nil), "a")
}

func TestRestoreWithoutDamagedFile(t *testing.T) {
	r := newRig(t)
	r.files["old"] = noise(1, block)
	before := r.update()
	r.files["new"] = noise(2, block)
	after := r.update()
	corrupt(t, r.path("new"), 0)
	r.wantBack(before)
	_, err := r.restore(after)
	wantDamaged(t, "Rewind", err, "new")
}

func TestArrangeDamaged(t *testing.T) {
	r := newRig(t)
	r.files = volume{"a": noise(1, 10), "b": noise(2, 10), "c": noise(3, 10)}
	r.update()
	testkit.Must(t, errors.Join(os.Remove(r.path("a")), os.Truncate(r.path("b"), 4), r.store.BuildTree()))
	want := volume{"b": r.files["b"][:4], "c": r.files["c"]}
	if got := readVolume(t, filepath.Join(r.dir, snapshot.Tree)); !got.equal(want) {
		t.Errorf("got %x, want %x", got, want)
	}
}

// TestDamagedNames expects a primary to rebuild a copy whose index is damaged, without sending the data again.
func TestDamagedNames(t *testing.T) {
	for what, do := range map[string]func(t *testing.T, names string, size int64){
		"empty":  func(t *testing.T, names string, _ int64) { testkit.Must(t, os.Truncate(names, 0)) },
		"short":  func(t *testing.T, names string, _ int64) { testkit.Must(t, os.Truncate(names, 60)) },
		"moment": func(t *testing.T, names string, _ int64) { corrupt(t, names, 22) },
		"table":  func(t *testing.T, names string, size int64) { corrupt(t, names, size-130) },
	} {
		t.Run(what, func(t *testing.T) {
			r := newRig(t)
			r.files = volume{"a": noise(1, 3*block), "b": noise(2, 10)}
			r.update()
			info, err := r.root.Stat("names")
			testkit.Must(t, err)
			do(t, filepath.Join(r.dir, "names"), info.Size())
			_, err = snapshot.Check(r.root)
			wantDamaged(t, "Check", err)
			_, err = snapshot.Verify(t.Context(), r.root, nil)
			wantDamaged(t, "Verify", err)
			wantDamaged(t, "Still", r.store.MarkUnchanged(r.at))
			testkit.Must(t, r.connect())
			if at, err := snapshot.TimeOfStores([]*snapshot.Store{r.store}); err != nil || !at.IsZero() {
				t.Errorf("the copy shows %v, %v; want none", at, err)
			}
			_, err = snapshot.Check(r.root)
			wantDamaged(t, "Check until the copy is rebuilt", err)
			r.sent = 0
			r.wantBack(r.update())
			r.wantVerify()
			if r.sent != 0 {
				t.Errorf("the home has sent %d bytes, want none", r.sent)
			}
		})
	}
}

// churn changes most of a volume.
func (r *rig) churn(i int) {
	r.files["db"] = patch(resized(r.files["db"], (200+i%3*70)*block+i), i%200*block, noise(uint64(i), 2*block))
	r.files[fmt.Sprint("log", i%5)] = noise(uint64(i), i%4*block)
	delete(r.files, fmt.Sprint("log", (i+2)%5))
}

// TestVerifyAtEachStep verifies and checks an intact copy at each step of its updates.
func TestVerifyAtEachStep(t *testing.T) {
	testkit.Long(t)
	r := memoryRig(t)
	r.churn(0)
	r.update()
	r.alive = func() error {
		r.wantVerify()
		r.wantCheck()
		return nil
	}
	for i := range 4 {
		r.churn(i + 1)
		r.update()
	}
}

// TestVerifyIsSlow updates a copy whenever Verify waits. It finds the damage, and no other.
func TestVerifyIsSlow(t *testing.T) {
	r := newRig(t)
	r.churn(0)
	r.files["photo"] = noise(1, 300*block)
	r.update()
	corrupt(t, r.path("photo"), 299*block)
	i, last := 0, int64(0)
	got, err := snapshot.Verify(t.Context(), r.root, func(read, size int64) error {
		i++
		if read < last || read > size {
			t.Errorf("the progress is %d of %d, after %d", read, size, last)
		}
		last = read
		r.churn(i)
		if err := r.try(); !errors.Is(err, snapshot.ErrDamaged) {
			return err
		}
		return r.open()
	})
	if err != nil || !slices.Equal(got, []string{"photo"}) {
		t.Errorf("got %q, %v; want the photo", got, err)
	}
}

func TestVerifyMeanwhile(t *testing.T) {
	r := memoryRig(t)
	r.churn(0)
	r.update()
	done := make(chan struct{})
	var looking sync.WaitGroup
	defer looking.Wait()
	defer close(done)
	looking.Go(func() {
		for {
			verified, err := snapshot.Verify(t.Context(), r.root, nil)
			checked, failure := snapshot.Check(r.root)
			if err != nil || failure != nil || len(verified)+len(checked) > 0 {
				t.Errorf("a sound copy: Verify says %q, %v, and Check %q, %v", verified, err, checked, failure)
			}
			select {
			case <-done:
				return
			default:
			}
		}
	})
	for i := range 30 {
		r.churn(i + 1)
		r.update()
	}
}

func TestVerifyTaken(t *testing.T) {
	r := newRig(t)
	r.files = volume{"a": noise(1, 10), "b": noise(2, 10)}
	r.update()
	take := sync.OnceValue(func() error { return errors.Join(r.store.BuildTree(), r.store.Detach()) })
	if got, err := snapshot.Verify(t.Context(), r.root, func(_, _ int64) error { return take() }); !errors.Is(err, snapshot.ErrIncomplete) {
		t.Errorf("got %q, %v; want ErrNoView", got, err)
	}
	r.wantCheck()
}
