package events

import "time"

const (
	// maxTickGap is the longest time between two ticks that does not count as a stall.
	maxTickGap = 5 * time.Second
	// maxClockOffset is how far a node's clock may be from those of the others.
	maxClockOffset = 2 * time.Second
	// clockRecheck is how long the clock's offset is unknown after the clock was set. Nodes compare their clocks once a minute.
	clockRecheck = 90 * time.Second
)

// A tick is what one pass of the node's loop shows about its contact with the cluster.
type tick struct {
	at          time.Time     // by the wall clock
	uptime      time.Duration // by the monotonic clock
	inSync      bool          // the node has caught up, and most members respond to it
	clockOffset time.Duration // from the clocks of the other nodes, in either direction
}

// A coverage is the period up to now in which a node has seen the cluster's changes as they happened, by a correct clock. Outside that
// period the node may have missed events for good, because a sync brings only the last version of each record.
type coverage struct {
	since         time.Time // zero if the node is not in such a period
	last          tick
	distrustUntil time.Duration // the uptime until which the clock's offset is unknown
}

// after returns the coverage after the next tick.
func (c coverage) after(next tick) coverage {
	drift := next.at.Sub(c.last.at) - (next.uptime - c.last.uptime)
	if !c.last.at.IsZero() && drift.Abs() > maxClockOffset {
		c.distrustUntil = next.uptime + clockRecheck
	}

	clockIsRight := next.clockOffset <= maxClockOffset && next.uptime >= c.distrustUntil
	switch {
	case !next.inSync || !clockIsRight:
		c.since = time.Time{}
	case !c.lastsUntil(next.at):
		c.since = next.at.Add(next.clockOffset) // this node's clock may be behind
	}

	c.last = next
	return c
}

// lastsUntil reports whether the period continues until now. After a stall, records and requests can arrive before the next tick.
func (c coverage) lastsUntil(now time.Time) bool {
	return !c.since.IsZero() && now.Sub(c.last.at).Abs() <= maxTickGap
}

// includes reports whether the period reaches from a time on another node's clock until now.
func (c coverage) includes(from, now time.Time) bool {
	isFuture := from.Sub(now) > maxClockOffset
	return c.lastsUntil(now) && !from.Before(c.since.Truncate(time.Millisecond)) && !isFuture
}

// noteTick extends or ends the log's coverage.
func (l *Log) noteTick(now time.Time, inSync bool, clockOffset time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.coverage = l.coverage.after(tick{at: now.Round(0), uptime: now.Sub(l.started), inSync: inSync, clockOffset: clockOffset})
}
