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

// clockCheck is what a node knows about its clock from the last comparison with other nodes.
type clockCheck struct {
	ahead    []time.Duration // how far the clocks of the other nodes were ahead
	at       time.Time       // when they were compared, by the wall clock
	unsureAt time.Time       // since when this node waits for a comparison; zero if it does not
}

// SetClocks records a comparison of clocks: how far that of each other node was ahead of this node's, at the time at.
func (c *Core) SetClocks(ahead []time.Duration, at time.Time) {
	c.clock.ahead, c.clock.at = ahead, at.Round(0)
}

// ClocksDue reports whether this node should compare its clock with others now.
func (c *Core) ClocksDue(now time.Time) bool {
	return len(c.clock.ahead) == 0 || c.ClockOff() > record.ClockLimit || !c.comparedWithin(clocksEvery, now)
}

// comparedWithin reports whether the last comparison of clocks is less than d ago. It goes by the wall clock, so that a jump of that
// clock voids the comparison.
func (c *Core) comparedWithin(d time.Duration, now time.Time) bool {
	age := now.Round(0).Sub(c.clock.at)
	return age >= 0 && age < d
}

// ClockOff returns how far this node's clock is off the median of all, its own included. If the clocks fall into two halves that differ,
// nobody knows which half is right, and each is off from the other.
func (c *Core) ClockOff() time.Duration {
	all := append([]time.Duration{0}, c.clock.ahead...)
	slices.Sort(all)
	low, high := all[(len(all)-1)/2], all[len(all)/2]
	return max(low.Abs(), high.Abs())
}

// comparedClock returns what the last comparison says of this node's clock.
func (c *Core) comparedClock(nodes map[api.NodeID]*world.Node, now time.Time) world.ClockState {
	others, differ := 0, 0
	for id, n := range nodes {
		if id != c.cfg.ID && n.Alive {
			others++
		}
	}
	for _, ahead := range c.clock.ahead {
		if ahead.Abs() > record.ClockLimit {
			differ++
		}
	}
	valid := len(c.clock.ahead) > 0 && c.comparedWithin(clocksValid, now)
	switch {
	case valid && c.ClockOff() <= record.ClockLimit:
		return world.ClockRight
	case others < 2:
		return world.ClockUnconfirmed
	case !valid || len(c.clock.ahead) < 2:
		return world.ClockUnchecked
	case 2*differ > len(c.clock.ahead)+1:
		return world.ClockWrong
	}
	return world.ClockUnconfirmed
}

// clockState returns whether this node's clock can be trusted. It is comparedClock, except that an unchecked clock counts as unconfirmed
// once the node has waited clocksPatience for a comparison.
func (c *Core) clockState(nodes map[api.NodeID]*world.Node, now time.Time) world.ClockState {
	s := c.comparedClock(nodes, now)
	if s == world.ClockUnchecked && !c.clock.unsureAt.IsZero() && now.Sub(c.clock.unsureAt) >= clocksPatience {
		return world.ClockUnconfirmed
	}
	return s
}

// noteClock notes since when this node has been waiting for a comparison of clocks.
func (c *Core) noteClock(w *world.World) {
	if c.comparedClock(w.Nodes, w.Now) != world.ClockUnchecked {
		c.clock.unsureAt = time.Time{}
	} else if c.clock.unsureAt.IsZero() {
		c.clock.unsureAt = w.Now
	}
}

// trustsDates reports whether this node may delete something because it is old. That can wait, so one other clock that differs is enough
// to put it off.
func (c *Core) trustsDates(w *world.World) bool {
	return w.Clock.Usable() && c.ClockOff() <= record.ClockLimit
}
