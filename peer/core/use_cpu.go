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
	// busyAfter is how long CPUs must stay busy before bids count them, so that short bursts do not affect placement.
	busyAfter = 30 * time.Second
	// busySteps is the number of steps into which the CPU capacity is divided. Bids count only whole steps, so that noise does not
	// affect their ranking.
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

// NoteCPU adds a sample of this node's CPU counters to the history, and drops intervals that are no longer needed to cover busyAfter. A
// long gap or a backward clock jump resets the history.
func (u *Usage) NoteCPU(sample world.CPUSample) {
	history := &u.cpu
	previous := history.last
	history.last = sample
	if gap := sample.At.Sub(previous.At); gap <= 0 || gap > sampleTTL {
		history.spans = nil
		return
	}

	history.spans = append(history.spans, cpuSpan{from: previous.At, busy: sample.BusySince(previous, u.cfg.Capacity.CPUs)})
	for len(history.spans) > 1 && sample.At.Sub(history.spans[1].from) >= busyAfter {
		history.spans = history.spans[1:]
	}
}

// busyCPUs returns this node's sustained CPU usage beyond reservations: the minimum over the last busyAfter, rounded down to a whole
// step. It returns 0 if the history is too short or too old.
func (u *Usage) busyCPUs(now time.Time) api.CPUs {
	history := &u.cpu
	if len(history.spans) == 0 || history.last.At.Sub(history.spans[0].from) < busyAfter || now.Sub(history.last.At) > sampleTTL {
		return 0
	}

	least := slices.MinFunc(history.spans, func(a, b cpuSpan) int { return cmp.Compare(a.busy, b.busy) }).busy
	step := max(1, u.cfg.Capacity.CPUs/busySteps)
	busy := min(least, u.cfg.Capacity.CPUs) / step * step
	if busy == 0 || !capacity.Sizes(u.view(now)).CountsCPU() {
		return 0
	}
	return busy
}

// busyCPUsToRecord returns the CPU usage to store in this node's member record, given the currently recorded value. To save writes, a
// change of one step is ignored unless the usage has dropped to zero.
func (u *Usage) busyCPUsToRecord(recorded api.CPUs, now time.Time) api.CPUs {
	busy := u.busyCPUs(now)
	step := u.cfg.Capacity.CPUs / busySteps
	if busy > 0 && max(busy-recorded, recorded-busy) <= step {
		return recorded
	}
	return busy
}
