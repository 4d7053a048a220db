package clitest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// LockProject grants every request.
func (f *Fake) LockProject(_ context.Context, _ string, r api.LockRequest) (api.ProjectLock, error) {
	return api.ProjectLock{Granted: true, By: r.By, Since: Base}, f.Err
}

// ProjectReleases lists the releases of all projects as one history.
func (f *Fake) ProjectReleases(context.Context, string, api.ReleaseQuery) ([]api.ProjectRelease, error) {
	return slices.Clone(f.releases), f.Err
}

// BeginRelease records a release without the versions of its jobs. Tests of rollbacks need real nodes.
func (f *Fake) BeginRelease(_ context.Context, _ string, b api.ReleaseBegin) (api.ProjectRelease, error) {
	release := api.ProjectRelease{Number: len(f.releases) + 1, State: api.ReleaseDeploying, Time: Base, Commit: b.Commit}
	for _, s := range b.Services {
		release.Services = append(release.Services, api.ReleasedService{Service: s, Active: true})
	}
	f.writesBeforeRelease = len(f.Calls)
	f.releases = slices.Insert(f.releases, 0, release)
	return release, f.Err
}

// EndRelease discards a release that has written nothing, unless it has failed.
func (f *Fake) EndRelease(_ context.Context, _ string, e api.ReleaseEnd) ([]api.ProjectRelease, error) {
	switch {
	case e.Outcome == api.DeployFailed:
		f.releases[0].State = api.ReleaseFailed
	case e.Outcome == api.DeployRefused, len(f.Calls) == f.writesBeforeRelease:
		f.releases = f.releases[1:]
	case e.Outcome == api.DeploySucceeded:
		for i := range f.releases {
			if f.releases[i].State == api.ReleaseCurrent {
				f.releases[i].State = api.ReleaseReplaced
			}
		}
		f.releases[0].State = api.ReleaseCurrent
	}
	return slices.Clone(f.releases), f.Err
}

// SendValue stores the value in f.SecretValues.
func (f *Fake) SendValue(_ context.Context, name string, value []byte, o api.ValueOptions) (api.DeployedValue, error) {
	if f.SecretValues == nil {
		f.SecretValues = map[string]string{}
	}
	if !o.DryRun {
		f.SecretValues[name] = string(value)
	}
	return api.DeployedValue{Project: o.Project, Version: fmt.Sprintf("%.8x", sha256.Sum256(value))}, f.Err
}

// PreparePath answers for every node with the files of this machine. It creates nothing.
func (f *Fake) PreparePath(_ context.Context, r api.PathRequest) (api.NodePath, error) {
	info, err := os.Stat(r.Path)
	switch {
	case err != nil:
		return api.NodePath{Found: api.PathMissing}, f.Err
	case info.IsDir():
		return api.NodePath{Found: api.PathDirectory}, f.Err
	}
	return api.NodePath{Found: api.PathFile}, f.Err
}

// PlanAfter ignores the assumed tasks.
func (f *Fake) PlanAfter(ctx context.Context, job api.Job, _ []api.AssumedTask, o api.WriteOptions) (api.Job, error) {
	const create = false
	return f.Plan(ctx, job, create, o)
}

// CountImageLayers finds none of the layers.
func (f *Fake) CountImageLayers(context.Context, api.ImageLayers) (api.PresentLayers, error) {
	return api.PresentLayers{}, f.Err
}
