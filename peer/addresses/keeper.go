// Package addresses keeps the floating addresses on a node, and answers users about them. Package core/addresses has the rules, and
// package lan the sockets.
//
// Each address has a goroutine that never waits for the core, so that a busy node does not lose its addresses.
package addresses

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/addresses"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// followEvery is the least time between two looks at the core.
const followEvery = 100 * time.Millisecond

// An Ending says why a node stops to look after an address.
type Ending int

// The endings.
const (
	Leaves  Ending = iota // the node hands the address over
	Stops                 // likewise; if nobody takes it, it stays a little for the next agent
	Reloads               // the address stays for the successor
	removed               // the address is deleted, and nobody is asked to take it
)

// A Keeper is the part of a node that holds floating addresses. It implements their methods of [api.Service].
type Keeper struct {
	state       *state.State
	closedPorts func() int

	mu        sync.Mutex // guards claimants
	claimants map[netip.Addr]*claimant
}

// New returns the keeper of a node, and registers its RPC handler. ClosedPorts counts the ports that the agent cannot open.
func New(s *state.State, closedPorts func() int) *Keeper {
	k := &Keeper{state: s, closedPorts: closedPorts, claimants: map[netip.Addr]*claimant{}}
	rpc.AddressRoles.Handle(s.RPC, k.serveRoles)
	return k
}

// KeepAddresses looks after the addresses of the table until stop is called, which returns when they are handed over.
func (k *Keeper) KeepAddresses() (stop func(Ending)) {
	if k.state.Config.LAN == nil {
		return func(Ending) {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var following sync.WaitGroup
	following.Go(func() { k.watchService(ctx) })
	following.Go(func() {
		for ctx.Err() == nil {
			seen := k.state.Revisions.Of("")
			k.follow()
			timing.Sleep(ctx, followEvery)
			k.state.Revisions.Next(ctx, "", seen)
		}
	})
	return func(how Ending) {
		cancel()
		following.Wait()
		var ending sync.WaitGroup
		for _, c := range k.all() {
			ending.Go(func() { c.end(how) })
		}
		ending.Wait()
	}
}

// follow gives each address of the table a claimant, and tells these the state of the node.
func (k *Keeper) follow() {
	var wanted []*record.Address
	var nodeState string
	k.state.Read(func(c *core.Core) { wanted, nodeState = c.FloatingAddresses() })
	wanted = slices.DeleteFunc(wanted, func(a *record.Address) bool { return a.Disabled })

	before := k.all()
	after := map[netip.Addr]*claimant{}
	for _, a := range wanted {
		c := before[a.IP]
		if c == nil {
			c = startClaimant(k.state, a.IP, nodeState)
		}
		c.setNodeState(nodeState)
		after[a.IP] = c
	}
	for ip, c := range before {
		if after[ip] == nil {
			c.end(removed)
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.claimants = after
}

func (k *Keeper) all() map[netip.Addr]*claimant {
	k.mu.Lock()
	defer k.mu.Unlock()
	return maps.Clone(k.claimants)
}

func (k *Keeper) serveRoles(context.Context, rpc.Empty) (rpc.AddressRolesResponse, error) {
	if k.state.Config.LAN == nil {
		return rpc.AddressRolesResponse{Cannot: "is a lab node, which does not change the host's interfaces"}, nil
	}
	own := k.ownService()
	roles := map[netip.Addr]addresses.Role{}
	for ip, c := range k.all() {
		role := c.report.Load().at(time.Now())
		role.Service = own
		roles[ip] = role
	}
	return rpc.AddressRolesResponse{Roles: roles}, nil
}

// AddressConditions returns which addresses this node holds, and which other devices use them.
func (k *Keeper) AddressConditions() (out []alerts.Condition) {
	for ip, c := range k.all() {
		r := c.report.Load()
		out = append(out, alerts.AddressConditions(ip, r.role, time.Since(r.lastHeld))...)
	}
	return out
}

var errNotReady = errors.New("is not ready")

// whyUnfit returns why clients of a floating address would not be served by a node in that state, or nil.
func whyUnfit(cfg *state.Config, nodeState string) error {
	switch {
	case cfg.NoRealPorts:
	case cfg.PublishOn.IsValid() && !cfg.PublishOn.IsUnspecified():
		return errors.New("runs with --publish-on")
	case cfg.NoDomains:
		return errors.New("runs with --no-domains")
	}
	if nodeState != world.StateStarting {
		return nil
	}
	if cfg.Predecessor == nil {
		return errNotReady
	}
	select {
	case <-cfg.Predecessor.Retired():
		return errNotReady
	default: // the old agent serves them
		return nil
	}
}
