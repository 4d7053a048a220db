package state

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	stdruntime "runtime"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/runtime"
)

// newCore returns the core of a node that starts now.
func (p *State) newCore(now time.Time) *core.Core {
	settle, leftover := 10*time.Second, time.Duration(0)
	if p.Config.Profile == presence.ProfileFast {
		settle, leftover = 3*time.Second, 20*time.Second
	}
	engine := DriverWith[runtime.SnapDriver](p)
	snap := engine != nil && engine.FromSnap()
	if snap {
		p.Log.Warn(status.SnapWarning(p.Config.Name))
	}
	return core.New(core.Config{
		ID: p.ID, Boot: p.Boot, ClusterID: p.Config.Secret.ClusterID(), Lock: p.Config.Dir.LockPath(), Name: p.Config.Name, OS: p.Config.OS, Arch: p.Config.Arch, GPUs: p.Config.GPUs,
		Version: p.Config.Version.Version, Capacity: p.Config.Capacity, Labels: p.Config.Labels, Drivers: slices.Collect(maps.Keys(p.Drivers)), Allow: p.Config.Allow,
		OwnPorts:  append([]int{p.Config.GossipPort, p.Config.PeerPort}, p.Config.APIPorts...),
		PublishOn: p.Config.PublishOn, Snap: snap, MaxStarts: MaxStarts(), Started: now, Fresh: p.Config.Fresh, Probation: p.Config.Probation, Ended: p.Config.Ended, Settle: settle, Leftover: leftover,
		Cluster: around{p}, Random: rand.Float64, NewID: newBoot, Log: p.Log, Zones: Zone,
		ChecksMounts: DriverWith[runtime.MountDriver](p) != nil,
		Changed:      p.changed, Failed: func(driver string) { p.Metrics.Failures.WithLabelValues(driver).Inc() }, Retried: p.Revisions.Bump,
	})
}

// OpenGossip makes the node known to others.
func (p *State) OpenGossip(ctx context.Context) (err error) {
	if p.Membership, err = presence.New(presence.Config{
		ID: string(p.ID), Boot: p.Boot, Started: p.Core.Started(),
		Bind: p.Config.Bind, Advertise: p.Config.Advertise, AdvertisePort: p.Config.AdvertisePort, Port: p.Config.GossipPort, PeerPort: p.Config.PeerPort,
		Key: p.Config.Secret.GossipKey(), Profile: p.Config.Profile, Tags: p.Core.Tags(),
		BookPath: p.Config.Dir.File(identity.Peers), Seeds: p.Config.Seeds,
		Standing: p.firstStanding(), Recorded: p.recorded,
		Outdated: world.IsFirstRelease, HasLeft: p.leftForGood, OnChange: p.Wake, Transport: p.Config.Transport, Dial: p.Config.Dial, Host: p.Host, Log: p.Log,
	}); err != nil {
		return fmt.Errorf("open gossip: %w", err)
	}
	if err = p.Membership.Open(ctx); err != nil {
		return fmt.Errorf("open gossip: %w", err)
	}
	if p.Core.Alone() && len(p.Config.Seeds) == 0 && p.Membership.BookEmpty() {
		p.Core.WaitForNobody() // this node is all that is left of its cluster
	}
	p.watchBreaks()
	return nil
}

// OpenTable reads the table from disk. Other nodes are asked through h.
func (p *State) OpenTable(h host.Host) (err error) {
	p.Talk = rpc.New(rpc.Config{Host: h, Self: p.ID, Name: p.Config.Name, NameOf: p.NameNow, Ctx: p.Ctx, Log: p.Log})
	if err := p.Config.Dir.CheckTable(p.Log); err != nil {
		return err
	}
	p.Replica, err = replica.New(replica.Config{
		Host: p.Host, Boot: p.Boot, Path: p.Config.Dir.File(identity.Table), AsideDir: p.Config.Dir.File(identity.Asides),
		Retention: p.Config.Retention, MaxRecords: p.Config.MaxRecords, Rules: record.Rules(), DiskCounts: p.diskCounts, Reserve: p.reserve(), Members: p.tableMembers, Alive: p.AlivePeers, Admits: p.admits, Name: func(id peer.ID) string { return p.Membership.NameOf(id.String()) }, OnChange: p.tableChanged, OnSync: p.Metrics.Synced, OnAside: p.addAsideEvents, Log: p.Log,
	})
	if err != nil {
		return err
	}
	p.lookAtDisk()
	p.Lock()
	defer p.Unlock()
	p.Replica.Range("", func(r gossip.Record) bool {
		p.Core.Load(r)
		return true
	})
	p.openClaims()
	p.Core.SetLoss(p.loss())
	return nil
}

// around implements core.Surroundings.
type around struct{ p *State }

func (a around) Members() []members.Member { return a.p.Membership.Members() }

func (a around) Dead(id string) (bool, string, time.Time) { return a.p.Membership.Dead(id) }

func (a around) Get(key string) (gossip.Record, bool) { return a.p.Replica.Get(key) }

func (a around) EverSynced() bool { return a.p.Replica.EverSynced() }

func (a around) Apart() []members.VersionConflict { return a.p.Membership.VersionConflicts() }

func (a around) Synced(id api.NodeID) bool {
	pid, err := a.p.PeerID(id)
	return err == nil && a.p.Replica.Synced(pid)
}

func (a around) Address() string {
	address, _ := a.p.Addresses()
	return address
}

// AlivePeers returns the libp2p IDs of the other nodes that are alive.
func (p *State) AlivePeers() []peer.ID {
	var out []peer.ID
	for _, id := range p.Core.Alive() {
		if pid, err := p.PeerID(api.NodeID(id)); err == nil {
			out = append(out, pid)
		}
	}
	return out
}

// admits reports whether this node compares tables with that boot of another one. Nodes of the first release,
// which gossip keeps out, connect to this node all the same. Before such a node has said its boot, it is known by
// the protocols that it lacks.
func (p *State) admits(id peer.ID, boot string) bool {
	if p.Membership.Apart() {
		return false
	}
	if boot != "" {
		return p.Membership.Knows(id.String(), boot)
	}
	return p.Reads(id)
}

// tableMembers lists the members that must know of a removal before it is forgotten.
func (p *State) tableMembers() []gossip.Member {
	heard := p.Replica.Meta().Heard
	p.Lock()
	defer p.Unlock()
	return p.Core.Members(heard, time.Now())
}

// Disks returns how many disks make a write safe.
func (p *State) Disks() int {
	p.Lock()
	defer p.Unlock()
	return p.Core.Disks(time.Now())
}

// leftForGood reports whether a node that has left gossip is no member any more, or never was one.
// A node that leaves for good writes that into the table first.
func (p *State) leftForGood(id string) bool {
	r, known := p.Replica.Get(record.MemberKey(api.NodeID(id)))
	return !known || r.Removed
}

// Addresses returns the addresses at which others reach this node's gossip and its streams.
func (p *State) Addresses() (gossipAddr, peerAddr string) {
	return net.JoinHostPort(p.Config.Advertise.String(), strconv.Itoa(p.Membership.GossipPort())),
		net.JoinHostPort(p.Config.Advertise.String(), strconv.Itoa(p.Config.PeerPort))
}

// StoreMembership stores the cluster's secret before the node begins to act. From then on, the data
// directory belongs to the cluster. Without the secret, the next agent would take its contents for
// the remains of a failed join.
func (p *State) StoreMembership() error {
	time.AfterFunc(core.NewFor+time.Millisecond, p.Wake) // from then on it coordinates its jobs
	if err := p.Config.Dir.SetHardware(p.Config.Hardware); err != nil {
		p.Log.WithError(err).Warn("a clone of this machine may take its place while its agent restarts")
	}
	if p.member.Load() {
		return nil
	}
	err := p.Config.Dir.SetSecret(p.Config.Secret)
	p.member.Store(err == nil)
	return err
}

// MaxStarts returns how many tasks may be starting at once. Docker uses the machine best with about
// four for each core, see BenchmarkDockerForty.
func MaxStarts() int { return 4 * stdruntime.NumCPU() }

// Close releases what was opened. It may be called again.
func (p *State) Close() {
	p.End()
	if p.Membership != nil {
		if err := p.Membership.Close(); err != nil {
			p.Log.WithError(err).Warn("gossip could not be closed")
		}
	}
	if p.Talk != nil {
		var conns sync.WaitGroup
		// Otherwise the host waits for nodes that do not answer any more.
		for _, c := range p.Host.Network().Conns() {
			conns.Go(func() { _ = c.Close() })
		}
		conns.Wait()
		_ = p.Host.Close() // nothing can be done about it, and nothing is lost
	}
	if p.Replica != nil {
		if err := p.Replica.Close(); err != nil {
			p.Log.WithError(err).Warn("the table could not be closed")
		}
	}
}
