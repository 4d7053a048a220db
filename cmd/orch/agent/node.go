package agent

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	goruntime "runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/reload"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/process"
)

// A node is a member of one cluster. To change its address or its cluster, the agent
// stops it and starts another one.
type node struct {
	*peer.Peer
	to   membership
	stop context.CancelFunc
	done chan struct{} // closed when the node has ended
	err  error         // why it ended; valid once done is closed
	note string        // what the user should know of its join; "" if nothing

	probation bool         // the node becomes a member only once a member has dialled it back
	admitted  atomic.Bool  // its probation has ended
	refused   chan refusal // receives the failure of that dial-back; capacity 1
}

// end stops the node and returns how it ended.
func (n *node) end() error {
	n.stop()
	<-n.done
	return n.err
}

// startNode starts a node in the cluster of to and serves its API. If to has a timeout, it also waits until the node has joined. If
// it fails, a.node is nil.
func (a *agent) startNode(ctx context.Context, to membership) error {
	a.node = nil
	to.began = time.Now()
	probation, err := a.awaitsAdmission(to)
	if err != nil {
		return err
	}
	p, err := a.openPeer(ctx, to, probation || to.timeout > 0)
	if err != nil {
		return err
	}
	run, stop := context.WithCancel(ctx)
	n := &node{Peer: p, to: to, stop: stop, done: make(chan struct{}), probation: probation, refused: make(chan refusal, 1)}
	var tidying sync.WaitGroup
	tidying.Go(func() { a.tidyImages(run, p) })
	tidying.Go(func() { a.announce(run, p) })
	if !to.fresh {
		tidying.Go(func() { a.warnOfIsolation(run, n) })
	}
	if probation {
		tidying.Go(func() { n.admit(run) })
	}
	go func() {
		n.err = p.Run(run)
		stop()
		tidying.Wait()
		close(n.done)
	}()
	a.front.Set(rest.NewServer(a.serverConfig(n)))
	if err := a.join(ctx, n); err != nil {
		a.front.Set(nil)
		if ended := n.end(); ended != nil {
			a.Log.WithError(ended).Warn("the node did not stop cleanly after a failed join")
		}
		return err
	}
	a.node = n
	return nil
}

// join makes n a member of its cluster within the timeout for joining; without a timeout it does nothing. If joining fails, it tells
// the other nodes that n will not be back.
func (a *agent) join(ctx context.Context, n *node) error {
	if n.to.timeout == 0 {
		return nil
	}
	limited, cancel := n.to.limit(ctx)
	defer cancel()
	note, err := n.Join(limited, n.to.seeds)
	switch {
	case err == nil:
		n.note = note
		if note != "" {
			a.Log.Warn(note)
		}
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	}
	a.withdraw(ctx, n)
	return err
}

// withdraw tells the other nodes that n will not be back.
func (a *agent) withdraw(ctx context.Context, n *node) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
	defer cancel()
	if err := n.Withdraw(ctx); err != nil {
		a.Log.WithError(err).Debug("failed to leave the cluster after a failed join")
	}
}

func (a *agent) openPeer(ctx context.Context, to membership, probation bool) (*peer.Peer, error) {
	var err error
	if a.known.Cluster != to.secret.ClusterID() {
		a.known.Settings = identity.Settings{} // from another cluster
	}
	a.known.at, err = a.chooseAddress(ctx, to)
	if err != nil {
		return nil, err
	}
	limited, cancel := to.limit(ctx)
	defer cancel()
	if err := a.openDrivers(limited, to.secret.ClusterID()); err != nil {
		return nil, err
	}
	if err := a.detectCapacity(ctx); err != nil {
		return nil, err
	}
	var drivers []runtime.Driver
	for _, name := range a.Drivers {
		drivers = append(drivers, a.drivers[name])
	}
	return peer.Open(ctx, peer.Config{
		Dir: a.dir, Secret: to.secret, Name: a.name(), Bind: a.Bind, Advertise: a.known.at.Addr, AdvertisePort: a.known.at.Port,
		GossipPort: a.GossipPort, PeerPort: a.PeerPort, Profile: a.Profile, Drivers: drivers, Allow: a.Allow, PublishOn: a.PublishOn,
		Capacity: a.Capacity, Labels: a.Labels, OS: goruntime.GOOS, Arch: goruntime.GOARCH, GPUs: a.gpus(limited), Version: a.Version,
		Weights: a.Weights, OpenNetworks: to.open,
		Seeds: to.seeds, Fresh: to.fresh, Ended: a.ended, Probation: probation, Stuck: a.stuck, Rekey: a.rekey, Log: a.Log,
		HostStops: reload.IsHostStopping,
		Hardware:  identity.ThisHardware(), Restart: a.restartSoon, APIPorts: apiPorts(a.API), NoDomains: a.NoDomains,
		Predecessor: a.lingeringPredecessor(), Proc: a.Proc, LAN: a.LAN,
		Move: func(asked context.Context, secret identity.Secret, j api.Joining) (api.Joined, error) {
			return a.switchCluster(ctx, asked, membership{secret: secret, seeds: j.Peers, timeout: j.Within()})
		},
	})
}

// gpus returns how many GPUs containers of this machine can use.
func (a *agent) gpus(ctx context.Context) int {
	engine, ok := a.drivers["docker"].(*docker.Driver)
	switch {
	case a.GPUs != nil:
		return *a.GPUs
	case !ok:
		return 0
	}
	n, err := engine.GPUs(ctx)
	if err != nil {
		a.Log.WithError(err).Warn("failed to query Docker for GPUs; set their number with orch start --gpus")
	}
	return n
}

// openDrivers opens and checks the configured task drivers for a cluster, and fails if one does not work. Drivers that are open for
// that cluster already are kept, since they know the tasks that they have started.
func (a *agent) openDrivers(ctx context.Context, cluster string) error {
	if a.openedBy == cluster {
		return nil
	}
	a.drivers, a.openedBy = map[string]runtime.Driver{}, ""
	for _, name := range a.Drivers {
		d, err := a.newDriver(name, cluster)
		if err != nil {
			return err
		}
		err = d.Check(ctx)
		if errors.Is(err, context.DeadlineExceeded) && ctx.Err() != nil {
			err = errors.New("timed out while joining; increase --join-timeout")
		}
		if err != nil {
			return fmt.Errorf("driver %s: %w (or choose another with --drivers: docker, process)", name, err)
		}
		a.drivers[name] = d
	}
	a.openedBy = cluster
	return nil
}

func (a *agent) newDriver(name, cluster string) (runtime.Driver, error) {
	if name == "process" {
		return process.New(process.Config{Dir: filepath.Join(a.dir.Path, "tasks"), Cluster: cluster,
			Node: a.dir.ID, Nice: a.nice, Log: a.Log})
	}
	return docker.New(docker.Config{
		Cluster: cluster, Node: a.dir.ID, Key: a.dir.Key, Allow: a.Allow,
		Pulled:   filepath.Join(a.dir.Path, "images.json"),
		Gateway:  filepath.Join(a.dir.Path, "gateway"),
		FenceDir: filepath.Join(a.dir.Path, "warden"),
		Log:      a.Log,
	})
}
