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

// startFlow returns a flow for the start s that runs body with the specification for the driver. The slot is busy until the flow ends.
func (t *Tasks) startFlow(s action.Start, body func(*taskFlow, *runtime.Spec)) *taskFlow {
	spec, limit := t.specToRun(s)
	f := t.flowOn(s.Key, func(f *taskFlow) { body(f, &spec) })
	f.start = s
	f.job = t.table.jobFor(s.Key)
	f.secrets = t.secretFiles(s.Key)
	f.Timeout = limit
	t.ledger.noteStart(s)
	return f
}

// launch starts the task of f with spec, and writes the outcome to the slot's record. It waits until fewer than Config.MaxStarts other
// tasks are starting.
func (f *taskFlow) launch(spec *runtime.Spec) {
	t := f.tasks
	s := f.start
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
		t.report(action.Report{Key: s.Key, Epoch: s.Epoch, State: state, Reason: detail}, f.Now)
	}

	hooks, _ := t.hooksOf(spec.Labels)
	if s.Restarts > 0 || job.Lifecycle().AtMostOnce || len(hooks) > 0 {
		f.slowAt = time.Time{}
		t.noteStarting(s, f.Now) // how often it was started must not be forgotten
	}

	mustRemember := job.Lifecycle().AtMostOnce || len(hooks) > 0 // the next agent has to know that the start had begun
	if mustRemember && f.Do(effect.Sync{Key: s.Key.Record()}) != nil {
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

// provision provides what a task needs before its container can run: it records where the data are, makes the volumes, joins the network,
// and puts the opened secrets into spec.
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

// report writes the outcome of a start to the slot's record: the container c runs, or the start has failed with err. It writes nothing if
// the start only has to wait, or is no longer wanted.
func (f *taskFlow) report(c *runtime.Container, err error) {
	r := action.Report{Key: f.start.Key, Epoch: f.start.Epoch, State: api.Failed, Failed: true}
	switch {
	case err == nil:
		r.State = api.Running
		r.Failed = false
		r.Container = c
	case errors.Is(err, runtime.ErrBusy), errors.Is(err, runtime.ErrNoNetworkOwner), errors.Is(err, runtime.ErrNoLease), f.unwanted:
		return // the next tick says what the task waits for, or nobody asks how it went
	case errors.As(err, new(action.ElsewhereError)):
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

// restart stops the container old and starts its task again. It fetches the image first: if that fails, the old container goes on.
func (f *taskFlow) restart(old action.Container, grace time.Duration, spec *runtime.Spec) {
	t := f.tasks
	if err := fetch(f.Flow, effect.Fetch{Driver: old.Driver, Job: f.start.Key.Job, Spec: *spec}); err != nil {
		t.notRestarted(f.start, err, f.Now)
		return
	}

	spec.Pull = PullAfterFetch(spec.Pull)
	t.noteStopAsked(old.ID, f.Now)
	err := t.endContainer(f.Flow, old, grace)
	if err != nil && !errors.Is(err, runtime.ErrNotFound) {
		// The task still runs, and its record will say so.
		t.log.WithField("task", old.Labels.Task()).WithError(err).Warn("restart: stop failed")
		return
	}
	f.launch(spec)
}

// openSecrets returns the decrypted secret files of the task that f starts. It waits up to secretWait for records of secrets that have
// not arrived.
func (f *taskFlow) openSecrets() ([]runtime.SecretFile, error) {
	files := f.secrets
	if len(files) == 0 {
		return nil, nil
	}

	sealed, all := f.tasks.table.SecretsOf(f.job, files)
	for until := f.Now.Add(secretWait); !all && f.Now.Before(until); sealed, all = f.tasks.table.SecretsOf(f.job, files) {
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

	u := &effect.Unseal{Files: files, Sealed: sealed}
	err := f.Do(u)
	return u.Opened, err
}

// mayJoin checks that the sidecar j may share its owner's network. It fails if any known version of the owner uses a privilege that the
// token which created j does not have.
func mayJoin(x *index.Index, j *record.Job) (err error) {
	who, owner := j.Creator(), x.Jobs[j.Spec.NetworkOf()]
	if who == nil || owner == nil {
		return nil
	}

	for _, incarnation := range x.IncarnationsOf(owner) {
		for _, version := range incarnation.Versions {
			err = cmp.Or(err, who.MayUse(*version))
		}
	}
	if err != nil {
		return fmt.Errorf("sharing the other job's network now requires an admin token: %w", err)
	}
	return nil
}

// secretFiles returns the secret files of the present attempt at slot k.
func (t *Tasks) secretFiles(k record.SlotKey) []api.SecretFile {
	return t.index.Jobs[k.Job].SpecFor(t.index.Slot(k)).Secrets
}

// RestartTask records that a running task of this node restarts in place, and returns the flow that restarts it. It fails if the task
// does not run here, or is being replaced, started or stopped. StopTimeout replaces that of the job, unless it is nil.
func (t *Tasks) RestartTask(k record.SlotKey, epoch uint64, stopTimeout *api.Duration, now time.Time) (*flow.Flow, error) {
	id := api.TaskID{Job: k.Job, Index: k.Slot, Epoch: epoch}
	a, j := t.index.Slot(k), t.index.Jobs[k.Job]
	refuse := func(format string, args ...any) (*flow.Flow, error) {
		return nil, api.Errorf(api.NotRunning, format, args...)
	}

	switch {
	case !t.phase.acts():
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

// notRestarted undoes the record of [Tasks.RestartTask]: the old container goes on, since the new one could not be started for the reason
// why.
func (t *Tasks) notRestarted(s action.Start, why error, now time.Time) {
	t.table.updateSlot(s.Key, s.Epoch, now, func(a *record.Assignment) {
		a.State, a.Restarts = api.Running, a.Restarts-1
		a.SetReason(reason.New(reason.NotRestarted, why))
	})
}

// gateStart returns an [action.ElsewhereError] if s must not start on this node's data. The check at the award is not enough: the data
// may have moved since then, especially before a restart in place.
func (t *Tasks) gateStart(s action.Start, now time.Time) error {
	j := t.versionToStart(s)
	if j == nil || len(j.Spec.Volumes) == 0 && !t.mayHaveAnonymous(j, s.Key) {
		return nil
	}
	if held := policy.Gate(t.view(now), j, s.Key, t.cfg.ID, policy.Seen{}).Held(); held != nil {
		return action.ElsewhereError{Why: held.Why}
	}
	return nil
}

// versionToStart returns the job of the start s with the specification that s runs, or nil if the job is gone.
func (t *Tasks) versionToStart(s action.Start) *record.Job {
	j, a := t.index.Jobs[s.Key.Job], t.index.Slot(s.Key)
	if j == nil || a == nil || j.Incarnation() != s.Key.Incarnation {
		return nil
	}

	version := *j
	version.Spec = *j.SpecFor(a)
	if t.table.isEarlier(a, s.Epoch) {
		version.Spec = *cmp.Or(j.SpecOf(a.Earlier.Hash), &j.Spec)
	}
	return &version
}

// watchStart cancels the start f if its attempt is no longer wanted, and records the attempt as starting once it has taken long.
func (t *Tasks) watchStart(f *taskFlow, l *reconcile.State) {
	k := f.start.Key
	a := t.index.Slot(k)
	own := a != nil && a.Owner() == t.cfg.ID && a.Epoch() == f.start.Epoch && a.State.Live()
	if t.index.CanRead(k.Job) && (!l.Wanted(k) || !own && !t.table.isEarlier(a, f.start.Epoch)) {
		f.unwanted = true
		f.Cancel()
	}

	if !f.slowAt.IsZero() && !l.Now.Before(f.slowAt) {
		f.slowAt = time.Time{}
		t.noteStarting(f.start, l.Now)
	}
}
