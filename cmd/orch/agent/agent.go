// Package agent runs the node of this machine and serves its API. It finds the
// cluster that the node belongs to, and moves the node when its address changes or
// when it is asked to join another cluster.
package agent

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/certs"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer/addresses/lan"
	"github.com/exitae337/orchestergo/peer/crash"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/reload"
	"github.com/exitae337/orchestergo/runtime"
)

// Config is the configuration of the agent, from the flags of orch start or orch join.
type Config struct {
	DataDir    string
	OwnDataDir bool   // DataDir is not the default, so hints to orch token have to name it
	Name       string // "" is the name that the node had before, or Hostname
	Hostname   string
	API        string // HOST:PORT or unix:///PATH, see ParseAddress
	Bind       string // address to listen on for other nodes; "" is all
	Advertise  string // IP or interface, with an optional port, at which other nodes reach this one
	GossipPort int
	PeerPort   int
	Profile    presence.Profile
	Drivers    []string        // names of the task drivers, from the package's Drivers
	Allow      []string        // what jobs may ask of this node, from api.Allowances
	PublishOn  netip.Addr      // where containers publish ports; invalid is on all addresses
	NoDomains  bool            // the node serves no domains
	Proc       fs.FS           // as in peer.Config
	LAN        lan.Machine     // likewise
	Capacity   api.Resources   // what tasks may reserve; a zero field means all that the machine has
	Weights    bidding.Weights // of the score; nil except in experiments
	GPUs       *int            // number of GPUs for containers; nil is all that the engine finds
	Labels     map[string]string
	KeepImages time.Duration // how long to keep pulled images that no job needs; 0 is for ever

	Seeds       []string                              // gossip addresses of members to join through
	JoinTimeout time.Duration                         // give up joining after that; 0 tries for ever
	Token       func(context.Context) (string, error) // finds the join token, and may ask for it
	TokenGiven  bool                                  // the user has supplied a join token, so Token will not prompt
	Discover    bool                                  // announce the node by mDNS to machines that have the join token

	// TLSCert and TLSKey are the files with the owner's certificate for the API, in PEM. Without them, the API has only
	// certificates of the cluster.
	TLSCert, TLSKey string

	RollBack func(context.Context, rest.Rollback) int // as in rest.Config

	OpenNetworks bool // a new cluster is open, and not isolated
	Profiling    bool // serve /debug/pprof/ on the API
	Version      api.Version
	Stdout       io.Writer
	Log          *logrus.Logger
}

// Drivers are the names that Config.Drivers may have.
var Drivers = []string{"docker", "process"}

// An agent runs one node at a time, and replaces it when the address, the secret or the cluster changes.
type agent struct {
	Config
	dir      *identity.Dir
	known    remembered // the node's name and advertised address
	nice     int        // the nice value that the user gave this process; tasks get it too
	drivers  map[string]runtime.Driver
	openedBy string             // ID of the cluster for which the drivers were opened
	freed    prometheus.Counter // bytes of disk space freed by removing unused images
	crashes  *crash.Watcher
	front    *rest.Front
	issuer   atomic.Pointer[certs.Issuer] // issues the API's TLS certificates; nil before the first node starts
	node     *node                        // the running node; nil while there is none
	ended    []string                     // boot IDs of the earlier nodes of this process
	switches chan switchRequest           // requests to move the node to another cluster
	rekeys   chan identity.Secret         // requests to restart with a new cluster secret; capacity 1
	restarts chan struct{}                // requests to restart the node unchanged; capacity 1

	predecessor *reload.Predecessor // nil unless the node was released to this agent in a reload
	handover    *handover           // nil unless this agent is releasing the node
	draining    sync.WaitGroup      // the released nodes of this process that still have connections
}

// A membership says which cluster a node belongs to, and how it joins that cluster.
type membership struct {
	secret  identity.Secret
	fresh   bool          // the cluster is new, and this node is its only member
	open    bool          // as peer.Config.OpenNetworks
	seeds   []string      // gossip addresses of members to join through
	timeout time.Duration // how long joining may take; 0 tries for ever
	began   time.Time     // when the timeout began
}

// limit returns a context that ends at the deadline for joining, if there is one. The time to open the drivers counts towards it.
func (to membership) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if to.timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithDeadline(ctx, to.began.Add(to.timeout))
}

// Run runs this machine's node and serves its API until ctx ends, the node leaves its cluster, or it fails. Tasks keep running when
// Run returns. After a reload, it returns with the last connection.
func Run(ctx context.Context, cfg Config) error {
	a := &agent{Config: cfg, switches: make(chan switchRequest), rekeys: make(chan identity.Secret, 1),
		restarts: make(chan struct{}, 1), freed: newFreed()}
	ctx, stop := a.catchSignals(ctx)
	defer stop()
	err := a.checkPublishOn()
	if err != nil {
		return err
	}
	a.nice, err = raisePriority()
	if err != nil {
		a.Log.WithError(err).Debug("failed to raise the agent's process priority")
	}
	if err := crash.Abort(); err != nil { // after raisePriority, which writes to /proc/self
		a.Log.WithError(err).Warn("failed to disable core dumps; a crash may write the cluster's secrets to disk")
	}
	a.awaitClock(ctx)
	a.predecessor, err = reload.Succeed(ctx, a.DataDir)
	if err != nil {
		return err
	}
	for {
		err := a.lockAndRun(ctx)
		if a.handover == nil {
			stop()
			a.draining.Wait()
			return err
		}
		if err != nil {
			a.Log.WithError(err).Warn("the node did not stop cleanly")
		}
		if a.handOver(ctx) || ctx.Err() != nil {
			a.draining.Wait()
			return nil
		}
	}
}

// lockAndRun locks the data directory, and runs the node until it ends or is released to a successor.
func (a *agent) lockAndRun(ctx context.Context) (err error) {
	if a.predecessor != nil {
		a.ended = a.predecessor.Boots
	}
	a.dir, err = identity.Open(a.DataDir)
	if err != nil {
		return err
	}
	defer func() { _ = a.dir.Close() }() // nothing was written to the lock
	a.crashes = a.watchForCrash()
	defer context.AfterFunc(ctx, a.crashes.IgnoreKill)() // whoever stops an agent may lose patience
	err = a.run(ctx)
	a.crashes.Close()
	return err
}

// run is Run, once the data directory is locked.
func (a *agent) run(ctx context.Context) error {
	if err := a.dir.CheckTable(a.Log); err != nil {
		return err
	}
	to, err := a.findCluster(ctx)
	if err != nil {
		return err
	}
	a.loadIdentity(to.secret.ClusterID())
	listener, err := listen(a.API)
	if err != nil {
		return err
	}
	defer func() { _ = listener.Close() }() // the server has closed it by then
	listener, err = a.withTLS(listener)
	if err != nil {
		return err
	}
	return a.serve(ctx, to, listener)
}

// checkPublishOn fails if the address in --publish-on is not one of this machine. The machine may get it later, as during boot, and
// then starting the agent again helps.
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
	return fmt.Errorf("--publish-on %s: not an address of this host (available: %s)", ip, strings.Join(usable, ", "))
}

// findCluster decides which cluster the node belongs to. A data directory that was used before keeps its cluster. With a blank one,
// the node joins the seeds if there are any, and otherwise creates a cluster.
func (a *agent) findCluster(ctx context.Context) (membership, error) {
	to := membership{seeds: a.Seeds, timeout: a.JoinTimeout, open: a.OpenNetworks}
	own, used, err := a.dir.Secret()
	if err != nil {
		return to, err
	}
	joins := len(a.Seeds) > 0
	if joins && a.mayDropOwnCluster() {
		used = false // an earlier start made a cluster, and nothing happened in it
	}
	switch {
	case used && !(joins && a.TokenGiven):
		to.secret = own
		to.fresh = !joins && a.dir.Blank() // the first start ended early
		return to, nil
	case !joins && a.TokenGiven:
		return to, exit.Usagef("a token was given without a node to join; add --join HOST, or omit the token to create a new cluster")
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
	to.secret, err = identity.ParseToken(token)
	if err != nil {
		return to, err
	}
	if !used {
		return to, a.dir.Forget()
	}
	if own.ClusterID() != to.secret.ClusterID() { // else the cluster may have got another secret while this node was away
		return to, api.Errorf(api.Stale, "data directory %s belongs to cluster %s, but the token is for cluster %s",
			a.dir.Path, own.ClusterID(), to.secret.ClusterID()).
			WithHint("use a different --data-dir, or move the directory; if this node has never had a job, switch clusters with: orch join")
	}
	return to, nil
}

// mayDropOwnCluster reports whether nothing is lost if an agent that joins gives up the cluster in its data directory.
func (a *agent) mayDropOwnCluster() bool {
	return a.TokenGiven && a.dir.Blank() || a.JoinTimeout > 0 && a.dir.Unbound(a.Log)
}
