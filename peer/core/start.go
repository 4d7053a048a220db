package core

import (
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	startQuick  = 500 * time.Millisecond // the other nodes are told of a start that takes longer
	secretWait  = 10 * time.Second       // for the record of a secret, which may arrive after that of the job
	secretPause = 200 * time.Millisecond // between two looks for it
)

// flowOfStart returns a flow that starts an attempt. Body is told what the driver has to run.
func (c *Core) flowOfStart(s action.Start, body func(*nodeFlow, *runtime.Spec)) *nodeFlow {
	spec, limit := c.specToRun(s)
	f := c.flowOn(s.Key, func(f *nodeFlow) { body(f, &spec) })
	f.start, f.job, f.secrets, f.Timeout = s, c.index.Jobs[s.Key.Job], c.secretFiles(s.Key), limit
	c.noteStart(f)
	return f
}

// launch starts a task, and reports how that went.
func (f *nodeFlow) launch(spec *runtime.Spec) {
	c, s, job := f.core, f.start, f.job
	if !c.hasDriver(job.Spec.Driver) {
		f.report(nil, errors.New("node has no driver "+job.Spec.Driver))
		return
	}
	if f.Do(effect.Queue{}) != nil {
		return
	}
	f.Deadline, f.slowAt = f.Now.Add(f.Timeout), f.Now.Add(startQuick)
	f.OnProgress = func(state api.TaskState, detail string) {
		c.report(action.Report{Key: s.Key, Epoch: s.Epoch, State: state, Reason: detail}, f.Now)
	}
	if s.Restarts > 0 || job.Lifecycle().AtMostOnce {
		f.slowAt = time.Time{}
		c.noteStarting(s, f.Now) // how often it was started must not be forgotten
	}
	if job.Lifecycle().AtMostOnce && f.Do(effect.Sync{Key: s.Key.Record()}) != nil {
		return
	}
	run := &effect.Run{Driver: job.Spec.Driver, Job: job.Spec.Name}
	err := f.equip(&job.Spec, spec)
	if err == nil {
		run.Spec = *spec
		err = f.Do(run)
	}
	f.Deadline, f.slowAt, f.OnProgress = time.Time{}, time.Time{}, nil
	f.report(&run.Container, err)
}

// equip provides all that a task needs before its container can run.
func (f *nodeFlow) equip(job *api.Job, spec *runtime.Spec) error {
	if err := mayJoin(f.core.index, f.job); err != nil {
		return err
	}
	if err := f.holdData(job, spec); err != nil {
		return err
	}
	f.noteMounts(job.Driver, f.start.Key)
	err := f.Do(effect.Join{Job: *job, Spec: spec})
	if err == nil {
		spec.Secrets, err = f.openSecrets()
	}
	return err
}

// report writes how a start has ended.
func (f *nodeFlow) report(c *runtime.Container, err error) {
	r := action.Report{Key: f.start.Key, Epoch: f.start.Epoch, State: api.Failed, Failed: true}
	switch {
	case err == nil:
		r.State, r.Failed, r.Container = api.Running, false, c
	case errors.Is(err, runtime.ErrBusy), errors.Is(err, runtime.ErrNoLender), errors.Is(err, runtime.ErrNoLease), f.unwanted:
		return // the next look says what the task waits for, or nobody asks how it went
	case errors.As(err, new(action.ElsewhereError)):
		r.State, r.Failed, r.Reason = api.Stopped, false, err.Error()
	case f.TimedOut:
		r.Reason = "not running within its start timeout"
	default:
		r.Reason, r.NoPlatform = err.Error(), errors.Is(err, runtime.ErrNoPlatform)
	}
	f.core.report(r, f.Now)
}

// restart stops a task and starts it again. The task goes on if the next one could not start, since its
// image is missing.
func (f *nodeFlow) restart(old action.Container, spec *runtime.Spec) {
	c := f.core
	if err := f.fetch(effect.Fetch{Driver: old.Driver, Job: f.start.Key.Job, Spec: *spec}); err != nil {
		c.notRestarted(f.start, err, f.Now)
		return
	}
	spec.Pull = PulledAs(spec.Pull)
	c.noteStopAsked(old.ID, f.Now)
	if err := f.Do(effect.End{Container: old, Grace: time.Duration(old.Labels.StopTimeout)}); err != nil && !errors.Is(err, runtime.ErrNotFound) {
		// The task still runs, and its record will say so.
		c.log.WithField("task", old.Labels.Task()).WithError(err).Warn("restart: stop failed")
		return
	}
	f.launch(spec)
}

// fetch gets images, unless that makes no progress for too long.
func (f *nodeFlow) fetch(e effect.Fetch) error {
	f.Deadline = f.Now.Add(f.Timeout)
	err := f.Do(e)
	f.Deadline = time.Time{}
	if err != nil && f.TimedOut {
		return fmt.Errorf("image %s was not fetched within its start timeout", e.Spec.Image)
	}
	return err
}

// openSecrets returns the files with secrets that a task gets.
func (f *nodeFlow) openSecrets() ([]runtime.SecretFile, error) {
	files := f.secrets
	if len(files) == 0 {
		return nil, nil
	}
	sealed, all := f.core.SecretsOf(files)
	for until := f.Now.Add(secretWait); !all && f.Now.Before(until); sealed, all = f.core.SecretsOf(files) {
		if err := f.Do(effect.Pause{For: secretPause}); err != nil {
			return nil, err
		}
	}
	// If some are missing still, the job has missed a change, and gets the present values.
	for i, s := range sealed {
		if s.Sealed == nil {
			return nil, errors.New("secret " + files[i].Secret + " does not exist")
		}
	}
	u := &effect.Unseal{Files: files, Sealed: sealed}
	err := f.Do(u)
	return u.Opened, err
}

// end stops a container.
func (f *nodeFlow) end(s action.Stop) {
	log := f.core.log.WithField("task", s.Container.Labels.Task())
	log.WithField("why", s.Why.String()).Info("stopping")
	if err := f.Do(effect.End{Container: s.Container, Grace: s.Grace}); err != nil && !errors.Is(err, runtime.ErrNotFound) {
		log.WithError(err).Warn("stop failed, trying again")
	}
}

// remove removes an exited container.
func (f *nodeFlow) remove(r action.Remove) {
	if err := f.Do(effect.Delete{Container: r.Container}); err != nil && !errors.Is(err, runtime.ErrNotFound) {
		f.core.log.WithField("task", r.Container.Labels.Task()).WithError(err).Warn("remove failed, trying again")
	}
}
