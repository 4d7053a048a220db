package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// Submit creates a job, see api.Service.
func (rq *Requests) Submit(ctx context.Context, spec api.Job, o api.WriteOptions) (api.Written, error) {
	if err := spec.Validate(); err != nil {
		return api.Written{}, err
	}
	if err := rq.checkUploads(ctx, spec); err != nil {
		return api.Written{}, err
	}
	w, err := rq.create(ctx, rq.withFound(ctx, change.Create(spec.Spec(), o), spec))
	if err != nil {
		return w, err
	}
	return w, rq.endWaitForRestore(ctx, w.Job.Name, o)
}

// create writes a job that must not exist yet.
func (rq *Requests) create(ctx context.Context, ch change.Change) (api.Written, error) {
	w, err := rq.state.WriteJob(ctx, ch)
	var e *api.Error
	if errors.As(err, &e) && e.Code == api.Stale && e.Current != nil && ch.Options.Meets(e.Current.ETag) {
		return w, &api.Error{
			Code: api.JobExists, Detail: fmt.Sprintf("job %s was created by a concurrent request", ch.Name), Current: e.Current,
			Hint: change.TakenHint(ch.Name),
		}
	}
	return w, err
}

// Put creates a job or replaces its specification, see api.Service.
func (rq *Requests) Put(ctx context.Context, spec api.Job, o api.WriteOptions) (api.Written, error) {
	if err := spec.Validate(); err != nil {
		return api.Written{}, err
	}
	if err := rq.checkUploads(ctx, spec); err != nil {
		return api.Written{}, err
	}
	if err := rq.checkCertificates(ctx, spec, o); err != nil {
		return api.Written{}, err
	}
	var old *record.Job
	rq.state.Read(func(c *core.Core) { old = c.Table.Job(spec.Name) })
	w, err := rq.state.WriteJob(ctx, rq.withFound(ctx, change.Replace(spec, o), spec))
	if err != nil {
		return w, err
	}
	rq.state.Update(func(c *core.Core) { c.NoteDeployed(old, w.Job, time.Now()) })
	return w, rq.endWaitForRestore(ctx, w.Job.Name, o)
}

// Remove removes a job for good, see api.Service.
func (rq *Requests) Remove(ctx context.Context, name string, o api.WriteOptions) (api.Written, error) {
	return rq.state.WriteJob(ctx, change.Remove(name, o))
}

// Scale sets the number of replicas, see api.Service.
func (rq *Requests) Scale(ctx context.Context, name string, replicas int, o api.WriteOptions) (api.Written, error) {
	return rq.state.WriteJob(ctx, change.Scale(name, replicas, o))
}

// Stop stops the tasks of a job and keeps the job, see api.Service.
func (rq *Requests) Stop(ctx context.Context, name string, o api.WriteOptions) (api.Written, error) {
	return rq.state.WriteJob(ctx, change.Stop(name, o))
}

// Restart starts a stopped job again, or replaces the tasks of a running one, see api.Service.
func (rq *Requests) Restart(ctx context.Context, name string, o api.WriteOptions) (api.Written, error) {
	return rq.state.WriteJob(ctx, change.Restart(name, o))
}

// beginPlan checks a write, and returns the job with a plan that lacks the results of the returned trial.
func (rq *Requests) beginPlan(ctx context.Context, spec api.Job, create bool, o api.WriteOptions) (api.Job, *core.Trial, error) {
	if err := spec.Validate(); err != nil {
		return api.Job{}, nil, err
	}
	if err := o.Validate(); err != nil {
		return api.Job{}, nil, err
	}
	o.Key = "" // a plan writes nothing, so it cannot have been executed before
	ch := change.Replace(spec, o)
	if create {
		ch = change.Create(spec.Spec(), o)
	}
	rq.state.LookUp(ctx, replica.Read, append(ch.Reads(), record.JobTopic(spec.Name))...)
	ch = rq.withFound(ctx, ch, spec)
	who := api.CallerOf(ctx)
	ch.By, ch.CanQueryRegistry = &who, true

	var search *policy.Search
	dryRun := func() (job api.Job, trial *core.Trial, err error) {
		rq.state.Read(func(c *core.Core) { job, trial, err = c.DryRun(ch, search, time.Now()) })
		return job, trial, err
	}
	job, trial, err := dryRun()
	asked, lookupErr := rq.state.AskRegistry(ctx, &ch, err)
	if asked {
		job, trial, err = dryRun()
	}
	if err != nil {
		return job, nil, err
	}

	// Search only now that the caller is known to have the right to write the job.
	request := rq.state.Get(func(c *core.Core) *core.SearchRequest { return c.Auctioneer.SearchFor(job, time.Now()) })
	if request != nil {
		const dry = true
		result := rq.parts.Search(ctx, *request, dry)
		search = &result
		job, trial, err = dryRun()
	}

	if err != nil {
		return job, nil, err
	}

	// Clients skip the write of a job that is up to date, so they would not learn that it is only in memory.
	if job.Plan.Action == "unchanged" {
		if err := rq.state.AwaitStored(ctx, gossip.Topic{Keys: []string{record.JobKey(spec.Name)}}); err != nil {
			return job, nil, err
		}
	}

	job.Plan.Resolved = asked && lookupErr == nil
	if lookupErr != nil {
		job.Plan.Unresolved = lookupErr.Error()
	}
	if asked {
		job.Plan.DataImage = rq.dataImage(ctx, &job, search)
	}
	return job, trial, nil
}

// Ready returns nil once this node may act.
func (rq *Requests) Ready(context.Context) error { return rq.state.Ready() }

// checkCertificates returns an error if putting spec would cost a domain its good certificate.
func (rq *Requests) checkCertificates(ctx context.Context, spec api.Job, o api.WriteOptions) error {
	refusal := rq.parts.Network.CheckJob(spec.Spec())
	if refusal == nil {
		return nil
	}
	_, err := rq.Plan(ctx, spec, false, o) // its errors come first, since the refusal tells of a secret that may be another project's
	return cmp.Or(err, refusal)
}

// withFound adds to ch, which stores spec, those of the job's volumes that engines have although the table does not know them. They
// matter only for API tokens that do not allow mounts of the nodes' files.
func (rq *Requests) withFound(ctx context.Context, ch change.Change, spec api.Job) change.Change {
	who := api.CallerOf(ctx)
	if who.Role == api.AdminRole || slices.Contains(who.Allow, api.AllowHostMounts) || !who.Has(spec) || rq.Ready(ctx) != nil {
		return ch
	}
	if names := rq.state.View().UnknownVolumes(spec); len(names) > 0 {
		volumesIn := func(resp rpc.VolumesResponse) []api.VolumeCopy { return resp.Volumes }
		for _, v := range rq.state.ListFromAll(ctx, rpc.FindVolumes, rpc.VolumesRequest{Volumes: names}, volumesIn) {
			ch.UnrecordedVolumes = append(ch.UnrecordedVolumes, v.Name)
		}
	}
	return ch
}

// RestartTask asks the owner of a task to stop it and start it again, see api.Service. It returns
// the task as its owner then shows it.
func (rq *Requests) RestartTask(ctx context.Context, id string, o api.TaskRestart) (api.Task, error) {
	if err := o.Validate(); err != nil {
		return api.Task{}, err
	}
	if err := rq.Ready(ctx); err != nil {
		return api.Task{}, err
	}
	t, err := rq.Task(ctx, id)
	if err != nil {
		return api.Task{}, err
	}

	switch queued, err := rq.rerun(ctx, t); {
	case err != nil || queued != nil:
		return orZero(queued), err
	case t.State == api.Lost:
		return api.Task{}, api.Errorf(api.NodeUnreachable, "node %s, which ran %s, is unreachable", t.NodeName, t.Attempt)
	case t.Node == "":
		return api.Task{}, api.Errorf(api.NotRunning, "task %s is %s: there is nothing to restart", id, t.State)
	}
	req := rpc.AttemptRequest{Job: t.Job, Incarnation: t.Life, Slot: t.Index, Epoch: t.Epoch, StopTimeout: o.StopTimeout}
	resp, err := rpc.RestartTask.Call(ctx, rq.state.RPC, t.Node, req)
	return orZero(resp.Task), err
}

// rerun queues a batch task again if it has finished or is lost, and returns it in that state. Otherwise it returns nil.
func (rq *Requests) rerun(ctx context.Context, t api.Task) (*api.Task, error) {
	if !rq.state.View().Job(t.Job).Lifecycle().Batch {
		return nil, nil
	}
	lock, err := rq.state.LockTopic(ctx, record.JobTopic(t.Job))
	if err != nil {
		return nil, err
	}

	// The task is described before the write, since its next attempt may have begun by the end of that.
	var queued *api.Task
	key := record.SlotKey{Job: t.Job, Incarnation: t.Life, Slot: t.Index}
	_, err = rq.state.WriteLocked(ctx, lock, "task "+t.ID, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		queued = nil
		next, err := c.Editor().Rerun(key, api.CallerOf(ctx), now)
		if next == nil {
			return nil, err
		}

		queued = new(status.QueuedTask(c.World(now), c.Table.Job(t.Job), next))
		encoded, err := next.Record(now)
		return []gossip.Record{encoded}, err
	})
	if err != nil {
		return nil, err
	}
	return queued, nil
}
