package pathmtu

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/gossip/ipscope"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	probeEvery  = 10 * time.Second // one path is probed without a reason, however many there are
	lanTurns    = 6                // a sound path between private addresses rarely narrows, and takes part in one of so many turns
	roundPause  = time.Second      // after each round of probes
	maxChecks   = 16               // of paths at once
	forgetAfter = time.Minute      // since the last dial to an address at which there is no member
)

// Watch probes paths until ctx ends. The function ports returns a gossip port for each address at which there is a member. AfterRound is
// called whenever results of [Dialer.IsNarrow] may have changed.
func (d *Dialer) Watch(ctx context.Context, ports func() map[netip.Addr]uint16, afterRound func()) {
	tick := timing.NewTicker(probeEvery)
	defer tick.Stop()
	for turn := 1; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C():
			d.probeOldest(turn%lanTurns == 0)
			turn++
		case <-d.wake:
			d.checkAll(ctx, d.takeDue(ports()))
			afterRound()
			timing.Sleep(ctx, roundPause)
		}
	}
}

// Check probes the path to a gossip port now, and acts on the result. That takes two round trips, and some seconds if the path is narrow.
func (d *Dialer) Check(ctx context.Context, at netip.AddrPort) {
	if at.Addr().IsLoopback() {
		return
	}
	if fits, err := measure(ctx, proberOf(at)); err == nil { // a path that passes nothing stays what it was
		d.setFits(at.Addr(), fits)
	}
}

func (d *Dialer) checkAll(ctx context.Context, all []netip.AddrPort) {
	var checks errgroup.Group
	checks.SetLimit(maxChecks)
	for _, at := range all {
		checks.Go(func() error {
			d.Check(ctx, at)
			return nil
		})
	}
	_ = checks.Wait() // none fails
}

// probeSoon has a path probed in the next round. The caller holds mu.
func (d *Dialer) probeSoon(p *path) {
	p.due = true
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// probeOldest has the path probed that has waited longest, of those that are in use or narrow.
func (d *Dialer) probeOldest(includeLAN bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var oldest *path
	for addr, p := range d.paths {
		maps.DeleteFunc(p.sockets, func(c *net.TCPConn, _ mss) bool { return control(c, func(uintptr) {}) != nil })
		isLAN := d.isPrivate && ipscope.IsPrivate(addr)
		matters := len(p.sockets) > 0 && (includeLAN || !isLAN) || p.fits < fullSize
		if matters && (oldest == nil || p.probed.Before(oldest.probed)) {
			oldest = p
		}
	}
	if oldest != nil {
		d.probeSoon(oldest)
	}
}

// takeDue returns the gossip addresses to probe in this round, and forgets the paths that lead to no member.
func (d *Dialer) takeDue(ports map[netip.Addr]uint16) (due []netip.AddrPort) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for addr, p := range d.paths {
		port, isMember := ports[addr]
		if !isMember && time.Since(p.dialled) > forgetAfter {
			delete(d.paths, addr)
		}
		if !p.due {
			continue
		}
		p.due = false
		p.probed = time.Now()
		if isMember {
			due = append(due, netip.AddrPortFrom(addr, port))
		}
	}
	return due
}
