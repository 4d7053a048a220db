package snapshot_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

const photos = 20

func photo(i int) string { return fmt.Sprint("photo", i) }

func (r *rig) addPhotos(size int) {
	for i := range photos {
		r.files[photo(i)] = noise(uint64(i), size)
	}
}

// log makes a small change, as programs do all day.
func (r *rig) log() time.Time {
	r.Helper()
	r.files["log"] = noise(uint64(r.at.Unix()), 100)
	return r.update()
}

// history returns the files of the history, and the bytes that they take.
func (r *rig) history() (all []string, size int64) {
	_ = filepath.Walk(filepath.Join(r.dir, "history"), func(path string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			all, size = append(all, path), size+info.Size()
		}
		return nil
	})
	return all, size
}

// TestLargeLoss loses all photos in each way, at once and over half an hour, while a log is written. The snapshot just before can
// be restored for a week, and then gives back its room.
func TestLargeLoss(t *testing.T) {
	for how, lose := range map[string]func(v volume, name string){
		"deleted":     func(v volume, name string) { delete(v, name) },
		"emptied":     func(v volume, name string) { v[name] = nil },
		"cut":         func(v volume, name string) { v[name] = v[name][:100] },
		"overwritten": func(v volume, name string) { v[name] = noise(99, len(v[name])) },
	} {
		for _, updates := range []int{1, photos} {
			t.Run(fmt.Sprint(how, " in ", updates), func(t *testing.T) {
				t.Parallel()
				testkit.InVirtualTime(t, func(t *testing.T) {
					r := memoryRig(t)
					r.addPhotos(6 * block)
					var before time.Time
					for range 4 {
						time.Sleep(4 * time.Minute)
						before = r.log()
					}
					for i := range photos {
						lose(r.files, photo(i))
						if updates > 1 || i == photos-1 {
							time.Sleep(90 * time.Second)
							r.log()
						}
					}
					for range 7 {
						r.idle(day)
						r.log()
					}
					r.wantBack(before)
					if got := r.snapshots(); len(got) > 15 {
						t.Errorf("after a week the copy has %d moments", len(got))
					}
					r.idle(day + 7*time.Hour)
					if _, size := r.history(); size > 4*block || len(r.told) > 0 {
						t.Errorf("after eight days the history has %d bytes, and has told %q", size, r.told)
					}
				})
			})
		}
	}
}

// TestDeletedIsRenamed deletes all files of a volume, on a disk that has no room to copy them into the history.
func TestDeletedIsRenamed(t *testing.T) {
	r := newRig(t)
	r.addPhotos(6 * block)
	before := r.update()
	inode := stat(t, r.path(photo(0))).Ino
	r.store.SetFree(func() int64 { return 2 * block })
	clear(r.files)
	r.update()
	if all, _ := r.history(); !slices.ContainsFunc(all, func(path string) bool { return stat(t, path).Ino == inode }) {
		t.Errorf("the history does not have the inode of a photo")
	}
	r.wantBack(before)
}

// TestHomeClock has the primary's timestamps jump by years. That prunes nothing.
func TestHomeClock(t *testing.T) {
	r := newRig(t)
	var all []time.Time
	for range 6 {
		all = append(all, r.log(), r.log())
		r.at = r.at.Add(400 * day)
		testkit.Must(t, r.store.MarkUnchanged(r.at))
	}
	r.wantBack(all...)
	if err := r.store.PrepareChange(all[len(all)-1], nil); err == nil {
		t.Error("the copy takes a moment that is not later than its own")
	}
}

// TestDowntime has a month pass between two processes. No clock can vouch for that, so it does not age the snapshots.
func TestDowntime(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		r := newRig(t)
		first := r.log()
		r.log()
		r.idle(5 * day)
		snapshot.NewProcess(t)
		time.Sleep(30 * day)
		testkit.Must(t, r.connect())
		r.log()
		r.idle(2 * day)
		r.wantBack(first)
		r.idle(2 * day)
		if slices.Contains(r.snapshots(), first) {
			t.Error("the days before the restart do not count")
		}
	})
}

// TestRoomIsShort lets the disk fill up bit by bit. The snapshot before a large loss goes last.
func TestRoomIsShort(t *testing.T) {
	testkit.Long(t)
	testkit.InVirtualTime(t, func(t *testing.T) {
		r := newRig(t)
		r.addPhotos(6 * block)
		logs := func() {
			for range 12 {
				r.log()
			}
		}
		logs()
		before := r.at
		for i := range photos {
			r.files[photo(i)] = noise(99, 6*block)
		}
		logs()
		for times := r.snapshots(); len(times) > 1; times = r.snapshots() {
			r.wantBack(before)
			_, size := r.history()
			r.store.SetFree(func() int64 { return size - 1 })
			r.told = nil
			r.idle(time.Minute)
			if len(r.snapshots()) >= len(times) || len(r.told) != 1 {
				t.Fatalf("of %d moments %d are left, and the store has told %q", len(times), len(r.snapshots()), r.told)
			}
			if len(times) > 2 {
				r.wantBack(r.snapshots()[0], before)
			}
		}
	})
}

// smallDisk returns a directory on a file system of that size.
func smallDisk(t *testing.T, size int) string {
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprint("size=", size)); err != nil {
		t.Skipf("a small disk cannot be mounted: %v", err)
	}
	t.Cleanup(func() { testkit.Must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	testkit.Must(t, os.Mkdir(filepath.Join(dir, "copy"), 0o700))
	return filepath.Join(dir, "copy")
}

// fill fills a disk but for some bytes, until the returned function is called.
func fill(t *testing.T, dir string, but int64) (free func()) {
	name := filepath.Join(dir, "..", "filler")
	if err := os.WriteFile(name, make([]byte, 8<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	testkit.Must(t, os.Truncate(name, stat(t, name).Size-but))
	return func() { testkit.Must(t, os.Remove(name)) }
}

// TestFullDisk has another program fill the disk before a delta arrives, and before it is applied.
func TestFullDisk(t *testing.T) {
	for _, prepared := range []bool{false, true} {
		r := rigIn(t, smallDisk(t, 6<<20))
		r.addPhotos(6 * block)
		r.update()
		for i := range 6 {
			delete(r.files, photo(i))
			r.update()
		}
		r.files["new"] = noise(1, 5*block)
		if prepared {
			testkit.Must(t, r.prepare())
		}
		free := fill(t, r.dir, 0)
		if prepared {
			testkit.Must(t, r.commit())
		} else {
			r.update()
		}
		free()
		if got := r.snapshots(); len(got) < 3 || len(got) > 7 || len(r.told) == 0 || !strings.Contains(r.told[0], "full") {
			t.Errorf("the copy has %d of 8 moments, and has told %q", len(got), r.told)
		}
		r.wantBack(r.snapshots()...)
	}
}

// TestNoRoomForHistory overwrites more than the history can hold. The copy is updated all the same.
func TestNoRoomForHistory(t *testing.T) {
	r := rigIn(t, smallDisk(t, 5<<20))
	r.files["db"] = noise(1, 2<<20)
	r.log()
	r.log()
	r.files["db"] = noise(2, 2<<20-block)
	free := fill(t, r.dir, 2<<20+1<<19)
	if err := r.try(); !errors.Is(err, syscall.ENOSPC) || len(r.snapshots()) != 2 {
		t.Errorf("a difference that may not fit: got %v and %d moments, want a full disk and 2", err, len(r.snapshots()))
	}
	free()
	r.free = func() int64 { return 2 << 20 } // as if the delta left so much
	testkit.Must(t, r.connect())
	at := r.update()
	if got := r.snapshots(); len(got) != 1 || len(r.told) == 0 {
		t.Errorf("the copy lists %v, and has told %q", got, r.told)
	}
	r.wantBack(at)
}

// TestErrorKeepsHistory has each step of an update fail once, for another reason than a full disk.
func TestErrorKeepsHistory(t *testing.T) {
	r := newRig(t)
	r.addPhotos(block)
	all := []time.Time{r.log(), r.log()}
	delete(r.files, photo(0))
	for failing, err := 0, error(syscall.EIO); err != nil; failing++ {
		step := 0
		r.alive = func() error {
			step++
			if step == failing+1 {
				return syscall.EIO
			}
			return nil
		}
		r.files["log"] = noise(uint64(failing), 10)
		if err = r.try(); err == nil && step > failing {
			t.Fatalf("the error of step %d is lost", failing)
		}
		r.alive = nil
		testkit.Must(t, r.connect())
	}
	r.wantBack(all...)
}

// TestDamagedHistory damages each file of a history in each way. No snapshot is restored wrong, those that stay listed can be restored,
// and updates go on until the damaged records expire.
func TestDamagedHistory(t *testing.T) {
	for how, do := range map[string]func(t *testing.T, path string){
		"flipped": func(t *testing.T, path string) { corrupt(t, path, 9) },
		"cut":     func(t *testing.T, path string) { testkit.Must(t, os.Truncate(path, 20)) },
		"removed": func(t *testing.T, path string) { testkit.Must(t, os.Remove(path)) },
	} {
		for i := range 5 {
			t.Run(fmt.Sprint(how, i), func(t *testing.T) {
				t.Parallel()
				testkit.InVirtualTime(t, func(t *testing.T) { damageHistory(t, i, do) })
			})
		}
	}
}

func damageHistory(t *testing.T, file int, do func(*testing.T, string)) {
	r := memoryRig(t)
	r.addPhotos(block)
	r.log()
	for i := range 4 {
		if i == 2 {
			delete(r.files, photo(0))
		}
		r.log()
	}
	files, _ := r.history()
	do(t, files[file])
	switch file % 3 { // who finds it
	case 0:
		r.wantVerify()
	case 1:
		r.idle(3 * time.Hour)
	}
	for _, at := range r.snapshots() {
		if got, err := r.restore(at); !errors.Is(err, snapshot.ErrDamaged) && (err != nil || !got.equal(r.contents[at])) {
			t.Fatalf("the moment %v comes back wrong: %v", at, err)
		}
	}
	r.wantBack(r.snapshots()...)
	before := r.log()
	r.log()
	r.wantBack(before)
	r.idle(9 * day)
	if left, _ := r.history(); len(left) > 0 {
		t.Errorf("after nine days the history has %q", left)
	}
}

func TestDamagedLedger(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		r := newRig(t)
		r.addPhotos(6 * block)
		r.log()
		r.idle(20 * day)
		r.log()
		before := r.log()
		clear(r.files)
		r.log()
		corrupt(t, filepath.Join(r.dir, "ledger"), 12)
		r.idle(7 * day)
		r.wantBack(before)
	})
}

func TestShortDifference(t *testing.T) {
	r := newRig(t)
	r.log()
	r.files["new"] = noise(1, block)
	testkit.Must(t, errors.Join(r.prepare(), os.Truncate(filepath.Join(r.dir, "difference"), 0), r.connect()))
	_, err := snapshot.Check(r.root)
	wantDamaged(t, "Check", err)
	r.wantBack(r.update())
}
