package trash

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

func TestIsLow(t *testing.T) {
	const gib = 1 << 30
	for room, want := range map[disk.Room]bool{
		{Free: 9 * gib, Size: 50 * gib}:                               true,
		{Free: 10 * gib, Size: 50 * gib}:                              false,
		{Free: 19 * gib, Size: 1000 * gib}:                            true,
		{Free: 20 * gib, Size: 1000 * gib}:                            false,
		{Free: 40 * gib, Size: 50 * gib, FreeInodes: 9, Inodes: 1000}: true,
		{}: false,
	} {
		if got := isLow(room); got != want {
			t.Errorf("%+v: got %t, want %t", room, got, want)
		}
	}
}

func TestRemaining(t *testing.T) {
	for kind, want := range map[string]time.Duration{
		api.DeletedKindVolume:    23 * time.Hour,
		api.DeletedKindOutdated:  23 * time.Hour,
		api.DeletedKindCopy:      23 * time.Hour,
		api.DeletedKindSnapshots: 7*day + 23*time.Hour,
	} {
		if got := (Entry{Kind: kind, Age: time.Hour}).Remaining(); got != want {
			t.Errorf("an entry of kind %s after an hour: got %v, want %v", kind, got, want)
		}
	}
}

// A node has a disk that is low while it has more than limit entries.
type node struct {
	t      *testing.T
	dir    string
	limit  int
	engine string // the directory with the engine's volumes
	events []string
}

func withNode(t *testing.T, test func(*node)) {
	testkit.InVirtualTime(t, func(t *testing.T) { test(&node{t: t, dir: t.TempDir(), engine: t.TempDir(), limit: 9}) })
}

func (n *node) onDisk() (volumes []string) {
	dirs, _ := os.ReadDir(filepath.Join(n.engine, runtime.EngineVolume, "orch-deleted"))
	for _, dir := range dirs {
		volume, _, _ := strings.Cut(dir.Name(), "@")
		volumes = append(volumes, volume)
	}
	return volumes
}

func (n *node) open() *Bin {
	return Open(Config{
		Dir: filepath.Join(n.dir, "deleted"), Node: "n1", Log: logrus.New(),
		Room: func(string) (disk.Room, error) {
			return disk.Room{Size: 100, Free: int64(20 + n.limit - len(n.onDisk()))}, nil
		},
		Notify: func(volume string, _ api.EventType, _ string) { n.events = append(n.events, volume) },
		VolumeFiles: func(_ context.Context, name string) (runtime.VolumeFiles, error) {
			return runtime.VolumeFiles{Dir: filepath.Join(n.engine, name, Data)}, nil
		},
	})
}

func (n *node) add(volume string) (dir string) {
	entry := Entry{Name: Name(volume, "engine", time.Now()), Volume: volume}
	testkit.Must(n.t, n.open().Add(entry, runtime.VolumeFiles{Dir: filepath.Join(n.engine, volume, Data)}, func(entry *Entry) error {
		dir = entry.Dir
		return os.Mkdir(entry.Path(Data), 0o700)
	}))
	return dir
}

// wantAfter runs an agent for a time, and checks which volumes are left.
func (n *node) wantAfter(uptime time.Duration, want string) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), uptime)
	defer cancel()
	n.open().Run(ctx)
	if got := strings.Join(n.onDisk(), " "); got != want {
		n.t.Fatalf("got %q on the disk, want %q", got, want)
	}
}

func TestOnlyUptimeExpiresAnEntry(t *testing.T) {
	withNode(t, func(n *node) {
		n.add("db")
		n.wantAfter(90*time.Minute, "db")
		time.Sleep(365 * day) // to the next agent, this is a clock that has jumped
		n.wantAfter(day-91*time.Minute, "db")
		n.wantAfter(2*time.Minute, "")
		if len(n.events) > 0 || !n.open().isEmpty() {
			n.t.Errorf("got the events %q and the records %v, want none", n.events, n.open().all())
		}
	})
}

func TestLowDiskPurgesTheOldestFirst(t *testing.T) {
	withNode(t, func(n *node) {
		testkit.Write(n.t, filepath.Join(n.add("older"), Data, "rows"), "data")
		n.wantAfter(time.Minute, "older")
		testkit.Write(n.t, filepath.Join(n.add("newer"), Data, "rows"), "data")
		n.limit = 1
		n.wantAfter(time.Minute, "newer")
		if got := strings.Join(n.events, " "); got != "older" {
			n.t.Errorf("got events for %q, want one for older", got)
		}
	})
}

func TestReserveHasOnlyEntriesOnItsDisk(t *testing.T) {
	const otherDisk = "/dev" // a reserve only reads the device number of its directory
	withNode(t, func(n *node) {
		if onSameDisk(n.dir, otherDisk) {
			n.t.Skipf("%s is not a file system of its own", otherDisk)
		}
		testkit.Write(n.t, filepath.Join(n.add("db"), Data, "rows"), "data")
		bin := n.open()

		for _, tt := range []struct {
			dir      string
			includes bool
			wantLeft string
		}{{otherDisk, false, "db"}, {n.dir, true, ""}} {
			reserve := bin.ReserveAt(tt.dir)
			if got := reserve.Bytes(); (got > 0) != tt.includes {
				n.t.Errorf("the reserve at %s: got %d bytes, want that it counts the entry: %t", tt.dir, got, tt.includes)
			}

			released := reserve.Release()
			if left := strings.Join(n.onDisk(), " "); released != tt.includes || left != tt.wantLeft {
				n.t.Errorf("a release at %s: got %t with %q left, want %t with %q", tt.dir, released, left, tt.includes, tt.wantLeft)
			}
		}
	})
}

func TestInterruptedPurgeIsFinished(t *testing.T) {
	withNode(t, func(n *node) {
		dir := n.add("db")
		testkit.Must(n.t, os.Rename(dir, dir+erasingSuffix))
		if got := n.open().List(); len(got) > 0 {
			n.t.Errorf("got %v, want nothing to restore", got)
		}
		n.wantAfter(time.Minute, "")
	})
}

func TestRecordWaitsForItsDisk(t *testing.T) {
	withNode(t, func(n *node) {
		dir, away := n.add("db"), filepath.Join(n.dir, "unmounted")
		testkit.Must(n.t, os.Rename(dir, away))
		n.wantAfter(day+time.Hour, "")
		testkit.Must(n.t, os.Rename(away, dir))
		n.wantAfter(time.Minute, "")
	})
}

func TestEntryFollowsTheEngineDirectory(t *testing.T) {
	withNode(t, func(n *node) {
		n.add("db")
		moved := filepath.Join(n.dir, "moved")
		testkit.Must(n.t, os.Rename(n.engine, moved))
		n.engine = moved

		n.wantAfter(time.Minute, "db")
		if got := n.open().List(); len(got) != 1 || !strings.HasPrefix(got[0].Dir, moved) {
			n.t.Errorf("got %+v, want one entry in %s", got, moved)
		}
		n.wantAfter(day, "")
	})
}

// Version 0.8.0 has stored this record. Its keys must stay, since the previous release reads them after a downgrade.
func TestRecordOfAnOlderRelease(t *testing.T) {
	withNode(t, func(n *node) {
		const name = "db@3f9a2c1b"
		dir := dirInEngine(n.engine, name+"-n1")
		stored := fmt.Sprintf(`{"name":%q,"volume":"db","project":"shop","kind":"volume","dir":%q,`+
			`"deleted_at":"2026-01-01T12:00:00Z","age":3600000000000,"size":4096}`, name, dir)
		path := filepath.Join(n.dir, "deleted", name)
		testkit.Must(n.t, errors.Join(os.MkdirAll(filepath.Join(dir, Data), 0o700), os.Mkdir(filepath.Dir(path), 0o700)))
		testkit.Write(n.t, path, stored)

		bin := n.open()
		if got := bin.List(); len(got) != 1 {
			n.t.Errorf("got %+v, want one entry", got)
		}
		bin.saveAges()
		if got, err := os.ReadFile(path); string(got) != stored {
			n.t.Errorf("got the record %s, %v, want %s", got, err, stored)
		}

		n.wantAfter(22*time.Hour, "db")
		n.wantAfter(time.Hour+time.Minute, "")
	})
}
