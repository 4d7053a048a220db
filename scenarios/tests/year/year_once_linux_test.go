package year

import (
	"slices"

	"github.com/exitae337/orchestergo/runtime"
)

const (
	checkOnce      check = "once"      // a one-time service that has completed runs again only if the user asks for that
	checkMigration check = "migration" // a service does not run on data that a step of its pre_start writes
)

// noteCompletion notes whether c, whose time is up, has exited by itself.
func (y *year) noteCompletion(c *container) {
	all, _ := c.on.Engine.List(y.t.Context()) // it fails only with its context
	completed := slices.ContainsFunc(all, func(o runtime.Container) bool {
		return o.ID == c.id && o.StartedAt.Equal(c.began) && o.State == runtime.Exited && o.ExitCode == 0
	})

	y.mu.Lock()
	defer y.mu.Unlock()
	if completed {
		y.completed[c.spec.Labels.Job] = c
	}
}

// noteOverwriter has the start of a program judged that overwrites its mounts.
func (y *year) noteOverwriter(c *container) {
	job := c.spec.Labels.Job
	last := y.completed[job]
	if last == nil || len(y.layouts[job]) == 0 {
		return
	}

	lost := y.foundAt(c, "/data").log
	y.later(func() {
		unknown := last.on.troubled(last.began, last.began.Add(news)) || !last.on.setBackTo.IsZero()
		apart := y.census.apart.Add(news).After(last.began)
		wanted := slices.ContainsFunc(y.callsBetween(last.began, c.began), func(by *call) bool { return by.mayRun(job) })
		if !unknown && !apart && !wanted {
			y.report(checkOnce, "at %s, %v overwrites %s, although it has completed the run of %s and nobody has asked for another",
				clock(c.began), c, lastWrite(lost), clock(last.began))
		}
	})
}

// mayRun reports whether c asks for a run of a one-time service. Neither the rollback of a project nor a new secret does.
func (c *call) mayRun(job string) bool {
	switch {
	case c.mayDeploy():
		return slices.ContainsFunc(c.services(), func(service string) bool { return "shop-"+service == job })
	case c.verb == "rollback":
		return c.operand(0) == job
	}
	return slices.Contains([]string{"restart", "update", "move"}, c.verb) && c.names(job)
}

// noteMigration has it judged that c starts to write to d on the machine on which other does so.
func (y *year) noteMigration(c, other *container, d *data) {
	if c.stepOf() != other.spec.Labels.Job && other.stepOf() != c.spec.Labels.Job {
		return
	}

	y.later(func() {
		races := slices.ContainsFunc(y.callsBetween(c.began.Add(-news), c.began), (*call).contested)
		if !races && y.calmSince(c.began) {
			y.report(checkMigration, "at %s, %v starts on %s while %v writes to it", clock(c.began), c, d.key, other)
		}
	})
}
