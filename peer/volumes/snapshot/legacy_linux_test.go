package snapshot_test

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// released unpacks what commit 585abb0 has stored, see testdata/585abb0, and returns the directory.
func released(t testing.TB) string {
	f, err := os.Open("testdata/585abb0/copies.tar.gz")
	testkit.Must(t, err)
	defer f.Close()
	packed, err := gzip.NewReader(f)
	testkit.Must(t, err)
	root, in := openRoot(t, t.TempDir()), tar.NewReader(packed)
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return root.Name()
		}
		testkit.Must(t, err)
		if h.Typeflag == tar.TypeDir {
			testkit.Must(t, root.Mkdir(h.Name, 0o700))
			continue
		}
		b, err := io.ReadAll(in)
		testkit.Must(t, errors.Join(err, root.WriteFile(h.Name, b, 0o600), root.Chtimes(h.Name, h.ModTime, h.ModTime)))
	}
}

func parseTime(t testing.TB, s string) time.Time {
	n, err := strconv.ParseInt(s, 10, 64)
	testkit.Must(t, err)
	return time.Unix(n, 0).UTC()
}

// releasedRig returns a rig for a copy that 585abb0 has written, not yet opened, and the snapshots that the release listed.
func releasedRig(t testing.TB, dir string) (r *rig, listed []time.Time) {
	r = &rig{
		TB: t, dir: dir, root: openRoot(t, dir), ids: map[string]uint64{"1": 1, "2": 2, "3": 3, "4": 4}, contents: map[time.Time]volume{},
	}
	t.Cleanup(func() { _ = r.store.Close() })
	all, err := filepath.Glob(filepath.Join(dir, "..", "want", "*"))
	testkit.Must(t, err)
	for _, want := range all {
		r.at = parseTime(t, filepath.Base(want))
		r.contents[r.at] = readVolume(t, want)
	}
	r.files = maps.Clone(r.contents[r.at])
	b, err := os.ReadFile(dir + ".past")
	testkit.Must(t, err)
	for s := range strings.FieldsSeq(string(b)) {
		listed = append(listed, parseTime(t, s))
	}
	return r, listed
}

// TestReleased opens each copy that 585abb0 has left in a crash, and crashes again at each step of the recovery. All snapshots that
// the release listed can be restored, also after the copy has got checksums and a new snapshot.
func TestReleased(t *testing.T) {
	all, err := filepath.Glob(filepath.Join(released(t), "copy-*[^t]"))
	if err != nil || len(all) < 20 {
		t.Fatalf("there are %d copies: %v", len(all), err)
	}
	for _, dir := range all {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			t.Parallel()
			r, listed := releasedRig(t, dir)
			r.wantCheck()
			current, err := snapshot.Time([]*os.Root{r.root})
			testkit.Must(t, err)
			for steps, err := 0, errKilled; err != nil; steps++ {
				r.alive = dieAfter(steps)
				if err = r.connect(); err != nil && !errors.Is(err, errKilled) {
					t.Fatal(err)
				}
			}
			r.alive = nil
			if !current.IsZero() {
				listed = append(listed, current)
				r.wantVerify()
			}
			r.files["2"] = patch(r.files["2"], 5, []byte("new"))
			r.wantBack(append(listed, r.update())...)
			r.wantVerify()
			if len(r.told) > 0 {
				t.Errorf("the store has told %q", r.told)
			}
		})
	}
}

// TestReleasedUntouched restores from copies that no primary has connected to since the upgrade.
func TestReleasedUntouched(t *testing.T) {
	dir := released(t)
	for _, name := range []string{"copy-both", "copy-5-0"} {
		r, listed := releasedRig(t, filepath.Join(dir, name))
		r.wantBack(listed...)
		r.wantBack(r.snapshots()...)
		if got := len(r.snapshots()); got != 5 {
			t.Errorf("%s lists %d moments, want 5", name, got)
		}
		testkit.Must(t, r.open())
	}
}

// TestReleasedDuplicate restores from the duplicate of such a copy, after a task has overwritten the files of the original.
func TestReleasedDuplicate(t *testing.T) {
	dir := released(t)
	for _, name := range []string{"copy-both", "copy-5-0"} {
		testkit.Must(t, snapshot.Duplicate(t.Context(), openRoot(t, dir), name, name+"-duplicate"))
		testkit.Must(t, os.Link(filepath.Join(dir, name+".past"), filepath.Join(dir, name+"-duplicate.past")))
		promoted, err := filepath.Glob(filepath.Join(dir, name, "files", "*"))
		testkit.Must(t, err)
		for _, file := range promoted {
			testkit.Must(t, os.WriteFile(file, []byte("overwritten"), 0o600))
		}

		r, listed := releasedRig(t, filepath.Join(dir, name+"-duplicate"))
		r.wantBack(listed...)
		r.wantBack(r.snapshots()...)
		testkit.Must(t, r.open())
	}
}

// TestReleasedAges wants the snapshots of a release to stay for a week from the upgrade on.
func TestReleasedAges(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		r, listed := releasedRig(t, filepath.Join(released(t), "copy-5-0"))
		testkit.Must(t, r.connect())
		r.update()
		r.idle(7 * day)
		r.wantBack(listed...)
		r.idle(2 * day)
		if got := r.snapshots(); len(got) != 1 || len(r.told) > 0 {
			t.Errorf("after nine days the copy lists %v, and has told %q", got, r.told)
		}
	})
}

// TestReleasedIsMerged prunes the snapshots of a release together with new ones.
func TestReleasedIsMerged(t *testing.T) {
	r, _ := releasedRig(t, filepath.Join(released(t), "copy-both"))
	listed := r.snapshots()
	r.files = maps.Clone(r.contents[listed[len(listed)-1]])
	testkit.Must(t, r.connect())
	for range 7 {
		r.update()
	}
	_, size := r.history()
	r.store.SetFree(func() int64 { return size - 400 })
	r.update()
	if got := r.snapshots(); len(got) > 10 || got[0] != listed[0] {
		t.Errorf("the copy lists %v, want fewer moments, from %v on", got, listed[0])
	}
	r.wantBack(r.snapshots()...)
}

// TestReleasedDied restores from a copy whose node crashed in the middle of a delta, and that nobody has opened since.
func TestReleasedDied(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		committed, err := filepath.Glob(filepath.Join(released(t), "copy-5-*", "sure"))
		if err != nil || len(committed) < 3 {
			t.Fatalf("%d copies have a difference that is sure: %v", len(committed), err)
		}
		for _, name := range []string{committed[0], committed[len(committed)/2], committed[len(committed)-1]} {
			r, listed := releasedRig(t, filepath.Dir(name))
			r.wantBack(listed...)
			testkit.Must(t, r.open())
		}
	})
}

func TestReleasedShortFile(t *testing.T) {
	r, _ := releasedRig(t, filepath.Join(released(t), "copy-5-0"))
	testkit.Must(t, os.Truncate(r.path("2"), block))
	r.wantCheck("2")
	testkit.Must(t, r.connect())
	r.wantCheck("2")
	r.wantBack(r.update())
	r.wantBack(r.snapshots()...)
	r.wantVerify()
}
