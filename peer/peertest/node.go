package peertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/host"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A Node is a machine with its disk and its container engine. Agents on it come and go.
type Node struct {
	Cluster *Cluster
	Name    string
	ID      api.NodeID
	Root    string // the directory with all files of the machine
	DataDir string // the data directory of its agents, below Root

	Engine  *fake.Driver  // its containers
	Volumes *VolumeEngine // its volumes; nil without Options.Volumes
	Agent   *Agent        // nil while none runs

	// With what its next agent starts.
	Capacity  api.Resources
	Labels    map[string]string
	Allow     []string           // its --allow, which a VolumeEngine enforces too; initially everything
	Configure func(*peer.Config) // has the last word, if it is not nil

	faults engineState
	ended  chan struct{} // closed when its last agent has ended; nil before the first
}

// An Agent is one run of orch on a node.
type Agent struct {
	*peer.Peer
	Host host.Host // on which it talks to other nodes

	node   *Node
	muted  *mutedHost
	driver *handle
	dir    *identity.Dir
	cancel context.CancelFunc
	done   chan struct{} // closed when Run has returned
}

// Start starts an agent on the node, once the previous agent has ended. Its seeds are the first two nodes.
func (n *Node) Start() {
	n.Cluster.T.Helper()
	n.start(false)
}

// StartFresh is Start for an agent that founds a cluster.
func (n *Node) StartFresh() {
	n.Cluster.T.Helper()
	n.start(true)
}

func (n *Node) start(fresh bool) {
	t := n.Cluster.T
	t.Helper()
	n.Wait()
	a, err := n.open(fresh)
	if err != nil {
		t.Fatalf("start %s: %v", n.Name, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	a.cancel = cancel
	n.Agent = a
	n.ended = a.done
	n.Cluster.links()
	go func() {
		defer close(a.done)
		err := a.Run(ctx)
		a.driver.lost.Store(true)
		err = errors.Join(err, a.dir.Close())
		mayEnd := ctx.Err() != nil || errors.Is(err, peer.ErrLeft)
		if err != nil && !mayEnd {
			t.Errorf("%s ended: %v", n.Name, err)
		}
	}()
}

// open returns an agent that does not run yet.
func (n *Node) open(fresh bool) (*Agent, error) {
	c := n.Cluster
	dir, err := identity.Open(n.DataDir)
	if err != nil {
		return nil, err
	}
	c.Net.PlugIn(n.Name)
	nd := c.Net.Node(n.Name)
	h, err := nd.Host(dir.Key)
	if err != nil {
		return nil, err
	}
	tr, err := nd.Transport()
	if err != nil {
		return nil, err
	}
	muted := &mutedHost{Host: &skewedHost{Host: h, node: n}}
	a := &Agent{Host: muted, node: n, muted: muted, driver: n.newHandle(), dir: dir, done: make(chan struct{})}
	cfg := peer.Config{
		Dir: dir, Secret: c.Secret, Name: n.Name, Version: api.Version{Version: "test"},
		Advertise: nd.Addr(), GossipPort: memnet.GossipPort, PeerPort: memnet.PeerPort, Profile: presence.ProfileLAN,
		Host: a.Host, Transport: tr, Dial: nd.Dial, Pulse: nd.Pulse, Seeds: n.seeds(), Fresh: fresh,
		Drivers: []runtime.Driver{a.driver}, Capacity: n.Capacity, Labels: n.Labels, Allow: n.Allow,
		Retention: c.Retention, MaxRecords: c.MaxRecords, Log: c.logger().WithField("on", n.Name),
		Stuck: func() { c.T.Errorf("at %s the loop of %s is stuck", TimeOfDay(time.Now()), n.Name) },
	}
	if c.options.Tunnels {
		cfg.Host = tunnelHost{a.Host, nd}
		n.keepInside(&cfg)
	}
	if n.Volumes != nil {
		cfg.Drivers = []runtime.Driver{n.Volumes}
		cfg.RoomAt = c.roomAt
	}
	if c.options.LAN {
		cfg.LAN = c.LAN.machineOf(a, nd.Addr())
	}
	if n.Configure != nil {
		n.Configure(&cfg)
	}
	if n.Volumes != nil {
		n.Volumes.connect(cfg.Allow)
	}
	a.Peer, err = peer.Open(context.Background(), cfg)
	if err != nil {
		return nil, err
	}
	return a, nil
}

// seeds returns the addresses of the first two nodes, without that of n.
func (n *Node) seeds() (addresses []string) {
	all := n.Cluster.Nodes
	for _, other := range all[:min(2, len(all))] {
		if other != n {
			addresses = append(addresses, other.Address())
		}
	}
	return addresses
}

// Address returns where the agents of n gossip.
func (n *Node) Address() string {
	return fmt.Sprintf("%s:%d", n.Cluster.Net.Node(n.Name).Addr(), memnet.GossipPort)
}

// Stop ends the agent as SIGTERM does: the agent tells the others that it will be back. Its tasks go on running.
func (n *Node) Stop() {
	a := n.Agent
	n.Agent = nil
	a.cancel()
	n.Wait()
	n.Cluster.links()
}

// Kill ends agents at the same moment, as kill -9 does. Nothing that they do from then on reaches the network, the
// engine or the table, and their tasks go on running. Kill lets no time pass; see [Node.Wait].
func (c *Cluster) Kill(victims ...*Node) { c.kill(c.Net.Kill, victims) }

// kill ends agents, and takes them off the network with disconnect.
func (c *Cluster) kill(disconnect func(names ...string), victims []*Node) {
	synctest.Wait() // no agent is writing to its disk
	// All tables are read before any agent ends, or the later victims could see the first die and replace its tasks.
	tables := make([][]byte, len(victims))
	for i, n := range victims {
		tables[i] = n.readTable()
		n.Agent.driver.lost.Store(true)
		if n.Volumes != nil {
			n.Volumes.lost.Store(true)
		}
	}
	disconnect(Names(victims)...)
	for i, n := range victims {
		a := n.Agent
		n.Agent = nil
		c.died(n)
		a.cancel()
		ended := make(chan struct{})
		n.ended = ended
		go func() {
			defer close(ended)
			<-a.done
			n.WriteTable(tables[i])
		}()
	}
	c.links()
}

// Crash is Kill, and also ends the tasks. The hosts refuse connections, as after a reboot.
func (c *Cluster) Crash(victims ...*Node) { c.crash(c.Net.Kill, victims) }

// Unplug is like Crash, but the hosts answer nothing until their next start, as after a power cut on a LAN.
func (c *Cluster) Unplug(victims ...*Node) { c.crash(c.Net.Unplug, victims) }

func (c *Cluster) crash(disconnect func(names ...string), victims []*Node) {
	c.kill(disconnect, victims)
	for _, n := range victims {
		for _, h := range n.Containers() {
			n.Engine.Kill(h.ID, 137)
		}
	}
}

// Wait waits until the last agent on n, if there was one, has exited and released the disk.
func (n *Node) Wait() {
	if n.ended == nil {
		return
	}

	select {
	case <-n.ended:
	case <-time.After(10 * time.Minute):
		debug.SetTraceback("all") // so that the panic shows what the agent waits for
		panic("the agent of " + n.Name + " does not exit")
	}
}

// readTable returns the table as it is on disk.
func (n *Node) readTable() []byte {
	b, err := os.ReadFile(filepath.Join(n.DataDir, identity.Table))
	testkit.Must(n.Cluster.T, err)
	return b
}

// WriteTable replaces the file of the table. No agent may run on n.
func (n *Node) WriteTable(table []byte) {
	if err := os.WriteFile(filepath.Join(n.DataDir, identity.Table), table, 0o600); err != nil {
		n.Cluster.T.Error(err)
	}
}

// Dead reports whether the agent was killed or has ended. Any goroutine may call it.
func (a *Agent) Dead() bool { return a.driver.lost.Load() }

// over says whether the agent has ended.
func (a *Agent) over() bool {
	select {
	case <-a.done:
		return true
	default:
		return false
	}
}

// dataDirName is the name of the data directory in the root directory of a node.
const dataDirName = "orch"

// DataDirs returns a pattern for [filepath.Glob] that matches the data directories of all nodes.
func (c *Cluster) DataDirs() string { return filepath.Join(c.Dir, "*", dataDirName) }
