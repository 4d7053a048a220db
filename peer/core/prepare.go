package core

import (
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// Where an old copy has to stop before the next one starts, it is not stopped for one that
// cannot start: the node that is awarded the slot refuses until it has fetched the new image.
// The old copy goes on meanwhile, and for good if the image cannot be fetched.

const (
	preparedFor  = time.Minute     // after that an image is looked for again, since images are removed too
	prepareAgain = 5 * time.Second // the pause after a failure
)

// preparation is how far a node is with fetching what the tasks of a job need.
type preparation struct {
	hash     string    // of the template
	begun    time.Time // when it was last begun
	over     time.Time // when it ended; zero while it goes on
	ready    bool
	fault    string // why the last one failed
	progress string
}

// PulledAs returns the pull policy for an image that has just been fetched by the policy pull.
func PulledAs(pull string) string {
	if pull == "always" {
		return "missing"
	}
	return pull
}

// Prepare returns the flow that fetches what a slot of the award needs before it can be accepted. It
// returns nil if nothing has to be fetched, or if that is under way.
func (c *Core) Prepare(aw bidding.Award, job gossip.Record, now time.Time) *flow.Flow {
	w := c.view(now)
	for _, s := range aw.Slots {
		k, valid := awardKey(job, s.Slot)
		j := c.index.Jobs[k.Job]
		if !valid || j == nil || j.Spec.Image == "" || j.Incarnation() != k.Incarnation || !c.hasDriver(j.Spec.Driver) || !c.stopsFor(w, j, k, s.StopFirst) {
			continue
		}
		p := c.preparing[k.Job]
		switch {
		case p == nil || p.hash != j.Hash:
			p = &preparation{hash: j.Hash}
			c.preparing[k.Job] = p
		case p.over.IsZero(), p.ready && now.Sub(p.over) < preparedFor, !p.ready && now.Sub(p.over) < prepareAgain:
			return nil
		}
		p.begun, p.over, p.ready = now, time.Time{}, false
		return c.flow(func(f *nodeFlow) {
			f.OnProgress = func(_ api.TaskState, detail string) {
				p.progress, f.ProgressAt = detail, time.Time{} // only this node remembers it, so it can be told at any time
			}
			err := f.fetchFor(j)
			p.over, p.ready, p.fault, p.progress = f.Now, err == nil, "", ""
			if err != nil {
				p.fault = err.Error()
			}
			if errors.Is(err, runtime.ErrNoPlatform) {
				c.noteAbsent(j.Spec.PinnedImage(), f.Now)
			}
		}).Flow
	}
	return nil
}

// PrepareJob returns the flow that fetches what the tasks of a job need, or nil if this node cannot run them. At its end, the
// flow calls done.
func (c *Core) PrepareJob(job string, done func(error)) *flow.Flow {
	j := c.index.Jobs[job]
	if j == nil || j.Removed || !c.hasDriver(j.Spec.Driver) {
		return nil
	}
	return c.flow(func(f *nodeFlow) {
		if why := c.whyNoDisk(j); why != nil {
			done(why.Err())
			return
		}
		done(f.fetchFor(j))
	}).Flow
}

// fetchFor gets what the tasks of a job need.
func (f *nodeFlow) fetchFor(j *record.Job) error {
	image, pull := imageOf(&j.Spec)
	f.Timeout = time.Duration(j.Spec.StartTimeout)
	return f.fetch(effect.Fetch{Driver: j.Spec.Driver, Job: j.Spec.Name, Spec: runtime.Spec{
		Labels: runtime.Labels{TemplateHash: j.Hash}, Image: image, Pull: pull, Access: j.Spec.Access(),
	}})
}

// stopsFor reports whether a copy of k would have to stop for a new one on this node. Allowed
// means that the award lets the node stop its own copy first.
func (c *Core) stopsFor(w *world.World, j *record.Job, k record.SlotKey, allowed bool) bool {
	if a := c.index.Slot(k); j.Spec.StopFirst() && a != nil && a.Owner() != c.cfg.ID && (a.State.Live() || a.State == api.Stopping) && w.Node(a.Owner()).Up() {
		return true
	}
	return (allowed || j.Spec.StopFirst()) && slices.ContainsFunc(c.listing.Containers, func(h action.Container) bool {
		kept := h.State == runtime.Running && h.Labels.TemplateHash == j.Hash
		return h.Key() == k && h.State != runtime.Exited && !kept
	})
}

// isPrepared reports whether what the tasks of j need was fetched.
func (c *Core) isPrepared(j *record.Job) bool {
	p := c.preparing[j.Spec.Name]
	return p != nil && p.hash == j.Hash && p.ready
}

// unprepared returns why no copy should stop yet for a new one on this node, or nil if everything
// is fetched.
func (c *Core) unprepared(j *record.Job, now time.Time) *api.Refusal {
	p := c.preparing[j.Spec.Name]
	switch {
	case j.Spec.Image == "":
		return nil
	case p == nil || p.hash != j.Hash:
		return &api.Refusal{Code: bidding.CodePreparing, Retry: bidding.RetryAfter, After: api.Duration(time.Second), Reason: "has yet to fetch what it needs"}
	case p.ready:
		return nil
	case p.fault != "": // also while it is tried again
		return &api.Refusal{Code: bidding.CodeNotPrepared, Retry: bidding.RetryAfter, After: api.Duration(prepareAgain), Reason: reason.Cut(p.fault, 300)}
	}
	doing := "fetches " + j.Spec.Image + " first"
	if p.progress != "" {
		doing += " (" + p.progress + ")"
	}
	after := min(max(now.Sub(p.begun), time.Second), 10*time.Second)
	return &api.Refusal{Code: bidding.CodePreparing, Retry: bidding.RetryAfter, After: api.Duration(after), Reason: reason.Cut(doing, 300)}
}
