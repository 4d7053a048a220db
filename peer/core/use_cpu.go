package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/capacity"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	// busyAfter is how long CPUs have to stay busy until bids count them, so that a burst moves no placement.
	busyAfter = 30 * time.Second
	// busySteps is into how many steps the capacity is divided. Bids count whole steps, so that noise does not order them.
	busySteps = 8
)

// cpuHistory has the recent measurements of this node's CPUs.
type cpuHistory struct {
	last  world.CPUSample
	spans []cpuSpan // the oldest first; together they are just long enough to cover busyAfter
}

// A cpuSpan is the time between two samples.
type cpuSpan struct {
	from time.Time
	busy api.CPUs // the mean use without a reservation
}

// NoteCPU takes in a sample of this node's CPU counters.
func (u *Usage) NoteCPU(s world.CPUSample) {
	h := &u.cpu
	before := h.last
	h.last = s
	if gap := s.At.Sub(before.At); gap <= 0 || gap > sampleLife {
		h.spans = nil
		return
	}

	h.spans = append(h.spans, cpuSpan{from: before.At, busy: s.BusySince(before, u.cfg.Capacity.CPUs)})
	for len(h.spans) > 1 && s.At.Sub(h.spans[1].from) >= busyAfter {
		h.spans = h.spans[1:]
	}
}

// busyCPUs returns [bidding.Use.CPUs] for this node: the least that was busy during the last busyAfter, in whole steps.
func (u *Usage) busyCPUs(now time.Time) api.CPUs {
	h := &u.cpu
	if len(h.spans) == 0 || h.last.At.Sub(h.spans[0].from) < busyAfter || now.Sub(h.last.At) > sampleLife {
		return 0
	}

	least := slices.MinFunc(h.spans, func(a, b cpuSpan) int { return cmp.Compare(a.busy, b.busy) }).busy
	step := max(1, u.cfg.Capacity.CPUs/busySteps)
	busy := min(least, u.cfg.Capacity.CPUs) / step * step
	if busy == 0 || !capacity.Sizes(u.view(now)).CountsCPU() {
		return 0
	}
	return busy
}

// busyCPUsToRecord returns Member.BusyCPUs for this node, whose record has the figure old. A change by one step is not worth a write.
func (u *Usage) busyCPUsToRecord(old api.CPUs, now time.Time) api.CPUs {
	busy := u.busyCPUs(now)
	step := u.cfg.Capacity.CPUs / busySteps
	if busy > 0 && max(busy-old, old-busy) <= step {
		return old
	}
	return busy
}
