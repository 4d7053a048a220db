package year

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
)

var disksIn = flag.String("disks", "", "the directory for the disks of the machines; the default is in memory, where syncs cost nothing")

// The job whose task writes, that task, and its volume.
const (
	job    = "db"
	task   = "db.0"
	volume = "data"
)

// maxDelay is the longest that a message takes.
const maxDelay = 20 * time.Millisecond

// setup says with what a test begins.
type setup struct {
	machines int
	copies   int  // of the volume
	onDisk   bool // the volume stands for a directory on a disk of its own, which all machines have
	seed     uint64

	allow map[string][]string // by machine, its --allow; a machine without an entry allows everything
}

// cluster is several machines with whole nodes, and the model of what their volumes must have.
type cluster struct {
	setup
	t        *testing.T
	rand     *rand.Rand // for the goroutine of the test
	nodes    *peertest.Cluster
	paths    string // has the paths that jobs name; unlike the disks, it is not below /dev, where orch expects no data
	machines []*machine
	model    model
	jumps    []span   // when a clock was wrong
	forced   []span   // when a user moved the task without its data
	restores int      // volumes that were made to read a moment
	said     []string // the last refusal of a command, until its advice is followed
}

// machine has an engine, disks and, while it is up, an agent.
type machine struct {
	*peertest.Node
	c *cluster

	absences  []span       // when it was not reachable
	skew      atomic.Int64 // by how many ns its clock is ahead
	stopping  atomic.Bool  // it is shutting down
	behind    []span       // when its clock was behind
	cuts      []span       // when one of its links was cut
	slow      []span       // when its engine was slow
	failing   []span       // when its engine could fail a call
	isolated  bool
	gone      bool // it has left the cluster, or was removed from it
	diskless  bool // it has booted without the disk for the volume
	removed   bool // a user has removed the volume from it
	drained   bool
	saved     *snapshot
	setBackTo time.Time // when the last snapshot was taken to which it was set back
}

// span is a time between two others.
type span struct{ from, to time.Time }

func (m *machine) String() string { return m.Name }

// inCluster calls f when the task runs, has written some files, and has its copies. The model is checked once more after f.
func inCluster(t *testing.T, s setup, f func(c *cluster)) {
	t.Helper()
	onMachines(t, s, func(c *cluster) {
		c.startAll()
		c.must(c.run(s.copies))
		c.awaitTask()
		c.write()
		c.awaitCopies()
		c.check()
		f(c)
		c.check()
	})
}

// onMachines calls f with machines on which no agent runs yet.
func onMachines(t *testing.T, s setup, f func(c *cluster)) {
	t.Helper()
	options := peertest.Options{Volumes: true, LAN: true, Seed: int64(s.seed), Dir: disksFor(t), Silent: true, OwnOracle: true}
	peertest.Test(t, options, func(t *testing.T, nodes *peertest.Cluster) {
		c := &cluster{setup: s, t: t, nodes: nodes, rand: rand.New(rand.NewPCG(s.seed, 0))}
		c.paths = dirIn(t, os.TempDir())
		c.model.init()
		nodes.Net.SetDelay(time.Millisecond, maxDelay) // so that faults can come in the middle of things
		for range s.machines {
			c.add()
		}
		f(c)
	})
}

// startAll founds the cluster, and waits until it is ready.
func (c *cluster) startAll() {
	c.machines[0].StartFresh()
	c.nodes.RestartAll()
	c.await("all nodes are ready", time.Minute, c.allReady)
}

// disksFor returns a directory below -disks that is removed after the test, or "" without that flag.
func disksFor(t *testing.T) string {
	if *disksIn == "" {
		return ""
	}
	return dirIn(t, *disksIn)
}

// dirIn returns a new directory with a short name, which is removed after the test.
func dirIn(t *testing.T, parent string) string {
	dir, err := os.MkdirTemp(parent, "orch-datatest-")
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, os.RemoveAll(dir)) })
	return dir
}

// add adds a machine. Its key depends only on the seed, since ids decide who coordinates and who steps in.
func (c *cluster) add() *machine {
	name := fmt.Sprint("m", len(c.machines)+1)
	key, _, err := crypto.GenerateEd25519Key(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, c.seed, name))))
	c.must(err)
	m := &machine{Node: c.nodes.AddNamed(name, c.capacity(len(c.machines)), key), c: c}
	m.Configure = m.configure
	if allowed, limited := c.setup.allow[name]; limited {
		m.Allow = allowed
	}
	m.Volumes.Started = func(_ string, _ runtime.Spec, mounts []peertest.Mount) {
		for _, v := range mounts {
			if v.Source == volume {
				c.started(m, v.Dir, v.ReadOnly)
			}
		}
	}
	c.must(os.MkdirAll(m.disk(), 0o755))
	m.Engine.Mount(c.mountPoint(), true)
	c.machines = append(c.machines, m)
	return m
}

// configure gives an agent the clock of its machine, and the first machine as its seed while that is up.
func (m *machine) configure(cfg *peer.Config) {
	cfg.Now = func() time.Time { return time.Now().Add(time.Duration(m.skew.Load())) }
	cfg.HostStops = m.stopping.Load
	cfg.Seeds = nil
	if first := m.c.machines[0]; m != first && first.Agent != nil {
		cfg.Seeds = []string{first.Address()}
	}
}

// capacity returns that of machine i. It differs from machine to machine, so that no auction is decided by chance.
func (c *cluster) capacity(i int) api.Resources {
	size := 1 << ((uint64(i) + c.seed) % uint64(c.setup.machines))
	return api.Resources{CPUs: api.CPUs(1000 * size), Memory: api.Bytes(size << 30)}
}

// mountPoint is where each machine has its second disk, as its agent sees it. It lies in a directory of the test, so that code
// which takes the path literally harms nothing.
func (c *cluster) mountPoint() string { return filepath.Join(c.paths, "srv") }

// disk is where the files of the second disk really are.
func (m *machine) disk() string { return filepath.Join(m.Root, m.c.mountPoint()) }

// stamp is the layout of times in the steps of a test.
const stamp = "Jan 2 15:04:05.000"

// note adds a line to the steps, which are printed if the test fails.
func (c *cluster) note(format string, args ...any) {
	fmt.Fprintf(c.t.Output(), "%s  %s\n", time.Now().UTC().Format(stamp), fmt.Sprintf(format, args...))
}

// fail ends the test, and prints what orch says about the task and the volumes.
func (c *cluster) fail(format string, args ...any) {
	c.t.Helper()
	c.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), c.describe())
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.fail("%v", err)
	}
}

// pass lets time pass. When it returns, all agents wait.
func (c *cluster) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// within reports whether ok becomes true before the limit.
func (c *cluster) within(limit time.Duration, ok func() bool) bool {
	for end := time.Now().Add(limit); !ok(); c.pass(2 * time.Second) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

// await ends the test unless ok becomes true before the limit.
func (c *cluster) await(what string, limit time.Duration, ok func() bool) {
	c.t.Helper()
	if !c.within(limit, ok) {
		c.fail("not within %s: %s", limit, what)
	}
}

// catch is like await, but polls at a short interval, so that the next step can hit a brief state.
func (c *cluster) catch(what string, interval time.Duration, ok func() bool) {
	c.t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); c.pass(interval) {
		if time.Now().After(end) {
			c.fail("not within a minute: %s", what)
		}
	}
}

// reachable reports whether a user and the other nodes can talk to the agent of m.
func (m *machine) reachable() bool { return m.Agent != nil && !m.isolated }

// those lists the machines for which ok is true.
func (c *cluster) those(ok func(*machine) bool) []*machine {
	return slices.DeleteFunc(slices.Clone(c.machines), func(m *machine) bool { return !ok(m) })
}

// named returns the machine of that name, or nil.
func (c *cluster) named(name string) *machine {
	return first(c.those(func(m *machine) bool { return m.Name == name }))
}

// first returns the first of all, or the zero value.
func first[T any](all []T) (one T) {
	if len(all) > 0 {
		one = all[0]
	}
	return one
}

// allReady reports whether the reachable nodes take requests, and see each other.
func (c *cluster) allReady() bool {
	up := c.those((*machine).reachable)
	for _, m := range up {
		nodes, err := m.Agent.Nodes(c.t.Context())
		nodes = slices.DeleteFunc(nodes, func(n api.Node) bool {
			return !c.named(n.Name).reachable() ||
				!slices.Contains([]api.NodeStatus{api.NodeReady, api.NodeDraining, api.NodeDrained}, n.Status)
		})
		if err != nil || len(nodes) < len(up) || m.Agent.Ready(c.t.Context()) != nil {
			return false
		}
	}
	return true
}
