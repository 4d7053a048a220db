package presence

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/gossip/discover"
)

const (
	resolveTimeout       = 5 * time.Second  // for one DNS lookup
	resolveIntervalAlone = 15 * time.Second // longest time between lookups while no other node is alive
	resolveInterval      = time.Minute      // longest time between lookups otherwise
	resolveWarnInterval  = time.Minute
)

// resolveLoop regularly resolves the seeds that are DNS names, until ctx ends. So nodes that start in any order
// find each other, and one that was cut off finds the others at new addresses. redialLoop dials the results; that
// this node is among them does no harm.
func (m *Membership) resolveLoop(ctx context.Context) {
	var wait time.Duration
	var warned time.Time
	for {
		names := m.seedNames()
		alone := len(m.livingOthers()) == 0
		err := m.resolveNames(ctx, names)
		if err != nil && alone && time.Since(warned) >= resolveWarnInterval && ctx.Err() == nil {
			warned = time.Now()
			m.log.WithError(err).Warn("this node has no peers and found no other node in DNS; retrying")
		}
		every := resolveInterval
		if alone {
			every = resolveIntervalAlone
		}
		var due time.Time
		wait, due = backOff(wait, time.Second, every, time.Now(), rand.Float64())
		var timer <-chan time.Time // none if there is nothing to ask
		if len(names) > 0 {
			timer = time.After(time.Until(due))
		}
		select {
		case <-ctx.Done():
			return
		case <-m.resolveNow:
			wait = 0
		case <-timer:
		}
	}
}

// seedNames returns the seeds that are names.
func (m *Membership) seedNames() []discover.Name {
	m.bookMu.Lock()
	defer m.bookMu.Unlock()
	var names []discover.Name
	for _, seed := range m.seeds {
		if name, ok, err := discover.ParseName(seed); ok && err == nil {
			names = append(names, name)
		}
	}
	return names
}

// resolveNames looks up DNS seeds, stores their addresses, and wakes redialLoop if they have changed. If a lookup
// fails, the last result stays. The error lists the names that yield no other node.
func (m *Membership) resolveNames(ctx context.Context, names []discover.Name) (err error) {
	for _, name := range names {
		found, e := m.lookup(ctx, name)
		if e != nil {
			err = errors.Join(err, e)
			continue
		}
		m.bookMu.Lock()
		isNew := !slices.Equal(m.resolved[name], found)
		m.resolved[name] = found
		m.bookMu.Unlock()
		if isNew {
			wakeUp(m.redialNow)
		}
		if !slices.ContainsFunc(found, func(ap netip.AddrPort) bool { return !m.isSelf(ap) }) {
			err = errors.Join(err, fmt.Errorf("%s resolves only to this node's own address, %s", name, found[0]))
		}
	}
	return err
}

// lookup returns the addresses of a name, sorted.
func (m *Membership) lookup(ctx context.Context, name discover.Name) ([]netip.AddrPort, error) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	found, err := name.Lookup(ctx, m.cfg.Resolver, DefaultGossipPort)
	slices.SortFunc(found, netip.AddrPort.Compare)
	return found, err
}

// lookupNames replaces the names in addrs by their addresses. The error is about those without one.
func (m *Membership) lookupNames(ctx context.Context, addrs []string) (out []string, err error) {
	for _, addr := range addrs {
		name, ok, e := discover.ParseName(addr)
		if !ok {
			out = append(out, addr)
			continue
		}
		var found []netip.AddrPort
		if e == nil {
			found, e = m.lookup(ctx, name)
		}
		if e != nil {
			err = errors.Join(err, fmt.Errorf("%w %w", ErrUnreachable, e))
		}
		for _, ap := range found {
			out = append(out, ap.String())
		}
	}
	return out, err
}
