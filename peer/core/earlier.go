package core

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// serve carries out a Serve.
func (c *Core) serve(s action.Serve, now time.Time) {
	old := c.index.Slot(s.Key)
	if old == nil || old.Epoch() != s.Epoch || !old.State.Final() {
		return
	}
	a := *old
	a.Earlier = nil
	if h := s.Container; h != nil {
		a.Earlier = &record.Earlier{Epoch: h.Labels.Epoch, Node: c.cfg.ID, Hash: h.Labels.TemplateHash, ContainerID: h.ID, StartedAt: h.StartedAt, Listens: a.ListensOn(&h.Container)}
		if h.Health == runtime.Healthy {
			a.Earlier.HealthyAt = now
		}
	} else if s.Restart && old.Earlier != nil {
		e := *old.Earlier
		e.StartedAt, a.Earlier = time.Time{}, &e
	}
	a.Stamp = c.writer.Next(old.Stamp)
	c.put(a.Record, now)
}

// isEarlier reports whether an epoch is that of the earlier copy on this node that a names.
func (c *Core) isEarlier(a *record.Assignment, epoch uint64) bool {
	return a != nil && a.Earlier != nil && a.Earlier.Node == c.cfg.ID && a.Earlier.Epoch == epoch && a.Epoch() != epoch
}
