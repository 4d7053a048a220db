// Package agent runs the node of this machine and serves its API. It finds the
// cluster that the node belongs to, and moves the node when its address changes or
// when it is asked to join another cluster.
package agent

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/certs"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime"
)

// Config is what the command line says about the node of this machine.
type Config struct {
	DataDir    string
	OwnDataDir bool   // DataDir is not the default, so orch token has to be told
	Name       string // "" is the name that the node had before, or Hostname
	Hostname   string
	API        string // HOST:PORT or unix:///PATH, see ParseAddress
	Bind       string // address to listen on for other nodes; "" is all
	Advertise  string // --advertise
	GossipPort int
	PeerPort   int
	Profile    presence.Profile
	Drivers    []string      // of Drivers
	Allow      []string      // what containers may have, of api.Allowances
	PublishOn  netip.Addr    // where containers publish ports; invalid is on all addresses
	Capacity   api.Resources // what is 0 is all that the machine has
	GPUs       *int          // that containers can use; nil is all that the engine finds
	Labels     map[string]string
	KeepImages time.Duration // how long images stay that were pulled and that no job needs; 0 is for ever

	Seeds       []string                              // gossip addresses of members to join through
	JoinTimeout time.Duration                         // give up joining after that; 0 tries for ever
	Token       func(context.Context) (string, error) // finds the join token, and may ask for it
	TokenGiven  bool                                  // by a flag
	Discover    bool                                  // machines with the token find the node on the local network

	// TLSCert and TLSKey are the files with the owner's certificate for the API, in PEM. Without them, the API has only
	// certificates of the cluster.
	TLSCert, TLSKey string

	Profiling bool // serve Go's profiles
	Version   api.Version
	Stdout    io.Writer
	Log       *logrus.Logger
}

// Drivers are the names that Config.Drivers may have.
var Drivers = []string{"docker", "process"}

type agent struct {
	Config
	dir      *identity.Dir
	known    remembered // name and address
	nice     int        // the nice value that the user gave this process; tasks get it too
	drivers  map[string]runtime.Driver
	openedBy string             // the cluster for which the drivers were opened
	freed    prometheus.Counter // bytes of images that were removed
	front    *rest.Front
	issuer   atomic.Pointer[certs.Issuer] // of the present cluster; nil while there is none
	node     *node                        // nil while there is none
	ended    []string                     // earlier boots of this node in this process
	switches chan switchRequest           // to another cluster
	rekeys   chan identity.Secret         // to another secret of the cluster; has room for one
	restarts chan struct{}                // of the node as it is; has room for one
}

// membership says which cluster a node belongs to, and how it gets there.
type membership struct {
	secret  identity.Secret
	fresh   bool          // nobody else is in the cluster yet
	seeds   []string      // gossip addresses of members to join through
	timeout time.Duration // for joining; 0 tries for ever
	began   time.Time     // when the timeout began
}

// limit returns ctx with the deadline for joining. Opening the drivers counts too.
func (to membership) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if to.timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithDeadline(ctx, to.began.Add(to.timeout))
}

// Run runs the node until ctx ends, it leaves its cluster, or it fails. Its tasks go
// on when it ends.
func Run(ctx context.Context, cfg Config) error {
	a := &agent{Config: cfg, switches: make(chan switchRequest), rekeys: make(chan identity.Secret, 1), restarts: make(chan struct{}, 1), freed: newFreed()}
	err := a.checkPublishOn()
	if err != nil {
		return err
	}
	if a.nice, err = raisePriority(); err != nil {
		a.Log.WithError(err).Debug("this agent has no higher priority than other processes")
	}
	if a.dir, err = identity.Open(a.DataDir); err != nil {
		return err
	}
	defer func() { _ = a.dir.Close() }() // the process ends with it
	if err := a.dir.CheckTable(a.Log); err != nil {
		return err
	}
	to, err := a.findCluster(ctx)
	if err != nil {
		return err
	}
	a.recall(to.secret.ClusterID())
	listener, err := listen(a.API)
	if err != nil {
		return err
	}
	defer func() { _ = listener.Close() }() // the server has closed it by then
	if listener, err = a.withTLS(listener); err != nil {
		return err
	}
	return a.serve(ctx, to, listener)
}

// checkPublishOn fails if this machine does not have the address of --publish-on. It
// may get it later, as while the network is being set up: then another start helps.
func (a *agent) checkPublishOn() error {
	ip := a.PublishOn
	if !ip.IsValid() || ip.IsLoopback() || ip.IsUnspecified() {
		return nil
	}
	own := identity.MachineAddresses()
	if own == nil || slices.Contains(own, ip) {
		return nil
	}
	var usable []string
	for _, o := range own {
		if _, err := api.ParseHostIP(o.String()); err == nil {
			usable = append(usable, o.String())
		}
	}
	return fmt.Errorf("--publish-on %s: this machine does not have that address (it has %s)", ip, strings.Join(usable, ", "))
}

// findCluster decides which cluster the node belongs to. A used data directory keeps
// its cluster. A blank one joins if there are seeds, and otherwise starts a cluster.
func (a *agent) findCluster(ctx context.Context) (membership, error) {
	to := membership{seeds: a.Seeds, timeout: a.JoinTimeout}
	own, used, err := a.dir.Secret()
	if err != nil {
		return to, err
	}
	joins := len(a.Seeds) > 0
	if joins && (a.TokenGiven && a.dir.Blank() || a.JoinTimeout > 0 && a.dir.Unbound(a.Log)) {
		used = false // an earlier start made a cluster, and nothing happened in it
	}
	switch {
	case used && !(joins && a.TokenGiven):
		to.secret = own
		to.fresh = !joins && a.dir.Blank() // the first start ended early
		return to, nil
	case !joins && a.TokenGiven:
		return to, exit.Usagef("a token was given, but nobody to join: add --join HOST, or leave the token out to start a new cluster")
	case !joins:
		to.secret, to.fresh = identity.NewSecret(), true
		if err := a.dir.Forget(); err != nil { // what a failed join left belongs to another cluster
			return to, err
		}
		return to, a.dir.SetSecret(to.secret)
	}
	token, err := a.Token(ctx)
	if err != nil {
		return to, err
	}
	if to.secret, err = identity.ParseToken(token); err != nil {
		return to, err
	}
	if !used {
		return to, a.dir.Forget()
	}
	if own.ClusterID() != to.secret.ClusterID() { // else the cluster may have got another secret while this node was away
		return to, api.Errorf(api.Stale, "the data directory %s belongs to cluster %s, the token to cluster %s", a.dir.Path, own.ClusterID(), to.secret.ClusterID()).
			WithHint("if this node has never had a job, orch join lets it change clusters; otherwise choose another --data-dir, or move that one away")
	}
	return to, nil
}
