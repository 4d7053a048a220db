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
	// addressCheckEvery is how often the agent checks that its machine still has the address that other nodes know. It is short,
	// since a node that cannot be reached for some seconds loses its tasks.
	addressCheckEvery = time.Second
	// checksToSettle is the number of address checks during which other nodes must have been alive before the agent verifies and
	// stores an address that it chose itself.
	checksToSettle = 5
)

// remembered holds the name and the advertised address of the node, as stored by earlier runs and as used in this one.
type remembered struct {
	identity.Settings                 // as stored in the data directory
	name              string          // from --name, from an earlier run, or else the host name
	at                presence.Choice // the address that the node advertises to the others
	next              netip.Addr      // a different address that the last check found; invalid if none
	worked            int             // checks at which other nodes were alive, counted until the address is stored
	corrected         bool            // a node on probation has already tried a second address
}

// loadIdentity reads the name and the address that the node had before from the data directory. A name that is given now replaces
// the stored one. The host name counts only on the first start, since constraints refer to nodes by name.
func (a *agent) loadIdentity(cluster string) {
	a.known.Settings = a.dir.Settings(cluster, a.Hostname, a.Log)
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

// checkAddress restarts the node if the machine's address is no longer the one that the node advertises. Two checks in a row must
// find the same new address, since some interfaces disappear for a moment while their program is updated.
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
			Warn("the host's address changed; restarting the node at the new address (tasks keep running)")
		a.node.DropAddress(ctx, a.known.at.Addr)
		return a.restartNode(ctx)
	}
	a.known.next = now.Addr
	return nil
}

// addressIsFine reports whether the advertised address need not be chosen again: it is fixed, or the machine still has it and it was
// not only a first guess. It is the cheap check for the usual case.
func (a *agent) addressIsFine() bool {
	at := a.known.at
	untried := len(a.node.to.seeds) > 0 && a.known.Advertised.Addr != at.Addr
	guessed := at.Temporary || at.Addr.IsLoopback() || untried
	return at.Fixed || !guessed && presence.OwnAddress(at.Addr)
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
	return a.startNode(ctx, membership{secret: old.to.secret, seeds: old.to.seeds})
}

// restartSoon asks the agent's main loop to restart the node, and returns at once.
func (a *agent) restartSoon() {
	select {
	case a.restarts <- struct{}{}:
	default: // a restart is pending already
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

// moveTo stores better as the node's advertised address and restarts the node. It is called when the other nodes cannot reach the
// present address.
func (a *agent) moveTo(ctx context.Context, better presence.Choice) error {
	a.store(a.toKeep(better.Advertised))
	a.Log.WithFields(logrus.Fields{"from": a.known.at.Addr, "to": better.Addr, "why": better.Note}).
		Warn("other nodes cannot reach this node; restarting at a different address (tasks keep running)")
	return a.restartNode(ctx)
}

// isSettled reports whether the advertised address is worth storing: it is known to be reachable, or other nodes have been alive
// during checksToSettle calls. A loopback or temporary address never is.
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

// wasReached reports whether the node's address needs no dial-back test, because a user chose it or a member dialled it when the
// node joined.
func (a *agent) wasReached() bool {
	return a.addressIsGiven() || a.node.to.timeout > 0 || a.node.admitted.Load()
}

func (a *agent) addressIsGiven() bool { return a.Advertise != "" || a.Bind != "" }

// findBetterAddress asks a member to dial this node back. If that fails, it returns the local address from which this machine
// reaches that member. The first node of a cluster needs this, since it cannot know over which network the others will come.
func (a *agent) findBetterAddress(ctx context.Context, now presence.Choice) (better presence.Choice, found bool) {
	if a.wasReached() {
		return better, false
	}
	member, harmless, err := a.node.DialledBack(ctx)
	if !errors.Is(err, presence.ErrUnreachable) || !member.IsValid() {
		return better, false
	}
	better, found = addressTowards(ctx, member.String(), now)
	if !found && !harmless {
		a.Log.WithError(err).Error("another node cannot reach this node and will repeatedly mark it as failed")
	}
	return better, found
}

// addressTowards returns the local address from which this machine reaches a member. Found is false if there is none, or if it is
// the address in now.
func addressTowards(ctx context.Context, member string, now presence.Choice) (other presence.Choice, found bool) {
	other, err := presence.ChooseAdvertise(ctx, presence.AdvertiseConfig{Peer: member})
	other.Peer = now.Peer
	return other, err == nil && ctx.Err() == nil && other.Addr != now.Addr
}

// toKeep returns the record for the data directory with the node's cluster, its name, and at as its address.
func (a *agent) toKeep(at presence.Advertised) identity.Settings {
	return identity.Settings{Cluster: a.node.to.secret.ClusterID(), Name: a.known.name, Advertised: at}
}

// store writes k to the data directory unless it is stored already. A failure is only logged.
func (a *agent) store(k identity.Settings) {
	if k == a.known.Settings {
		return
	}
	a.known.Settings = k
	if err := a.dir.SetSettings(k); err != nil {
		a.Log.WithError(err).Warn("failed to save the node's name and address; they may change at the next start")
	}
}
