package replicate

import (
	"time"

	"github.com/exitae337/orchestergo/peer/volume/internal/timeline"
)

// clockSlack is how far two clocks may differ and still count as agreeing.
const clockSlack = time.Minute

// clock is what a node with copies has said the time is, when it said so, and what this node's wall clock showed then.
type clock struct{ said, when, own time.Time }

// moment returns the time for a copy that is begun now.
func (l *load) moment() time.Time {
	var others []time.Time
	own := l.now()
	for _, r := range l.to {
		if r.isNear() && r.err == nil && !r.clock.said.IsZero() {
			since := time.Since(r.clock.when)
			others = append(others, r.clock.said.Add(since))
			if steady := r.clock.own.Add(since); own.Sub(steady).Abs() > clockSlack {
				own = steady // what another node said before this clock jumped does not confirm the jump
			}
		}
	}
	return nextMoment(l.last, own, others)
}

// nextMoment returns a time after last, since the newest copy has to be the one with the latest time. It is that of the home's own
// clock, unless no node with a copy agrees. Then it is the earliest time that some clock tells: a moment in the future would make all
// later ones wrong until that time has come.
func nextMoment(last, own time.Time, others []time.Time) time.Time {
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

// note adds a moment to the timelines of the volumes, before any copy hears of it. If the disk is full, the copies go on all the same.
func (l *load) note(at time.Time) {
	for i, v := range l.volumes {
		if l.unbroken {
			v.timeline = v.timeline.Until(at)
		} else {
			v.timeline = v.timeline.Resume(at)
		}
		const what = "it cannot be noted what the copies have, so after a restart a person may have to confirm this node as their home"
		err := timeline.Save(v.place, v.timeline)
		if l.tried(l.names[i], what, err); err != nil {
			l.cfg.Log.WithError(err).WithField("volume", l.names[i]).Warn(what)
		}
	}
	l.unbroken, l.last = true, at
}

// now returns the time of this node's wall clock.
func (c *Copies) now() time.Time {
	if c.cfg.Now != nil {
		return c.cfg.Now().Round(0)
	}
	return time.Now().Round(0)
}
