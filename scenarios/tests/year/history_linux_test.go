package year

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// The tests in this file restore, by the volume's own name, snapshots from before a failover.

// writeHistory has the task write a few times, and returns each state with a time at which the copies had it.
func (c *cluster) writeHistory() (past []moment) {
	for range 2 {
		written := c.writeAndReplicate()
		past = append(past, moment{time.Now(), written})
	}
	return past
}

// wantHistory fails the test unless each of these states can be restored by its time.
func (c *cluster) wantHistory(past []moment) {
	c.t.Helper()
	for _, want := range past {
		const name = restored + "history"
		created, err := c.service().CreateVolume(c.t.Context(), api.VolumeCreation{Name: name, From: volume, At: &want.at})
		c.must(err)
		if got := c.filesOn(c.named(created[0].NodeName), name); !maps.Equal(got, want.files) {
			c.fail("got %v for %s, want %v", got, want.at.Format(stamp), want.files)
		}

		dir := c.named(created[0].NodeName).Volumes.DirOf(name)
		_, err = c.service().RemoveVolume(c.t.Context(), name, "")
		c.must(err)
		c.pass(5 * time.Second)
		c.must(os.RemoveAll(dir)) // the engine leaves a host directory
	}
}

// duplicates counts the copies that were saved for their snapshots.
func (c *cluster) duplicates() int {
	all, err := c.service().DeletedVolumes(c.t.Context())
	c.must(err)
	return len(where(all.Volumes, func(v api.DeletedVolume) bool { return v.Kind == api.DeletedKindSnapshots }))
}

// failOverAndWrite cuts the power of the primary, and has the task overwrite its files in place on the next one.
func (c *cluster) failOverAndWrite() (old *machine) {
	old = c.primary()
	old.crash()
	c.awaitTask()
	c.write()
	return old
}

func TestFailoverKeepsTheSnapshots(t *testing.T) {
	for name, tt := range map[string]struct {
		setup
		wantDuplicates int
	}{
		"one copy":    {setup{machines: 3, copies: 1}, 1},
		"a directory": {setup{machines: 3, copies: 1, onDisk: true}, 1},
		"two copies":  {setup{machines: 3, copies: 2}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, tt.setup, func(c *cluster) {
				past := c.writeHistory()
				old := c.failOverAndWrite()
				c.wantHistory(past)
				if got := c.duplicates(); got != tt.wantDuplicates {
					t.Errorf("got %d duplicates, want %d", got, tt.wantDuplicates)
				}
				if got := c.events(api.EventVolumeHistory); len(got) > 0 {
					t.Errorf("got %v, want no event about lost snapshots", got)
				}

				// The history continues on another node, and then on the old primary.
				past = append(past, c.writeHistory()...)
				c.bringBack(old)
				c.wantHistory(append(past, c.writeHistory()...))
			})
		})
	}
}

func TestFailbackKeepsBothHistories(t *testing.T) {
	for name, failBack := range map[string]func(c *cluster, to *machine){
		"move":     func(c *cluster, to *machine) { c.must(c.orch("move %s %s", task, to)); c.awaitTaskOn(to) },
		"failover": func(c *cluster, _ *machine) { c.bringBack(c.failOverAndWrite()) },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
				past := c.writeHistory()
				old := c.failOverAndWrite()
				c.bringBack(old)
				c.pass(2 * time.Minute)
				past = append(past, c.writeHistory()...)

				failBack(c, old)
				c.wantHistory(append(past, c.writeHistory()...))
			})
		})
	}
}

// In a cluster of two, the user fails over before the copy has been duplicated, and no other node can get a copy.
func TestManualFailoverKeepsTheSnapshots(t *testing.T) {
	inCluster(t, setup{machines: 2, copies: 1}, func(c *cluster) {
		past := c.writeHistory()
		holder := c.holders()[0]
		c.primary().crash()
		c.await("the move is accepted", 3*time.Minute, func() bool { return c.orch("move %s %s", task, holder) == nil })
		c.awaitTaskOn(holder)
		c.write()
		c.wantHistory(past)
	})
}

func TestDuplicateIsMadeAheadAndDroppedIfThePrimaryReturns(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		past := c.writeHistory()
		primary := c.primary()
		primary.crash()
		c.await("the copy is duplicated", 45*time.Second, func() bool { return c.duplicates() == 1 })

		c.bringBack(primary)
		c.awaitTaskOn(primary)
		c.await("the duplicate is gone", time.Minute, func() bool { return c.duplicates() == 0 })
		c.wantHistory(past)
	})
}

func TestSnapshotsSurviveACrashDuringTheFailover(t *testing.T) {
	for name, crash := range map[string]func(*cluster, *machine){
		"during the duplicate": func(c *cluster, holder *machine) {
			c.await("the copy is duplicated", time.Minute, func() bool { return c.duplicates() == 1 })
			holder.crash()

			// An unfinished duplicate has another name, and still shares files with the copy.
			duplicate := first(c.glob(holder.Volumes.OwnDir("orch-engine"), "orch-deleted", volume+"@*", "orch-copy"))
			c.must(os.Rename(duplicate, filepath.Join(filepath.Dir(duplicate), "orch-part")))
			for _, file := range c.glob(holder.Volumes.OwnDir(volume), "orch-copy", "files", "*") {
				c.must(os.Link(file, filepath.Join(filepath.Dir(duplicate), "orch-part", "shared"+filepath.Base(file))))
			}
		},
		"after the promotion": func(c *cluster, holder *machine) {
			c.pass(45 * time.Second)
			c.catch("the copy is promoted", time.Millisecond, func() bool { return len(c.filesOn(holder, volume)) > 0 })
			holder.crash()
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
				past := c.writeHistory()
				holder := c.holders()[0]
				c.primary().crash()
				crash(c, holder)

				c.bringBack(holder)
				c.awaitTaskOn(holder)
				c.write()
				c.wantHistory(past)
				if got := c.glob(holder.Volumes.OwnDir("orch-engine"), "orch-deleted", volume+"@*"); len(got) != 1 {
					t.Errorf("got the duplicates %v, want one", got)
				}
			})
		})
	}
}

func (c *cluster) glob(elements ...string) []string {
	matches, err := filepath.Glob(filepath.Join(elements...))
	c.must(err)
	return matches
}

func TestFailoverOnASmallDisk(t *testing.T) {
	for name, tt := range map[string]struct {
		free     int64
		wantKept bool
	}{
		"low":         {free: 15 << 20, wantKept: true},
		"nearly full": {free: 5 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
				holder := c.holders()[0]
				holder.Configure = func(cfg *peer.Config) {
					holder.configure(cfg)
					cfg.RoomAt = func(string) (disk.Room, error) { return disk.Room{Size: 100 << 20, Free: tt.free}, nil }
				}
				holder.kill()
				c.bringBack(holder)

				past := c.writeHistory()
				c.failOverAndWrite()
				if tt.wantKept {
					c.wantHistory(past)
					return
				}

				isAboutSpace := func(e api.Event) bool { return strings.Contains(e.Message, "too little space") }
				if got := c.events(api.EventVolumeHistory); !slices.ContainsFunc(got, isAboutSpace) {
					t.Errorf("got %v, want an event about the space", got)
				}
			})
		})
	}
}

func TestNewVolumeDoesNotInheritSavedSnapshots(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		holder := y.runCopied(y.named("m1"))
		y.do("crash m1")
		y.wantOn("a", holder)
		y.do("boot m1")
		y.do("orch rm a").want(0)
		y.do("orch volume rm va").want(0)
		y.do("wait 30s")

		y.runCopied(holder)
		if got := y.pastOn(holder); len(got) > 0 {
			t.Errorf("got the snapshots %v, want none of the deleted volume", got)
		}
	})
}
