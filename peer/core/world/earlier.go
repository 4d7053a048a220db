package world

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// EarlierOf returns the attempt that serves a slot when another one is accepted, or nil. The record
// of the slot is a, or nil.
func (w *World) EarlierOf(a *record.Assignment) *record.Earlier {
	switch {
	case a == nil || a.Unreadable:
		return nil
	case a.State != api.Running, a.Replaces != "" && a.Earlier != nil:
		return a.Earlier
	case !w.Node(a.Owner()).Up():
		return nil
	}
	return &record.Earlier{Epoch: a.Ran(), Node: a.Owner(), Hash: a.Hash, ContainerID: a.ContainerID, StartedAt: a.StartedAt, Listens: a.Listens, HealthyAt: a.HealthyAt}
}

// Earlier returns the attempt that serves slot k of j beside the last one, or nil.
func (w *World) Earlier(j *record.Job, k record.SlotKey) *record.Earlier {
	a := w.Slots(k)
	if a == nil || a.Earlier == nil || a.Earlier.StartedAt.IsZero() || !w.Wants(j, k.Slot) || w.Node(a.Earlier.Node).At(w.Now, time.Duration(j.Spec.FailoverAfter)) == Gone {
		return nil
	}
	return a.Earlier
}
