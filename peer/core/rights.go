package core

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/rights"
)

// Package rights decides what a token may do. This file describes the table to it.

// permitted returns a Forbidden error if the holder of the token of ch may not give the job old the specification next. Old is
// nil if there is no such job. Stop, restart, scale and remove bring no specification, and need only the project.
func (e *Editor) permitted(ch Change, old *record.Job, next *api.Job) error {
	switch who := ch.By; {
	case who == nil || who.Role == api.AdminRole:
	case ch.wants != nil:
		all := e.Index.Rights()
		all.OwnPorts = e.OwnPorts
		for _, name := range ch.Found {
			if !e.Index.KnowsVolume(name) { // else a task has made it since the engines were asked
				all.Volumes[name] = rights.Volume{Foreign: true}
			}
		}
		return all.MayStore(*who, *next)
	case old != nil && !old.Removed:
		return who.MayHave(old.Spec)
	}
	return nil
}

// asked returns the specification that ch wants for the job old, as far as that is known before a registry was asked.
func (ch Change) asked(old *record.Job) *api.Job {
	if ch.wants == nil || old == nil || old.Removed {
		return ch.wants
	}
	spec := ch.Options.Replacing(old.Spec, *ch.wants)
	spec.Digest, spec.Schedule = old.Spec.Digest, record.SundayAsZero(spec.Schedule)
	return &spec
}

// NoteSecrets has the secrets of a job note its project, unless jobs of other projects use them too. Only names that two
// projects can claim need that, such as shop_eu_key. A value that a person sets at the same time has the greater stamp.
func (c *Core) NoteSecrets(spec api.Job, now time.Time) {
	project := spec.Project()
	for _, f := range spec.Secrets {
		old := c.index.Secret(f.Secret)
		if project == "" || old == nil || old.Project == project || strings.Count(f.Secret, "_") < 2 ||
			slices.ContainsFunc(c.index.JobsWithSecret(f.Secret), func(job string) bool { return c.index.Jobs[job].Spec.Project() != project }) {
			continue
		}
		next := *old
		next.Project, next.Stamp = project, c.writer.Next(old.Stamp)
		next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
		if r, err := next.Record(now); err == nil && len(r.Value) <= gossip.MaxValue {
			c.put(next.Record, now)
		}
	}
}
