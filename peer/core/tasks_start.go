package core

import (
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	startQuick  = 500 * time.Millisecond // a start that takes longer is recorded as "starting"
	secretWait  = 10 * time.Second       // how long a start waits for the record of a secret, which may arrive after the job's
	secretPause = 200 * time.Millisecond // between two checks for that record
)

// startFlow returns a background operation that starts a task by calling body with the container's spec. Until the
// operation ends, the task is marked as busy and its resources are reserved.
func (t *Tasks) startFlow(start action.Start, body func(*taskFlow, *runtime.Spec)) *taskFlow {
	job := t.table.jobFor(start.Key)
	if attempt := t.index.Slot(start.Key); attempt.IsLastGoodSpare(job) && job.PreviousVersion().Hash == attempt.Hash {
		job = job.PreviousVersion() // its networks may differ
	}
	spec := t.specToRun(job, start)

	f := t.flowOn(start.Key, func(f *taskFlow) { body(f, &spec) })
	f.start = start
	f.job = job
	f.secrets = t.secretFiles(start.Key)
	f.Timeout = time.Duration(job.Spec.StartTimeout) // how long the start may go without progress

	t.ledger.reserveForStart(start)
	return f
}

// launch starts the flow's task, and writes the outcome to the slot's record.
func (f *taskFlow) launch(spec *runtime.Spec) {
	driver := f.job.Spec.Driver
	if !f.tasks.machine.hasDriver(driver) {
		f.reportStartError(errors.New("node has no driver "+driver), nil)
		return
	}

	if err := f.checkPreStart(); err != nil {
		f.reportStartError(err, nil)
		return
	}
	if err := f.checkStart(); err != nil {
		f.reportStartError(err, nil)
		return
	}

	// Wait until fewer than Config.MaxStarts other tasks are starting.
	if err := f.Do(effect.Queue{}); err != nil {
		return
	}

	f.startProgressTracking()
	postStartHooks, _ := f.tasks.hooksOf(spec.Labels)
	if err := f.announceStart(postStartHooks); err != nil {
		return
	}

	container, err := f.runContainer(spec)
	f.stopProgressTracking()
	if err != nil {
		f.reportStartError(err, nil)
		return
	}

	if len(postStartHooks) > 0 {
		// The program runs already, and may change its data although a hook fails.
		f.tasks.table.updateSlot(f.start.Key, f.start.Epoch, f.Now, func(assignment *record.Assignment) {
			f.tasks.noteDataUse(assignment, container)
		})

		if err := f.postStart(action.Container{Driver: driver, Container: *container}, postStartHooks); err != nil {
			f.reportStartError(err, container)
			return
		}
	}

	running := action.Report{Key: f.start.Key, Epoch: f.start.Epoch, State: api.Running, Container: container}
	f.tasks.report(running, f.Now)
}

// startProgressTracking starts the timers for the task's start, and writes its progress to the slot's record from now on.
func (f *taskFlow) startProgressTracking() {
	f.Deadline = f.Now.Add(f.Timeout)
	f.slowAt = f.Now.Add(startQuick)
	f.OnProgress = func(state api.TaskState, detail string) {
		f.tasks.report(action.Report{Key: f.start.Key, Epoch: f.start.Epoch, State: state, Reason: detail}, f.Now)
	}
}

// stopProgressTracking undoes startProgressTracking.
func (f *taskFlow) stopProgressTracking() {
	f.Deadline = time.Time{}
	f.slowAt = time.Time{}
	f.OnProgress = nil
}

// announceStart records that a task is starting, if it is a restart, runs at most once, or has hooks. In the last two
// cases it also waits until the record is on disk. Other tasks are recorded as starting only if they are slow.
func (f *taskFlow) announceStart(hooks []api.Hook) error {
	isRestart := f.start.Restarts > 0
	mustPersist := f.job.Lifecycle().AtMostOnce || len(hooks) > 0
	if isRestart || mustPersist {
		f.slowAt = time.Time{}               // watchStart need not report this start again
		f.tasks.noteStarting(f.start, f.Now) // the number of starts must not be lost
	}

	if mustPersist {
		// If the agent crashes, its successor must know that this start had begun.
		return f.Do(effect.Sync{Key: f.start.Key.TableKey()})
	}
	return nil
}

// runContainer provisions the task and runs its container.
func (f *taskFlow) runContainer(spec *runtime.Spec) (*runtime.Container, error) {
	job := &f.job.Spec
	spec.Env = f.tasks.containerEnv(f.start, spec.Env)
	if err := f.provision(job, spec); err != nil {
		return nil, err
	}

	run := &effect.Run{Driver: job.Driver, Job: job.Name, Spec: *spec}
	run.OtherWriters = f.tasks.possibleWriters(job, spec, f.Now)
	if err := f.Do(run); err != nil {
		return nil, err
	}
	return &run.Container, nil
}

// reportStartError writes the error of a start to the slot's record. It writes nothing if the start merely has to wait or
// is no longer wanted. The container is nil unless the program has begun to run.
func (f *taskFlow) reportStartError(err error, container *runtime.Container) {
	if f.unwanted || isTransientStartError(err) {
		return // the next tick reports what the task is waiting for, if it is still wanted
	}

	report := action.Report{Key: f.start.Key, Epoch: f.start.Epoch}
	switch {
	case isDataElsewhere(err):
		// Give up the slot without counting a failure.
		report.State = api.Stopped
		report.Reason = err.Error()
	case f.TimedOut:
		report.State = api.Failed
		report.Failed = true
		report.Reason = "not running within its start timeout"
	default:
		report.State = api.Failed
		report.Failed = true
		report.Reason = err.Error()
		report.NoPlatform = errors.Is(err, runtime.ErrNoPlatform)
	}

	// A service keeps trying to start, so only an exit uses one of its restarts.
	if f.job.Lifecycle().Batch {
		report.Container = container // a program that has run uses an attempt
		if report.Failed && !report.NoPlatform {
			report.FailedStart = f.Now
		}
	}
	f.tasks.report(report, f.Now)
}

// isTransientStartError reports whether the error only means that the start has to wait.
func isTransientStartError(err error) bool {
	return errors.Is(err, runtime.ErrBusy) || errors.Is(err, runtime.ErrNoNetworkOwner) || errors.Is(err, runtime.ErrNoLease) ||
		errors.Is(err, errMustWait)
}

// provision prepares everything that a task needs before its container can run. It records the location of the data,
// creates the volumes, joins the network, and adds the decrypted secrets to the spec.
func (f *taskFlow) provision(job *api.Job, spec *runtime.Spec) error {
	if err := checkNetworkSharing(f.tasks.index, f.job); err != nil {
		return err
	}

	if err := f.tasks.volumes.AwaitRelease(f.Flow, spec.Access.Volumes); err != nil {
		return err
	}

	// Check the data before creating volumes: a new, empty volume must not stand in for data on another node.
	if err := f.tasks.checkDataUsable(f.start, f.Now); err != nil {
		return err
	}
	missing := f.tasks.volumes.FindMissingAnonymous(f.Flow, f.job, f.start.Key)
	if err := f.ensureDataRecorded(job, spec); err != nil {
		return err
	}

	// A task that has to wait is tied to this node by now, so it cannot start elsewhere without its data.
	if err := f.checkWriters(); err != nil {
		return err
	}

	f.tasks.volumes.NoteMissingAnonymous(f.start.Key, missing, f.Now)
	f.tasks.mountAnonymous(f.start, spec, f.Now)
	f.noteMounts(job.Driver, f.start.Key)
	if err := f.Do(effect.Join{Job: *job, Spec: spec}); err != nil {
		return err
	}

	secrets, err := f.decryptSecrets()
	spec.Secrets = secrets
	return err
}

// checkNetworkSharing returns an error if a sidecar job is not allowed to share another job's network. The token that
// created the sidecar needs every privilege that any known version of the other job uses.
func checkNetworkSharing(idx *index.Index, sidecar *record.Job) error {
	token := sidecar.LimitingToken()
	networkOwner := idx.Job(sidecar.Spec.NetworkOf())
	if token == nil || networkOwner == nil {
		return nil
	}

	// A network gives no access to the other job's shares, and tokens from before that permission have written sidecars without it.
	token.Allow = append(token.Allow, api.AllowNetworkVolumes)

	for _, incarnation := range idx.IncarnationsOf(networkOwner) {
		for _, version := range incarnation.Versions {
			if err := token.MayUse(*version); err != nil {
				return fmt.Errorf("sharing another job's network now requires an admin token: %w", err)
			}
		}
	}
	return nil
}

// checkDataUsable returns an [action.ElsewhereError] if the task must not start with the data on this node. The data may
// have moved since the node accepted the task, especially if this is a restart.
func (t *Tasks) checkDataUsable(start action.Start, now time.Time) error {
	job := t.versionToStart(start)
	if job == nil {
		return nil
	}

	mayHaveData := len(job.Spec.Volumes) > 0 || t.mayHaveAnonymous(job, start.Key)
	if !mayHaveData {
		return nil
	}

	verdicts := policy.Gate(t.view(now), job, start.Key, t.cfg.ID, policy.EngineFindings{})
	if blocking := verdicts.FirstBlocking(); blocking != nil {
		return action.ElsewhereError{Why: blocking.Why}
	}
	return nil
}

// versionToStart returns a copy of the job with the spec that the starting task should run, which may be an older
// version. It returns nil if the job or the slot is gone.
func (t *Tasks) versionToStart(start action.Start) *record.Job {
	job := t.index.Job(start.Key.Job)
	assignment := t.index.Slot(start.Key)
	if assignment == nil || !matchesIncarnation(job, start.Key) {
		return nil
	}

	version := *job
	if t.table.isOldInstance(assignment, start.Epoch) {
		version.Spec = *specOrLatest(job, assignment.OldInstance.Hash)
	} else {
		version.Spec = *job.SpecOfTask(assignment)
	}
	return &version
}

// watchStart runs on every tick while a task is starting. It cancels a start that is no longer wanted, and marks a slow
// start as "starting" in the slot's record.
func (t *Tasks) watchStart(f *taskFlow, local *reconcile.State) {
	if !t.isStartWanted(f.start, local) {
		f.unwanted = true
		f.Cancel()
	}

	if deadlineReached(f.slowAt, local.Now) {
		f.slowAt = time.Time{}
		t.noteStarting(f.start, local.Now)
	}
}

// isStartWanted reports whether a start in progress should continue: the job still needs the task, and the task has not
// been stopped or reassigned.
func (t *Tasks) isStartWanted(start action.Start, local *reconcile.State) bool {
	if !t.index.CanRead(start.Key.Job) {
		return true // an unreadable job may still want the task
	}
	if !local.Wanted(start.Key) {
		return false
	}

	assignment := t.index.Slot(start.Key)
	if t.table.isOldInstance(assignment, start.Epoch) {
		return true // an old instance serves the slot until its replacement is ready
	}
	return t.table.ownsAttempt(assignment, start.Epoch) && assignment.State.Live()
}
