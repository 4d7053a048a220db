package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Some actions are triggered by the date and cannot be undone: starting a scheduled run, dropping the pins of a removed job, and
// deleting old logs. A node therefore compares its clock with a few other nodes, and takes these actions only if the result allows it.

// clocksEvery is the interval between clock comparisons while this node's clock is correct.
const clocksEvery = time.Minute

// clocksValid is how long a clock comparison stays valid.
const clocksValid = 3 * clocksEvery

// clocksPatience is how long a node waits for other nodes to report their time before it continues with an unconfirmed clock.
const clocksPatience = 30 * time.Second

// Clock decides whether this node's wall clock can be trusted, based on the latest comparison with other nodes.
type Clock struct {
	*basis

	ahead    []time.Duration // how far the clocks of the other nodes were ahead
	at       time.Time       // when they were compared, by the wall clock
	unsureAt time.Time       // when this node began waiting for a comparison; zero if it is not waiting
}

// SetComparison records the result and time of a clock comparison. Each offset is how far another node's clock was ahead of this
// node's.
func (c *Clock) SetComparison(offsets []time.Duration, comparedAt time.Time) {
	c.ahead, c.at = offsets, comparedAt.Round(0)
}

// ComparisonDue reports whether this node should compare its clock with others now.
func (c *Clock) ComparisonDue(now time.Time) bool {
	return len(c.ahead) == 0 || c.Offset() > record.ClockLimit || !c.comparedWithin(clocksEvery, now)
}

// comparedWithin reports whether the last clock comparison is younger than maxAge. It uses the wall clock (Round(0) strips the
// monotonic reading), so that a clock jump invalidates the comparison.
func (c *Clock) comparedWithin(maxAge time.Duration, now time.Time) bool {
	age := now.Round(0).Sub(c.at)
	return age >= 0 && age < maxAge
}

// Offset returns the distance between this node's clock and the median of all compared clocks, including its own. With an even number
// of clocks, it uses the more distant middle value: if two halves disagree, neither can assume that it is right.
func (c *Clock) Offset() time.Duration {
	all := append([]time.Duration{0}, c.ahead...)
	slices.Sort(all)
	low, high := all[(len(all)-1)/2], all[len(all)/2]
	return max(low.Abs(), high.Abs())
}

// comparedClock classifies this node's clock based on the last comparison. The clock is right if it is close to the median, and wrong
// if a majority disagrees with it. It is unchecked if a usable comparison is still missing, and unconfirmed if no majority can decide.
func (c *Clock) comparedClock(nodes map[api.NodeID]*world.Node, now time.Time) world.ClockState {
	others, disagreeing := 0, 0
	for id, n := range nodes {
		if id != c.cfg.ID && n.Alive {
			others++
		}
	}

	for _, ahead := range c.ahead {
		if ahead.Abs() > record.ClockLimit {
			disagreeing++
		}
	}

	valid := len(c.ahead) > 0 && c.comparedWithin(clocksValid, now)
	switch {
	case valid && c.Offset() <= record.ClockLimit:
		return world.ClockRight
	case others < 2:
		// One other node cannot outvote this one.
		return world.ClockUnconfirmed
	case !valid || len(c.ahead) < 2:
		return world.ClockUnchecked
	case 2*disagreeing > len(c.ahead)+1:
		return world.ClockWrong
	}
	return world.ClockUnconfirmed
}

// state returns how far this node's clock can be trusted. It returns the result of comparedClock, except that an unchecked clock
// becomes unconfirmed after the node has waited clocksPatience for a comparison.
func (c *Clock) state(nodes map[api.NodeID]*world.Node, now time.Time) world.ClockState {
	s := c.comparedClock(nodes, now)
	if s == world.ClockUnchecked && !c.unsureAt.IsZero() && now.Sub(c.unsureAt) >= clocksPatience {
		return world.ClockUnconfirmed
	}
	return s
}

// noteClock starts the timer for a missing clock comparison, or clears it if the node is no longer waiting for one.
func (c *Clock) noteClock(w *world.World) {
	if c.comparedClock(w.Nodes, w.Now) != world.ClockUnchecked {
		c.unsureAt = time.Time{}
	} else if c.unsureAt.IsZero() {
		c.unsureAt = w.Now
	}
}

// trustsDates reports whether this node may delete things because of their age. Deletion can wait, so a disagreement between clocks
// postpones it.
func (c *Clock) trustsDates(w *world.World) bool {
	return w.Clock.Usable() && c.Offset() <= record.ClockLimit
}
