package balancer

import (
	"slices"
	"time"
)

const (
	// slowLink is how much longer than a local dial the dials to a task take if it is not in the same data center.
	slowLink = 10 * time.Millisecond
	// distanceLasts is how long a measurement is valid. A distant task gets few dials that could correct it.
	distanceLasts = 5 * time.Minute
)

// A distance estimates the latency of the link to a task, from the times of its last dials.
type distance struct {
	times      [3]time.Duration // a ring
	dials      int
	measuredAt time.Time
}

// add records a successful dial. Concurrent dials count as one, because the same stall may have delayed them all.
func (d *distance) add(began time.Time, took time.Duration) {
	if began.Before(d.measuredAt) {
		return
	}
	d.times[d.dials%len(d.times)] = took
	d.dials++
	d.measuredAt = began.Add(took)
}

// latency returns the time of the fastest recent dial, or 0 if that is unknown. The first dial alone says nothing,
// because it may have had to connect the two nodes.
func (d *distance) latency(now time.Time) time.Duration {
	if d.dials < 2 || now.Sub(d.measuredAt) >= distanceLasts {
		return 0
	}
	return slices.Min(d.times[:min(d.dials, len(d.times))])
}
