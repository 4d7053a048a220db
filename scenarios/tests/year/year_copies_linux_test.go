package year

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// wish is the copies that were asked for of a volume. It outlasts the jobs that have asked.
type wish struct {
	wanted  int
	every   time.Duration // the longest that was asked for
	lowered time.Time     // when a person or a fault last had a reason to end a copy
	observed
}

// observed is what has been true of copies at each look.
type observed struct {
	silent  time.Time            // since when too few are current, without an alert
	short   time.Time            // since when too few are current
	stalled time.Time            // since when one is old, without a fault
	useless time.Time            // since when none is on a machine that can run the service, without an alert
	plain   time.Time            // since when a former one is listed as a plain volume, which has no history
	held    map[string]time.Time // since when each machine has had one
}

// lower notes that a person is content with n copies.
func (w *wish) lower(n int) {
	w.wanted = min(w.wanted, n)
	w.lowered = time.Now()
	w.observed = observed{}
}

// lag is how far a current copy may be behind.
func (w *wish) lag() time.Duration { return cmp.Or(w.every, time.Minute) + 10*time.Second }

// patience is longer than an alert about a copy may take.
func (w *wish) patience() time.Duration { return 2*w.lag() + time.Minute }

// inSuspense reports whether a check of the copies of d fails if all stays as it is.
func (y *year) inSuspense(d *data) bool {
	silent := !d.silent.IsZero() && !y.ignores(checkCopies)
	stalled := !d.stalled.IsZero() && !y.ignores(checkStalled)
	useless := !d.useless.IsZero() && !y.ignores(checkUsable)
	return d.judged() && (silent || stalled || useless)
}

// noteWishes notes the copies for which jobs ask, once all nodes know of them.
func (y *year) noteWishes(v view) {
	for _, j := range v.jobs {
		for _, d := range y.dataOfJobs(j) {
			d.every = max(d.every, time.Duration(j.CopyEvery))
			if d.judged() && y.calmSince(time.Now()) && time.Since(d.lowered) > time.Second {
				d.wanted = max(d.wanted, j.Copies)
			}
		}
	}
}

// lasts keeps in since from when on something has been so, and returns for how long.
func lasts(since *time.Time, so bool) time.Duration {
	if !so {
		*since = time.Time{}
		return 0
	}
	if since.IsZero() {
		*since = time.Now()
	}
	return time.Since(*since)
}

// logAtHome returns the log that the home of d can send. Between a loss and the next start, that is not the newest. A person has to
// have accepted the loss, or a failover to have announced it, after which the volume has moved back.
func (y *year) logAtHome(d *data) string {
	accepted := len(d.accepted(d.since, time.Now())) > 0
	if !accepted && !d.home.troubledSince(d.since) || len(d.home.partsOf(d.volume)) == 0 {
		return d.newest
	}
	found := y.filesOn(d.home, d.volume)[logFile]
	if accepted || found != d.newest && y.failedOver(doubt{of: d, was: *d, found: found}) {
		return found
	}
	return d.newest
}

// upToDate returns the copies of d whose disks have all writes of that age. One that is away counts: its machine has an alert.
func (y *year) upToDate(d *data, v view, age time.Duration) []api.VolumeCopy {
	due := y.asOf(y.logAtHome(d), time.Now().Add(-age))
	return where(v.entries(d.volume), func(e api.VolumeCopy) bool {
		m := y.named(e.NodeName)
		return e.Copy && m != nil && (m.outOfReachSince(time.Now()) || covers(y.logsIn(m.partsOf(d.volume)...), due))
	})
}

// checkCurrent checks the age of the copies of d, whose home is up.
func (y *year) checkCurrent(d *data, v view) {
	current := y.upToDate(d, v, d.lag())
	few := len(current) < d.wanted
	lasts(&d.short, few)

	// The alert allows a minute for the first copy after each update of the job.
	justUpdated := slices.ContainsFunc(v.jobs, func(j api.Job) bool {
		return j.Mounts(d.volume) && j.Schedule == "" && time.Since(j.UpdatedAt) < time.Minute+news
	})
	if lasts(&d.silent, few && !y.alerted(d, v)) > d.patience() && !justUpdated {
		y.report(checkCopies, "%s has %d current copies, want %d or an alert", d.key, len(current), d.wanted)
	}
	faultless := y.wellSince(time.Now()) && !slices.ContainsFunc(y.allData(), func(o *data) bool { return o.harmed || o.forked })
	if lasts(&d.stalled, few && faultless && y.hasOldCopy(d, v, current)) > d.patience()+news {
		y.report(checkStalled, "a copy of %s is not updated, although all machines are well", d.key)
	}
	for _, e := range current {
		if strings.Contains(e.Reason, "extra copy beyond") && len(y.upToDate(d, v, d.patience())) == 1 {
			y.report(checkAdvised, "the only current copy of %s is listed with %q", d.key, e.Reason)
		}
	}
}

// checkUsable checks that the only service of d could fail over to one of the copies.
func (y *year) checkUsable(d *data, v view) {
	users := where(v.jobs, func(j api.Job) bool { return j.Mounts(d.volume) })
	j := first(users)
	due := len(users) == 1 && serves(j) && j.Copies > 0 && j.Status.State == api.JobRunning && y.wellSince(time.Now())

	// A user who has constrained the service to its home expects no failover.
	pinned := !slices.ContainsFunc(y.machines, func(m *machine) bool { return m != d.home && !m.gone && !constrains(j, m) })
	usable := slices.ContainsFunc(v.entries(d.volume), func(e api.VolumeCopy) bool {
		m := y.named(e.NodeName)
		return e.Copy && m != nil && !excludes(j, m)
	})
	if lasts(&d.useless, due && !pinned && !usable && !y.alerted(d, v)) > d.patience() {
		y.report(checkUsable, "no machine with a copy of %s can run %s, and no alert says so", d.key, j.Name)
	}
}

// hasOldCopy reports whether d has a whole copy beside the current ones. That of a machine which leaves does not count: it gets
// no further volumes, and so no updates once its group has grown. Neither does that of a machine on
// which the data of another program is in the way of such a volume.
func (y *year) hasOldCopy(d *data, v view, current []api.VolumeCopy) bool {
	nodes, _ := d.home.Agent.Nodes(y.t.Context()) // without an answer, all copies count
	return slices.ContainsFunc(v.copies(d.volume), func(e api.VolumeCopy) bool {
		drains := slices.ContainsFunc(nodes, func(n api.Node) bool { return n.Name == e.NodeName && n.Status == api.NodeDraining })
		leaves := drains && slices.Contains(y.played, e.NodeName+": orch leave")
		blocked := slices.ContainsFunc(y.outside.writes, func(w *outsideWrite) bool {
			return w.on.Name == e.NodeName && y.sources[w.volume] && y.filesOn(w.on, w.volume)[logFile] == w.log
		})
		return !leaves && !blocked && !slices.ContainsFunc(current, func(c api.VolumeCopy) bool { return c.NodeName == e.NodeName })
	})
}

// alerted reports whether an alert is about the copies of d, or no node can tell.
func (y *year) alerted(d *data, v view) bool {
	all, known := y.alerts()
	return !known || slices.ContainsFunc(all, func(a api.Alert) bool {
		return strings.HasPrefix(string(a.Kind), "copy_") && (a.Volume == d.volume || v.job(a.Job).Mounts(d.volume))
	})
}

// checkHistories checks that the copies of d that were seen last are still there.
func (y *year) checkHistories(d *data, v view) {
	held := d.held
	d.held = map[string]time.Time{}
	if d.harmed || !y.calmSince(time.Now()) {
		return
	}
	for name := range held {
		if m := y.named(name); !m.gone && len(m.partsOf(d.volume)) == 0 {
			y.report(checkHistory, "the copy of %s on %s is deleted, and nobody has asked for that", d.key, m)
		}
	}

	const handover = 8 * time.Second // a move turns a copy into a plain volume just before that becomes the primary
	plain := first(where(v.entries(d.volume), func(e api.VolumeCopy) bool {
		hasMovedThere := e.Used && y.named(e.NodeName) == d.home
		return !e.Copy && !held[e.NodeName].IsZero() && !hasMovedThere
	}))
	if lasts(&d.plain, plain.Name != "") > handover {
		y.report(checkHistory, "the copy of %s on %s has become a plain volume, and nobody has asked for that", d.key, plain.NodeName)
	} else if plain.Name != "" {
		d.held = held
		return
	}

	copies := where(v.entries(d.volume), func(e api.VolumeCopy) bool { return e.Copy })
	if len(copies) > d.wanted || time.Since(d.lowered) < 5*time.Second { // one may be about to go
		return
	}
	for _, e := range v.copies(d.volume) {
		d.held[e.NodeName] = cmp.Or(held[e.NodeName], time.Now())
	}
}

// checkMoments restores the first, the middle and the last moment of each copy, and of each former copy.
func (y *year) checkMoments() {
	for _, d := range where(y.allData(), func(d *data) bool { return d.judged() && !d.harmed && len(d.held) > 0 }) {
		all, err := y.service().Volume(y.t.Context(), d.volume)
		y.must(err)
		for _, e := range where(all, func(e api.VolumeCopy) bool { return len(e.Past) > 0 }) {
			for _, i := range slices.Compact([]int{0, len(e.Past) / 2, len(e.Past) - 1}) {
				log := y.checkRestore(d, y.named(e.NodeName), e.Past[i])
				if held := d.held[e.NodeName]; i == 0 && held.After(d.since) && y.states[log].since.After(held) {
					y.report(checkHistory, "the history of %s on %s begins at %v, want %v", d.key, e.NodeName, e.Past[0], held)
				}
			}
		}
	}
}

// needsNoDuplicate reports whether a copy that has just become the primary need not have kept a moment: another node has it, or it
// was taken during the move.
func (y *year) needsNoDuplicate(d *data, at time.Time) bool {
	all, err := y.service().Volume(y.t.Context(), d.volume)
	y.must(err)
	isElsewhere := slices.ContainsFunc(all, func(e api.VolumeCopy) bool { return e.Copy && slices.ContainsFunc(e.Past, at.Equal) })
	return isElsewhere || time.Since(at) < news+2*copyEvery
}

// checkRestore checks a moment of the copy on m, and returns its log.
func (y *year) checkRestore(d *data, m *machine, at time.Time) string {
	y.restores++
	name := fmt.Sprint(restored, y.restores)
	_, err := m.Agent.CreateVolume(y.t.Context(), api.VolumeCreation{Name: name, Node: m.Name, From: d.volume, At: &at})
	y.pass(0)
	if err != nil && y.within(news, func() bool { return y.homeOf(d.volume) == m }) && y.needsNoDuplicate(d, at) {
		return ""
	}
	has := y.filesOn(m, name)
	log := has[logFile]
	ofThen := strings.HasPrefix(log, y.asOf(y.logAtHome(d), at.Add(-time.Second))) && y.states[log].since.Before(at.Add(time.Second))
	dated := at.After(d.since) && y.calmSince(at) // else it may be of a home that was given up
	if err != nil || !y.wasWritten(has) || dated && !ofThen {
		y.report(checkMoment, "the moment %s of %s on %s has %s: %v", at.Format(stamp), d.key, m, lastWrite(log), err)
	}
	return log
}
