package peer_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	libp2ppeer "github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
	"github.com/exitae337/orchestergo/scenarios/memnet"
)

// cluster is several complete nodes in one process, in the virtual time of [synctest]. Agents,
// gossip, streams and disks are real. The network and the container engines are in memory.
type cluster struct {
	t        *testing.T
	net      *memnet.Net
	secret   identity.Secret
	dir      string // contains the data directories of all nodes
	engine   string // the name of the driver on all nodes
	nodes    []*node
	twice    bool            // two nodes may have started the same attempt
	goesBack bool            // updates get stuck, so that nodes may start the earlier instance of a task again
	want     map[string]int  // how many tasks have to run, by job
	frozen   map[string]bool // jobs that are not replaced during a partition
	sights
	retention  time.Duration // of removed records, for agents that start from now on; 0 is the default
	maxRecords int           // how many records their tables hold; 0 is the default
	clocks     sync.Map      // from api.NodeID to the time.Duration that its clock is ahead
}

// node is a machine with its disk and its container engine. Agents on it come and go.
type node struct {
	c      *cluster
	name   string
	path   string
	id     api.NodeID
	room   api.Resources
	labels map[string]string // the labels that its agents start with
	engine *fake.Driver
	mood   mood
	agent  *agent        // nil while none runs
	old    chan struct{} // closed when the previous agent has ended

	flags func(*peer.Config) // changes the configuration of its agents, if it is not nil
}

// agent is one run of orch on a node.
type agent struct {
	*peer.Peer
	node   *node
	host   *muffled
	driver *handle
	dir    *identity.Dir
	cancel context.CancelFunc
	done   chan struct{} // closed when Run has returned
}

// eightCPUs is the capacity of each node in most tests.
var eightCPUs = api.Resources{CPUs: 8000, Memory: 8 << 30}

// inCluster runs f with count nodes that are ready and see each other. After f it stops all nodes,
// and checks what must be true after every test.
func inCluster(t *testing.T, count int, room api.Resources, f func(t *testing.T, c *cluster)) {
	t.Helper()
	inClusterOf(t, "process", count, room, f)
}

// inClusterOf is inCluster with a driver of the given name. Some features need the name docker.
func inClusterOf(t *testing.T, engine string, count int, room api.Resources, f func(t *testing.T, c *cluster)) {
	t.Helper()
	t.Parallel()
	if raceEnabled {
		t.Skip("tests in virtual time do not work with the race detector")
	}
	dir := testkit.MemoryDir(t) // is removed after the agents have ended, since they write until then
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{
			t: t, dir: dir, engine: engine, net: memnet.New(1), secret: identity.NewSecret(),
			want: map[string]int{}, frozen: map[string]bool{},
			sights: newSights(),
		}
		t.Cleanup(c.end)
		for range count {
			c.add(room)
		}
		c.nodes[0].start(true)
		c.restartAll()
		c.settle(30*time.Second, c.nodes...)
		f(t, c)
	})
}

// add adds a node on which no agent runs.
func (c *cluster) add(room api.Resources) *node {
	c.t.Helper()
	name := fmt.Sprintf("n%d", len(c.nodes))
	n := &node{c: c, name: name, path: filepath.Join(c.dir, name), room: room}
	dir, err := identity.Open(n.path)
	testkit.Must(c.t, err)
	n.id = dir.ID
	n.engine = fake.New(n.id, c.secret.ClusterID())
	n.engine.Script = n.mood.script
	testkit.Must(c.t, errors.Join(dir.SetSecret(c.secret), dir.Close()))
	c.net.Node(name) // gives it an address
	c.nodes = append(c.nodes, n)
	c.links()
	return n
}

// start starts an agent on the node, once the previous agent has ended.
func (n *node) start(fresh bool) {
	n.c.t.Helper()
	n.ended()
	a, err := n.open(fresh)
	if err != nil {
		n.c.t.Fatalf("start %s: %v", n.name, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	a.cancel, n.agent, n.old = cancel, a, a.done
	n.c.links()
	go func() {
		defer close(a.done)
		if err := a.Run(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, peer.ErrLeft) {
			n.c.t.Errorf("%s ended: %v", n.name, err)
		}
		a.driver.lost.Store(true)
		_ = a.dir.Close()
	}()
}

// ended waits until the last agent on the node has ended, if there was one.
func (n *node) ended() {
	if n.old != nil {
		<-n.old
	}
}

func (n *node) open(fresh bool) (*agent, error) {
	dir, err := identity.Open(n.path)
	if err != nil {
		return nil, err
	}
	nd := n.c.net.Node(n.name)
	h, err := nd.Host(dir.Key)
	if err != nil {
		return nil, err
	}
	tr, err := nd.Transport()
	if err != nil {
		return nil, err
	}
	var seeds []string
	for _, other := range n.c.nodes[:min(2, len(n.c.nodes))] {
		if other != n {
			seeds = append(seeds, other.address())
		}
	}
	a := &agent{
		node: n, host: &muffled{Host: &dated{Host: h, node: n}},
		driver: &handle{Driver: n.engine, name: n.c.engine, mood: &n.mood}, dir: dir,
		done: make(chan struct{}),
	}
	cfg := peer.Config{
		Dir: dir, Secret: n.c.secret, Name: n.name, Advertise: nd.Addr(), GossipPort: memnet.GossipPort, PeerPort: memnet.PeerPort,
		Profile: presence.ProfileLAN, Drivers: []runtime.Driver{a.driver}, Capacity: n.room, Labels: n.labels, Allow: api.Allowances(),
		Version: api.Version{Version: "test"},
		Seeds:   seeds, Fresh: fresh, Retention: n.c.retention,
		MaxRecords: n.c.maxRecords, Log: clusterLog(n.c.t), Host: a.host, Transport: tr,
		Dial:  nd.Dial,
		Stuck: func() { n.c.t.Errorf("at %s the loop of %s is stuck", clock(time.Now()), n.name) },
	}
	if n.flags != nil {
		n.flags(&cfg)
	}
	a.Peer, err = peer.New(cfg)
	if err != nil {
		return nil, err
	}
	return a, a.Open(context.Background())
}

// address returns where the agents of n gossip.
func (n *node) address() string {
	return fmt.Sprintf("%s:%d", n.c.net.Node(n.name).Addr(), memnet.GossipPort)
}

// clusterLog returns a logger whose output is shown if the test fails. ORCH_TEST_LOG=debug makes it
// write more.
func clusterLog(t *testing.T) logrus.FieldLogger {
	log := logrus.New()
	log.SetOutput(t.Output())
	log.SetFormatter(&logrus.TextFormatter{TimestampFormat: "15:04:05.000", FullTimestamp: true, DisableColors: true})
	if level, err := logrus.ParseLevel(os.Getenv("ORCH_TEST_LOG")); err == nil {
		log.SetLevel(level)
	}
	return log
}

// stop ends the agent as SIGTERM does: the agent tells the others that it will be back. Its tasks
// go on running.
func (n *node) stop() {
	a := n.agent
	n.agent = nil
	a.cancel()
	<-a.done
	n.c.links()
}

// kill ends agents at the same moment, as kill -9 does. What is not on their disks is lost, and
// their tasks go on running.
func (c *cluster) kill(victims ...*node) {
	synctest.Wait() // no agent is writing to its disk
	// All disks are read before any agent ends. Otherwise the later victims could see the first one die, and replace its tasks.
	names, disks := make([]string, len(victims)), make([][]byte, len(victims))
	for i, n := range victims {
		names[i], disks[i] = n.name, n.snapshot()
		n.agent.driver.lost.Store(true)
	}
	c.net.Kill(names...)
	for i, n := range victims {
		a, disk := n.agent, disks[i]
		n.agent = nil
		c.died(n)
		a.cancel()
		over := make(chan struct{})
		n.old = over
		go func() {
			defer close(over)
			<-a.done
			n.restore(disk)
		}()
	}
	c.links()
}

// crash is kill, and also ends the tasks, as when a machine loses power.
func (c *cluster) crash(victims ...*node) {
	c.kill(victims...)
	for _, n := range victims {
		for _, h := range n.containers() {
			n.engine.Kill(h.ID, 137)
		}
	}
}

// snapshot returns the table as it is on disk.
func (n *node) snapshot() []byte {
	b, err := os.ReadFile(filepath.Join(n.path, "table.db"))
	testkit.Must(n.c.t, err)
	return b
}

func (n *node) restore(disk []byte) {
	if err := os.WriteFile(filepath.Join(n.path, "table.db"), disk, 0o600); err != nil {
		n.c.t.Error(err)
	}
}

// end stops all agents and waits until they have ended. synctest fails the test if one of their
// goroutines is left.
func (c *cluster) end() {
	var ends sync.WaitGroup
	for _, n := range c.live() {
		ends.Go(n.stop)
	}
	ends.Wait()
	for _, n := range c.nodes {
		n.ended()
	}
	time.Sleep(5 * time.Minute)
	c.checkHistory()
	c.checkFrozen()
}

// muffled is a libp2p host that can stop asking and answering about bids, awards, logs and data.
// Its gossip goes on, so the other nodes still see it alive.
type muffled struct {
	host.Host
	mute atomic.Bool
}

func muffles(id protocol.ID) bool {
	return slices.Contains([]string{"bid", "award", "data", "read", "logs"}, strings.Split(string(id)+"//", "/")[2])
}

func (h *muffled) NewStream(ctx context.Context, p libp2ppeer.ID, ids ...protocol.ID) (network.Stream, error) {
	if h.mute.Load() && muffles(ids[0]) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return h.Host.NewStream(ctx, p, ids...)
}

func (h *muffled) SetStreamHandler(id protocol.ID, serve network.StreamHandler) {
	h.Host.SetStreamHandler(id, func(s network.Stream) {
		if !h.mute.Load() || !muffles(id) {
			serve(s)
			return
		}
		_, _ = io.Copy(io.Discard, s)
		time.Sleep(30 * time.Second) // longer than any node waits for an answer
		_ = s.Reset()
	})
}
