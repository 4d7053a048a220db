package datatest

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/scenarios/memnet"
)

var disksIn = flag.String("disks", "/dev/shm", "the directory for the disks of the machines; in memory, syncs cost nothing")

// The job whose task writes, that task, and its volume.
const (
	job    = "db"
	task   = "db.0"
	volume = "data"
)

// epoch is when each test begins. The times of files are real, and have to lie before it.
var epoch = time.Date(2050, 1, 1, 0, 0, 0, 0, time.UTC)

// maxDelay is the longest that a message takes.
const maxDelay = 20 * time.Millisecond

// setup says with what a test begins.
type setup struct {
	machines int
	copies   int  // of the volume
	onDisk   bool // the volume stands for a directory on a disk of its own, which all machines have
	seed     uint64
}

// cluster is several machines with whole nodes, and the model of what their volumes must have.
type cluster struct {
	setup
	t        *testing.T
	rand     *rand.Rand // for the goroutine of the test
	dir      string
	net      *memnet.Net
	secret   identity.Secret
	machines []*machine
	model    model
	jumps    []span   // when a clock was wrong
	forced   []span   // when a user moved the task without its data
	restores int      // volumes that were made to read a moment
	said     []string // the last refusal of a command, until its advice is followed
}

// machine has an engine, disks and, while it is up, an agent.
type machine struct {
	c      *cluster
	name   string
	root   string
	engine *engine

	agent     *peer.Peer   // nil while none runs
	end       func()       // ends the agent, and waits for that
	absences  []span       // when it was not reachable
	skew      atomic.Int64 // by how many ns its clock is ahead
	behind    []span       // when its clock was behind
	isolated  bool
	diskless  bool // it has booted without the disk for the volume
	removed   bool // a user has removed the volume from it
	drained   bool
	saved     *snapshot
	setBackTo time.Time // when the last snapshot was taken to which it was set back
}

// span is a time between two others.
type span struct{ from, to time.Time }

func (m *machine) String() string { return m.name }

// inCluster calls f when the task runs, has written some files, and has its replicas. The model is checked once more after f.
func inCluster(t *testing.T, s setup, f func(c *cluster)) {
	t.Helper()
	t.Parallel()
	dir := disksFor(t)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(epoch))
		c := &cluster{setup: s, t: t, dir: dir, rand: rand.New(rand.NewPCG(s.seed, 0)),
			net: memnet.New(int64(s.seed)), secret: identity.NewSecret()}
		c.model.init()
		c.net.SetDelay(time.Millisecond, maxDelay) // so that faults can come in the middle of things
		t.Cleanup(c.shutDown)
		for range s.machines {
			c.add().start()
		}
		c.await("all nodes are ready", time.Minute, c.allReady)
		c.must(c.run(s.copies))
		c.awaitTask()
		c.write()
		c.awaitReplicas()
		c.check()
		f(c)
		c.check()
	})
}

// disksFor returns a directory that is removed after the test.
func disksFor(t *testing.T) string {
	dir, err := os.MkdirTemp(*disksIn, "orch-datatest-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { testkit.Must(t, os.RemoveAll(dir)) })
	return dir
}

func (c *cluster) add() *machine {
	name := fmt.Sprint("m", len(c.machines)+1)
	m := &machine{c: c, name: name, root: filepath.Join(c.dir, name)}
	c.must(m.saveKey())
	dir, err := identity.Open(m.dataDir())
	c.must(err)
	c.must(errors.Join(dir.SetSecret(c.secret), dir.Close(), os.MkdirAll(m.disk(), 0o755)))
	m.engine = newEngine(m.root, dir.ID, c.secret.ClusterID())
	m.engine.started = func(dir string, readOnly bool) { c.started(m, dir, readOnly) }
	m.engine.Mount(c.mountPoint(), true)
	c.net.Node(name) // gives it an address
	c.machines = append(c.machines, m)
	return m
}

// saveKey gives the node a key that depends only on the seed, since ids decide who coordinates and who steps in.
func (m *machine) saveKey() error {
	key, _, err := crypto.GenerateEd25519Key(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, m.c.seed, m.name))))
	if err != nil {
		return err
	}
	b, err := crypto.MarshalPrivateKey(key)
	return errors.Join(err, os.MkdirAll(m.dataDir(), 0o700), os.WriteFile(filepath.Join(m.dataDir(), "key"), b, 0o600))
}

// capacity differs from machine to machine, so that no auction is decided by chance.
func (m *machine) capacity() api.Resources {
	size := 1 << ((uint64(slices.Index(m.c.machines, m)) + m.c.seed) % uint64(m.c.setup.machines))
	return api.Resources{CPUs: api.CPUs(1000 * size), Memory: api.Bytes(size << 30)}
}

func (m *machine) dataDir() string { return filepath.Join(m.root, "orch") }

// mountPoint is where each machine has its second disk, as its agent sees it. It lies in the directory of the test, so that code
// which takes the path literally harms nothing.
func (c *cluster) mountPoint() string { return filepath.Join(c.dir, "srv") }

// disk is where the files of the second disk really are.
func (m *machine) disk() string { return filepath.Join(m.root, m.c.mountPoint()) }

// virtualHost gives a node a second host in the same network, on which it sends volumes.
type virtualHost struct {
	host.Host
	node *memnet.Node
}

func (h virtualHost) HostTransport(up transport.Upgrader, limits network.ResourceManager) transport.Transport {
	return h.node.HostTransport(up, limits)
}

// start starts an agent.
func (m *machine) start() {
	c := m.c
	dir, err := identity.Open(m.dataDir())
	c.must(err)
	nd := c.net.Node(m.name)
	h, err := nd.Host(dir.Key)
	c.must(err)
	gossip, err := nd.Transport()
	c.must(err)
	cfg := peer.Config{
		Dir: dir, Secret: c.secret, Name: m.name, Advertise: nd.Addr(), GossipPort: memnet.GossipPort, PeerPort: memnet.PeerPort,
		Profile: presence.ProfileLAN, Drivers: []runtime.Driver{m.engine}, Capacity: m.capacity(),
		Allow: api.Allowances(), Version: api.Version{Version: "test"}, Fresh: len(c.machines) == 1, Log: c.log().WithField("on", m.name),
		Host: virtualHost{h, nd}, Transport: gossip, Dial: nd.Dial,
		Now:   func() time.Time { return time.Now().Add(time.Duration(m.skew.Load())) },
		Stuck: func() { c.t.Errorf("the loop of %s is stuck", m) },
	}
	if first := c.machines[0]; m != first && first.agent != nil {
		cfg.Seeds = []string{fmt.Sprintf("%s:%d", c.net.Node(first.name).Addr(), memnet.GossipPort)}
	}
	p, err := peer.New(cfg)
	c.must(err)
	c.must(p.Open(context.Background()))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	m.agent, m.end = p, func() {
		cancel()
		select {
		case <-done:
		case <-time.After(10 * time.Minute):
			panic("the agent of " + m.name + " does not end") // shows what it waits for
		}
	}
	go func() {
		defer close(done)
		if err := errors.Join(p.Run(ctx), dir.Close()); err != nil && ctx.Err() == nil {
			c.t.Errorf("the agent of %s has ended: %v", m, err)
		}
	}()
}

// log returns a logger for agents, which is silent unless ORCH_TEST_LOG names a level.
func (c *cluster) log() *logrus.Logger {
	log := logrus.New()
	log.SetOutput(io.Discard)
	log.SetLevel(logrus.PanicLevel)
	if level, err := logrus.ParseLevel(os.Getenv("ORCH_TEST_LOG")); err == nil {
		log.SetOutput(c.t.Output())
		log.SetFormatter(&logrus.TextFormatter{TimestampFormat: stamp, FullTimestamp: true, DisableColors: true})
		log.SetLevel(level)
	}
	return log
}

// shutDown ends all agents, and lets their timers run out.
func (c *cluster) shutDown() {
	c.net.Heal()
	var ends sync.WaitGroup
	for _, m := range c.machines {
		if m.agent != nil {
			ends.Go(m.end)
		}
	}
	ends.Wait()
	time.Sleep(5 * time.Minute)
}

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

// reachable reports whether a user and the other nodes can talk to the agent of m.
func (m *machine) reachable() bool { return m.agent != nil && !m.isolated }

// those lists the machines for which ok is true.
func (c *cluster) those(ok func(*machine) bool) []*machine {
	return slices.DeleteFunc(slices.Clone(c.machines), func(m *machine) bool { return !ok(m) })
}

// named returns the machine of that name, or nil.
func (c *cluster) named(name string) *machine {
	return first(c.those(func(m *machine) bool { return m.name == name }))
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
		nodes, err := m.agent.Nodes(c.t.Context())
		nodes = slices.DeleteFunc(nodes, func(n api.Node) bool {
			return !c.named(n.Name).reachable() ||
				!slices.Contains([]api.NodeStatus{api.NodeReady, api.NodeDraining, api.NodeDrained}, n.Status)
		})
		if err != nil || len(nodes) < len(up) || m.agent.Ready(c.t.Context()) != nil {
			return false
		}
	}
	return true
}
