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

// A plan has the jobs that an operation is to write, those that the cluster has now, and what has to happen on the way.
type plan struct {
	compose.Plan

	// What was asked for.
	purpose  purpose
	opts     *Options
	named    []string            // the services that the user has named; none means all
	isOneOff bool                // the named service is to run once
	target   *api.ProjectRelease // what a rollback returns to

	// Where the project comes from.
	site        *site
	notes       noteStore
	dir         string                         // the project's directory
	allServices []compose.Service              // all services of the files if only some are deployed, else nil
	commit      string                         // of the git checkout with the files
	subject     string                         // of that commit
	described   map[string]api.DeployedService // by job: what the release says of its service

	// What the cluster has.
	stored map[string]api.Job // the project's jobs, by name
	others []api.Job          // the jobs outside the project

	// Work for the preparer.
	prebuilt   []prebuiltImage        // what --no-build takes from this machine
	newDirs    []hostPath             // directories to make on other machines
	newVolumes []placement.NewVolumes // volumes to create before any service starts

	// Work for the applier.
	stopBefore map[string][]string  // by job: the orphans that write to its data, and must stop before it starts
	steps      map[string][]api.Job // by job: the steps of its pre_start
	ports      portHandover

	// What the preparer has changed already.
	followed     map[string]bool // the jobs that have changed with their secrets, see [valueSender.setSecrets]
	newPasswords bool            // a secret that the option auth of a domain names has a new value
}

// finish gives the plan the form that the applier needs. It has to follow the last change to images and files.
func (p *plan) finish() {
	p.takeSteps()
	p.placement().KeepCompleted()
}

// undoesFailure reports whether this is an atomic deploy, and not the rollback that follows one.
func (p *plan) undoesFailure() bool { return p.opts.Atomic && p.purpose != toRollBack }

// readJobs reads the project's stored jobs into p.stored, and decides which image of its name each service gets. It fails if
// a job outside the project has the name of one of the project's jobs.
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
		own := job.Labels[api.LabelProject] == p.Project
		if own {
			p.stored[job.Name] = job
		} else {
			p.others = append(p.others, job)
		}
		if !own && p.Has(job.Name) {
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

// writeOptions returns the conditions for writing job: it must still be absent, or still be as deploy has read it. The stored digest is
// kept unless the image has changed or is to be pulled again. A rollback has the digest of its release.
func (p *plan) writeOptions(job api.Job) api.WriteOptions {
	old, exists := p.stored[job.Name]
	if !exists {
		return api.WriteOptions{IfNoneMatch: "*", KeepDigest: p.purpose == toRollBack}
	}
	same := old.Image == job.Image && !p.asksRegistry(job)
	return api.WriteOptions{IfMatch: old.ETag, KeepDigest: same || p.purpose == toRollBack}
}

// storedService returns the stored job of s or, if s is a step, that of its service. It is the zero value if there is none.
func (p *plan) storedService(s compose.Service) api.Job {
	return p.stored[cmp.Or(s.Job.Labels[api.LabelPreStartOf], s.Job.Name)]
}

// jobsAfter returns the project's jobs as they will be once the plan is written.
func (p *plan) jobsAfter() []api.Job {
	untouched := slices.DeleteFunc(p.storedJobs(), func(j api.Job) bool { return p.Has(j.Name) })
	return append(untouched, p.Jobs()...)
}

// awaitedAs reports whether a service of the plan depends on the named service with the given condition. The condition "" matches any.
func (p *plan) awaitedAs(name, condition string) bool {
	matches := func(a compose.Condition) bool {
		return a.Service == name && (condition == "" || a.Condition == condition)
	}
	return slices.ContainsFunc(p.Services, func(s compose.Service) bool { return slices.ContainsFunc(s.After, matches) })
}

// asksRegistry reports whether job gets what the registry has now under the name of its image, even if it has that name already.
func (p *plan) asksRegistry(job api.Job) bool {
	return p.opts.Pull == PullAlways || p.opts.Pull == PullAsWritten && job.Pull == "always"
}

// chooseImage lets s keep the image of its stored job if the name is the same, unless a separate pull has found a newer one or the
// registry is to be asked. With --pull never, it keeps the nodes from pulling an image that is new to the job.
func (p *plan) chooseImage(s *compose.Service) {
	job := &s.Job
	old, exists := p.stored[job.Name]
	same := exists && old.Image == job.Image
	if p.opts.Pull == PullNever && s.StepOf == "" && (!same || old.Pull == "never") { // else the flag alone would replace the tasks
		job.Pull = "never"
	}

	if !same || p.asksRegistry(*job) {
		return
	}

	job.Digest = old.Digest
	var note pulledNote
	fromFiles := p.purpose == toDeploy || p.purpose == toPull
	if fromFiles && p.notes.read(job.Name, &note) && note.JobID == old.ID && note.From == old.PinnedImage() {
		job.Digest = note.Digest
	}
}

// recreates reports whether the tasks of s are replaced even if its job has not changed. It spares batch jobs, of which that would begin a
// run. As with docker compose, --force-recreate spares the services that are deployed only since the named ones depend on them.
func (p *plan) recreates(s compose.Service) bool {
	_, exists := p.stored[s.Job.Name]
	named := len(p.named) == 0 || slices.Contains(p.named, s.Name)
	return exists && s.Job.Type != api.BatchJob && (p.opts.Recreate && named || p.changesSharedVolumes(s.Job))
}

// changesSharedVolumes reports whether the plan may give other anonymous volumes to a job in the volumes_from of job. A running container
// would not see them.
func (p *plan) changesSharedVolumes(job api.Job) bool {
	return slices.ContainsFunc(p.Services, func(source compose.Service) bool {
		if !slices.ContainsFunc(job.VolumesFrom(), func(from api.VolumeSource) bool { return from.Job == source.Job.Name }) {
			return false
		}

		old := p.stored[source.Job.Name]
		sameMounts := slices.EqualFunc(old.AnonymousVolumes(), source.Job.AnonymousVolumes(), func(a, b api.Volume) bool {
			return a.Source == b.Source
		})
		return !sameMounts || old.Image != source.Job.Image
	})
}

func isStopped(j api.Job) bool { return j.Status != nil && j.Status.State == api.JobStopped }

// isOver reports whether no task of j runs and none will start again by itself.
func isOver(j api.Job) bool { return j.Over() || j.Status != nil && j.Status.Over }
