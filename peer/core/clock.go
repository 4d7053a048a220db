package core

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A node compares its clock with those of a few others. What it does because a date has come cannot be undone: it begins a scheduled run,
// drops the pins of a removed job, or deletes old logs. So it does that only if the comparison allows it.

// clocksEvery is the pause between two comparisons of clocks, while this node's clock is right.
const clocksEvery = time.Minute

// clocksValid is how long a comparison of clocks counts.
const clocksValid = 3 * clocksEvery

// clocksPatience is how long a node waits for other nodes to tell their time, before it goes on with an unconfirmed clock.
const clocksPatience = 30 * time.Second

// Clock owns the last comparison of this node's clock with those of other nodes, and says whether its dates can be trusted.
type Clock struct {
	*basis

	ahead    []time.Duration // how far the clocks of the other nodes were ahead
	at       time.Time       // when they were compared, by the wall clock
	unsureAt time.Time       // since when this node waits for a comparison; zero if it does not
}

// SetComparison records a comparison of clocks: how far that of each other node was ahead of this node's, at the time at.
func (c *Clock) SetComparison(ahead []time.Duration, at time.Time) {
	c.ahead, c.at = ahead, at.Round(0)
}

// ComparisonDue reports whether this node should compare its clock with others now.
func (c *Clock) ComparisonDue(now time.Time) bool {
	return len(c.ahead) == 0 || c.Offset() > record.ClockLimit || !c.comparedWithin(clocksEvery, now)
}

// comparedWithin reports whether the last comparison of clocks is less than d ago. It goes by the wall clock, so that a jump of that
// clock voids the comparison.
func (c *Clock) comparedWithin(d time.Duration, now time.Time) bool {
	age := now.Round(0).Sub(c.at)
	return age >= 0 && age < d
}

// Offset returns how far this node's clock is off the median of all, its own included. If the clocks fall into two halves that differ,
// nobody knows which half is right, and each is off from the other.
func (c *Clock) Offset() time.Duration {
	all := append([]time.Duration{0}, c.ahead...)
	slices.Sort(all)
	low, high := all[(len(all)-1)/2], all[len(all)/2]
	return max(low.Abs(), high.Abs())
}

// comparedClock returns what the last comparison says of this node's clock.
func (c *Clock) comparedClock(nodes map[api.NodeID]*world.Node, now time.Time) world.ClockState {
	others, differ := 0, 0
	for id, n := range nodes {
		if id != c.cfg.ID && n.Alive {
			others++
		}
	}

	for _, ahead := range c.ahead {
		if ahead.Abs() > record.ClockLimit {
			differ++
		}
	}

	valid := len(c.ahead) > 0 && c.comparedWithin(clocksValid, now)
	switch {
	case valid && c.Offset() <= record.ClockLimit:
		return world.ClockRight
	case others < 2:
		return world.ClockUnconfirmed
	case !valid || len(c.ahead) < 2:
		return world.ClockUnchecked
	case 2*differ > len(c.ahead)+1:
		return world.ClockWrong
	}
	return world.ClockUnconfirmed
}

// state returns whether this node's clock can be trusted. It is comparedClock, except that an unchecked clock counts as unconfirmed
// once the node has waited clocksPatience for a comparison.
func (c *Clock) state(nodes map[api.NodeID]*world.Node, now time.Time) world.ClockState {
	s := c.comparedClock(nodes, now)
	if s == world.ClockUnchecked && !c.unsureAt.IsZero() && now.Sub(c.unsureAt) >= clocksPatience {
		return world.ClockUnconfirmed
	}
	return s
}

// noteClock notes since when this node has been waiting for a comparison of clocks.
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
