package core

import (
	"errors"
	"fmt"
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

// Where the old instance of a task has to stop before the next one starts, it is not stopped for one that cannot start: the node that is
// awarded the slot refuses until it has fetched the new image. The old instance goes on meanwhile, and for good if the image cannot be
// fetched.

const (
	preparedFor  = time.Minute     // how long a fetched image counts as present; images are removed too
	prepareAgain = 5 * time.Second // the pause after a failed fetch
)

// Prefetcher fetches the image of a job before anything is stopped or moved for it, and owns the progress of these fetches.
type Prefetcher struct {
	*basis
	table    *Table
	machine  *Machine
	flows    *flowSet
	failures *failureMemory
	mounts   *Mounts
	view     viewFunc

	preparing map[preparationKey]*preparation
}

// preparation is how far a node is with fetching the image of a job before it accepts an award.
type preparation struct {
	hash     string    // the template hash of the job
	begun    time.Time // when the last fetch began
	ended    time.Time // when that fetch ended; zero while it goes on
	ready    bool
	failure  string // why the last fetch failed, or ""
	progress string
}

// preparationKey names a preparation. The canaries of a job have their own, since its other tasks need another image.
type preparationKey struct {
	job    string
	canary bool
}

func preparationOf(j *record.Job) preparationKey { return preparationKey{j.Spec.Name, j.HasCanaries()} }

// PullAfterFetch returns the pull policy for an image that has just been fetched by the policy pull.
func PullAfterFetch(pull string) string {
	if pull == "always" {
		return "missing"
	}
	return pull
}

// Prepare returns the flow that fetches the job's image, if this node can accept a slot of the award only by having an old instance
// or a victim stopped first. It returns nil if no fetch is needed, or if one is under way or was tried a moment ago.
func (pf *Prefetcher) Prepare(aw bidding.Award, job gossip.Record, now time.Time) *flow.Flow {
	w := pf.view(now)
	for _, s := range aw.Slots {
		k, valid := awardKey(job, s.Slot)
		j := pf.table.jobFor(k)
		if !valid || j == nil || j.Incarnation() != k.Incarnation {
			continue
		}

		canFetch := j.Spec.Image != "" && pf.machine.hasDriver(j.Spec.Driver)
		stops := s.MayPreempt || pf.stopsFor(w, j, k, s.StopFirst)
		if !canFetch || !stops {
			continue
		}

		p := pf.preparing[preparationOf(j)]
		switch {
		case p == nil || p.hash != j.Hash:
			p = &preparation{hash: j.Hash}
			pf.preparing[preparationOf(j)] = p
		case p.ended.IsZero(), p.ready && now.Sub(p.ended) < preparedFor, !p.ready && now.Sub(p.ended) < prepareAgain:
			return nil
		}

		p.begun = now
		p.ended = time.Time{}
		p.ready = false

		return pf.flows.add(func(f *flow.Flow) {
			f.OnProgress = func(_ api.TaskState, detail string) {
				p.progress, f.ProgressAt = detail, time.Time{} // only this node remembers it, so it can be told at any time
			}
			err := fetchFor(f, j)
			p.ended = f.Now
			p.ready = err == nil
			p.failure = ""
			p.progress = ""
			if err != nil {
				p.failure = err.Error()
			}
			if errors.Is(err, runtime.ErrNoPlatform) {
				pf.failures.noteAbsent(j.Spec.PinnedImage(), f.Now)
			}
		})
	}
	return nil
}

// PrepareJob returns the flow that fetches the image of a job, or nil if the job is gone or this node lacks its driver. The flow ends by
// calling done. It fails without fetching if the job had a volume here on a disk that is not mounted.
func (pf *Prefetcher) PrepareJob(job string, done func(error)) *flow.Flow {
	j := pf.index.Jobs[job]
	if j == nil || j.Removed || !pf.machine.hasDriver(j.Spec.Driver) {
		return nil
	}
	return pf.flows.add(func(f *flow.Flow) {
		if why := pf.mounts.whyNoDisk(j); why != nil {
			done(why.Err())
			return
		}
		done(fetchFor(f, j))
	})
}

// fetchFor fetches the image of j, and gives up after the job's start timeout without progress.
func fetchFor(f *flow.Flow, j *record.Job) error {
	image, pull := imageOf(&j.Spec)
	f.Timeout = time.Duration(j.Spec.StartTimeout)
	return fetch(f, effect.Fetch{Driver: j.Spec.Driver, Job: j.Spec.Name, Spec: runtime.Spec{
		Labels: runtime.Labels{TemplateHash: j.Hash}, Image: image, Pull: pull, Access: j.Spec.Access(),
	}})
}

// stopsFor reports whether a running instance of slot k, here or on another node, would have to stop before a new one starts on this
// node. Allowed says that the award lets this node stop its own instance first.
func (pf *Prefetcher) stopsFor(w *world.World, j *record.Job, k record.SlotKey, allowed bool) bool {
	a := pf.index.Slot(k)
	runsElsewhere := a != nil && a.Owner() != pf.cfg.ID && (a.State.Live() || a.State == api.Stopping)
	if j.Spec.StopFirst() && runsElsewhere && w.Node(a.Owner()).Up() {
		return true
	}

	return (allowed || j.Spec.StopFirst()) && slices.ContainsFunc(pf.machine.listing.Containers, func(container action.Container) bool {
		kept := container.State == runtime.Running && container.Labels.TemplateHash == j.Hash
		return container.Key() == k && container.State != runtime.Exited && !kept
	})
}

// forgetFetches forgets which images were fetched for a job.
func (pf *Prefetcher) forgetFetches(job string) {
	delete(pf.preparing, preparationKey{job: job})
	delete(pf.preparing, preparationKey{job: job, canary: true})
}

// isPrepared reports whether this node has fetched the image for the present template of j.
func (pf *Prefetcher) isPrepared(j *record.Job) bool {
	p := pf.preparing[preparationOf(j)]
	return p != nil && p.hash == j.Hash && p.ready
}

// unprepared returns the refusal by which this node keeps an old instance of j from being stopped before the new image is here, or nil if
// the image is fetched or j has none.
func (pf *Prefetcher) unprepared(j *record.Job, now time.Time) *api.Refusal {
	p := pf.preparing[preparationOf(j)]
	switch {
	case j.Spec.Image == "":
		return nil
	case p == nil || p.hash != j.Hash:
		return &api.Refusal{
			Code: bidding.CodePreparing, Retry: bidding.RetryAfter, After: api.Duration(time.Second),
			Reason: "has not pulled the image yet",
		}
	case p.ready:
		return nil
	case p.failure != "": // also while it is tried again
		return &api.Refusal{
			Code: bidding.CodeNotPrepared, Retry: bidding.RetryAfter, After: api.Duration(prepareAgain), Reason: reason.Cut(p.failure, 300),
		}
	}

	doing := "is pulling " + j.Spec.Image + " first"
	if p.progress != "" {
		doing += " (" + p.progress + ")"
	}

	after := min(max(now.Sub(p.begun), time.Second), 10*time.Second)
	return &api.Refusal{Code: bidding.CodePreparing, Retry: bidding.RetryAfter, After: api.Duration(after), Reason: reason.Cut(doing, 300)}
}

// imageOf returns the image that tasks of spec run, and when to pull it. What a digest names never changes, so a node that has it needs
// no registry.
func imageOf(spec *api.Job) (image, pull string) {
	if spec.Digest == "" {
		return spec.Image, spec.Pull
	}
	return spec.PinnedImage(), PullAfterFetch(spec.Pull)
}

// fetch executes the fetch of an image, and gives up after f.Timeout without progress.
func fetch(f *flow.Flow, e effect.Fetch) error {
	f.Deadline = f.Now.Add(f.Timeout)
	err := f.Do(e)
	f.Deadline = time.Time{}
	if err != nil && f.TimedOut {
		return fmt.Errorf("image %s was not pulled within the start timeout", e.Spec.Image)
	}
	return err
}
