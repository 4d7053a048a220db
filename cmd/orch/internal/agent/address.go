package agent

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer/identity"
)

const (
	// addressCheckEvery is how often the agent checks that its machine still has the
	// address that other nodes know. It is short, since a node that cannot be reached
	// for some seconds loses its tasks.
	addressCheckEvery = time.Second
	// checksToSettle is for how many checks an address that nobody chose must have
	// worked before the agent asks whether others reach it there.
	checksToSettle = 5
)

// remembered is the name and address of the node, from earlier runs and from this one.
type remembered struct {
	identity.Kept                 // as stored in the data directory
	name          string          // that a user gave it, now or earlier; "" for none
	at            presence.Choice // the address that other nodes are told
	next          netip.Addr      // a different address, seen by the last check; invalid for none
	worked        int             // checks at which other nodes were alive, while the address is not settled
	corrected     bool            // the node has tried another address on probation
}

// recall reads the name and the address that the node had before. A name that is
// given now replaces the old one. That of the host counts only the first time, since
// constraints name nodes.
func (a *agent) recall(cluster string) {
	a.known.Kept = a.dir.Kept(cluster, a.Hostname, a.Log)
	a.known.name = cmp.Or(a.Name, a.known.Name, a.Hostname)
}

func (a *agent) name() string { return cmp.Or(a.known.name, a.Hostname) }

// chooseAddress decides at which address other nodes reach this one.
func (a *agent) chooseAddress(ctx context.Context, to membership) (presence.Choice, error) {
	cfg := presence.AdvertiseConfig{Flag: a.Advertise, Bind: a.Bind, Stored: a.known.Advertised}
	if len(to.seeds) > 0 {
		cfg.Peer = to.seeds[0]
	}
	return presence.ChooseAdvertise(ctx, cfg)
}

// checkAddress restarts the node if this machine has another address instead of the
// node's. Two checks in a row must say so, since some interfaces disappear for a
// moment while their program is updated.
func (a *agent) checkAddress(ctx context.Context) error {
	now := a.known.at
	if !a.addressIsFine() {
		// An error means that what --advertise names has no address at the moment.
		if found, err := a.chooseAddress(ctx, a.node.to); err == nil {
			now = found
		}
	}
	switch now.Addr {
	case a.known.at.Addr:
		a.known.next = netip.Addr{}
		return a.settleAddress(ctx, now)
	case a.known.next:
		a.Log.WithFields(logrus.Fields{"from": a.known.at.Addr, "to": now.Addr, "why": now.Note}).
			Warn("the address of this machine has changed: the node starts again at the new one, and its tasks go on")
		a.node.DropAddress(a.known.at.Addr)
		return a.restartNode(ctx)
	}
	a.known.next = now.Addr
	return nil
}

// addressIsFine is a cheap check for the usual case: the machine has the address, and
// it was not just a guess.
func (a *agent) addressIsFine() bool {
	at := a.known.at
	untried := len(a.node.to.seeds) > 0 && a.known.Advertised.Addr != at.Addr
	return at.Fixed || !at.Temporary && !at.Addr.IsLoopback() && !untried && presence.OwnAddress(at.Addr)
}

// restartNode replaces the node with a new one in the same cluster. A running node
// cannot change its address: others would take it for a second node of that name.
func (a *agent) restartNode(ctx context.Context) error {
	old := a.node
	a.front.Set(nil)
	if err := old.end(); err != nil {
		return err
	}
	a.ended = append(a.ended, old.Boot)
	return a.enter(ctx, membership{secret: old.to.secret, seeds: old.to.seeds})
}

// restartSoon has the main loop call restartNode. It returns at once.
func (a *agent) restartSoon() {
	select {
	case a.restarts <- struct{}{}:
	default: // it is about to
	}
}

// settleAddress stores the name of the node, and its address once that has proved to
// work. If others cannot reach the node there, it restarts at a better address.
func (a *agent) settleAddress(ctx context.Context, now presence.Choice) error {
	at := a.known.Advertised
	if now.Advertised != at && a.isSettled(now) {
		if better, found := a.findBetterAddress(ctx, now); found {
			return a.moveTo(ctx, better)
		}
		at = now.Advertised
	}
	a.store(a.toKeep(at))
	return nil
}

// moveTo restarts the node at an address where the others may reach it, since they do not
// at its present one.
func (a *agent) moveTo(ctx context.Context, better presence.Choice) error {
	a.store(a.toKeep(better.Advertised))
	a.Log.WithFields(logrus.Fields{"from": a.known.at.Addr, "to": better.Addr, "why": better.Note}).
		Warn("the other nodes do not reach this one at its address: it starts again at another one, and its tasks go on")
	return a.restartNode(ctx)
}

// isSettled reports whether an address is worth storing: a user chose it, or other
// nodes have been alive while it was used. Loopback never is.
func (a *agent) isSettled(now presence.Choice) bool {
	switch {
	case now.Temporary || now.Addr.IsLoopback():
		return false
	case a.wasReached():
		return true
	case a.node.View().Alive > 1 && !a.node.probation:
		a.known.worked++
	}
	return a.known.worked >= checksToSettle
}

// wasReached reports whether nobody need ask if others reach the node: a user chose
// the address, or a member dialled it when the node joined.
func (a *agent) wasReached() bool {
	return a.addressIsGiven() || a.node.to.timeout > 0 || a.node.admitted.Load()
}

func (a *agent) addressIsGiven() bool { return a.Advertise != "" || a.Bind != "" }

// findBetterAddress asks a member to dial this node. If that fails, the better address
// is the one from which this machine reaches the member. The first node of a cluster
// needs this: it cannot know over which network others will come.
func (a *agent) findBetterAddress(ctx context.Context, now presence.Choice) (better presence.Choice, found bool) {
	if a.wasReached() {
		return better, false
	}
	member, err := a.node.DialledBack(ctx)
	if !errors.Is(err, presence.ErrUnreachable) || !member.IsValid() {
		return better, false
	}
	if better, found = addressTowards(ctx, member.String(), now); !found {
		a.Log.WithError(err).Error("a member does not reach this node, and will take it for dead again and again")
	}
	return better, found
}

// addressTowards returns the address from which this machine reaches a member, if that is
// another one than now.
func addressTowards(ctx context.Context, member string, now presence.Choice) (other presence.Choice, found bool) {
	other, err := presence.ChooseAdvertise(ctx, presence.AdvertiseConfig{Peer: member})
	other.Peer = now.Peer
	return other, err == nil && ctx.Err() == nil && other.Addr != now.Addr
}

// toKeep returns what the node has to remember if that is its address.
func (a *agent) toKeep(at presence.Advertised) identity.Kept {
	return identity.Kept{Cluster: a.node.to.secret.ClusterID(), Name: a.known.name, Advertised: at}
}

// store keeps k in the data directory, if it is new.
func (a *agent) store(k identity.Kept) {
	if k == a.known.Kept {
		return
	}
	a.known.Kept = k
	if err := a.dir.Keep(k); err != nil {
		a.Log.WithError(err).Warn("after the next start this node may have another name or address")
	}
}
