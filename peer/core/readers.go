package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/runtime"
)

// A task can read copies of volumes, such as a backup, see [api.Volume.OfCopy]. Only nodes with copies can run it, and it needs
// nothing of the home. What it reads stays as it was when the task started, so the task goes on if the copies go elsewhere. It
// ends if its node takes over with them, since other tasks write to these files from then on.

// copyPause is the pause before a node without a whole copy is asked again.
const copyPause = 5 * time.Second

// notWhole refuses a task that reads a copy which is not whole yet.
func notWhole(name string) *api.Refusal {
	if name == "" {
		return nil
	}
	return &api.Refusal{Code: bidding.CodeDataElsewhere, Retry: bidding.RetryAfter, After: api.Duration(copyPause), Reason: reason.New(reason.ReplicaNotWhole, name).String()}
}

// EndReaders notes that the tasks of this node have failed that read copies of the volumes. It returns their containers, which
// have to end before other tasks write to the volumes.
func (c *Core) EndReaders(volumes []string, now time.Time) (ends []action.Container) {
	for _, h := range c.listing.Containers {
		j := c.index.Jobs[h.Labels.Job]
		if h.State == runtime.Exited || j == nil {
			continue
		}
		k, spec := h.Key(), cmp.Or(j.SpecOf(h.Labels.TemplateHash), &j.Spec)
		read := slices.DeleteFunc(spec.CopiesRead(k.Slot), func(name string) bool { return !slices.Contains(volumes, name) })
		if len(read) == 0 {
			continue
		}
		ends = append(ends, h)
		if a := c.index.Slot(k); a != nil && a.Ran() == h.Labels.Epoch {
			c.report(action.Report{Key: k, Epoch: a.Epoch(), State: api.Failed, Failed: true, Reason: reason.New(reason.ReplicaPromoted, c.cfg.Name, read[0]).String()}, now)
		}
	}
	return ends
}
