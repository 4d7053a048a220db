package year

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// The tests in this file have something go wrong while a volume changes its primary, or its tasks get another volume.

// wantMessage waits until a message has these words.
func (c *cluster) wantMessage(words string) {
	c.t.Helper()
	c.await("a message says "+words, 2*failoverAfter, func() bool { return strings.Contains(strings.Join(c.messages(), "\n"), words) })
}

// setBackBehindCopies sets the primary back to a time before the last writes that its copies have, and returns the files of
// the copies.
func (c *cluster) setBackBehindCopies() files {
	c.t.Helper()
	primary := c.primary()
	primary.save()
	newer := c.writeAndReplicate()
	primary.setBack(true)
	c.bringBack(primary)
	c.wantMessage("has data that the primary on node " + primary.Name + " lacks")
	return newer
}

// runBehindCopy is setBackBehindCopies, but the task starts on the old data, because the machine with the copy is down then.
func (c *cluster) runBehindCopy() files {
	c.t.Helper()
	primary, holder := c.primary(), c.holders()[0]
	primary.save()
	newer := c.writeAndReplicate()
	holder.kill()
	primary.setBack(true)
	primary.boot()
	c.awaitTaskOn(primary)
	c.bringBack(holder)
	c.wantMessage("has data that the primary on node " + primary.Name + " lacks")
	return newer
}

func TestNewHomeIsFencedFromItsFirstWrite(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 2}, func(c *cluster) {
		to := c.holders()[0]
		c.must(c.orch("move db.0 %s", to))
		c.catch("the task starts on "+to.Name, 5*time.Millisecond, func() bool { return c.writer() == to })
		to.isolate()
		c.await("another machine has taken over", 4*time.Minute, func() bool { return c.runs() && c.writer() != to })
	})
}

func TestAdviceSaysThatAHomeWithoutALeaseMayStillWrite(t *testing.T) {
	inCluster(t, setup{machines: 2, copies: 1}, func(c *cluster) {
		primary := c.primary()
		primary.isolate()
		c.wantMessage("first make sure that node " + primary.Name + " is powered off")
	})
}

func TestEmptyStartWaitsForTheLeaseOfTheOldHome(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		old, to := c.primary(), c.spare()
		old.isolate()
		c.pass(2 * copyEvery)
		c.must(c.orch("rm db"))
		c.must(c.run(1))
		c.must(c.orch("move db.0 %s --without-data", to))
		c.awaitTaskOn(to) // the model fails the test if the old task still runs then
	})
}

func TestTaskLeavesAHomeWithoutItsDisk(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1, onDisk: true}, func(c *cluster) {
		want, primary, holder := c.writeAndReplicate(), c.primary(), c.holders()[0]
		primary.loseDisk()
		c.bringBack(primary)
		c.wantMessage("waiting for its data disk")
		c.must(c.orch("move db.0 %s --without-data", holder))
		c.awaitTaskOn(holder)
		c.wantFiles(want)
	})
}

func TestNewerCopyGoesOnBesideAVolumeThatItLacks(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		holder := c.holders()[0]
		want := c.setBackBehindCopies()
		c.must(c.runBeside("backup", ""))
		c.pass(3 * copyEvery)
		if got := c.listed(func(v api.VolumeCopy) bool { return v.Copy && v.Shows != nil }); !slices.Contains(got, holder) {
			c.fail("whole copies are listed on %v, want one on %s", got, holder)
		}
		c.must(c.orch("move db.0 %s", holder))
		c.awaitTaskOn(holder)
		c.wantFiles(want)
	})
}

func TestNobodyIsAdvisedToRemoveANewerCopy(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 2}, func(c *cluster) {
		c.must(c.orch("rm db"))
		c.must(c.run(1))
		c.awaitTask()
		c.wantMessage("extra copy beyond --copies 1")
		c.setBackBehindCopies()
		if got := c.advice(); slices.ContainsFunc(got, func(line string) bool { return strings.HasPrefix(line, "volume rm") }) {
			c.fail("the advice is %q, want none that removes a copy", got)
		}
	})
}

func TestCopiesGoOnWhenASecondVolumeComesAndGoes(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		for range 2 {
			c.must(c.runBeside("backup", ""))
			c.pass(copyEvery)
			c.writeAndReplicate()
			c.must(c.orch("rm backup"))
			c.pass(copyEvery)
			c.writeAndReplicate()
		}
	})
}

func TestPendingMoveIsNoConsentToADamagedCopy(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		primary, holder := c.primary(), c.holders()[0]
		c.runBehindCopy()
		c.spoil(holder, table, cutShort)
		c.must(c.orch("move db.0 %s", holder))
		c.wantMessage(holder.Name + " has a damaged copy")
		if got := c.writer(); got != primary {
			c.fail("the task runs on %v, want it on %s until the person knows of the damage", got, primary)
		}
		c.must(c.orch("move db.0 %s", holder))
		c.awaitTaskOn(holder)
	})
}

func TestOldVolumeInUseAgainGetsCopies(t *testing.T) {
	inCluster(t, setup{machines: 3}, func(c *cluster) {
		old, next := c.primary(), c.spare()
		c.must(c.orch("move db.0 %s", next))
		c.awaitTaskOn(next)
		c.must(c.orch("rm db"))
		c.await("the volume can be removed", time.Minute, func() bool { return c.orch("volume rm data --node %s", next) == nil })
		c.must(c.run(1))
		c.wantMessage("has only an outdated version")
		c.must(c.orch("move db.0 %s", old))
		c.awaitTaskOn(old)
		c.writeAndReplicate()
		c.writeAndReplicate()
	})
}

func TestOneWrongClockAfterAnotherDatesNoCopy(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		c.holders()[0].jump(2*time.Hour, 15*time.Second)
		c.primary().jump(2*time.Hour, 15*time.Second)
		c.writeAndReplicate() // waits for a moment that is not in the future
	})
}

func TestFewerCopiesWaitWhileTheHomeHasLostItsVolume(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		want, primary, holder := c.writeAndReplicate(), c.primary(), c.holders()[0]
		primary.crash()
		primary.prune()
		c.bringBack(primary)
		c.must(c.orch("update db --copies 0"))
		c.pass(3 * copyEvery)
		c.wantAdvice("move db.0 " + holder.Name)
		c.must(c.follow(c.advice()[0]))
		c.wantFiles(want)
	})
}

func TestNewHomeWaitsUntilTheOldOneHasStoppedItsTask(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		old, holder := c.primary(), c.holders()[0]
		old.kill()
		c.pass(2 * copyEvery)
		c.must(c.orch("rm db"))
		c.must(c.run(1))
		c.must(c.orch("move db.0 %s", holder))
		old.boot()
		c.awaitTaskOn(holder) // the model fails the test if the old task still runs then
	})
}

func TestCopiesSetAsideWhatAnEarlierHomeNeverHad(t *testing.T) {
	inCluster(t, setup{machines: 4, copies: 1}, func(c *cluster) {
		first, holder, next := c.primary(), c.holders()[0], c.spare()
		c.must(c.orch("move db.0 %s", next))
		c.awaitTaskOn(next)
		want := c.writeAndReplicate()
		next.crash()
		next.prune()
		c.bringBack(next)
		c.must(c.orch("move db.0 %s --without-data", first))
		c.awaitTaskOn(first)
		c.wantKept(holder, want)
	})
}

func TestNoMoveEndsOnAMachineWithoutItsDisk(t *testing.T) {
	inCluster(t, setup{machines: 3, onDisk: true}, func(c *cluster) {
		first, next := c.primary(), c.spare()
		c.must(c.orch("move db.0 %s", next))
		c.awaitTaskOn(next)
		first.prune()
		first.loseDisk()
		c.bringBack(first)
		_ = c.orch("move db.0 %s", first) // it may be refused at once
		c.wantMessage("nothing is mounted at " + c.mountPoint())
		if got := c.primary(); got != next || !c.runs() {
			c.fail("the home is %v, want the task to run on %s", got, next)
		}
	})
}

func TestNoMoveStopsATaskOnAFullDisk(t *testing.T) {
	inCluster(t, setup{machines: 3}, func(c *cluster) {
		primary, next := c.primary(), c.spare()
		setFree := func(free int64) { primary.Agent.SetDisk(world.Disk{Free: free, Size: 10 << 30}) }
		setFree(0)
		c.must(c.orch("move db.0 %s", next))
		c.wantMessage("free some space on that node first")
		if c.writer() != primary {
			c.fail("the task runs on %v, want %s", c.writer(), primary)
		}
		setFree(1 << 30)
		c.awaitTaskOn(next)
	})
}

func TestCopyWithoutItsDiskSaysSo(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1, onDisk: true}, func(c *cluster) {
		holder := c.holders()[0]
		holder.loseDisk()
		c.bringBack(holder)
		c.wantMessage("the directory of data does not exist on the node: mount its disk")
	})
}

func TestLostVolumePutsTheOthersInDoubt(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		primary := c.primary()
		primary.save()
		c.must(c.runBeside("backup", ""))
		c.pass(copyEvery)
		c.writeAndReplicate()
		primary.setBack(true)
		c.bringBack(primary)
		c.wantMessage("copying of the other volumes (data) is paused, and those volumes are outdated if the host was rolled back")
	})
}

func TestTaskIsBackSoonAfterFailoverAfter(t *testing.T) {
	for name, lose := range map[string]func(*machine){"crash": (*machine).crash, "kill": (*machine).kill, "cut": (*machine).isolate} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, setup{machines: 3, copies: 2}, func(c *cluster) {
				old := c.primary()
				lose(old)
				c.await("its loss is noticed", time.Minute, func() bool { // gossip probes in an order that is not drawn from the seed
					n, err := c.service().Node(c.t.Context(), old.Name)
					return err == nil && n.Status != api.NodeReady
				})
				lost := time.Now()
				c.await("another machine has taken over", 4*time.Minute, func() bool { return c.runs() && c.writer() != old })
				if got, most := c.model.began.Sub(lost), failoverAfter+10*time.Second; got > most {
					c.fail("the task was back after %s, want at most %s", got, most)
				}
			})
		})
	}
}

func TestFewerCopiesKeepTheLaterWritesOfAnEarlierHome(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1, onDisk: true}, func(c *cluster) {
		old, next := c.primary(), c.holders()[0]
		c.write()
		later := c.filesOn(old, volume)
		old.crash()
		c.awaitTaskOn(next)
		next.loseDisk() // so it sends nothing when the other one is back
		c.bringBack(next)
		c.bringBack(old)
		c.await("the earlier home is a copy", time.Minute, func() bool { return slices.Contains(c.holders(), old) })
		c.must(c.orch("update db --copies 0"))
		next.findDisk()
		c.bringBack(next)
		c.wantKept(old, later)
	})
}

// A job that mounts the volume while the task stops makes the first handover fail. A promotion before that would delete the
// snapshots of the copy.
func TestFailedHandoverPromotesNoCopy(t *testing.T) {
	t.Run("move", func(t *testing.T) { failHandover(t, (*cluster).writeAndReplicate) })
	t.Run("fallback", func(t *testing.T) { failHandover(t, (*cluster).runBehindCopy) })

	// The new volume sorts before or after the old one.
	for _, name := range []string{"backups", "reports"} {
		out := api.Volume{Type: "volume", Source: name, Target: "/out"}
		t.Run("fallback with "+name, func(t *testing.T) { failHandover(t, (*cluster).runBehindCopy, out) })
	}
}

// failHandover moves the task to its copy, whose files prepare returns. The job that interferes also has the extra mounts.
func failHandover(t *testing.T, prepare func(*cluster) files, extra ...api.Volume) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		primary, holder := c.primary(), c.holders()[0]
		want := prepare(c)
		primary.SetEngineFaults(peertest.EngineFaults{Delay: 500 * time.Millisecond})
		c.must(c.orch("move db.0 %s", holder))
		c.catch("the task stops", 50*time.Millisecond, func() bool { return c.task().State == api.Stopping })

		reader := api.NewJob()
		reader.Name, reader.Image, reader.Volumes = "backup", "backup", []api.Volume{c.mount()}
		reader.Volumes[0].ReadOnly = true
		reader.Volumes = append(reader.Volumes, extra...)
		_, err := c.service().Submit(c.t.Context(), reader, api.WriteOptions{})
		c.must(err)

		c.catch("the task has stopped", 50*time.Millisecond, func() bool { return c.writer() == nil })
		c.catch("the task runs again, or waits on its outdated data", 50*time.Millisecond, func() bool {
			if got := c.filesOn(holder, volume); len(got) > 0 {
				c.fail("got %v in the volume on %s, want it empty while it is a copy", got, holder)
			}
			return c.writer() == primary || c.task().State == api.Starting
		})

		primary.RepairEngine()
		c.awaitTaskOn(holder)
		c.wantFiles(want)
	})
}
