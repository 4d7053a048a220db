package state

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer/addresses/lan"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/reload"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// Config configures a node. All fields up to Log are needed unless they say otherwise.
type Config struct {
	Dir           *identity.Dir
	Secret        identity.Secret
	Name          string
	Bind          string     // "" listens on all addresses
	Advertise     netip.Addr // where the others reach this node
	AdvertisePort int        // gossip port as they reach it; 0 is GossipPort
	GossipPort    int        // 0 takes a free one
	PeerPort      int        // 0 takes a free one
	APIPorts      []int      // on which the API listens, and on which commands look for it; no job gets them
	Profile       presence.Profile
	Drivers       []runtime.Driver
	Allow         []string   // the [api.Allowances] that tasks may use on this node
	PublishOn     netip.Addr // where ports without an address are published; the zero Addr is all addresses
	NoDomains     bool       // this node serves no domains, and leaves ports 80 and 443 to other programs
	Capacity      api.Resources
	Weights       bidding.Weights // of the score; nil except in experiments, where all nodes must have the same
	Labels        map[string]string
	OS, Arch      string
	GPUs          int // how many the containers of this node can use
	Version       api.Version
	Hardware      identity.Hardware // of this machine; may be zero
	Seeds         []string          // gossip addresses to join, tried for ever
	Fresh         bool              // this is the first node of a new cluster, so it waits for no others
	OpenNetworks  bool              // a cluster of only this node is open, unless an operator has chosen otherwise
	Ended         []string          // earlier boots of this node that this process or its predecessor has run and ended
	Probation     bool              // the node is not ready, and no member, until a member has dialled it back
	Stuck         func()            // called when the node hangs, to end the process; may be nil
	HostStops     func() bool       // reports whether the host is shutting down; may be nil
	Log           logrus.FieldLogger

	// Proc is the directory /proc. If it is nil, the node ignores how much memory its machine has left.
	Proc fs.FS

	// LAN has the interfaces for floating addresses. If it is nil, the node holds none.
	LAN lan.Machine

	// Predecessor is the agent that has released this node in a reload, and has not retired yet. It may be nil.
	Predecessor *reload.Predecessor

	// Move makes this node a member of another cluster, and answers JoinCluster. It stops this node
	// and starts another. If it is nil, the node stays in its cluster.
	Move func(context.Context, identity.Secret, api.Joining) (api.Joined, error)

	// Rekey starts this node again with another secret of its cluster. It returns at once. If it is nil, the
	// cluster keeps its secret.
	Rekey func(identity.Secret)

	// Restart starts this node again as it is. It returns at once, and may be nil.
	Restart func()

	// These are for tests in virtual time. Zero values mean the defaults.
	Retention   time.Duration    // how long the table keeps tombstones
	Now         func() time.Time // the wall clock that gives replicas of volumes their snapshot times
	MaxRecords  int              // how many records the table takes
	NoRealPorts bool             // PublishOn and NoDomains only keep real ports closed, and rule out neither floating addresses nor the proxy
	Host        host.Host
	Transport   memberlist.Transport
	Dial        presence.DialFunc
	Pulse       presence.PulseFunc
	Webhooks    http.RoundTripper // carries notifications
	Authority   http.RoundTripper // carries the requests to the certificate authority
	// BeforeWrite can delay or fail each write of the table.
	BeforeWrite func() error
	// RoomAt replaces the measurement of the disks on which deleted volumes are kept.
	RoomAt func(path string) (disk.Room, error)
	// Gateway replaces the gateway through which the node tests its task network.
	Gateway func() runtime.Gateway
	// LookupIP resolves the names of domains.
	LookupIP func(ctx context.Context, network, host string) ([]netip.Addr, error)
	// Listen opens ingress ports, and the loopback ports at which processes reach services.
	Listen func(network, address string) (net.Listener, error)
	// DialContainer connects to any TCP port of the container with that id. Its result has the method CloseWrite.
	DialContainer func(id string) (net.Conn, error)
	// HasBusyConnections replaces the measurement of the connections to the container with that id.
	HasBusyConnections func(id string) bool
}

// Check returns an error if no node can be made of cfg.
func (cfg Config) Check() error {
	switch {
	case cfg.Dir == nil || cfg.Log == nil:
		return errors.New("a node needs a data directory and a log")
	case !api.ValidNodeName(cfg.Name):
		return fmt.Errorf("invalid node name %.80q: --name must be 1 to 63 letters, digits, . _ or -", cfg.Name)
	case cfg.Capacity.CPUs <= 0 || cfg.Capacity.Memory <= 0:
		return errors.New("a node requires CPU and memory capacity: set --cpus and --memory")
	}
	return nil
}
