package year

// This file checks the alerts that orch owes after a task has started without some data.

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const checkLeft check = "left" // an alert follows if a repair leaves an anonymous volume or a VOLUME behind

// alertPatience is how long an owed alert may take while all machines are well.
const alertPatience = 3 * time.Minute

// An owedAlert has to be listed once.
type owedAlert struct {
	check   check
	kind    api.AlertKind
	cause   string
	matches func(api.Alert) bool
	lapsed  func(view) bool // the alert has no reason any more

	overdue time.Time // since when all machines have been well
}

func (y *year) oweAlert(a *owedAlert) { y.owedAlerts = append(y.owedAlerts, a) }

// checkOwedAlerts forgets the owed alerts that are listed or have lapsed, and reports those that
// are late.
func (y *year) checkOwedAlerts(v view) {
	if len(y.owedAlerts) == 0 || !v.answered {
		return
	}

	listed, _ := y.alerts() // an alert stays owed if no node can tell
	y.owedAlerts = slices.DeleteFunc(y.owedAlerts, func(owed *owedAlert) bool {
		raised := slices.ContainsFunc(listed, func(a api.Alert) bool { return a.Kind == owed.kind && owed.matches(a) })
		return raised || owed.lapsed(v) || y.ignores(owed.check)
	})

	for _, owed := range y.owedAlerts {
		if lasts(&owed.overdue, y.wellSince(time.Now())) > alertPatience {
			y.report(owed.check, "%s, and no alert %s follows", owed.cause, owed.kind)
		}
	}
}

// oweDataLeft notes that a repair has caused g, a gap in an anonymous volume or a VOLUME. The alert
// lapses if the task or the data that it left is gone, or a command changes the job.
func (y *year) oweDataLeft(g gap) {
	job, left := g.spec.Labels.Job, g.was.by.on
	sameTask := job == g.was.by.spec.Labels.Job && g.spec.Labels.Incarnation == g.was.by.spec.Labels.Incarnation
	if !sameTask || g.was.removed || g.on == left {
		return
	}

	y.oweAlert(&owedAlert{
		check: checkLeft, kind: api.AlertDataLeft, cause: g.String(),
		matches: func(a api.Alert) bool { return a.Job == job },
		lapsed: func(v view) bool {
			intervenes := func(c *call) bool { return c.names(job) || y.leavesBehind(c, g.was) }
			deleted := left.gone || g.on.gone || !covers(y.logsIn(g.was.mount.Dir), g.was.log)
			reverted := !left.setBackTo.IsZero() || !g.on.setBackTo.IsZero()
			return deleted || reverted || !serves(v.job(job)) || slices.ContainsFunc(y.callsBetween(g.was.at, time.Now()), intervenes)
		},
	})
}
