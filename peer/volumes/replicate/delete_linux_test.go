package replicate_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/erase"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirtest"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/runtime"
)

func TestDeleteOfFilesThatCannotBeSeen(t *testing.T) {
	busy, rootless := errors.New("the engine does not answer"), runtime.HiddenError("its engine is rootless")
	for _, tt := range []struct {
		name         string
		blind, fails error
		why          erase.Reason
		left, event  string
	}{
		{"named, for a moment", busy, busy, erase.UserRequested, "real", ""},
		{"not named, for a moment", busy, busy, erase.Unfinished, "real", ""},
		{"named, for good", rootless, nil, erase.UserRequested, "none", ""},
		{"not named, for good", rootless, nil, erase.Unfinished, "real", "docker volume rm db"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := newNodes(t, 1)[0]
			n.write(t, "db", "rows", "real")
			n.SetUnreadable(tt.blind)
			if err := n.Delete(t.Context(), "db", 1, tt.why); !errors.Is(err, tt.fails) {
				t.Errorf("got %v, want %v", err, tt.fails)
			}
			if got := n.read(t, "db", "rows"); got != tt.left {
				t.Errorf("the volume has %q, want %q", got, tt.left)
			}
			if got := n.eventTexts(); !strings.Contains(got, tt.event) || tt.event == "" && got != "" {
				t.Errorf("the events are %q, want %q", got, tt.event)
			}
		})
	}
}

// The engine would delete the copy with the directory above the one that is missing.
func TestCopyBesideAMissingDirectoryIsSetAside(t *testing.T) {
	primary, b := newPair(t)
	primary.write(t, "db", "rows", "copied")
	primary.settle(t, b)
	testkit.Must(t, os.Remove(b.At("db")))
	testkit.Must(t, b.Delete(t.Context(), "db", 7, erase.Unfinished))
	if got := b.read(t, "db.aside1", "rows"); got != "copied" {
		t.Errorf("set aside was %q, want the copy", got)
	}
}

// hooked is a context that calls a function whenever it is asked whether it has ended.
type hooked struct {
	context.Context
	asked func()
}

func (h hooked) Err() error {
	h.asked()
	return h.Context.Err()
}

// demoteHalf demotes the volume db, but cannot record that this is done, as if the node had crashed.
func (n *node) demoteHalf(t *testing.T) {
	t.Helper()
	note := filepath.Join(n.At("db"), "..", string(paths.CopyStateFile))
	ctx := hooked{t.Context(), func() {
		if _, err := os.Stat(note); err == nil {
			testkit.Must(t, os.MkdirAll(note+".new", 0o700))
		}
	}}
	if _, err := n.Demote(ctx, replicate.Demotion{Volumes: []string{"db"}, TasksLeftAt: time.Now()}); err == nil ||
		n.read(t, "db", "rows") != "none" {
		t.Fatalf("the demotion ends with %v, and the volume has %q; want an error after it was emptied", err, n.read(t, "db", "rows"))
	}
	testkit.Must(t, os.Remove(note+".new"))
}

func TestWriteAfterABrokenDemotionLosesNoCopy(t *testing.T) {
	primary, b := newPair(t)
	primary.update(t, b)
	primary.write(t, "db", "rows", "only here")
	primary.demoteHalf(t)
	primary.write(t, "db", "stray", "by hand")
	primary.demote(t, replicate.Demotion{TasksLeftAt: time.Now()})
	if got := primary.read(t, "db.aside1", "rows") + ", " + primary.read(t, "db.aside2", "stray"); got != "only here, by hand" {
		t.Errorf("set aside were %q, want the copy and the later file", got)
	}
}

// A program of the machine, such as an editor, makes a file in the tree just as that is taken out of the volume.
func TestFileThatTheCopyLacksOutlivesADemotion(t *testing.T) {
	primary, b := newPair(t)
	primary.write(t, "db", "rows", "1")
	primary.update(t, b)
	primary.demoteHalf(t)
	spare := filepath.Join(primary.At("db"), "..", paths.SpareDir)
	testkit.Must(t, errors.Join(os.Mkdir(spare, 0o755), os.WriteFile(filepath.Join(spare, "notes"), []byte("late"), 0o600)))
	primary.demote(t, replicate.Demotion{TasksLeftAt: time.Now()})
	if got := primary.read(t, "db.aside1", "notes"); got != "late" {
		t.Errorf("set aside was %q, want the late file", got)
	}
}

// A service mounts the directory of its project. Its owner goes on editing there after the task has moved.
func TestDirectoryOfAProjectLosesNothing(t *testing.T) {
	primary, b := newPair(t)
	primary.Flat = true
	for _, name := range volumes {
		testkit.Must(t, os.MkdirAll(filepath.Join(primary.At(name), ".git"), 0o755))
	}
	primary.write(t, "db", "compose.yaml", "first")
	primary.write(t, "db", ".git/HEAD", "main")
	last := updateFor(b)
	last.TasksStopped = true
	_, err := primary.Update(t.Context(), last)
	testkit.Must(t, err)
	at, err := b.PromoteWith(t.Context(), volumes, replicate.PromoteOptions{Planned: true})
	testkit.Must(t, err)
	primary.write(t, "db", "compose.yaml", "edited")
	primary.write(t, "db", ".env", "new")
	primary.demote(t, replicate.Demotion{TasksLeftAt: at, FinalSnapshotTime: at})
	b.update(t, primary)
	primary.write(t, "db", "compose.yaml", "anew")
	testkit.Must(t, primary.Delete(t.Context(), "db", 1, erase.Unfinished))
	has := func(n *node, volume string) string {
		return n.read(t, volume, "compose.yaml") + " " + n.read(t, volume, ".env") + " " + n.read(t, volume, ".git/HEAD")
	}
	got := []string{has(b, "db"), has(primary, "db.aside1"), has(primary, "db.aside2"), has(primary, "db")}
	if got, want := strings.Join(got, ", "), "first none main, edited new main, first none main, anew none none"; got != want {
		t.Errorf("the new home, what was set aside and the old directory have %q, want %q", got, want)
	}
}

// A file in a btrfs subvolume cannot have a hard link outside of it, so the file is duplicated.
func TestVolumeWithASubvolumeBecomesACopy(t *testing.T) {
	disk := dirtest.Disk(t, "mkfs.btrfs", "-q")
	primary, b := newPair(t)
	testkit.Must(t, os.Mkdir(filepath.Join(disk, "_data"), 0o755))
	dirtest.Bind(t, disk, filepath.Dir(primary.At("db")))
	create := exec.CommandContext(t.Context(), "btrfs", "subvolume", "create", filepath.Join(primary.At("db"), "sub"))
	if out, err := create.CombinedOutput(); err != nil {
		t.Skipf("btrfs: %v: %s", err, out)
	}
	primary.write(t, "db", "sub/rows", "1")
	at := primary.update(t, b).SnapshotTime
	primary.demote(t, replicate.Demotion{TasksLeftAt: at, FinalSnapshotTime: at})
	primary.promote(t)
	if got := primary.read(t, "db", "sub/rows"); got != "1" {
		t.Errorf("the copy has %q, want 1", got)
	}
}

// Without its index a copy cannot become a tree, but its files may be all that is left.
func TestCopyThatHasLostItsNamesIsSetAside(t *testing.T) {
	for name, spoil := range map[string]func(string) error{
		"damaged":  func(names string) error { return os.WriteFile(names, []byte("bad"), 0o600) },
		"given up": func(names string) error { return os.Rename(names, filepath.Join(filepath.Dir(names), "names.damaged")) },
		"missing":  os.Remove,
	} {
		t.Run(name, func(t *testing.T) {
			primary, b := newPair(t)
			for _, content := range []string{"first", "copied"} {
				primary.write(t, "db", "rows", content)
				primary.settle(t, b)
			}
			primary.Close()
			testkit.Must(t, spoil(filepath.Join(b.At("db"), "..", paths.CopyDir, "names")))
			testkit.Must(t, b.Delete(t.Context(), "db", 7, erase.Unfinished))
			files, _ := filepath.Glob(filepath.Join(b.At("db.aside1"), "files/*"))
			if len(files) != 1 || testkit.Read(t, files[0]) != "copied" {
				t.Errorf("set aside were %q, want the file of the copy", files)
			}
		})
	}
}
