package deploy

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// An Observer shows the progress and the result of an operation. Package deployview has the one for terminals and logs.
type Observer interface {
	// Observe is called for each event as it happens. It may be called from several goroutines.
	Observe(Event)

	// Waiter returns a waiter that polls c, and shows its progress among the events.
	Waiter(c console.Client, timeout time.Duration) *progress.Waiter
	// Watch is like Waiter, but tracks the tasks of one job while other jobs may be rolling out too.
	Watch(c console.Client, job string, timeout time.Duration) *progress.Job

	// ShowJobs displays the project's jobs after a successful operation. If it fails, the operation returns its error.
	ShowJobs(output.List[api.Job]) error
	// ShowPreview is called instead of ShowJobs in a dry run.
	ShowPreview(Preview) error
}

// An Event is something that has happened in an operation: one of the types in this file, or a [Summary].
type Event interface{ isEvent() }

// A Notice is a human-readable note or warning, such as a problem found in a Compose file.
type Notice struct{ Message output.Message }

// notices returns the reporter that passes each message to observe.
func notices(observe func(Event)) output.Reporter {
	return func(m output.Message) { observe(Notice{Message: m}) }
}

// The events about a project as a whole.
type (
	// LockAwaited means that another deploy holds the lock of the project.
	LockAwaited struct {
		Project, Holder string
		Since           time.Time
	}

	// LockTimedOut means that the wait for the lock was given up, and nothing was changed.
	LockTimedOut struct {
		Project string
		After   time.Duration
	}

	// PlanApplied means that all rollouts have succeeded.
	PlanApplied struct {
		Project           string
		Changed, Services int
		Unchecked         int  // how many images could not be checked for updates
		NewPasswords      bool // a domain has got other passwords, which changes no job
		Rollback          bool // the plan has restored an earlier release
	}

	// CanariesWaiting means that the updates of jobs are paused until they are promoted.
	CanariesWaiting struct {
		Project string
		Jobs    []string
	}

	// AtomicDeployFailed means that an atomic deploy has failed.
	AtomicDeployFailed struct {
		Project string
		CanUndo bool // there is a good release, and the rollback to it follows
	}

	// RollbackStarted means that the plan of a rollback is about to be applied.
	RollbackStarted struct {
		Project string
		Release int
	}

	// RollbackSkipped means that the target of a rollback still runs.
	RollbackSkipped struct {
		Project string
		Release int
		Earlier int // the good release before it, or 0
	}
)

// The events about single jobs.
type (
	// RolloutsStarted means that jobs are now written and watched, all at the same time.
	RolloutsStarted struct{ Jobs []string }

	// RolloutsEnded means that each rollout has succeeded or failed.
	RolloutsEnded struct{}

	// DependencyAwaited means that a job is not written until another service is ready.
	DependencyAwaited struct{ Job, Dependency string }

	// RolloutSkipped means that a job is not written, since the rollout of a dependency has not succeeded.
	RolloutSkipped struct {
		Job, Dependency string
		Interrupted     bool // the whole operation was cancelled
	}

	// RecreateSkipped means that a job's tasks were not recreated, because its update is paused at the canaries.
	RecreateSkipped struct{ Job string }

	// ServiceExited means that a service counts as failed although one of its tasks exited with code 0.
	ServiceExited struct{ Job string }

	// RequestsFailed means that the new version of a job answers nearly all requests with server errors.
	RequestsFailed struct {
		Job      string
		Old, New api.VersionStats
		Fatal    bool // the rollout fails because of that
	}

	// DomainsKept means that domains have not moved from a job to other services, since a rollout has failed.
	DomainsKept struct {
		Job     string
		Domains []string // each with its path
	}

	// OldWriterStopped means that an orphan is stopped, since a service is about to write to its data.
	OldWriterStopped struct{ Orphan, Service string }

	// OldWriterKept means that a stopped orphan is not removed, because the service that took over its data has failed.
	OldWriterKept struct{ Orphan, Service, Job string }

	// OrphansKept means that there are orphans, and the user has not asked to remove them.
	OrphansKept struct {
		Jobs []string
		Flag string // the flag that would remove them
	}

	// OrphanRemoved means that an orphan and its tasks are gone.
	OrphanRemoved struct{ Job string }

	// OrphanStopped means that a rollback has stopped a job that its target release does not have.
	OrphanStopped struct {
		Job     string
		Release int
	}

	// MigrationStopped means that a rollback has stopped a failed migration.
	MigrationStopped struct{ Job string }

	// StoppedForDataCheck means that a failed atomic deploy has stopped a service, so that the nodes can check its data.
	StoppedForDataCheck struct{ Job string }
)

// The events about steps, and the services that wait for them.
type (
	// EarlierStepAwaited means that a step or migration of an earlier deploy still runs.
	EarlierStepAwaited struct{ Step string }

	// StepStarted means that one of a job's pre_start steps is starting.
	StepStarted struct{ Step, Job string }

	// StepOutput means that a step has printed a line, which may have control characters.
	StepOutput struct{ Step, Line string }

	// StepFailed means that a step has ended without success.
	StepFailed struct{ Step, State string }

	// StepUnplaced means that no node can run a step.
	StepUnplaced struct{ Step, Reason string }

	// StepTimedOut means that the wait for a step timed out. The step keeps running.
	StepTimedOut struct {
		Step, State string
		After       time.Duration
	}

	// StepUnwatched means that the wait for a step was interrupted, and the step keeps running.
	StepUnwatched struct{ Step string }

	// ServiceStopped means that a job is stopped, since a step can write to its data.
	ServiceStopped struct{ Job, Step, Data string }

	// ServiceLeftStopped means that a job that was stopped for a step stays stopped, because the step may still be running.
	ServiceLeftStopped struct{ Job, Step string }

	// ServiceRestarted means that a job that was stopped for a step was restarted after a failure. Err is set if the restart failed.
	ServiceRestarted struct {
		Job string
		Err error
	}

	// ServiceUntouched means that the rollout of a job with steps has failed before the job was stopped or written.
	ServiceUntouched struct{ Job string }
)

func (Notice) isEvent()              {}
func (Summary) isEvent()             {}
func (LockAwaited) isEvent()         {}
func (LockTimedOut) isEvent()        {}
func (PlanApplied) isEvent()         {}
func (CanariesWaiting) isEvent()     {}
func (AtomicDeployFailed) isEvent()  {}
func (RollbackStarted) isEvent()     {}
func (RollbackSkipped) isEvent()     {}
func (RolloutsStarted) isEvent()     {}
func (RolloutsEnded) isEvent()       {}
func (DependencyAwaited) isEvent()   {}
func (RolloutSkipped) isEvent()      {}
func (RecreateSkipped) isEvent()     {}
func (ServiceExited) isEvent()       {}
func (RequestsFailed) isEvent()      {}
func (DomainsKept) isEvent()         {}
func (OldWriterStopped) isEvent()    {}
func (OldWriterKept) isEvent()       {}
func (OrphansKept) isEvent()         {}
func (OrphanRemoved) isEvent()       {}
func (OrphanStopped) isEvent()       {}
func (MigrationStopped) isEvent()    {}
func (StoppedForDataCheck) isEvent() {}
func (EarlierStepAwaited) isEvent()  {}
func (StepStarted) isEvent()         {}
func (StepOutput) isEvent()          {}
func (StepFailed) isEvent()          {}
func (StepUnplaced) isEvent()        {}
func (StepTimedOut) isEvent()        {}
func (StepUnwatched) isEvent()       {}
func (ServiceStopped) isEvent()      {}
func (ServiceLeftStopped) isEvent()  {}
func (ServiceRestarted) isEvent()    {}
func (ServiceUntouched) isEvent()    {}
