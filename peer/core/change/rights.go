package change

import (
	"github.com/exitae337/orchestergo/api"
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
