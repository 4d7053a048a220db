package core

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// continued returns the id of the container of an earlier attempt that a start is to start again, or "". That is so after
// `orch restart` and after `orch stop`, if the task had to end before it starts again: as with Docker, it then has all of its
// files. A container whose task has failed, or has been on another node since, does not start again. Nor does one that has read copies.
func (c *Core) continued(j *record.Job, a *record.Assignment, s action.Start) string {
	if a.ReusedContainer != "" && a.Epoch() == s.Epoch {
		return a.ReusedContainer
	}
	if a.Epoch() != s.Epoch || a.Hash != j.Hash || a.Failures > 0 || a.Since == 0 || j.Lifecycle().Batch || len(j.Spec.CopiesRead(s.Key.Slot)) > 0 || c.containerIn(s.Key, s.Epoch) != "" {
		return ""
	}
	var last *action.Container
	for i := range c.listing.Containers {
		if h := &c.listing.Containers[i]; h.Key() == s.Key && (last == nil || h.Labels.Epoch > last.Labels.Epoch) {
			last = h
		}
	}
	if last == nil || last.State != runtime.Exited || last.StartedAt.IsZero() || last.Labels.Epoch < a.Since || last.Driver != j.Spec.Driver || j.SpecOf(last.Labels.TemplateHash) != &j.Spec {
		return ""
	}
	return last.ID
}

// endsAnyFirst reports whether this node runs a task in slots of a call that has to end before the next one starts.
func (c *Core) endsAnyFirst(call bidding.Call) bool {
	return slices.ContainsFunc(c.listing.Containers, func(h action.Container) bool {
		return endsFirst(call.Job, &h) && h.State != runtime.Exited && h.Labels.Job == call.Job.Name && h.Labels.Life == call.Life && slices.Contains(call.Slots, h.Labels.Slot)
	})
}

// endsFirst reports whether a container of j has to end before the next attempt starts on its node: that takes over its
// unnamed volumes, or listens on the same ports of the network that both use.
func endsFirst(j api.Job, h *action.Container) bool {
	return len(h.Kept) > 0 || j.NetworkOf() != "" || slices.Contains(j.HostNamespaces, "network")
}
