package p2p_test

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// Windows share the memory by which they may grow. Every new stream gets its first window.
func TestWindowsShareTheirGrowth(t *testing.T) {
	open := p2p.Spans(100)
	const first, grow = network.ReservationPriorityAlways, network.ReservationPriorityMedium
	var spans [3]network.ResourceScopeSpan
	for i := range spans {
		var err error
		spans[i], err = open()
		if err != nil {
			t.Fatal(err)
		}
	}
	for step, tt := range []struct {
		span, size int
		prio       uint8
		done       bool // the stream ends first
		want       bool
	}{
		{span: 0, size: 1000, prio: first, want: true},
		{span: 0, size: 60, prio: grow, want: true},
		{span: 1, size: 60, prio: grow, want: false},
		{span: 1, size: 1000, prio: first, want: true},
		{span: 1, size: 40, prio: grow, want: true},
		{span: 0, size: 1, prio: grow, done: true, want: false},
		{span: 0, size: 1, prio: grow, done: true, want: false},
		{span: 2, size: 60, prio: grow, want: true},
		{span: 2, size: 1, prio: grow, want: false},
	} {
		if tt.done {
			spans[tt.span].Done()
		}
		if err := spans[tt.span].ReserveMemory(tt.size, tt.prio); (err == nil) != tt.want {
			t.Errorf("step %d: stream %d reserves %d bytes: got %v, want success %t", step, tt.span, tt.size, err, tt.want)
		}
	}
}
