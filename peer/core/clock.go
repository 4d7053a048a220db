package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Some actions are triggered by the date and cannot be undone: starting a scheduled run, dropping the pins of a removed
// job, and deleting old logs. A node therefore compares its clock with a few other nodes, and takes these actions only if
// the result allows it.

// clocksEvery is the interval between clock comparisons while this node's clock is correct.
const clocksEvery = time.Minute

// clocksValid is how long a clock comparison stays valid.
const clocksValid = 3 * clocksEvery

// clocksTimeout is how long a node waits for other nodes to report their time before it continues with an unconfirmed
// clock.
const clocksTimeout = 30 * time.Second

// Clock decides whether this node's wall clock can be trusted, based on the latest comparison with other nodes.
type Clock struct {
	*basis

	offsets        []time.Duration // how far the clocks of the other nodes were ahead
	comparedAt     time.Time       // when they were compared, by the wall clock
	uncheckedSince time.Time       // when this node began waiting for a comparison; zero if it is not waiting
}

// SetComparison records the result and time of a clock comparison. Each offset is how far another node's clock was ahead
// of this node's.
func (c *Clock) SetComparison(offsets []time.Duration, comparedAt time.Time) {
	c.offsets = offsets
	c.comparedAt = comparedAt.Round(0)
}

// ComparisonDue reports whether this node should compare its clock with others now.
func (c *Clock) ComparisonDue(now time.Time) bool {
	return len(c.offsets) == 0 || c.Offset() > record.MaxClockSkew || !c.comparedWithin(clocksEvery, now)
}

// comparedWithin reports whether the last clock comparison is younger than maxAge. It uses the wall clock (Round(0)
// strips the monotonic reading), so that a clock jump invalidates the comparison.
func (c *Clock) comparedWithin(maxAge time.Duration, now time.Time) bool {
	age := now.Round(0).Sub(c.comparedAt)
	return age >= 0 && age < maxAge
}

// Offset returns the distance between this node's clock and the median of all compared clocks, including its own. With an
// even number of clocks, it uses the more distant middle value: if two halves disagree, neither can assume that it is
// right.
func (c *Clock) Offset() time.Duration {
	all := append([]time.Duration{0}, c.offsets...)
	slices.Sort(all)
	low := all[(len(all)-1)/2]
	high := all[len(all)/2]
	return max(low.Abs(), high.Abs())
}

// comparedClock classifies this node's clock based on the last comparison with other nodes.
func (c *Clock) comparedClock(nodes map[api.NodeID]*world.Node, now time.Time) world.ClockState {
	comparedRecently := len(c.offsets) > 0 && c.comparedWithin(clocksValid, now)
	if comparedRecently && c.Offset() <= record.MaxClockSkew {
		return world.ClockRight
	}

	// It takes two other nodes to outvote this one.
	const minVoters = 2
	if c.countLivePeers(nodes) < minVoters {
		return world.ClockUnconfirmed
	}
	if !comparedRecently || len(c.offsets) < minVoters {
		return world.ClockUnchecked // a usable comparison is still missing
	}

	if c.majorityDisagrees() {
		return world.ClockWrong
	}
	return world.ClockUnconfirmed
}

func (c *Clock) countLivePeers(nodes map[api.NodeID]*world.Node) int {
	count := 0
	for id, node := range nodes {
		if id != c.cfg.ID && node.Alive {
			count++
		}
	}
	return count
}

// majorityDisagrees reports whether more than half of the compared clocks are far from this node's.
func (c *Clock) majorityDisagrees() bool {
	disagreeing := 0
	for _, offset := range c.offsets {
		if offset.Abs() > record.MaxClockSkew {
			disagreeing++
		}
	}

	total := len(c.offsets) + 1 // including this node
	return disagreeing > total/2
}

// state returns how far this node's clock can be trusted. It returns the result of comparedClock, except that an
// unchecked clock becomes unconfirmed after the node has waited clocksTimeout for a comparison.
func (c *Clock) state(nodes map[api.NodeID]*world.Node, now time.Time) world.ClockState {
	state := c.comparedClock(nodes, now)
	timedOut := !c.uncheckedSince.IsZero() && now.Sub(c.uncheckedSince) >= clocksTimeout
	if state == world.ClockUnchecked && timedOut {
		return world.ClockUnconfirmed
	}
	return state
}

// noteClock starts the timer for a missing clock comparison, or clears it if the node is no longer waiting for one.
func (c *Clock) noteClock(w *world.World) {
	if c.comparedClock(w.Nodes, w.Now) != world.ClockUnchecked {
		c.uncheckedSince = time.Time{}
	} else if c.uncheckedSince.IsZero() {
		c.uncheckedSince = w.Now
	}
}

// trustsDates reports whether this node may delete things because of their age. Deletion can wait, so a disagreement
// between clocks postpones it.
func (c *Clock) trustsDates(w *world.World) bool {
	return w.Clock.Usable() && c.Offset() <= record.MaxClockSkew
}
