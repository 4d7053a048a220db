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

// If a task's old instance must stop before the new one starts, the winning node refuses the award until it has pulled the new image.
// This avoids stopping a task for a replacement that cannot start. The old instance keeps running meanwhile, and indefinitely if the
// pull keeps failing.

const (
	preparedFor  = time.Minute     // how long a pulled image is assumed to be present; it may be deleted later
	prepareAgain = 5 * time.Second // the pause after a failed fetch
)

// Prefetcher pulls a job's image before any task is stopped or moved for the job, and tracks the progress of these pulls.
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

// preparation is the state of an image pull that must finish before an award is accepted.
type preparation struct {
	hash     string    // the template hash of the job
	begun    time.Time // when the last fetch began
	ended    time.Time // when that fetch ended; zero while it is running
	ready    bool
	failure  string // why the last fetch failed, or ""
	progress string
}

// preparationKey identifies a preparation. A job's canaries have their own, because its other tasks use a different image.
type preparationKey struct {
	job    string
	canary bool
}

func preparationOf(j *record.Job) preparationKey { return preparationKey{j.Spec.Name, j.HasCanaries()} }

// PullAfterFetch returns the pull policy to use for an image that has just been pulled, so that it is not pulled twice.
func PullAfterFetch(pull string) string {
	if pull == "always" {
		return "missing"
	}
	return pull
}

// Prepare returns a flow that pulls the job's image, if accepting the award would stop an old instance or preempt a task. It returns
// nil if no pull is needed, or if one is in progress or finished recently.
func (pf *Prefetcher) Prepare(award bidding.Award, job gossip.Record, now time.Time) *flow.Flow {
	w := pf.view(now)
	for _, s := range award.Slots {
		k, valid := awardKey(job, s.Slot)
		j := pf.table.jobFor(k)
		if !valid || j == nil || j.Incarnation() != k.Incarnation {
			continue
		}

		canFetch := j.Spec.Image != "" && pf.machine.hasDriver(j.Spec.Driver)
		stopsTask := s.MayPreempt || pf.stopsFor(w, j, k, s.StopFirst)
		if !canFetch || !stopsTask {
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
				p.progress, f.ProgressAt = detail, time.Time{} // progress is only kept locally, so it needs no rate limit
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
				pf.failures.noteMissingPlatform(j.Spec.PinnedImage(), f.Now)
			}
		})
	}
	return nil
}

// PrepareJob returns a flow that pulls a job's image and passes the result to the callback. It returns nil if the job is gone or this
// node lacks its driver. The flow fails without pulling if one of the job's volumes is on an unmounted disk.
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

// fetchFor pulls the job's image. It gives up if the pull makes no progress for the job's start timeout.
func fetchFor(f *flow.Flow, j *record.Job) error {
	image, pull := imageOf(&j.Spec)
	f.Timeout = time.Duration(j.Spec.StartTimeout)
	return fetch(f, effect.Fetch{Driver: j.Spec.Driver, Job: j.Spec.Name, Spec: runtime.Spec{
		Labels: runtime.Labels{TemplateHash: j.Hash}, Image: image, Pull: pull, Access: j.Spec.Access(),
	}})
}

// stopsFor reports whether starting the slot on this node would first require stopping a running instance, here or on another node. The
// flag tells whether the award allows this node to stop its own instance first.
func (pf *Prefetcher) stopsFor(w *world.World, j *record.Job, k record.SlotKey, mayStopOwn bool) bool {
	a := pf.index.Slot(k)
	runsElsewhere := a != nil && a.Owner() != pf.cfg.ID && (a.State.Live() || a.State == api.Stopping)
	if j.Spec.StopFirst() && runsElsewhere && w.Node(a.Owner()).Up() {
		return true
	}

	return (mayStopOwn || j.Spec.StopFirst()) && slices.ContainsFunc(pf.machine.listing.Containers, func(container action.Container) bool {
		reusable := container.State == runtime.Running && container.Labels.TemplateHash == j.Hash
		return container.Key() == k && container.State != runtime.Exited && !reusable
	})
}

// forgetFetches forgets which images were fetched for a job.
func (pf *Prefetcher) forgetFetches(job string) {
	delete(pf.preparing, preparationKey{job: job})
	delete(pf.preparing, preparationKey{job: job, canary: true})
}

// isPrepared reports whether this node has fetched the image for the current template of the job.
func (pf *Prefetcher) isPrepared(j *record.Job) bool {
	p := pf.preparing[preparationOf(j)]
	return p != nil && p.hash == j.Hash && p.ready
}

// unprepared returns a refusal while this node has not pulled the job's image, so that no task is stopped before its replacement can
// start. It returns nil once the image is pulled, or if the job has no image.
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
	case p.failure != "": // keep reporting the failure during a retry
		return &api.Refusal{
			Code: bidding.CodeNotPrepared, Retry: bidding.RetryAfter, After: api.Duration(prepareAgain), Reason: reason.Cut(p.failure, 300),
		}
	}

	message := "is pulling " + j.Spec.Image + " first"
	if p.progress != "" {
		message += " (" + p.progress + ")"
	}

	// The longer the pull has taken, the less often the auctioneer should ask.
	retryDelay := min(max(now.Sub(p.begun), time.Second), 10*time.Second)
	return &api.Refusal{
		Code: bidding.CodePreparing, Retry: bidding.RetryAfter, After: api.Duration(retryDelay), Reason: reason.Cut(message, 300),
	}
}

// imageOf returns a job's image reference and pull policy. An image pinned by digest never changes, so a node that has it does not need
// to contact the registry.
func imageOf(spec *api.Job) (image, pull string) {
	if spec.Digest == "" {
		return spec.Image, spec.Pull
	}
	return spec.PinnedImage(), PullAfterFetch(spec.Pull)
}

// fetch pulls an image, and gives up if there is no progress for the flow's timeout.
func fetch(f *flow.Flow, e effect.Fetch) error {
	f.Deadline = f.Now.Add(f.Timeout)
	err := f.Do(e)
	f.Deadline = time.Time{}
	if err != nil && f.TimedOut {
		return fmt.Errorf("image %s was not pulled within the start timeout", e.Spec.Image)
	}
	return err
}
