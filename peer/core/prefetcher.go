package core

import (
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// If a task's old instance must stop before the new one starts, the winning node refuses the award until it has pulled
// the new image. This avoids stopping a task for a replacement that cannot start. The old instance keeps running
// meanwhile, and indefinitely if the pull keeps failing.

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
	hash      string    // the template hash of the job
	startedAt time.Time // when the last fetch began
	endedAt   time.Time // when that fetch ended; zero while it is running
	ready     bool
	failure   string // why the last fetch failed, or ""
	progress  string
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

// Prepare returns an operation that pulls the job's image in advance, if accepting the awarded tasks would stop a running
// container. It returns nil if no pull is needed, or if one is in progress or finished recently.
func (pf *Prefetcher) Prepare(award bidding.Award, jobRecord gossip.Record, now time.Time) *flow.Flow {
	w := pf.view(now)
	for _, slot := range award.Slots {
		key, valid := awardKey(jobRecord, slot.Slot)
		if !valid {
			continue
		}
		job := pf.table.awardedVersion(key, slot)
		if !matchesIncarnation(job, key) {
			continue
		}

		canPull := job.Spec.Image != "" && pf.machine.hasDriver(job.Spec.Driver)
		stopsTask := slot.MayPreempt || pf.requiresStop(w, job, key, slot)
		if canPull && stopsTask {
			return pf.beginPull(job, now)
		}
	}
	return nil
}

// beginPull returns a flow that pulls the job's image, or nil if a pull is in progress or finished recently.
func (pf *Prefetcher) beginPull(job *record.Job, now time.Time) *flow.Flow {
	pull := pf.preparing[preparationOf(job)]
	if pull == nil || pull.hash != job.Hash {
		pull = &preparation{hash: job.Hash}
		pf.preparing[preparationOf(job)] = pull
	} else if !pull.isRepeatDue(now) {
		return nil
	}

	pull.startedAt = now
	pull.endedAt = time.Time{}
	pull.ready = false
	return pf.flows.add(func(f *flow.Flow) { pf.runPull(f, job, pull) })
}

// isRepeatDue reports whether the last pull ended long enough ago to pull the image again.
func (p *preparation) isRepeatDue(now time.Time) bool {
	if p.endedAt.IsZero() {
		return false // the pull is still running
	}
	if p.ready {
		return now.Sub(p.endedAt) >= preparedFor
	}
	return now.Sub(p.endedAt) >= prepareAgain
}

// runPull pulls the job's image, and records the progress and the result.
func (pf *Prefetcher) runPull(f *flow.Flow, job *record.Job, pull *preparation) {
	f.OnProgress = func(_ api.TaskState, detail string) {
		pull.progress = detail
		f.ProgressAt = time.Time{} // progress is only kept locally, so it needs no rate limit
	}

	err := pullJobImage(f, job)
	pull.endedAt = f.Now
	pull.progress = ""
	if err == nil {
		pull.ready = true
		pull.failure = ""
		return
	}

	pull.ready = false
	pull.failure = err.Error()
	if errors.Is(err, runtime.ErrNoPlatform) {
		pf.failures.noteMissingPlatform(job.Spec.PinnedImage(), f.Now)
	}
}

// PrepareJob returns a flow that pulls a job's image and passes the result to the callback. It returns nil if the job is
// gone or this node lacks its driver. The flow fails without pulling if one of the job's volumes is on an unmounted disk.
func (pf *Prefetcher) PrepareJob(name string, done func(error)) *flow.Flow {
	job := pf.index.Job(name)
	if job == nil || job.Removed || !pf.machine.hasDriver(job.Spec.Driver) {
		return nil
	}
	return pf.flows.add(func(f *flow.Flow) {
		if err := pf.mounts.prepareDisks(f, job); err != nil {
			done(err)
			return
		}
		done(pullJobImage(f, job))
	})
}

// pullJobImage pulls the job's image. It gives up if the pull makes no progress for the job's start timeout.
func pullJobImage(f *flow.Flow, job *record.Job) error {
	image, pull := imageOf(&job.Spec)
	spec := runtime.Spec{
		Labels: runtime.Labels{TemplateHash: job.Hash},
		Image:  image,
		Pull:   pull,
		Access: job.Spec.Access(),
	}

	f.Timeout = time.Duration(job.Spec.StartTimeout)
	return fetch(f, effect.Fetch{Driver: job.Spec.Driver, Job: job.Spec.Name, Spec: spec})
}

// requiresStop reports whether starting the awarded slot on this node would first require stopping a running instance,
// here or on another node.
func (pf *Prefetcher) requiresStop(w *world.World, job *record.Job, key record.SlotKey, awarded bidding.AwardSlot) bool {
	if job.Spec.StopFirst() || stopsWorkerFirst(w, job, key, awarded) {
		return pf.runsElsewhere(w, key) || pf.hasContainerToReplace(job, key)
	}

	// The award may allow this node to stop its own instance first.
	return awarded.StopFirst && pf.hasContainerToReplace(job, key)
}

// runsElsewhere reports whether the slot has a live or stopping task on another node that is up.
func (pf *Prefetcher) runsElsewhere(w *world.World, key record.SlotKey) bool {
	assignment := pf.index.Slot(key)
	if assignment == nil || assignment.Owner() == pf.cfg.ID {
		return false
	}

	active := assignment.State.Live() || assignment.State == api.Stopping
	return active && w.Node(assignment.Owner()).Up()
}

// hasContainerToReplace reports whether running this version of the job would replace one of the task's live containers
// on this node.
func (pf *Prefetcher) hasContainerToReplace(job *record.Job, key record.SlotKey) bool {
	for _, container := range pf.machine.byJob[key.Job] {
		if container.Key() != key || container.State == runtime.Exited {
			continue
		}

		reusable := container.KeepsRunning() && container.Labels.TemplateHash == job.Hash
		if !reusable {
			return true
		}
	}
	return false
}

// forgetFetches forgets which images were fetched for a job.
func (pf *Prefetcher) forgetFetches(job string) {
	delete(pf.preparing, preparationKey{job: job})
	delete(pf.preparing, preparationKey{job: job, canary: true})
}

// isPrepared reports whether this node has fetched the image for the current template of the job.
func (pf *Prefetcher) isPrepared(job *record.Job) bool {
	p := pf.preparing[preparationOf(job)]
	return p != nil && p.hash == job.Hash && p.ready
}

// pullRefusal returns a refusal while this node has not pulled the job's image, so that no task is stopped before its
// replacement can start. It returns nil once the image is pulled, or if the job has no image.
func (pf *Prefetcher) pullRefusal(job *record.Job, now time.Time) *api.Refusal {
	const maxMessageLength = 300

	if job.Spec.Image == "" {
		return nil
	}

	pull := pf.preparing[preparationOf(job)]
	if pull == nil || pull.hash != job.Hash {
		return temporaryRefusal(bidding.CodePreparing, time.Second, "has not pulled the image yet")
	}
	if pull.ready {
		return nil
	}
	if pull.failure != "" { // keep reporting the failure during a retry
		return temporaryRefusal(bidding.CodeNotPrepared, prepareAgain, reason.Cut(pull.failure, maxMessageLength))
	}

	message := "is pulling " + job.Spec.Image + " first"
	if job.Spec.Pull == "never" {
		message = "is checking that it has " + job.Spec.Image
	}
	if pull.progress != "" {
		message += " (" + pull.progress + ")"
	}

	// The longer the pull has taken, the less often the auctioneer should ask: every one to ten seconds.
	elapsed := now.Sub(pull.startedAt)
	retryDelay := min(max(elapsed, time.Second), 10*time.Second)
	return temporaryRefusal(bidding.CodePreparing, retryDelay, reason.Cut(message, maxMessageLength))
}

// imageOf returns a job's image reference and pull policy. An image pinned by digest never changes, so a node that has it
// does not need to contact the registry.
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
