package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/deploys"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// tendEvery is how often a node looks after the releases of projects.
const tendEvery = 2 * time.Second

// EditProject begins a change to the releases or the lock of a project. It must not be used after the next call that changes c.
func (c *Core) EditProject(name string, now time.Time) *deploys.Edit {
	return deploys.Of(c.view(now), name).Edit(c.writer)
}

// NoteDeployed gives the open release of its project, if there is one, a job that was just put. Old is its version before, or nil.
func (c *Core) NoteDeployed(old *record.Job, written api.Job, now time.Time) {
	project := written.Labels[api.LabelProject]
	if !c.index.ProjectLocks[project].Held(now) {
		return
	}
	e := c.EditProject(project, now)
	e.Note(old, written)
	c.putEdit(e, now)
}

// tendProjects writes what [deploys.Edit.Tend] finds. A node of 0.4.0 may rank first and do nothing, so each node does this.
func (c *Core) tendProjects(w *world.World) {
	if len(c.index.ProjectReleases) == 0 || w.Now.Sub(c.tendedAt).Abs() < tendEvery {
		return
	}
	c.tendedAt = w.Now
	wholeTable := c.incarnationsKnown(w)
	for _, p := range deploys.All(w) {
		e := p.Edit(c.writer)
		e.Tend(wholeTable)
		c.putEdit(e, w.Now)
	}
}

func (c *Core) putEdit(e *deploys.Edit, now time.Time) {
	for _, v := range e.Values() {
		c.put(v.Record, now)
	}
}
