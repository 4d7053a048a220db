package status

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// whyUnproven says what an attempt still has to show, or returns nil.
func whyUnproven(w *world.World, j *record.Job, a *record.Assignment) *reason.Reason {
	if !a.Unproven() {
		return nil
	}
	if port := a.MissingPort(&j.Spec); port != 0 {
		return reason.New(reason.AwaitsPort, port)
	}
	return reason.New(reason.AwaitsTime, api.Duration(j.Spec.Monitor()))
}

// showCopy returns e as users see it.
func showCopy(w *world.World, k record.SlotKey, e *record.Earlier) *api.Copy {
	if e == nil {
		return nil
	}
	return &api.Copy{
		Attempt: api.TaskID{Job: k.Job, Index: k.Slot, Epoch: e.Epoch}.String(), Node: e.Node, NodeName: w.NameOf(e.Node),
		TemplateHash: e.Hash, ContainerID: e.ContainerID, StartedAt: record.TimeOrNil(e.StartedAt),
	}
}
