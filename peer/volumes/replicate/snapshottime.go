package replicate

import (
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
)

// clockSlack is how far two clocks may differ and still count as agreeing.
const clockSlack = time.Minute

// clockSample is a reading of another node's clock: the time that it reported, when that arrived by the monotonic clock, and what this
// node's wall clock showed then.
type clockSample struct{ remote, received, local time.Time }

// nextSnapshotTime returns the time for a snapshot that is taken now, checked against the clocks of the nodes with replicas.
func (g *volumeGroup) nextSnapshotTime() time.Time {
	var others []time.Time
	own := g.now()
	for _, r := range g.remotes {
		if r.isCaughtUp() && r.err == nil && !r.clock.remote.IsZero() {
			since := time.Since(r.clock.received)
			others = append(others, r.clock.remote.Add(since))
			if steady := r.clock.local.Add(since); own.Sub(steady).Abs() > clockSlack {
				own = steady // this clock has jumped since the sample, which so cannot confirm it
			}
		}
	}
	return chooseSnapshotTime(g.latest, own, others)
}

// chooseSnapshotTime returns a snapshot time after last, in whole milliseconds: the newest replica must be the one with the latest time.
// It uses the primary's own clock if one of the other clocks agrees. Otherwise it takes the earliest clock that is after last, because a
// snapshot time in the future would distort all later ones until that time has come.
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
	return at.UTC().Truncate(time.Millisecond) // the precision of the cluster's table
}

// recordInTimelines adds a snapshot time to the timeline of each volume, and must be called before any replica gets the snapshot. If a
// timeline cannot be saved, for example on a full disk, it reports that and replication goes on.
func (g *volumeGroup) recordInTimelines(at time.Time) {
	for i, v := range g.volumes {
		if g.continuous {
			v.timeline = v.timeline.Extend(at)
		} else {
			v.timeline = v.timeline.Resume(at)
		}
		const what = "failed to record the state of the copies; after a restart you may have to confirm this node as the primary"
		err := ancestry.SaveTimeline(v.parent, v.timeline)
		g.reportAttempt(g.names[i], what, err)
		if err != nil {
			g.cfg.Log.WithError(err).WithField("volume", g.names[i]).Warn(what)
		}
	}
	g.continuous, g.latest = true, at
}

// now returns the time of this node's wall clock.
func (rep *Replicator) now() time.Time {
	if rep.cfg.Now != nil {
		return rep.cfg.Now().Round(0)
	}
	return time.Now().Round(0)
}
