package jobops

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/deployview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/peer/core/sharing"
)

// FindLike returns the named job without its hooks, for [Run.Like]. If the cluster has none of that name, it comes from the Compose file
// in this directory.
func (r *Run) FindLike(ctx context.Context, name string) (job api.Job, err error) {
	badName := console.CheckJobName(name) // a service can have a name that no job can
	if badName == nil {
		err = r.Session.Query(ctx, func(ctx context.Context, c console.Client) (err error) {
			job, err = r.stableVersion(ctx, c, name)
			return err
		})
	}

	missing := badName != nil || api.CodeOf(err) == api.JobNotFound
	switch {
	case missing && deploy.FileMayDefine(ctx, r.Session.Env, name):
		job, err = deployview.NewDeployer(r.Session, r.Results).PrepareOneOff(ctx, deploy.OneOff{
			Source: deploy.SourceIn(r.Session.Env, compose.Source{}), Service: name, Options: deploy.Options{DryRun: r.DryRun, MayAsk: true},
		})
	case badName != nil:
		return job, badName
	case err == nil:
		err = deploy.CheckManual(job)
	}
	if err != nil {
		return job, fmt.Errorf("cannot run a one-off command for %s: %w", name, err)
	}

	job.PostStart, job.PreStop = nil, nil // they expect the program of the service
	delete(job.Labels, api.LabelPreStartOf)
	delete(job.Labels, api.LabelPreStartImage)
	deploy.MarkOneOff(&job)
	return job, nil
}

// stableVersion returns the named job or, while it has canaries, the version of its other tasks.
func (r *Run) stableVersion(ctx context.Context, c console.Client, name string) (api.Job, error) {
	job, err := c.Job(ctx, name)
	if err != nil || job.Update.Canary == 0 {
		return job, err
	}
	stable, err := earlierVersion(ctx, c, name, "")
	if err != nil {
		return job, err
	}
	r.report().Notef("%s is paused at the canary; using the previous version", name)
	stable.Status = job.Status
	return stable, nil
}

// jobLike returns the job for orch run --like: it runs the command in words once, with the image, variables, mounts and networks of
// job, but without its ports, schedule and volume replicas.
func (r *Run) jobLike(ctx context.Context, job api.Job, words []string) (api.Job, error) {
	name := job.Name
	like := job
	like.Volumes = slices.Clone(job.Volumes)
	usual := api.NewJob()
	job.Name = jobspec.DefaultName(api.Job{Image: job.Name + "-run"}, randomLetters(4))

	// The service itself keeps its ports and names.
	job.Ports = usual.Ports
	job.Domains = nil
	job.Aliases = nil
	job.Hostname = ""
	job.Schedule = ""
	job.TimeZone = ""
	job.Copies = 0
	job.Priority = 0
	job.MaxAttempts = 0
	job.Autoscale = api.Autoscale{}
	job.Apart = ""
	job.MaxPerNode = 0
	job.SpreadOver = ""
	job.Update = usual.Update
	runOnce(&job)
	job.Resources = api.Resources{CPUs: api.Core / 100, Memory: 16 << 20}
	job.Env = maps.Clone(job.Env)
	job.Labels = maps.Clone(job.Labels)
	if r.Spec.Given("name") {
		job.Name = r.Spec.Name()
	}

	if len(words) > 0 {
		job.Command = words
	}
	if err := r.Spec.Change(&job); err != nil {
		return job, err
	}

	if len(like.AnonymousVolumes()) > 0 { // as with docker compose run, the command gets new ones
		job.Labels = withLabel(job.Labels, api.LabelLike, cmp.Or(like.Labels[api.LabelLike], name))
	}
	if !job.IsCommand() {
		job.Labels = withLabel(job.Labels, api.LabelCommand, "true")
	}

	for _, v := range like.Volumes { // -v and --mount add to them, as with docker compose run
		if !slices.ContainsFunc(job.Volumes, func(own api.Volume) bool { return own.Target == v.Target }) {
			job.Volumes = append(job.Volumes, v)
		}
	}

	ownProgram := len(words) > 0 || r.Spec.Given("entrypoint")
	if data := writtenByBoth(like, job); data != "" && !ownProgram && MayRun(like) {
		return job, &exit.UsageError{
			Text: fmt.Sprintf("no command given: a second instance of job %s would write to %s", name, data),
			Hint: fmt.Sprintf("specify a command: orch run --like %s -- COMMAND", name),
		}
	}

	if !r.Spec.Given("constraint") && sharesData(like, job) {
		if err := r.followData(ctx, like, &job); err != nil {
			return job, err
		}
	}
	return job, nil
}

// withLabel returns labels, which may be nil, with one more.
func withLabel(labels map[string]string, key, value string) map[string]string {
	all := map[string]string{key: value}
	maps.Copy(all, labels)
	return all
}

// runOnce makes job a one-off command: a single task that runs at most once, without the checks and the signal of the image's own program.
func runOnce(job *api.Job) {
	job.Type = api.BatchJob
	job.Replicas = 1
	job.Restart = api.Restart{Policy: "no"}
	job.Healthcheck = api.Healthcheck{}
	if job.Driver == "docker" {
		job.Healthcheck.Disable, job.StopSignal = true, "SIGTERM"
	}
}

// MayRun reports whether the program of j may be running: j is a service that has neither stopped nor ended, or a batch job in a run.
func MayRun(j api.Job) bool {
	switch {
	case j.Status == nil:
		return true
	case j.Type == api.BatchJob:
		return j.Status.Running > 0
	}
	return j.Status.State != api.JobStopped && j.Status.State != api.JobComplete && !j.Status.Over
}

// writtenByBoth returns a volume or directory that the first tasks of both jobs write to and that is no scratch, or "".
func writtenByBoth(a, b api.Job) string {
	// Only the first job knows whether the data of a named volume is disposable.
	b.Volumes = slices.Concat(sharing.Written(b), b.NamedVolumes(0))
	b.Scratch = nil

	overlap := sharing.Classify(sharing.Task(&a, 0), sharing.Task(&b, 0))
	if !overlap.SameSource {
		return ""
	}
	if a.Mounts(overlap.Data) {
		return "volume " + overlap.Data
	}
	return overlap.Data
}

// sharesData reports whether the same volume or directory binds the first tasks of both jobs.
func sharesData(a, b api.Job) bool {
	return firstCommon(a.BindingVolumes(0), b.BindingVolumes(0)) != "" || firstCommon(a.Data(), b.Data()) != ""
}

// firstCommon returns the first of a that is in b, or "".
func firstCommon(a, b []string) string {
	if i := slices.IndexFunc(a, func(s string) bool { return slices.Contains(b, s) }); i >= 0 {
		return a[i]
	}
	return ""
}

// followData has job run where the data of the first task of like are, whatever the constraints of like say. Volumes
// take it there by themselves, but directories bind only the job that has written them.
func (r *Run) followData(ctx context.Context, like api.Job, job *api.Job) error {
	var t api.Task
	err := r.Session.Query(ctx, func(ctx context.Context, c console.Client) (err error) {
		t, err = c.Task(ctx, api.TaskID{Job: like.Name}.Slot())
		return err
	})
	if err != nil && api.CodeOf(err) != api.TaskNotFound {
		return fmt.Errorf("cannot locate the data of %s: %w", like.Name, err)
	}
	if t.Home == "" { // a job that has never run has no task, or no home
		return nil
	}

	// The home may be that of other data: of anonymous volumes, which a one-off command does not get, or of a mount that the Compose file
	// has replaced since the deploy.
	isMounted := func(s api.Storage) bool {
		return s.Kind != api.StorageAnonymous && slices.ContainsFunc(job.Storage(0), func(own api.Storage) bool { return own.Source == s.Source })
	}
	if len(t.Storage) > 0 && !slices.ContainsFunc(t.Storage, isMounted) {
		return nil
	}

	job.Constraints = nil
	if len(job.Data()) > 0 {
		job.Constraints = []string{"node.id==" + string(t.Home)}
	}
	return nil
}
