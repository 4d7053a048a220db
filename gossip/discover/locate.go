package discover

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	dialTimeout     = time.Second // for all connections; they stay in the local network
	maxNodesDialled = 64          // at once
)

// Found is a node that has responded to an mDNS query.
type Found struct {
	Name    string
	Addr    netip.AddrPort // its gossip address
	Reached bool           // it accepts connections from this machine
}

// locate finds an address at which this machine reaches each node: its advertised address, or else a source
// address of its responses. The first node of a cluster cannot know over which network others will come, so it may
// advertise the wrong one.
func locate(ctx context.Context, heard map[Node][]netip.Addr) []Found {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	var mu sync.Mutex
	var found []Found
	var all errgroup.Group
	all.SetLimit(maxNodesDialled)
	for node, sources := range heard {
		all.Go(func() error {
			f := Found{Name: node.Name, Addr: node.Addr}
			addrs := []netip.AddrPort{node.Addr}
			for _, source := range sources {
				if !source.IsLinkLocalUnicast() { // other nodes could not use it
					addrs = append(addrs, netip.AddrPortFrom(source, node.Addr.Port()))
				}
			}
			if i := slices.Index(accepting(ctx, addrs), true); i >= 0 {
				f.Addr, f.Reached = addrs[i], true
			}
			mu.Lock()
			defer mu.Unlock()
			found = append(found, f)
			return nil
		})
	}
	_ = all.Wait() // no function fails
	slices.SortFunc(found, compare)
	return found
}

// accepting reports for each address whether something accepts connections there.
func accepting(ctx context.Context, addrs []netip.AddrPort) []bool {
	open := make([]bool, len(addrs))
	var all sync.WaitGroup
	for i, addr := range addrs {
		all.Go(func() {
			c, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr.String())
			open[i] = err == nil
			if open[i] {
				_ = c.Close()
			}
		})
	}
	all.Wait()
	return open
}

func compare(a, b Found) int {
	if a.Reached != b.Reached {
		if a.Reached {
			return -1
		}
		return 1
	}
	return cmp.Or(cmp.Compare(a.Addr.Addr().BitLen(), b.Addr.Addr().BitLen()), a.Addr.Compare(b.Addr))
}
