package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
)

// A plan holds the jobs that an operation will write, the jobs currently in the cluster, and the work needed to get from one to the other.
type plan struct {
	compose.Plan

	// What was asked for.
	purpose  purpose
	opts     *Options
	named    []string            // the services that the user has named; none means all
	isOneOff bool                // the named service is to run once
	target   *api.ProjectRelease // the release that a rollback restores

	// Where the project comes from.
	site        *site
	notes       noteStore
	dir         string                         // the project's directory
	allServices []compose.Service              // all services of the files if only some are deployed, else nil
	commit      string                         // the git commit of the Compose files
	subject     string                         // the subject line of that commit
	described   map[string]api.DeployedService // by job: the service's description for the release record

	// What the cluster has.
	stored map[string]api.Job // the project's jobs, by name
	others []api.Job          // the jobs outside the project

	// Work for the preparer.
	prebuilt   []prebuiltImage        // local images to use with --no-build
	newDirs    []hostPath             // directories to create on other machines
	newVolumes []placement.NewVolumes // volumes to create before any service starts

	// Work for the applier.
	stopBefore map[string][]string  // by job: the orphans that write to its data, and must stop before it starts
	steps      map[string][]api.Job // by job: the steps of its pre_start
	ports      portHandover

	// What the preparer has changed already.
	followed     map[string]bool // jobs that were updated because a secret changed; see [valueSender.setSecrets]
	newPasswords bool            // a secret used by a domain's auth option has a new value
}

// finish prepares the plan for the applier: it separates the pre_start steps from the services, and keeps completed batch jobs from running
// again. It must be called after the last change to images and files.
func (p *plan) finish() {
	p.extractSteps()
	p.placement().KeepCompleted()
}

// rollsBackOnFailure reports whether a failure triggers an automatic rollback. That is true for an atomic deploy, but not for its rollback.
func (p *plan) rollsBackOnFailure() bool { return p.opts.Atomic && p.purpose != toRollBack }

// readJobs loads the cluster's jobs into p.stored and p.others, and chooses the image digest for each service. It fails if the name of a
// planned job is taken by a job outside the project.
func (p *plan) readJobs(ctx context.Context, c console.Client) error {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	all, err := c.Jobs(ctx)
	if err != nil {
		return fmt.Errorf("cannot %s %s: %w", p.purpose, p.Project, err)
	}

	p.stored = map[string]api.Job{}
	p.others = nil
	for _, job := range all {
		inProject := job.Labels[api.LabelProject] == p.Project
		if inProject {
			p.stored[job.Name] = job
		} else {
			p.others = append(p.others, job)
		}
		if !inProject && p.Has(job.Name) {
			return api.Errorf(api.JobExists, "job %s already exists and does not belong to project %s", job.Name, p.Project).
				WithHint("choose another project name with -p, or remove the job: orch rm %s", job.Name)
		}
	}

	for i := range p.Services {
		p.chooseImage(&p.Services[i])
	}
	return nil
}

// storedJobs returns p.stored, sorted by name.
func (p *plan) storedJobs() []api.Job {
	return slices.SortedFunc(maps.Values(p.stored), func(a, b api.Job) int { return strings.Compare(a.Name, b.Name) })
}

// orphans returns the sorted names of the project's stored jobs whose services the Compose files do not have any more.
func (p *plan) orphans() []string {
	var names []string
	for name, job := range p.stored {
		if !job.Attended && !slices.Contains(p.Disabled, name) && !p.Has(name) && !p.isStepOfFile(job) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// writeOptions returns the options for writing the job. The write succeeds only if nobody has created or changed the job since the deploy
// read it. The image digest is kept unless the image name has changed or must be pulled again. A rollback always keeps the digest from its
// release.
func (p *plan) writeOptions(job api.Job) api.WriteOptions {
	old, exists := p.stored[job.Name]
	if !exists {
		return api.WriteOptions{IfNoneMatch: "*", KeepDigest: p.purpose == toRollBack}
	}
	keepsImage := old.Image == job.Image && !p.asksRegistry(job)
	return api.WriteOptions{IfMatch: old.ETag, KeepDigest: keepsImage || p.purpose == toRollBack}
}

// storedService returns the service's stored job, or the zero value if there is none. For a pre_start step, it returns the job of the
// service that owns the step.
func (p *plan) storedService(s compose.Service) api.Job {
	return p.stored[cmp.Or(s.Job.Labels[api.LabelPreStartOf], s.Job.Name)]
}

// jobsAfter returns the project's jobs as they will be once the plan is written.
func (p *plan) jobsAfter() []api.Job {
	untouched := slices.DeleteFunc(p.storedJobs(), func(j api.Job) bool { return p.Has(j.Name) })
	return append(untouched, p.Jobs()...)
}

// hasDependent reports whether a service of the plan depends on the named service with the given condition. The condition "" matches any.
func (p *plan) hasDependent(name, condition string) bool {
	matches := func(a compose.Condition) bool {
		return a.Service == name && (condition == "" || a.Condition == condition)
	}
	return slices.ContainsFunc(p.Services, func(s compose.Service) bool { return slices.ContainsFunc(s.After, matches) })
}

// asksRegistry reports whether the pull policy requires resolving the job's image in the registry even if the image name is unchanged.
func (p *plan) asksRegistry(job api.Job) bool {
	return p.opts.Pull == PullAlways || p.opts.Pull == PullAsWritten && job.Pull == "always"
}

// chooseImage sets the image digest and pull policy of the service's job. If the image name is unchanged, the job keeps its deployed
// digest, unless a standalone pull found a newer one or the pull policy requires a registry lookup.
func (p *plan) chooseImage(s *compose.Service) {
	job := &s.Job
	old, exists := p.stored[job.Name]
	sameName := exists && old.Image == job.Image

	// Apply --pull never only if the image is new to the job or the job already has that policy. Otherwise the flag alone would change the
	// job and replace its tasks.
	if p.opts.Pull == PullNever && s.StepOf == "" && (!sameName || old.Pull == "never") {
		job.Pull = "never"
	}

	if !sameName || p.asksRegistry(*job) {
		return
	}

	job.Digest = old.Digest

	// Prefer the digest from a standalone pull, if the job's image has not changed since that pull.
	var note pulledNote
	fromFiles := p.purpose == toDeploy || p.purpose == toPull
	if fromFiles && p.notes.read(job.Name, &note) && note.JobID == old.ID && note.From == old.PinnedImage() {
		job.Digest = note.Digest
	}
}

// recreates reports whether the service's tasks must be replaced even if its job is unchanged, because of --force-recreate or a change to
// the volumes in its volumes_from. Batch jobs are exempt, because replacing their tasks would start a run. As in docker compose,
// --force-recreate does not affect services that are included only as dependencies.
func (p *plan) recreates(s compose.Service) bool {
	_, exists := p.stored[s.Job.Name]
	named := len(p.named) == 0 || slices.Contains(p.named, s.Name)
	return exists && s.Job.Type != api.BatchJob && (p.opts.Recreate && named || p.changesSharedVolumes(s.Job))
}

// changesSharedVolumes reports whether the plan may change the anonymous volumes that the job inherits through volumes_from. A running
// container would not see the new volumes.
func (p *plan) changesSharedVolumes(job api.Job) bool {
	return slices.ContainsFunc(p.Services, func(source compose.Service) bool {
		if !slices.ContainsFunc(job.VolumesFrom(), func(from api.VolumeSource) bool { return from.Job == source.Job.Name }) {
			return false
		}

		old := p.stored[source.Job.Name]
		sameMounts := slices.EqualFunc(old.AnonymousVolumes(), source.Job.AnonymousVolumes(), func(a, b api.Volume) bool {
			return a.Source == b.Source
		})

		// A different image may declare different VOLUME paths.
		return !sameMounts || old.Image != source.Job.Image
	})
}

func isStopped(j api.Job) bool { return j.Status != nil && j.Status.State == api.JobStopped }

// isOver reports whether the job has no running tasks and will not start any on its own.
func isOver(j api.Job) bool { return j.Over() || j.Status != nil && j.Status.Over }
