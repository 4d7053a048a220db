package peertest

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/sanitize"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
)

// Options say with what a test begins.
type Options struct {
	Nodes    int           // how many are ready; with 0, the test adds and starts all nodes itself
	Capacity api.Resources // of each of them; the default is EightCPUs
	Driver   string        // the name of the driver; the default is "process", and some features need "docker"

	// Tunnels gives each agent its second host, and has it run the mesh and order certificates. It serves no domains,
	// and a job with an ingress port or with Needs fails the test: all of these take real sockets.
	Tunnels bool
	// Volumes gives each node a VolumeEngine, and begins the test at Epoch. It implies Tunnels and the driver "docker".
	Volumes bool
	// LAN connects the agents to Cluster.LAN, so that they can hold floating addresses.
	LAN bool

	Seed      int64  // decides which packets are lost, and how long delays are
	Dir       string // an empty directory for all disks; the default is a temporary one, in memory if there is room
	Silent    bool   // agents log nothing, unless ORCH_TEST_LOG names a level
	OwnOracle bool   // the test judges the history of the engines itself, so that is not checked at the end

	DebugLog io.Writer // if set, it gets the logs of all agents at debug level, from several goroutines
}

// EightCPUs is the capacity of each node in most tests.
var EightCPUs = api.Resources{CPUs: 8000, Memory: 8 << 30}

// Epoch is when a test with volumes begins. The times of files are real, and have to lie before it.
var Epoch = time.Date(2050, 1, 1, 0, 0, 0, 0, time.UTC)

// A Cluster is the machines of a test and the network between them. Its methods are for the goroutine of the test.
type Cluster struct {
	T      *testing.T
	Net    *memnet.Net
	LAN    LAN
	Secret identity.Secret
	Dir    string // contains the root directories of all nodes
	Nodes  []*Node

	// What the checks expect. Methods such as Submit and Split keep it up to date.
	Want          map[string]int  // how many tasks have to run, by job
	Frozen        map[string]bool // jobs that are not replaced during a partition
	MayStartTwice bool            // two nodes may start the same attempt
	MayGoBack     bool            // updates get stuck, so that nodes may start the earlier instance of a task again
	MayRerun      bool            // a user restarts completed tasks

	// Settings for the agents that start from now on; 0 is the default.
	Retention  time.Duration // of removed records
	MaxRecords int           // how many records a table holds

	options Options
	clocks  sync.Map // from api.NodeID to the time.Duration that its clock is ahead
	observed
}

// Test runs f in parallel with other tests, with nodes that are ready and see each other. After f it stops all agents,
// checks what must be true after every test, and removes the disks. Under the race detector it skips the test.
func Test(t *testing.T, o Options, f func(t *testing.T, c *Cluster)) {
	t.Helper()
	skipIfLong(t)
	t.Parallel()
	o.Capacity = cmp.Or(o.Capacity, EightCPUs)
	o.Driver = cmp.Or(o.Driver, "process")
	if o.Volumes {
		o.Driver = "docker"
		o.Tunnels = true
	}
	if o.Dir == "" {
		o.Dir = testkit.MemoryDir(t) // is removed after the agents have ended, since they write until then
	}
	testkit.InVirtualTime(t, func(t *testing.T) {
		if o.Volumes {
			time.Sleep(time.Until(Epoch))
		}
		c := &Cluster{
			T: t, Net: memnet.New(o.Seed), Secret: identity.NewSecret(), Dir: o.Dir,
			Want: map[string]int{}, Frozen: map[string]bool{}, options: o, observed: newObserved(),
		}
		t.Cleanup(c.end)
		for range o.Nodes {
			c.Add(o.Capacity)
		}
		if o.Nodes > 0 {
			c.Nodes[0].StartFresh()
			c.RestartAll()
			c.Settle(30*time.Second, c.Nodes...)
		}
		f(t, c)
	})
}

// end stops all agents, and lets their timers run out. synctest fails the test if one of their goroutines is left.
func (c *Cluster) end() {
	for _, n := range c.Live() {
		n.Agent.cancel()
		n.Agent = nil
	}
	c.links()
	for _, n := range c.Nodes {
		n.Wait()
	}
	time.Sleep(5 * time.Minute)
	if !c.options.OwnOracle {
		c.checkHistory()
		c.checkFrozen()
	}
}

// logger returns a logger whose output is shown if the test fails.
func (c *Cluster) logger() *logrus.Logger {
	log := logrus.New()
	log.AddHook(sanitize.LogHook{})
	log.SetOutput(c.T.Output())
	log.SetFormatter(&logrus.TextFormatter{TimestampFormat: time.StampMilli, FullTimestamp: true, DisableColors: true})
	if c.options.DebugLog != nil {
		log.SetOutput(c.options.DebugLog)
		log.SetLevel(logrus.DebugLevel)
	} else if level, err := logrus.ParseLevel(os.Getenv("ORCH_TEST_LOG")); err == nil {
		log.SetLevel(level)
	} else if c.options.Silent {
		log.SetLevel(logrus.PanicLevel)
	}
	return log
}

// Add adds a node on which no agent runs. The nodes are named n0, n1 and so on.
func (c *Cluster) Add(capacity api.Resources) *Node {
	c.T.Helper()
	return c.AddNamed(fmt.Sprintf("n%d", len(c.Nodes)), capacity, nil)
}

// AddNamed is Add with a name, and with the key that decides the id of the node. If key is nil, it is random.
func (c *Cluster) AddNamed(name string, capacity api.Resources, key crypto.PrivKey) *Node {
	c.T.Helper()
	root := filepath.Join(c.Dir, name)
	n := &Node{Cluster: c, Name: name, Root: root, DataDir: filepath.Join(root, dataDirName), Capacity: capacity}
	n.Allow = api.Allowances()
	testkit.Must(c.T, os.MkdirAll(n.DataDir, 0o700))
	if key != nil {
		b, err := crypto.MarshalPrivateKey(key)
		testkit.Must(c.T, err)
		testkit.Must(c.T, os.WriteFile(filepath.Join(n.DataDir, "key"), b, 0o600))
	}
	dir, err := identity.Open(n.DataDir)
	testkit.Must(c.T, err)
	n.ID = dir.ID
	testkit.Must(c.T, errors.Join(dir.SetSecret(c.Secret), dir.Close()))
	n.installEngine()
	c.Net.Node(name) // gives it an address
	c.Nodes = append(c.Nodes, n)
	c.links()
	return n
}

// ByID returns the first node with that id, or nil.
func (c *Cluster) ByID(id api.NodeID) *Node {
	for _, n := range c.Nodes {
		if n.ID == id {
			return n
		}
	}
	return nil
}

// Rest returns all nodes except some.
func (c *Cluster) Rest(but ...*Node) []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n *Node) bool { return slices.Contains(but, n) })
}

// Live returns the nodes on which an agent runs.
func (c *Cluster) Live() []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n *Node) bool { return n.Agent == nil })
}

// Pick returns the first node for which ok returns true.
func (c *Cluster) Pick(ok func(*Node) bool) *Node {
	c.T.Helper()
	i := slices.IndexFunc(c.Nodes, ok)
	if i < 0 {
		c.T.Fatal("no node meets the condition of the test")
	}
	return c.Nodes[i]
}

// Names returns the names of nodes.
func Names(nodes []*Node) []string {
	var out []string
	for _, n := range nodes {
		out = append(out, n.Name)
	}
	return out
}

// Restart ends the agents of nodes, and starts the next ones, one after the other.
func (c *Cluster) Restart(nodes ...*Node) {
	c.T.Helper()
	for _, n := range nodes {
		n.Stop()
		n.Start()
	}
}

// RestartAll starts an agent on each node that has none.
func (c *Cluster) RestartAll() {
	for _, n := range c.Nodes {
		if n.Agent == nil {
			n.Start()
		}
	}
}

// Reconfigure restarts all agents, with a configuration that edit has changed.
func (c *Cluster) Reconfigure(edit func(*Node, *peer.Config)) {
	for _, n := range c.Nodes {
		flags := n.Configure
		n.Configure = func(cfg *peer.Config) {
			edit(n, cfg)
			if flags != nil {
				flags(cfg)
			}
		}
	}
	c.Restart(c.Nodes...)
	c.Settle(time.Minute, c.Nodes...)
}

// ReapEnded notes which agents have ended because their nodes left the cluster.
func (c *Cluster) ReapEnded() {
	for _, n := range c.Nodes {
		if n.Agent != nil && n.Agent.over() {
			n.Agent = nil
			c.links()
		}
	}
}
