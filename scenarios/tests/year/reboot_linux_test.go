package year

import (
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// The tests in this file shut hosts down in good order.

// systemdLimit is what the unit's TimeoutStopSec leaves, after the agent has asked whether the host stops.
const systemdLimit = 27 * time.Second

// wantShutdownWithin shuts a machine down, and fails the test if its agent needs longer than limit.
func (c *cluster) wantShutdownWithin(m *machine, limit time.Duration) {
	c.t.Helper()
	began := time.Now()
	m.shutDown()
	if got := time.Since(began); got > limit {
		c.t.Errorf("the shutdown of %s took %s, want at most %s", m, got, limit)
	}
}

// restartWith restarts the task with another behaviour.
func (c *cluster) restartWith(behaviour fake.Behaviour) {
	c.nodes.Script(behaviour)
	c.must(c.orch("restart %s", job))
	c.pass(copyEvery)
	c.awaitTask()
	c.nodes.Script(fake.Behaviour{})
}

// stopsOn counts the requests to stop a container that a machine's engine has had.
func stopsOn(m *machine) (count int) {
	for _, e := range m.Engine.History() {
		if e.Event == fake.Stopping {
			count++
		}
	}
	return count
}

func TestShutdownSendsTheLastWrites(t *testing.T) {
	for name, tt := range map[string]struct {
		setup
		prepare func(*cluster)
		limit   time.Duration
	}{
		"one copy":    {setup{machines: 3, copies: 1}, func(*cluster) {}, 3 * time.Second},
		"two copies":  {setup{machines: 3, copies: 2}, func(*cluster) {}, 3 * time.Second},
		"a directory": {setup{machines: 3, copies: 1, onDisk: true}, func(*cluster) {}, 3 * time.Second},
		"the task does not stop": {
			setup{machines: 3, copies: 1}, func(c *cluster) { c.restartWith(fake.Behaviour{HangStop: true}) }, systemdLimit,
		},
		"another copy has just lost power": {setup{machines: 5, copies: 2}, func(c *cluster) { c.holders()[0].crash() }, systemdLimit},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, tt.setup, func(c *cluster) {
				primary := c.primary()
				tt.prepare(c)
				c.write()
				want := c.filesOn(primary, volume)

				c.wantShutdownWithin(primary, tt.limit)
				c.wantFiles(want)

				// The old primary has nothing that the new one lacks.
				c.write()
				c.bringBack(primary)
				c.pass(2 * time.Minute)
				if got := c.asides(); len(got) > 0 {
					t.Errorf("got %v, want nothing set aside", got)
				}
			})
		})
	}
}

func TestShutdownSendsWhatTheTaskWritesWhileItStops(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
		c.restartWith(fake.Behaviour{StopTakes: 5 * time.Second})
		primary := c.primary()
		before := c.filesOn(primary, volume)
		want := maps.Clone(before)
		want["flushed"] = c.model.fresh(100)

		flushed := make(chan error, 1)
		time.AfterFunc(4*time.Second, func() {
			c.model.changed(before, want)
			flushed <- store(primary.Volumes.DirOf(volume), before, want)
		})
		primary.shutDown()
		c.must(<-flushed)
		c.wantFiles(want)
	})
}

func TestShutdownWithoutLastUpdateFailsOver(t *testing.T) {
	for name, fault := range map[string]func(primary, holder *machine){
		"the link is down": func(_, holder *machine) { holder.isolate() },
		"Docker hangs":     func(primary, _ *machine) { primary.SetEngineFaults(peertest.EngineFaults{Delay: time.Hour}) },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, setup{machines: 3, copies: 1}, func(c *cluster) {
				primary, holder := c.primary(), c.holders()[0]
				want := c.writeAndReplicate()

				fault(primary, holder)
				c.wantShutdownWithin(primary, systemdLimit)
				if !holder.reachable() {
					holder.boot()
				}
				c.wantFiles(want)
			})
		})
	}
}

func TestOnlyAUsefulShutdownStopsTasks(t *testing.T) {
	for name, tt := range map[string]struct {
		copies int
		end    func(*cluster, *machine)
	}{
		"the agent restarts": {1, func(_ *cluster, m *machine) { m.Stop() }},
		"no copies": {0, func(c *cluster, m *machine) {
			c.pass(time.Minute) // a new node still broadcasts its tags, which can delay its exit
			c.wantShutdownWithin(m, 3*time.Second)
		}},
		"the copy is down": {1, func(c *cluster, m *machine) {
			c.holders()[0].crash()
			c.pass(time.Minute)
			c.wantShutdownWithin(m, 3*time.Second)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, setup{machines: 3, copies: tt.copies}, func(c *cluster) {
				primary := c.primary()
				tt.end(c, primary)
				if got := stopsOn(primary); got != 0 {
					t.Errorf("got %d stops, want none", got)
				}

				c.bringBack(primary)
				c.awaitTaskOn(primary)
			})
		})
	}
}

func TestAllHostsShutDownAtOnce(t *testing.T) {
	inCluster(t, setup{machines: 3, copies: 2}, func(c *cluster) {
		c.restartWith(fake.Behaviour{StopTakes: 5 * time.Second})
		primary := c.primary()
		c.write()
		want := c.filesOn(primary, volume)

		// The copies are gone before the task has stopped.
		var others sync.WaitGroup
		others.Go(func() {
			time.Sleep(time.Second)
			for _, m := range c.those(func(m *machine) bool { return m != primary }) {
				m.stopAgentForShutdown()
				m.link(false)
			}
		})
		c.wantShutdownWithin(primary, systemdLimit)
		others.Wait()

		c.pass(time.Hour)
		for _, m := range c.machines {
			m.boot()
		}
		c.await("the nodes are ready", 5*time.Minute, c.allReady)
		c.awaitTaskOn(primary)
		c.wantFiles(want)
	})
}

// The service would not run again after a failure, nor the batch task after a completion.
func TestQuickRebootRestartsTheTaskInPlace(t *testing.T) {
	for name, flags := range map[string]string{
		"service": "--restart no a:1",
		"batch":   "--type batch --restart on-failure:1 -d a:1 sleep 3000",
	} {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				home := y.named("m1")
				y.do("orch volume create va --node m1")
				y.do("orch run --name a -v va:/va --copies 1 %s %s", soon, flags).want(0)
				y.wantCopies("va", 1)

				y.do("shutdown m1")
				if got := stopsOn(home); got != 1 {
					t.Errorf("got %d stops, want 1", got)
				}
				y.do("wait 20s")
				y.do("boot m1")
				y.wantOn("a", home)

				if got := y.events(api.EventTaskFailed); len(got) > 0 {
					t.Errorf("got %+v, want no failure", got)
				}
			})
		})
	}
}
