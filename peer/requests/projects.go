package requests

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/consistency"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/deploys"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

var _ api.Deployer = (*Requests)(nil)

// ProjectReleases lists the releases of a project, see api.Deployer.
func (rq *Requests) ProjectReleases(ctx context.Context, project string, q api.ReleaseQuery) (out []api.ProjectRelease, err error) {
	w := rq.state.View()
	if err := w.CheckReady(); err != nil {
		return nil, err
	}
	unasked := func(r api.ProjectRelease) bool { return q.Number != 0 && r.Number != q.Number }
	all := slices.DeleteFunc(deploys.Of(w, project).List(), unasked)
	if q.Check {
		if err := rq.noteMissingImages(ctx, all); err != nil {
			return nil, err
		}
	}
	if q.Number == 0 {
		for _, r := range all {
			for i := range r.Services {
				r.Services[i].Spec = nil
			}
		}
	}
	encoded, err := json.Marshal(all) // the caller owns the result, and the list shares memory with the index
	if err == nil {
		err = json.Unmarshal(encoded, &out)
	}
	return out, err
}

// noteMissingImages adds to the Missing of each release the images that no live node has and no registry gives.
func (rq *Requests) noteMissingImages(ctx context.Context, all []api.ProjectRelease) error {
	specs := make([][]*api.Job, len(all))
	for i, r := range all {
		for _, s := range r.Services {
			if s.Spec != nil {
				specs[i] = append(specs[i], s.Spec)
			}
		}
	}
	missingOf, err := rq.searchImages(ctx, slices.Concat(specs...), "")
	if api.CodeOf(err) == api.NotSupported { // a node without an engine cannot tell
		return nil
	}
	if err != nil {
		return err
	}
	for i := range all {
		r := &all[i]
		for _, spec := range specs[i] {
			r.Missing = append(r.Missing, missingOf(spec)...)
		}
		slices.Sort(r.Missing)
		r.Missing = slices.Compact(r.Missing)
	}
	return nil
}

// LockProject takes, renews or gives up the lock of a project, see api.Deployer.
func (rq *Requests) LockProject(ctx context.Context, project string, r api.LockRequest) (lock api.ProjectLock, err error) {
	if err := r.Validate(); err != nil {
		return lock, err
	}
	r.By = cmp.Or(api.CallerOf(ctx).Name, r.By)
	request := func(e *deploys.Edit) error {
		lock = e.Lock(r)
		return nil
	}

	err = rq.editProject(ctx, project, request)
	if err == nil && r.Action == api.LockGiveUp {
		return lock, rq.awaitRemovals(ctx, project)
	}

	isOrdered := consistency.ReportOf(ctx).Outcome().Unordered == ""
	if err != nil || isOrdered || r.Action != api.LockTake || !lock.Granted {
		return lock, err
	}

	// Without the arbiters, another node may have granted the lock too. A renewal shows which grant has won.
	timing.Sleep(ctx, propagationTime)
	r.Action = api.LockRenew
	err = rq.editProject(ctx, project, request)
	return lock, err
}

// awaitRemovals waits until some disk has the removals of a project's jobs, volumes and secrets, or fails with [api.NotStored]. They are
// missing from all lists by then, so a client that repeats the removal of a project has no name to ask for.
func (rq *Requests) awaitRemovals(ctx context.Context, project string) error {
	var parts, removed gossip.Topic
	for _, kind := range []string{record.JobPrefix, record.VolumePrefix, record.SecretPrefix} {
		parts.Prefixes = append(parts.Prefixes, kind+project+"-", kind+project+"_")
	}

	for _, r := range rq.state.Table.UnwrittenRecords(parts) {
		if r.Removed {
			removed.Keys = append(removed.Keys, r.Key)
		}
	}
	return rq.state.AwaitStored(ctx, removed)
}

// propagationTime is how long a competing grant of a project's lock may take to arrive.
const propagationTime = 200 * time.Millisecond

// BeginRelease begins the next release of a project, see api.Deployer.
func (rq *Requests) BeginRelease(ctx context.Context, project string, b api.ReleaseBegin) (api.ProjectRelease, error) {
	if err := b.Validate(); err != nil {
		return api.ProjectRelease{}, err
	}
	var q api.ReleaseQuery
	err := rq.editProject(ctx, project, func(e *deploys.Edit) (err error) {
		q.Number, err = e.Begin(b)
		return err
	})
	if err != nil {
		return api.ProjectRelease{}, err
	}
	begun, err := rq.ProjectReleases(ctx, project, q)
	if err != nil {
		return api.ProjectRelease{}, err
	}
	if len(begun) == 0 {
		return api.ProjectRelease{}, api.Errorf(api.Stale, "release %d of project %s was removed by a concurrent request", q.Number, project)
	}
	return begun[0], nil
}

// EndRelease ends the release that a deploy has begun, see api.Deployer.
func (rq *Requests) EndRelease(ctx context.Context, project string, end api.ReleaseEnd) ([]api.ProjectRelease, error) {
	if err := end.Validate(); err != nil {
		return nil, err
	}
	err := rq.editProject(ctx, project, func(e *deploys.Edit) error {
		e.End(end)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return rq.ProjectReleases(ctx, project, api.ReleaseQuery{})
}

// editProject stores what change does to a project. It calls change again if another write gets in first.
func (rq *Requests) editProject(ctx context.Context, project string, change func(*deploys.Edit) error) error {
	if !api.ValidProjectName(project) {
		return api.Errorf(api.Invalid, "invalid project name %.80q", project)
	}

	lock, err := rq.state.LockTopic(ctx, record.ProjectTopic(project))
	if err != nil {
		return err
	}
	_, err = rq.state.WriteLocked(ctx, lock, "project "+project, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		if err := c.Phase.CheckReady(); err != nil {
			return nil, err
		}
		e := c.EditProject(project, now)
		if err := change(e); err != nil {
			return nil, err
		}
		return e.Records()
	})
	return err
}
