package peer_test

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// These tests break the disks and task networks of nodes whose agents keep running.

// A defect is what is wrong with a host.
type defect int32

const (
	noDefect defect = iota
	hungDisk
	slowDisk
	readOnlyDisk
	fullDisk
	detachedContainers // nothing answers on the bridge
	droppedForwarding  // only the host answers
	droppedEverything  // a host firewall keeps the host from answering too
	filteredPorts      // only port 80 answers
	slowGateway
	exitedGateway
	missingGateway
	stoppedEngine // the gateway has exited too
	liveRestore   // the engine is down, and the gateway runs
	failingStops
	failingRemovals
)

// hardware is the disk and the gateway of a host.
type hardware struct {
	runtime.Gateway
	defect      atomic.Int32
	failedCalls atomic.Int32 // stops and removals
}

func (h *hardware) set(d defect)      { h.defect.Store(int32(d)) }
func (h *hardware) has(d defect) bool { return h.defect.Load() == int32(d) }

func (h *hardware) write() error {
	for h.has(hungDisk) {
		time.Sleep(time.Second)
	}

	switch {
	case h.has(slowDisk):
		time.Sleep(12 * time.Second)
	case h.has(readOnlyDisk):
		return syscall.EROFS
	case h.has(fullDisk):
		return syscall.ENOSPC
	}
	return nil
}

func (h *hardware) gateway() runtime.Gateway {
	if h.has(missingGateway) || h.has(stoppedEngine) {
		return nil
	}
	return h
}

func (h *hardware) engineIsDown() bool { return h.has(stoppedEngine) || h.has(liveRestore) }

func (h *hardware) BridgeAddress() netip.Addr { return netip.MustParseAddr("192.0.2.1") }

func (h *hardware) WithProbeContainer(_ context.Context, probe func(netip.Addr)) error {
	probe(netip.MustParseAddr("192.0.2.3"))
	return nil
}

func (h *hardware) Dial(ctx context.Context, _, to netip.AddrPort) (net.Conn, error) {
	switch {
	case h.has(exitedGateway):
		return nil, net.ErrClosed
	case to.Addr().IsLoopback() && !h.has(slowGateway):
	case h.has(detachedContainers):
		return nil, syscall.EHOSTUNREACH
	case h.has(slowGateway), h.has(droppedEverything), h.has(filteredPorts) && to.Port() != 80,
		h.has(droppedForwarding) && to.Addr() != h.BridgeAddress():
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return nil, syscall.ECONNREFUSED
}

// addressedDriver puts the containers of a driver into the task network, and has the defects of its host.
type addressedDriver struct {
	runtime.Driver
	host *hardware
}

func (d addressedDriver) Check(ctx context.Context) error {
	if d.host.engineIsDown() {
		return syscall.ECONNREFUSED
	}
	return d.Driver.Check(ctx)
}

func (d addressedDriver) Stop(ctx context.Context, id string, grace time.Duration) error {
	if d.host.engineIsDown() || d.host.has(failingStops) {
		d.host.failedCalls.Add(1)
		return syscall.EIO
	}
	return d.Driver.Stop(ctx, id, grace)
}

func (d addressedDriver) Remove(ctx context.Context, id string) error {
	if d.host.has(failingRemovals) {
		d.host.failedCalls.Add(1)
		return syscall.EBUSY
	}
	return d.Driver.Remove(ctx, id)
}

func (d addressedDriver) List(ctx context.Context) ([]runtime.Container, error) {
	if d.host.engineIsDown() {
		return nil, syscall.ECONNREFUSED
	}

	return withAddresses(d.Driver.List(ctx))
}

// addressedVolumeEngine puts the containers of an engine with volumes into the task network.
type addressedVolumeEngine struct{ *peertest.VolumeEngine }

func (e addressedVolumeEngine) List(ctx context.Context) ([]runtime.Container, error) {
	return withAddresses(e.VolumeEngine.List(ctx))
}

func withAddresses(list []runtime.Container, err error) ([]runtime.Container, error) {
	for i := range list {
		list[i].Address = netip.MustParseAddr("192.0.2.2")
	}
	return list, err
}

// A breakable is a cluster whose hosts can be given defects.
type breakable struct {
	*peertest.Cluster
	hosts  map[*peertest.Node]*hardware
	victim *peertest.Node // runs the job's first task
}

// withBreakable runs a job on three nodes, and then the test.
func withBreakable(t *testing.T, job api.Job, test func(*testing.T, breakable)) {
	behaviour := fake.Behaviour{Listens: []uint16{80}, StopTakes: 3 * time.Second}
	if job.Image == "with-volume" {
		behaviour.AnonymousPaths = []string{"/data"}
	}

	options := peertest.Options{Nodes: 3, Driver: "docker", Volumes: job.Copies > 0 || behaviour.AnonymousPaths != nil, OwnOracle: true}
	peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
		b := breakable{Cluster: c, hosts: map[*peertest.Node]*hardware{}}
		for _, n := range c.Nodes {
			b.hosts[n] = new(hardware)
		}
		defer b.set(noDefect, c.Nodes...)

		c.Script(behaviour)
		c.Reconfigure(func(n *peertest.Node, cfg *peer.Config) {
			cfg.BeforeWrite = b.hosts[n].write
			cfg.Gateway = b.hosts[n].gateway
			if options.Volumes {
				cfg.Drivers[0] = addressedVolumeEngine{n.Volumes}
			} else {
				cfg.Drivers[0] = addressedDriver{cfg.Drivers[0], b.hosts[n]}
			}
		})
		c.Run(time.Minute, job)
		c.Pass(time.Minute)

		b.victim = c.OwnerOf(job.Name + ".0")
		test(t, b)
	})
}

func (b breakable) set(d defect, nodes ...*peertest.Node) {
	for _, n := range nodes {
		b.hosts[n].set(d)
	}
}

// blames is the condition that a node lists that many engine_down alerts with the cause.
func (b breakable) blames(want int, cause string) func() string {
	return peertest.Is(func() (count int) {
		alerts, err := b.Rest(b.victim)[0].Agent.Alerts(b.T.Context())
		testkit.Must(b.T, err)
		for _, alert := range alerts {
			if alert.Kind == api.AlertEngineDown && strings.Contains(alert.Message, cause) {
				count++
			}
		}
		return count
	}, want)
}

func TestSelfTestMovesSite(t *testing.T) {
	for name, tt := range map[string]struct {
		defect           defect
		cause            string
		served, recovery time.Duration
	}{
		"hung disk":           {hungDisk, "is not responding", 40 * time.Second, 20 * time.Second},
		"read-only disk":      {readOnlyDisk, "rejects writes", 25 * time.Second, 20 * time.Second},
		"detached containers": {detachedContainers, "lost their network", 25 * time.Second, 30 * time.Second},
		"dropped forwarding":  {droppedForwarding, "lost their network", 25 * time.Second, 30 * time.Second},
		"host firewall":       {droppedEverything, "lost their network", 25 * time.Second, 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			withBreakable(t, website(), func(t *testing.T, b breakable) {
				b.set(tt.defect, b.victim)
				t.Log("served after", b.Within(tt.served, "the site is served", servedWithout(b.Cluster, b.victim, 1)))
				b.Within(15*time.Second, "the cause is named", b.blames(1, tt.cause))
				b.NoStarts(2*time.Minute, "once the spare runs")
				b.Holds("the original has stopped", peertest.Running(0, "web", b.victim))
				b.Holds("the cause is still named", b.blames(1, tt.cause))

				b.set(noDefect, b.victim)
				b.NoStarts(tt.recovery, "when the node recovers")
				b.Scale(b.victim, "web", 3)
				b.Within(10*time.Second, "the node takes tasks again", peertest.Running(1, "web", b.victim))
				b.Within(2*time.Minute, "the alert ends", b.blames(0, ""))
			})
		})
	}
}

func TestSelfTestPowerCutWhileDiskHangs(t *testing.T) {
	withBreakable(t, website(), func(t *testing.T, b breakable) {
		other := peertest.Container("other", "other", 1)
		b.Run(time.Minute, other)
		sound := b.OwnerOf("other.0")
		b.set(hungDisk, b.Rest(b.victim, sound)...)
		other.MaxParallel = 2
		b.Put(sound, other, api.WriteOptions{})
		b.Pass(7 * time.Second)

		b.Split([]*peertest.Node{b.victim})
		b.Crash(b.victim)
		t.Log("runs after", b.Within(5*time.Second, "the sound node runs the site", peertest.Running(1, "web", sound)))
	})
}

func TestSelfTestTaskLeavesBeforeItStarts(t *testing.T) {
	withBreakable(t, website(), func(_ *testing.T, b breakable) {
		b.Scale(b.victim, "web", 2)
		b.Pass(time.Minute)
		empty := b.Rest(b.victim, b.OwnerOf("web.1"))[0]
		empty.SetEngineFaults(peertest.EngineFaults{Hangs: true})
		defer empty.SetEngineFaults(peertest.EngineFaults{})
		b.set(hungDisk, empty)

		b.Did(b.victim.Agent.Submit(b.T.Context(), peertest.Container("worker", "worker", 1), api.WriteOptions{}))
		b.Within(30*time.Second, "another node runs the task", peertest.Running(1, "worker", b.Rest(empty)...))
	})
}

func TestSelfTestNetworkLostDuringBadUpdate(t *testing.T) {
	withBreakable(t, website(), func(_ *testing.T, b breakable) {
		b.Play(func(s runtime.Spec) fake.Behaviour {
			if s.Image == "deaf" {
				return fake.Behaviour{Listens: []uint16{}}
			}
			return fake.Behaviour{Listens: []uint16{80}}
		})
		job := website()
		job.Image = "deaf"
		b.Put(b.victim, job, api.WriteOptions{})
		b.Pass(10 * time.Second)

		b.set(detachedContainers, b.victim)
		b.Within(30*time.Second, "the old version serves", servedWithout(b.Cluster, b.victim, 1))
	})
}

func TestSelfTestStopsLoneWorkerFirst(t *testing.T) {
	t.Run("disk", func(t *testing.T) { testStopsLoneWorkerFirst(t, readOnlyDisk) })
	t.Run("network", func(t *testing.T) { testStopsLoneWorkerFirst(t, detachedContainers) })
}

func testStopsLoneWorkerFirst(t *testing.T, d defect) {
	withBreakable(t, peertest.Container("worker", "worker", 1), func(t *testing.T, b breakable) {
		began := b.Now()
		b.set(d, b.victim)
		t.Log("moved after", b.Within(90*time.Second, "the worker moves", peertest.Running(1, "worker", b.Rest(b.victim)...)))
		if _, got, _ := b.Extremes("worker", began); got != 1 {
			t.Errorf("got up to %d instances, want 1", got)
		}
	})
}

func TestSelfTestFailover(t *testing.T) {
	job := withVolume()
	job.Copies = 1
	job.FailoverAfter = api.Duration(time.Minute)

	t.Run("read-only disk", func(t *testing.T) {
		withBreakable(t, job, func(t *testing.T, b breakable) {
			began := b.Now()
			b.set(readOnlyDisk, b.victim)
			t.Log("moved after", b.Within(2*time.Minute, "the task fails over", peertest.Running(1, "db", b.Rest(b.victim)...)))
			b.set(noDefect, b.victim)
			b.NoStarts(2*time.Minute, "when the old primary recovers")
			if _, got, _ := b.Extremes("db", began); got != 1 {
				t.Errorf("got up to %d writers, want 1", got)
			}
		})
	})

	for name, tt := range map[string]struct {
		defect defect
		shared bool
	}{
		"hung disk":    {defect: hungDisk},
		"full disk":    {defect: fullDisk},
		"shared fault": {defect: readOnlyDisk, shared: true},
	} {
		t.Run(name, func(t *testing.T) {
			withBreakable(t, job, func(_ *testing.T, b breakable) {
				b.set(tt.defect, b.victim)
				if tt.shared {
					b.set(tt.defect, b.Nodes...)
				}
				b.NoStarts(3*time.Minute, "without a failover")

				// Voters that cannot store a volume's records grant no lease, so the task has to pause.
				if tt.shared {
					b.set(noDefect, b.Nodes...)
					b.Pass(time.Minute)
				}
				b.Holds("the task runs", peertest.Running(1, "db", b.victim))
			})
		})
	}
}

func TestSelfTestSharedFaultStopsNothing(t *testing.T) {
	job := website()
	job.Replicas = 3
	for name, d := range map[string]defect{"hung": hungDisk, "read-only": readOnlyDisk, "network": detachedContainers} {
		t.Run(name, func(t *testing.T) {
			withBreakable(t, job, func(t *testing.T, b breakable) {
				b.Run(time.Minute, peertest.Container("worker", "worker", 1))
				b.Pass(time.Minute)

				// Nodes test themselves at different times, so one that has not noticed the fault yet may start a spare.
				began := b.Now()
				b.set(d, b.Nodes...)
				b.Within(time.Minute, "all nodes have noticed", b.blames(3, ""))
				b.NoStarts(2*time.Minute, "while no node is better")

				const unchanged = -1
				if got, _, _ := b.Extremes("web", began); got != unchanged && got < 3 {
					t.Errorf("got as few as %d tasks of web, want 3", got)
				}
				if low, high, _ := b.Extremes("worker", began); low != unchanged {
					t.Errorf("got %d to %d workers, want no start and no stop", low, high)
				}
				b.Holds("all tasks run", peertest.AllOf(peertest.Running(3, "web", b.Nodes...), peertest.Running(1, "worker", b.Nodes...)))
				b.Holds("all nodes are named", b.blames(3, ""))
				if d == detachedContainers {
					b.Run(time.Minute, peertest.Container("later", "later", 1))
				}
			})
		})
	}
}

func TestSelfTestRaisesNoFalseAlarm(t *testing.T) {
	lasting := func(d defect) func(breakable) { return func(b breakable) { b.set(d, b.victim) } }
	for name, tt := range map[string]struct {
		disturb func(breakable)
		capAdd  []string
	}{
		"slow disk":             {disturb: lasting(slowDisk)},
		"full disk":             {disturb: lasting(fullDisk)},
		"slow gateway":          {disturb: lasting(slowGateway)},
		"exited gateway":        {disturb: lasting(exitedGateway)},
		"filtered ports":        {disturb: lasting(filteredPorts)},
		"a task's own firewall": {disturb: lasting(droppedForwarding), capAdd: []string{"NET_ADMIN"}},
		"missing gateway":       {disturb: lasting(missingGateway)},
		"short outages": {disturb: func(b breakable) {
			for range 5 {
				b.set(detachedContainers, b.victim)
				b.Pass(10 * time.Second)
				b.set(noDefect, b.victim)
				b.Pass(6 * time.Second)
			}
		}},
	} {
		job := website()
		job.CapAdd = tt.capAdd
		t.Run(name, func(t *testing.T) {
			withBreakable(t, job, func(_ *testing.T, b breakable) {
				began := b.Now()
				tt.disturb(b)
				b.Pass(2 * time.Minute)
				b.WantStarts(began, 0, "without a fault")
				b.Holds("there is no alert", b.blames(0, ""))
			})
		})
	}
}

func TestSelfTestOnlyReportsNetworkThatNeverWorked(t *testing.T) {
	withBreakable(t, website(), func(t *testing.T, b breakable) {
		b.set(detachedContainers, b.victim)
		testkit.Must(t, os.Remove(filepath.Join(b.victim.DataDir, identity.NetworkTest)))
		b.Restart(b.victim)
		b.NoStarts(2*time.Minute, "if the network has never worked")
		b.Holds("the cause is named", b.blames(1, "has never reached"))

		pinned := peertest.Container("pinned", "web", 1)
		pinned.Constraints = []string{"node.name==" + b.victim.Name}
		b.Submit(b.victim, pinned)
		b.Within(10*time.Second, "the node takes tasks", peertest.Running(1, "pinned", b.victim))
		b.set(noDefect, b.victim)
		b.Within(2*time.Minute, "the alert ends", b.blames(0, ""))
	})
}

func TestSelfTestRemembersThatNetworkWorked(t *testing.T) {
	withBreakable(t, website(), func(_ *testing.T, b breakable) {
		b.set(droppedForwarding, b.victim)
		b.Restart(b.victim)
		b.Within(30*time.Second, "the site is served", servedWithout(b.Cluster, b.victim, 1))
	})
}

func TestSelfTestRemembersLostNetwork(t *testing.T) {
	job := peertest.Container("db", "db", 1)
	job.Volumes = []api.Volume{{Type: "bind", Source: t.TempDir(), Target: "/data"}}
	withBreakable(t, job, func(t *testing.T, b breakable) {
		b.set(droppedForwarding, b.victim)
		b.NoStarts(3*time.Minute, "for a task with data")
		b.Holds("the task runs", peertest.Running(1, "db", b.victim))

		alerts, err := b.victim.Agent.Alerts(t.Context())
		testkit.Must(t, err)
		if got, want := fmt.Sprint(alerts), "db.0 may be down: the task network"; !strings.Contains(got, want) {
			t.Errorf("got alerts %s, want %q", got, want)
		}

		b.Restart(b.victim)
		b.Pass(3 * time.Second)
		b.Run(time.Minute, peertest.Container("later", "later", 6))
		b.Holds("the node takes no tasks", peertest.Running(0, "later", b.victim))

		b.set(noDefect, b.victim)
		b.Within(2*time.Minute, "the alert ends", b.blames(0, ""))
	})
}

func TestSelfTestEmptyNodeNeedsAnAnswer(t *testing.T) {
	for name, tt := range map[string]struct {
		meanwhile func(breakable)
		repaired  defect
	}{
		"restart":        {meanwhile: func(b breakable) { b.Restart(b.victim) }},
		"filtered ports": {meanwhile: func(breakable) {}, repaired: filteredPorts},
	} {
		t.Run(name, func(t *testing.T) {
			withBreakable(t, website(), func(_ *testing.T, b breakable) {
				b.set(droppedEverything, b.victim)
				b.Pass(time.Minute)
				tt.meanwhile(b)
				b.Pass(5 * time.Second)

				pinned := peertest.Container("pinned", "web", 1)
				pinned.Constraints = []string{"node.name==" + b.victim.Name}
				b.Submit(b.Rest(b.victim)[0], pinned)
				for range 12 {
					b.NoStarts(5*time.Second, "while the fault lasts")
					b.Holds("the alert stays", b.blames(1, "lost their network"))
				}

				b.set(tt.repaired, b.victim)
				b.Within(45*time.Second, "the node takes tasks again", peertest.Running(1, "pinned", b.victim))
			})
		})
	}
}

// anonymousFile returns the path of a file in the anonymous volume of the node's only running task.
func anonymousFile(t *testing.T, n *peertest.Node) string {
	volumes, err := n.Volumes.TaskVolumes(t.Context())
	testkit.Must(t, err)
	for _, volume := range volumes {
		if volume.Running {
			return filepath.Join(n.Volumes.DirOf(volume.Name), "rows")
		}
	}

	t.Fatalf("got volumes %v on %s, want one in use", volumes, n.Name)
	return ""
}

func TestSelfTestKeepsAnonymousVolume(t *testing.T) {
	job := peertest.Container("cache", "with-volume", 1)
	t.Run("moves", func(t *testing.T) {
		const want = "written"
		withBreakable(t, job, func(t *testing.T, b breakable) {
			testkit.Must(t, os.WriteFile(anonymousFile(t, b.victim), []byte(want), 0o600))
			b.set(detachedContainers, b.victim)
			t.Log("moved after", b.Within(time.Minute, "the task moves", peertest.Running(1, "cache", b.Rest(b.victim)...)))

			b.NoStarts(10*time.Second, "after the move")
			if got, err := os.ReadFile(anonymousFile(t, b.OwnerOf("cache.0"))); string(got) != want {
				t.Errorf("got %q, %v in the volume, want %q", got, err, want)
			}
		})
	})

	t.Run("failing transfer", func(t *testing.T) {
		withBreakable(t, job, func(t *testing.T, b breakable) {
			for range 100 {
				b.victim.FailNextCall("VolumeFiles")
			}
			b.set(detachedContainers, b.victim)
			b.NoStarts(3*time.Minute, "while the volume cannot be sent")
			b.Holds("the task stays", peertest.Running(1, "cache", b.victim))

			alerts, err := b.victim.Agent.Alerts(t.Context())
			testkit.Must(t, err)
			if got, want := fmt.Sprint(alerts), "cache.0 may be down: the task network"; !strings.Contains(got, want) {
				t.Errorf("got alerts %s, want %q", got, want)
			}
		})
	})
}

func TestSelfTestStoppedEngine(t *testing.T) {
	t.Run("with its containers", func(t *testing.T) {
		withBreakable(t, website(), func(_ *testing.T, b breakable) {
			b.set(stoppedEngine, b.victim)
			b.Within(12*time.Second, "the site is served", servedWithout(b.Cluster, b.victim, 1))
			b.Within(time.Minute, "the cause is named", b.blames(1, "Docker"))

			b.set(noDefect, b.victim)
			b.NoStarts(time.Minute, "when the engine is back")
			b.Holds("one instance is left", peertest.Running(1, "web", b.Nodes...))
		})
	})

	for name, tt := range map[string]struct {
		job    api.Job
		defect defect
	}{
		"live-restore": {job: website(), defect: liveRestore},
		"lone worker":  {job: peertest.Container("worker", "worker", 1), defect: stoppedEngine},
	} {
		t.Run(name, func(t *testing.T) {
			withBreakable(t, tt.job, func(_ *testing.T, b breakable) {
				b.set(tt.defect, b.victim)
				b.NoStarts(55*time.Second, "in the first minute")
				b.Within(20*time.Second, "the task moves", peertest.Running(1, tt.job.Name, b.Rest(b.victim)...))
			})
		})
	}
}

func TestFailedEngineCallsArePaced(t *testing.T) {
	for d, limit := range map[defect]int32{stoppedEngine: 7, failingStops: 61, failingRemovals: 61} {
		t.Run(fmt.Sprint("defect ", d), func(t *testing.T) {
			withBreakable(t, website(), func(t *testing.T, b breakable) {
				b.set(d, b.victim)
				b.RemoveJob(b.victim, "web")
				b.Pass(time.Minute)
				if got := b.hosts[b.victim].failedCalls.Load(); got < 2 || got > limit {
					t.Errorf("got %d failed calls in a minute, want 2 to %d", got, limit)
				}

				b.set(noDefect, b.victim)
				b.Within(10*time.Second, "the task stops", peertest.Running(0, "web", b.victim))
			})
		})
	}
}

func TestWriteWhileDiskBeginsToHang(t *testing.T) {
	withBreakable(t, website(), func(t *testing.T, b breakable) {
		b.set(hungDisk, b.victim)
		written, err := b.victim.Agent.Submit(t.Context(), peertest.Container("first", "first", 1), api.WriteOptions{})
		if err != nil || written.Disks < 1 || written.Disks > 2 {
			t.Errorf("got %d disks and error %v, want only the disks of other nodes", written.Disks, err)
		}

		b.set(hungDisk, b.Nodes...)
		written, err = b.victim.Agent.Submit(t.Context(), peertest.Container("second", "second", 1), api.WriteOptions{})
		if api.CodeOf(err) != api.NotStored {
			t.Errorf("got %d disks and error %v, want %s", written.Disks, err, api.NotStored)
		}
	})
}

func TestSelfTestEndsHandoverToHungNode(t *testing.T) {
	job := withVolume()
	job.Copies = 2
	withBreakable(t, job, func(t *testing.T, b breakable) {
		began := b.Now()
		target := b.Rest(b.victim)[0]
		b.Did(b.victim.Agent.MoveTask(t.Context(), "db.0", api.Moving{Node: target.Name}))
		b.Pass(2500 * time.Millisecond)

		b.set(hungDisk, target)
		target.SetEngineFaults(peertest.EngineFaults{Delay: 5 * time.Minute})
		b.Pass(10 * time.Second)
		b.Holds("the task waits for the handover", peertest.Running(0, "db", b.Nodes...))
		t.Log("runs after", b.Within(35*time.Second, "the task runs on its old node", peertest.Running(1, "db", b.victim)))
		b.NoStarts(time.Minute, "while the target hangs")
		testkit.Must(t, b.victim.Volumes.WriteVolume("data", map[string]string{"rows": "latest"}))

		b.set(noDefect, target)
		target.RepairEngine()
		b.Within(10*time.Minute, "the move finishes", peertest.Running(1, "db", target))
		if got, err := os.ReadFile(filepath.Join(target.Volumes.DirOf("data"), "rows")); string(got) != "latest" {
			t.Errorf("got %q, %v on the target, want what was written after the failed handover", got, err)
		}
		if _, got, _ := b.Extremes("db", began); got != 1 {
			t.Errorf("got up to %d writers, want 1", got)
		}
	})
}

func TestBlockedPortIsNamedWithinAMinute(t *testing.T) {
	withBreakable(t, website(), func(t *testing.T, b breakable) {
		others := b.Rest(b.victim)
		for _, n := range others {
			b.Net.BlockPort(n.Name, b.victim.Name, 7072)
			b.Net.BlockPort(b.victim.Name, n.Name, 7072)
		}

		t.Log("named after", b.Within(50*time.Second, "the cause is named", peertest.Is(func() bool {
			alerts, err := others[0].Agent.Alerts(t.Context())
			testkit.Must(t, err)
			return slices.ContainsFunc(alerts, func(a api.Alert) bool { return a.Kind == api.AlertNodeCutOff })
		}, true)))
	})
}
