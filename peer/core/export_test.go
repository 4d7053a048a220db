package core

import (
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// Steps of flows and ticks that tests take one by one.

func (c *Core) Report(r action.Report, now time.Time)  { c.Tasks.report(r, now) }
func (c *Core) Starting(s action.Start, now time.Time) { c.Tasks.noteStarting(s, now) }

func (c *Core) Keep(k record.SlotKey, epoch uint64, local, shared []string, now time.Time) (gossip.Record, error) {
	return c.Tasks.pinRecord(k, epoch, local, shared, now)
}

// AwaitedSharer returns the twin or rival that the job's first task has to wait for, or nil.
func (c *Core) AwaitedSharer(job *record.Job, now time.Time) *policy.Sharer {
	return c.Mounts.awaitedSharer(c.World(now), &job.Spec, job.Slot(0))
}

// ClockOff returns how far a clock is off if those of the other nodes are so far ahead of it.
func ClockOff(others ...time.Duration) time.Duration {
	c := Clock{offsets: others}
	return c.Offset()
}

// Contacts counts the nodes that c remembers something about.
func Contacts(c *Core) int { return len(c.Peers.contacts) }

// ScheduleRetry sets the time of the next auction after one that has failed.
var ScheduleRetry = scheduleRetry
