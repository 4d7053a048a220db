package year

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// wantAdvice waits until the messages begin with these commands.
func (c *cluster) wantAdvice(want ...string) {
	c.t.Helper()
	begins := func() bool { got := c.advice(); return len(got) >= len(want) && slices.Equal(got[:len(want)], want) }
	if !c.within(2*failoverAfter, begins) {
		c.fail("the advice is %q, want %q first", c.advice(), want)
	}
}

// wantKept waits until each of these files is in a volume on m that is listed, and is not the one that the task uses.
func (c *cluster) wantKept(m *machine, want files) {
	c.t.Helper()
	c.await("a listed volume on "+m.Name+" has "+want.String(), time.Minute, func() bool {
		rest := want
		for _, v := range c.volumes() {
			if v.NodeName == m.Name && !v.Copy && (v.Name != volume || !v.Used) {
				rest = rest.without(c.filesOn(m, v.Name))
			}
		}
		return len(rest) == 0
	})
}

// wantEvent waits for an event of that type which names a machine.
func (c *cluster) wantEvent(t api.EventType, on *machine) {
	c.t.Helper()
	c.await("there is an event "+string(t)+" about "+on.Name, time.Minute, func() bool {
		return slices.ContainsFunc(c.events(t), func(e api.Event) bool { return e.NodeName == on.Name })
	})
}

// wantCopy ends the test unless the copy on m shows these files.
func (c *cluster) wantCopy(m *machine, want files) {
	c.t.Helper()
	c.check()
	if got := c.model.seen[place{on: m, name: volume}].latest(); !maps.Equal(got, want) {
		c.fail("the copy on %s has %v, want %v", m, got, want)
	}
}

// wantMoment ends the test unless the copy on m can bring back these files.
func (c *cluster) wantMoment(m *machine, want files) {
	c.t.Helper()
	c.check()
	got := c.model.seen[place{on: m, name: volume}].moments
	if !slices.ContainsFunc(got, func(m moment) bool { return maps.Equal(m.files, want) }) {
		c.fail("the copy on %s has the moments %v, want one with %v", m, got, want)
	}
}

// writeAndReplicate has the task write, waits until the copies have that, and returns all its files.
func (c *cluster) writeAndReplicate() files {
	c.t.Helper()
	c.write()
	c.awaitCopies()
	c.check()
	return c.filesOn(c.writer(), volume)
}

// wantFiles ends the test unless the task has these files.
func (c *cluster) wantFiles(want files) {
	c.t.Helper()
	if got := c.filesOn(c.awaitTask(), volume); !maps.Equal(got, want) {
		c.fail("the task has %v, want %v", got, want)
	}
}

func TestMoveTakesTheData(t *testing.T) {
	for name, s := range map[string]setup{
		"without copies": {machines: 3}, "with a copy": {machines: 3, copies: 1}, "a directory": {machines: 3, copies: 1, onDisk: true},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, s, func(c *cluster) {
				c.write()
				want, to := c.filesOn(c.primary(), volume), c.spare()
				c.must(c.orch("move %s %s", task, to))
				c.awaitTaskOn(to)
				c.wantFiles(want)
			})
		})
	}
}

func TestLaterWritesOfALostHomeAreSetAside(t *testing.T) {
	peertest.Short(t)
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		old := c.primary()
		copied := c.filesOn(old, volume)
		c.write()
		old.crash()
		c.wantFiles(copied)
		c.check()
		old.boot()
		c.await("a volume is set aside", failoverAfter, func() bool { return len(c.asides()) == 1 })
	})
}

func TestRemovedNodeKeepsItsLaterWrites(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		old, holder := c.primary(), c.holders()[0]
		copied := c.filesOn(old, volume)
		c.write()
		late := c.filesOn(old, volume).without(copied)
		old.crash()
		c.wantFiles(copied)
		c.nodes.Did(holder.Agent.RemoveNode(c.t.Context(), old.Name, api.NodeRemoval{}))

		old.boot()
		c.pass(10 * time.Minute)
		if !old.Agent.State().IsBanned(old.ID) || len(old.running("")) > 0 {
			c.fail("%s is not banned, or runs tasks", old)
		}

		old.Join(holder.Node)
		c.await("a volume is set aside", failoverAfter, func() bool { return len(c.asides()) == 1 })
		c.wantKept(old, late)
	})
}

func TestRemovedNodeKeepsTheOnlyData(t *testing.T) {
	inCluster(t, setup{machines: 3}, func(c *cluster) {
		old, other := c.primary(), c.spare()
		c.write()
		want := c.filesOn(old, volume)
		old.isolate()
		c.pass(time.Minute)
		c.nodes.Did(other.Agent.RemoveNode(c.t.Context(), old.Name, api.NodeRemoval{}))

		old.boot()
		c.await("the task has stopped", time.Minute, func() bool { return len(old.running("")) == 0 })
		c.pass(10 * time.Minute)

		old.Join(other.Node)
		c.awaitTaskOn(old)
		c.wantFiles(want)
	})
}

// A backup job mounts the volume beside one of its own, which does not exist before its first run.
func TestJobThatHasNotRunStopsNoCopies(t *testing.T) {
	for name, machines := range map[string]int{"a copy takes over": 3, "a person follows the advice": 2} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, setup{machines: machines, copies: 1}, func(c *cluster) {
				c.must(c.runBeside("backup", "0 3 * * *"))
				c.pass(2 * copyEvery)
				want, old, holder := c.writeAndReplicate(), c.primary(), c.holders()[0]
				old.crash()
				if machines == 2 { // one is no majority
					c.wantAdvice("move db.0 " + holder.Name)
					c.must(c.follow(c.advice()[0]))
				}
				c.wantFiles(want)
				c.bringBack(old)
				c.awaitCopies()
				c.wantFiles(want)
			})
		})
	}
}

func TestHomeWithoutItsDiskWaits(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 2, onDisk: true}, func(c *cluster) {
		want, primary, holders := c.writeAndReplicate(), c.primary(), c.holders()
		primary.loseDisk()
		c.bringBack(primary)
		c.pass(3 * copyEvery)
		if got := c.task().Reason; c.writer() != nil || !strings.Contains(got, c.mountPoint()) {
			c.fail("the task runs on %v with the reason %q, want it to wait for %s", c.writers(), got, c.mountPoint())
		}
		for _, m := range holders {
			c.wantCopy(m, want)
		}
		primary.findDisk()
		c.bringBack(primary)
		c.wantFiles(want)
		c.writeAndReplicate()
	})
}

// spoil damages files of the copy on m.
func (c *cluster) spoil(m *machine, prefix string, how func(string) string) {
	c.t.Helper()
	if !m.damage(prefix, how) {
		c.fail("%s has no file %s", m, prefix)
	}
}

func TestDamagedCopyIsRepairedBeforeAMove(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		want, to := c.writeAndReplicate(), c.holders()[0]
		c.spoil(to, table, zeroed)
		c.spoil(to, photos, cutShort)
		c.must(c.orch("move db.0 %s", to))
		c.awaitTaskOn(to)
		c.wantFiles(want)
	})
}

func TestOldHomeKeepsWhatADamagedCopyHasSpoilt(t *testing.T) {
	for name, how := range map[string]func(string) string{"zeroed": zeroed, "cut short": cutShort} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
				good, old, holder := c.writeAndReplicate(), c.primary(), c.holders()[0]
				old.crash()
				c.spoil(holder, table, how)
				if c.within(3*failoverAfter, c.runs) {
					c.fail("the task runs on a damaged copy, want it to wait for a person")
				}
				c.must(c.orch("move db.0 %s", holder))
				c.awaitTaskOn(holder)
				c.bringBack(old)
				c.wantKept(old, files{table: good[table]})
				c.wantEvent(api.EventVolumeSetAside, old)
			})
		})
	}
}

func TestEmptyVolumeDoesNotReplaceOneThatWasOnlyRead(t *testing.T) {
	inCluster(t, setup{machines: 3}, func(c *cluster) {
		want, real := c.filesOn(c.primary(), volume), c.spare()
		c.must(c.orch("move db.0 %s", real))
		c.awaitTaskOn(real)
		c.check()
		other := c.spare()
		real.crash()
		c.pass(copyEvery)
		c.must(c.orch("move db.0 %s --without-data", other))
		c.awaitTaskOn(other)
		c.bringBack(real)
		c.must(c.orch("move db.0 %s", real))
		c.awaitTaskOn(real)
		if !maps.Equal(c.filesOn(real, volume), want) {
			c.wantKept(real, want)
		}
	})
}

func TestRemovingTheVolumeOfOneNodeKeepsTheCopies(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 2}, func(c *cluster) {
		want, old, holders := c.writeAndReplicate(), c.primary(), c.holders()
		old.crash()
		c.pass(copyEvery)
		c.must(c.orch("rm db"))
		c.must(c.orch("volume rm data --node %s", old))
		c.pass(2 * failoverAfter)
		if got := c.listed(func(api.VolumeCopy) bool { return true }); !slices.Equal(got, holders) {
			c.fail("the volume is listed on %v, want %v", got, holders)
		}
		for _, m := range holders {
			c.wantCopy(m, want)
		}
	})
}

func TestOldHomeIsACopyAsSoonAsItIsBack(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		want, old, next := c.writeAndReplicate(), c.primary(), c.holders()[0]
		third := c.spare()
		c.must(c.orch("node drain %s", third)) // it votes, but gets no copy
		old.crash()
		c.awaitTaskOn(next)
		old.boot()
		c.await("the old home is listed as a copy", time.Minute, func() bool { return slices.Contains(c.holders(), old) })
		next.crash()
		c.awaitTaskOn(old)
		c.wantFiles(want)
	})
}

func TestCopiesKeepTheirHistoryWhenTheHomeMoves(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 2}, func(c *cluster) {
		early, holders := c.writeAndReplicate(), c.holders()
		c.deleteMost()
		c.writeAndReplicate()
		c.must(c.orch("move db.0 %s", holders[0]))
		c.awaitTaskOn(holders[0])
		c.writeAndReplicate()
		c.wantMoment(holders[1], early)
	})
}

func TestLostVolumeComesBackFromItsCopy(t *testing.T) {
	peertest.Short(t)
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		want, primary, holder := c.writeAndReplicate(), c.primary(), c.holders()[0]
		c.must(c.orch("stop db"))
		c.await("the volume can be pruned", time.Minute, primary.prune)
		c.must(c.orch("restart db"))
		c.wantAdvice("move db.0 "+holder.Name, "move db.0 "+primary.Name+" --without-data")
		c.must(c.follow(c.advice()[0]))
		c.wantFiles(want)
		c.writeAndReplicate()
	})
}

func TestStartingWithoutDataSetsTheCopyAside(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		want, primary, holder := c.writeAndReplicate(), c.primary(), c.holders()[0]
		primary.crash()
		primary.prune()
		c.bringBack(primary)
		c.wantAdvice("move db.0 "+holder.Name, "move db.0 "+primary.Name+" --without-data")
		c.must(c.follow(c.advice()[1]))
		c.awaitTaskOn(primary)
		c.writeAndReplicate()
		c.wantKept(holder, want)
	})
}

func TestMoveToANodeWithoutACopyFetchesOne(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		want, to := c.writeAndReplicate(), c.spare()
		c.primary().crash()
		c.pass(copyEvery)
		c.must(c.orch("move db.0 %s", to))
		c.awaitTaskOn(to)
		c.wantFiles(want)
	})
}

func TestMoveIsRefusedWhileTheOnlyCopyIsAway(t *testing.T) {
	inCluster(t, setup{machines: 5, copies: 1}, func(c *cluster) {
		primary, holder, to := c.primary(), c.holders()[0], c.spare()
		primary.crash()
		holder.crash()
		c.pass(2 * copyEvery)
		if got := api.CodeOf(c.orch("move db.0 %s", to)); got == "" || got == api.Internal {
			c.fail("the move ends with the code %q, want a refusal", got)
		}
	})
}

func TestCopiesDoNotFollowAHomeThatWasSetBack(t *testing.T) {
	for i, keeps := range []string{"the newer data", "the older data"} {
		t.Run(keeps, func(t *testing.T) {
			inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
				older, primary, holder := c.writeAndReplicate(), c.primary(), c.holders()[0]
				primary.save()
				newer := c.writeAndReplicate()
				primary.setBack(true)
				c.bringBack(primary)
				c.wantAdvice("move db.0 "+holder.Name, "move db.0 "+primary.Name)
				c.pass(3 * copyEvery)
				c.wantCopy(holder, newer)
				if got := c.writer(); got != nil {
					c.fail("the task runs on %s, want it to wait for a choice", got)
				}

				c.must(c.follow(c.advice()[i]))
				c.awaitTaskOn([]*machine{holder, primary}[i])
				c.wantFiles([]files{newer, older}[i])
				c.writeAndReplicate()
				if i == 1 {
					c.wantKept(holder, newer.without(older))
				}
			})
		})
	}
}

func TestJumpOfAClockDeletesNoHistory(t *testing.T) {
	for name, victim := range map[string]func(*cluster) *machine{
		"home": (*cluster).primary, "copy": func(c *cluster) *machine { return c.holders()[0] },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
				early, holder := c.writeAndReplicate(), c.holders()[0]
				c.writeAndReplicate()
				victim(c).jump(month, 15*time.Second)
				c.writeAndReplicate() // waits for a moment that is not in the future
				c.wantMoment(holder, early)
			})
		})
	}
}

func TestRunningAgainWithoutCopiesKeepsThem(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		early, holder := c.writeAndReplicate(), c.holders()[0]
		late := c.writeAndReplicate()
		c.must(c.orch("rm db"))
		c.pass(copyEvery)
		c.must(c.run(0))
		c.wantFiles(late)
		c.pass(15 * time.Minute)
		c.wantCopy(holder, late)
		c.wantMoment(holder, early)
	})
}

func TestPrunedCopyIsAnEvent(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		holder := c.holders()[0]
		c.await("the copy can be pruned", time.Minute, holder.prune)
		c.writeAndReplicate()
		c.wantEvent(api.EventVolumeDamaged, holder)
	})
}

func TestGoodCopyTakesOverBesideABadOne(t *testing.T) {
	faults := map[string]func(*cluster, *machine){
		"damaged": func(c *cluster, m *machine) { c.spoil(m, table, cutShort) },
		"hanging": func(_ *cluster, m *machine) { m.Volumes.TimesOut.Store(true) },
	}
	for name, fault := range faults {
		for i, which := range []string{"first", "second"} {
			t.Run("the "+which+" is "+name, func(t *testing.T) {
				inCluster(t, setup{machines: 3, copies: 2}, func(c *cluster) {
					want, holders := c.writeAndReplicate(), c.holders()
					c.primary().crash()
					fault(c, holders[i])
					c.await("the good copy takes over", 4*time.Minute, func() bool { return c.writer() == holders[1-i] })
					holders[i].Volumes.TimesOut.Store(false)
					c.wantFiles(want)
				})
			})
		}
	}
}

func TestRemovedDirectoryLeavesNoHiddenCopies(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 2, onDisk: true}, func(c *cluster) {
		holders := c.holders()
		c.must(c.orch("rm db --volumes"))

		deleted, err := c.service().DeletedVolumes(c.t.Context())
		c.must(err)
		for _, v := range deleted.Volumes {
			_, err := c.service().PurgeVolume(c.t.Context(), v.Name, "")
			c.must(err)
		}

		for _, m := range holders {
			c.await("the disk of "+m.Name+" has no file that is not listed", time.Minute, func() bool {
				left, err := read(m.disk())
				c.must(err)
				return len(left) == 0 || slices.Contains(c.listed(func(api.VolumeCopy) bool { return true }), m)
			})
		}
	})
}

func TestMoveSaysThatNoCopyOfALostVolumeIsWhole(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		primary, holder := c.primary(), c.holders()[0]
		primary.crash()
		primary.prune()
		holder.prune()
		c.bringBack(primary)
		if got := api.CodeOf(c.orch("move db.0 %s", holder)); got != api.NotMovable {
			c.fail("the move ends with the code %q, want %q", got, api.NotMovable)
		}
		c.must(c.follow(c.advice()[0]))
		c.awaitTask()
	})
}

// The old primary has become a copy, and its new primary is lost before it has sent anything to that.
func TestOldHomeFollowsALaterDecision(t *testing.T) {
	inCluster(t, setup{machines: 2, copies: 1}, func(c *cluster) {
		before, old, next := c.writeAndReplicate(), c.primary(), c.holders()[0]
		c.must(c.orch("move db.0 %s", next))
		c.catch("the old primary is a copy", 10*time.Millisecond, func() bool { return slices.Contains(c.holders(), old) })
		next.crash()
		c.check()
		next.prune()
		c.bringBack(next)
		c.must(c.orch("move db.0 %s --without-data", next))
		c.awaitTaskOn(next)
		c.writeAndReplicate()
		c.wantKept(old, before)
	})
}

func TestJobWithAVolumeElsewhereStopsNoCopies(t *testing.T) {
	inCluster(t, setup{machines: 3}, func(c *cluster) {
		old, next := c.primary(), c.spare()
		c.must(c.runBeside("backup", ""))
		c.pass(copyEvery)
		old.crash()
		c.pass(copyEvery)
		c.must(c.orch("move db.0 %s --without-data", next))
		c.awaitTaskOn(next)
		c.must(c.orch("update db --copies 1"))
		c.write()
		c.awaitCopies()
	})
}

// The volume beside a copy is empty.
func TestHomeThatIsSetBackToItsTimeAsACopyDoesNotStartEmpty(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 2}, func(c *cluster) {
		c.writeAndReplicate()
		next := c.holders()[0]
		next.save()
		c.must(c.orch("move db.0 %s", next))
		c.awaitTaskOn(next)
		newer := c.writeAndReplicate()
		next.setBack(true)
		c.bringBack(next)
		c.wantMessage("waiting because the copy on")
		c.must(c.follow(c.advice()[0]))
		c.await("the task has left", time.Minute, func() bool { return c.runs() && c.writer() != next })
		c.wantFiles(newer)
	})
}

func TestAdviceNamesATaskThatExists(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		primary, holder := c.primary(), c.holders()[0]
		c.must(c.runBeside("backup", "0 3 * * *"))
		primary.save()
		c.writeAndReplicate()
		primary.setBack(true)
		c.bringBack(primary)
		c.wantAdvice("move db.0 "+holder.Name, "move db.0 "+primary.Name)
	})
}

func TestMoveToItsOwnNodeIsNoLeaveToStartEmptyLater(t *testing.T) {
	inCluster(t, setup{machines: 3}, func(c *cluster) {
		primary := c.primary()
		c.must(c.orch("move db.0 %s --without-data", primary))
		c.must(c.orch("update db --copies 1"))
		c.writeAndReplicate()
		primary.crash()
		primary.prune()
		c.bringBack(primary)
		if c.within(failoverAfter, c.runs) {
			c.fail("the task runs, want it to wait for a person")
		}
	})
}
