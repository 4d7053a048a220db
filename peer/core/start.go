package core

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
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

// startFlow returns a flow that starts a task by calling the body with the task's container specification. The slot is marked as busy,
// and its resources are reserved, until the flow ends.
func (t *Tasks) startFlow(start action.Start, body func(*taskFlow, *runtime.Spec)) *taskFlow {
	spec, timeout := t.specToRun(start)
	f := t.flowOn(start.Key, func(f *taskFlow) { body(f, &spec) })
	f.start = start
	f.job = t.table.jobFor(start.Key)
	f.secrets = t.secretFiles(start.Key)
	f.Timeout = timeout
	t.ledger.noteStart(start)
	return f
}

// launch starts the flow's task, and writes the outcome to the slot's record. It first waits until fewer than Config.MaxStarts other
// tasks are starting.
func (f *taskFlow) launch(spec *runtime.Spec) {
	t := f.tasks
	start := f.start
	job := f.job
	if !t.machine.hasDriver(job.Spec.Driver) {
		f.report(nil, errors.New("node has no driver "+job.Spec.Driver))
		return
	}

	if f.Do(effect.Queue{}) != nil {
		return
	}

	f.Deadline = f.Now.Add(f.Timeout)
	f.slowAt = f.Now.Add(startQuick)
	f.OnProgress = func(state api.TaskState, detail string) {
		t.report(action.Report{Key: start.Key, Epoch: start.Epoch, State: state, Reason: detail}, f.Now)
	}

	// A quick first start skips the "starting" state. Restarts, at-most-once tasks and tasks with hooks always record it.
	hooks, _ := t.hooksOf(spec.Labels)
	if start.Restarts > 0 || job.Lifecycle().AtMostOnce || len(hooks) > 0 {
		f.slowAt = time.Time{}
		t.noteStarting(start, f.Now) // the number of starts must not be lost
	}

	// If the agent crashes, its successor must know that this start had begun.
	mustPersist := job.Lifecycle().AtMostOnce || len(hooks) > 0
	if mustPersist && f.Do(effect.Sync{Key: start.Key.Record()}) != nil {
		return
	}

	run := &effect.Run{Driver: job.Spec.Driver, Job: job.Spec.Name}
	err := f.provision(&job.Spec, spec)
	if err == nil {
		run.Spec = *spec
		err = f.Do(run)
	}

	f.Deadline = time.Time{}
	f.slowAt = time.Time{}
	f.OnProgress = nil
	if err == nil && len(hooks) > 0 {
		err = f.postStart(action.Container{Driver: run.Driver, Container: run.Container}, hooks)
	}
	f.report(&run.Container, err)
}

// provision prepares everything that a task needs before its container can run. It records the location of the data, creates the
// volumes, joins the network, and adds the decrypted secrets to the spec.
func (f *taskFlow) provision(job *api.Job, spec *runtime.Spec) error {
	if err := mayJoin(f.tasks.index, f.job); err != nil {
		return err
	}

	// Check the data before creating volumes: a new, empty volume must not stand in for data on another node.
	if err := f.tasks.gateStart(f.start, f.Now); err != nil {
		return err
	}
	if err := f.secureData(job, spec); err != nil {
		return err
	}

	f.tasks.mountAnonymous(f.start, spec, f.Now)
	f.noteMounts(job.Driver, f.start.Key)
	err := f.Do(effect.Join{Job: *job, Spec: spec})
	if err == nil {
		spec.Secrets, err = f.openSecrets()
	}
	return err
}

// report writes the outcome of a start to the slot's record: the running container, or the error. It writes nothing if the start merely
// has to wait or is no longer wanted.
func (f *taskFlow) report(c *runtime.Container, err error) {
	r := action.Report{Key: f.start.Key, Epoch: f.start.Epoch, State: api.Failed, Failed: true}
	switch {
	case err == nil:
		r.State = api.Running
		r.Failed = false
		r.Container = c
	case errors.Is(err, runtime.ErrBusy), errors.Is(err, runtime.ErrNoNetworkOwner), errors.Is(err, runtime.ErrNoLease), f.unwanted:
		return // the next tick reports what the task is waiting for, if it is still wanted
	case errors.As(err, new(action.ElsewhereError)):
		// The task cannot use the data on this node. Give up the slot without counting a failure.
		r.State = api.Stopped
		r.Failed = false
		r.Reason = err.Error()
	case f.TimedOut:
		r.Reason = "not running within its start timeout"
	default:
		r.Reason = err.Error()
		r.NoPlatform = errors.Is(err, runtime.ErrNoPlatform)
	}
	f.tasks.report(r, f.Now)
}

// restart stops a task's old container and starts the task again. It pulls the image first, and leaves the old container running if the
// pull fails.
func (f *taskFlow) restart(old action.Container, grace time.Duration, spec *runtime.Spec) {
	t := f.tasks
	if err := fetch(f.Flow, effect.Fetch{Driver: old.Driver, Job: f.start.Key.Job, Spec: *spec}); err != nil {
		t.revertRestart(f.start, err, f.Now)
		return
	}

	spec.Pull = PullAfterFetch(spec.Pull)
	t.noteStopAsked(old.ID, f.Now)
	err := t.stopWithHooks(f.Flow, old, grace)
	if err != nil && !errors.Is(err, runtime.ErrNotFound) {
		// The task still runs, and its record will say so.
		t.log.WithField("task", old.Labels.Task()).WithError(err).Warn("restart: stop failed")
		return
	}
	f.launch(spec)
}

// openSecrets returns the decrypted secret files for the starting task. It waits up to secretWait for secret records that have not
// arrived yet.
func (f *taskFlow) openSecrets() ([]runtime.SecretFile, error) {
	files := f.secrets
	if len(files) == 0 {
		return nil, nil
	}

	sealed, complete := f.tasks.table.SecretsOf(f.job, files)
	for until := f.Now.Add(secretWait); !complete && f.Now.Before(until); sealed, complete = f.tasks.table.SecretsOf(f.job, files) {
		if err := f.Do(effect.Pause{For: secretPause}); err != nil {
			return nil, err
		}
	}

	// If a version is still missing, the job has missed a change and gets the current value. Without any value, the start fails.
	for i, s := range sealed {
		if s.Sealed == nil {
			return nil, errors.New("secret " + files[i].Secret + " does not exist, or no longer has the version that the job requires")
		}
	}

	unseal := &effect.Unseal{Files: files, Sealed: sealed}
	err := f.Do(unseal)
	return unseal.Opened, err
}

// mayJoin checks that a sidecar job may share the network of the job that it names. It fails if any known version of that job uses a
// privilege that the token that created the sidecar does not have.
func mayJoin(x *index.Index, sidecar *record.Job) (err error) {
	creator, owner := sidecar.Creator(), x.Jobs[sidecar.Spec.NetworkOf()]
	if creator == nil || owner == nil {
		return nil
	}

	for _, incarnation := range x.IncarnationsOf(owner) {
		for _, version := range incarnation.Versions {
			err = cmp.Or(err, creator.MayUse(*version))
		}
	}
	if err != nil {
		return fmt.Errorf("sharing the other job's network now requires an admin token: %w", err)
	}
	return nil
}

// secretFiles returns the secret files of the current attempt at the slot.
func (t *Tasks) secretFiles(k record.SlotKey) []api.SecretFile {
	return t.index.Jobs[k.Job].SpecFor(t.index.Slot(k)).Secrets
}

// RestartTask marks a task on this node as restarting in place, and returns the flow that restarts it. It fails if the task is not
// running here, or is being replaced, started or stopped. A non-nil stop timeout overrides the job's.
func (t *Tasks) RestartTask(k record.SlotKey, epoch uint64, stopTimeout *api.Duration, now time.Time) (*flow.Flow, error) {
	id := api.TaskID{Job: k.Job, Index: k.Slot, Epoch: epoch}
	a, j := t.index.Slot(k), t.index.Jobs[k.Job]
	refuse := func(format string, args ...any) (*flow.Flow, error) {
		return nil, api.Errorf(api.NotRunning, format, args...)
	}

	switch {
	case !t.phase.isOperating():
		return nil, t.phase.Ready()
	case !t.table.ownsAttempt(a, epoch) || j == nil || j.Incarnation() != k.Incarnation || !j.Wants(k.Slot):
		return refuse("node %s is no longer running %s", t.cfg.Name, id)
	case a.State != api.Running && j.Lifecycle().AtMostOnce:
		return nil, api.Errorf(api.NotRunning, "task %s is %s and runs at most once", id, a.State).WithHint(reason.TryRestart, k.Job)
	case a.State != api.Running:
		return refuse("task %s is %s", id, a.State)
	case !a.IsCurrent(j):
		return refuse("task %s is about to be replaced because its job has changed", id)
	case t.ledger.worksOn(k):
		return refuse("task %s is already starting or stopping", id)
	}

	i := slices.IndexFunc(t.machine.listing.Containers, func(h action.Container) bool { return h.Key() == k && h.ID == a.ContainerID })
	if i < 0 || !t.machine.hasDriver(j.Spec.Driver) {
		return refuse("task %s has just started or exited", id)
	}

	s := action.Start{Key: k, Epoch: epoch, Restarts: a.Restarts + 1, Why: "on request"}
	old := t.machine.listing.Containers[i]
	grace := time.Duration(*cmp.Or(stopTimeout, &old.Labels.StopTimeout))
	t.table.updateSlot(k, epoch, now, func(a *record.Assignment) { markStarting(a, s) })
	return t.startFlow(s, func(f *taskFlow, spec *runtime.Spec) { f.restart(old, grace, spec) }).Flow, nil
}

// revertRestart reverts the record written by [Tasks.RestartTask] when the restart could not proceed and the old container is still
// running. The cause is shown as the task's reason.
func (t *Tasks) revertRestart(s action.Start, cause error, now time.Time) {
	t.table.updateSlot(s.Key, s.Epoch, now, func(a *record.Assignment) {
		a.State, a.Restarts = api.Running, a.Restarts-1
		a.SetReason(reason.New(reason.NotRestarted, cause))
	})
}

// gateStart returns an [action.ElsewhereError] if the task must not start with the data on this node. The check at award time is not
// enough, because the data may have moved since then, especially before an in-place restart.
func (t *Tasks) gateStart(start action.Start, now time.Time) error {
	j := t.versionToStart(start)
	if j == nil || len(j.Spec.Volumes) == 0 && !t.mayHaveAnonymous(j, start.Key) {
		return nil
	}
	if blocking := policy.Gate(t.view(now), j, start.Key, t.cfg.ID, policy.EngineFindings{}).FirstBlocking(); blocking != nil {
		return action.ElsewhereError{Why: blocking.Why}
	}
	return nil
}

// versionToStart returns a copy of the job with the spec that the starting task should run, which may be an older version. It returns
// nil if the job or the slot is gone.
func (t *Tasks) versionToStart(start action.Start) *record.Job {
	j, a := t.index.Jobs[start.Key.Job], t.index.Slot(start.Key)
	if j == nil || a == nil || j.Incarnation() != start.Key.Incarnation {
		return nil
	}

	version := *j
	version.Spec = *j.SpecFor(a)
	if t.table.isEarlier(a, start.Epoch) {
		version.Spec = *cmp.Or(j.SpecOf(a.Earlier.Hash), &j.Spec)
	}
	return &version
}

// watchStart runs on every tick while a task is starting. It cancels the start if the slot is no longer wanted or no longer belongs to
// this attempt. It also marks a slow start as "starting" in the slot's record.
func (t *Tasks) watchStart(f *taskFlow, local *reconcile.State) {
	k := f.start.Key
	a := t.index.Slot(k)
	stillAssigned := a != nil && a.Owner() == t.cfg.ID && a.Epoch() == f.start.Epoch && a.State.Live()
	if t.index.CanRead(k.Job) && (!local.Wanted(k) || !stillAssigned && !t.table.isEarlier(a, f.start.Epoch)) {
		f.unwanted = true
		f.Cancel()
	}

	if !f.slowAt.IsZero() && !local.Now.Before(f.slowAt) {
		f.slowAt = time.Time{}
		t.noteStarting(f.start, local.Now)
	}
}
