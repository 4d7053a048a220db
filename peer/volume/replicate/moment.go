package replicate

import (
	"time"

	"github.com/exitae337/orchestergo/peer/volume/internal/timeline"
)

// clockSlack is how far two clocks may differ and still count as agreeing.
const clockSlack = time.Minute

// clockSample is what a node with copies has said the time is, when it said so, and what this node's wall clock showed then.
type clockSample struct{ remote, received, local time.Time }

// nextSnapshotTime returns the time for a copy that is begun now.
func (l *volumeGroup) nextSnapshotTime() time.Time {
	var others []time.Time
	own := l.now()
	for _, r := range l.remotes {
		if r.isCaughtUp() && r.err == nil && !r.clock.remote.IsZero() {
			since := time.Since(r.clock.received)
			others = append(others, r.clock.remote.Add(since))
			if steady := r.clock.local.Add(since); own.Sub(steady).Abs() > clockSlack {
				own = steady // what another node said before this clock jumped does not confirm the jump
			}
		}
	}
	return chooseSnapshotTime(l.latest, own, others)
}

// chooseSnapshotTime returns a time after last, since the newest copy has to be the one with the latest time. It is that of the home's own
// clock, unless no node with a copy agrees. Then it is the earliest time that some clock tells: a moment in the future would make all
// later ones wrong until that time has come.
func chooseSnapshotTime(last, own time.Time, others []time.Time) time.Time {
	fits := func(t time.Time) bool { return t.Truncate(time.Millisecond).After(last) }
	at := own
	for _, t := range others {
		if fits(own) && t.Sub(own).Abs() <= clockSlack {
			at = own
			break
		}
		if fits(t) && (!fits(at) || t.Before(at)) {
			at = t
		}
	}
	if !fits(at) {
		return last.Add(time.Millisecond)
	}
	return at.UTC().Truncate(time.Millisecond) // as the table has it
}

// recordInTimelines adds a moment to the timelines of the volumes, before any copy hears of it. If the disk is full, the copies go on all the same.
func (l *volumeGroup) recordInTimelines(at time.Time) {
	for i, v := range l.volumes {
		if l.continuous {
			v.timeline = v.timeline.Extend(at)
		} else {
			v.timeline = v.timeline.Resume(at)
		}
		const what = "it cannot be noted what the copies have, so after a restart a person may have to confirm this node as their home"
		err := timeline.Save(v.parent, v.timeline)
		if l.reportAttempt(l.names[i], what, err); err != nil {
			l.cfg.Log.WithError(err).WithField("volume", l.names[i]).Warn(what)
		}
	}
	l.continuous, l.latest = true, at
}

// now returns the time of this node's wall clock.
func (c *Copies) now() time.Time {
	if c.cfg.Now != nil {
		return c.cfg.Now().Round(0)
	}
	return time.Now().Round(0)
}
