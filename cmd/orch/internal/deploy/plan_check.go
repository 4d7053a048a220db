package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A planner fits a plan to the cluster, and refuses it if it would not work there.
type planner struct {
	plan     *plan
	opts     *Options
	site     *site
	observer Observer
	report   output.Reporter

	files    *projectFiles
	placer   *placer
	data     *dataChecker
	releases *releaseLog
}

// check fits the plan of a deploy to the cluster. The order matters, since each stage sees the mounts and constraints that the earlier
// ones have added.
func (pl *planner) check(ctx context.Context, c console.Client) error {
	return inOrder(ctx, c,
		// Complete the jobs with what the cluster has.
		pl.plan.readJobs,
		pl.files.keepMounts,
		pl.continueProject,
		pl.checkExternalSecrets,
		pl.files.nameAnonymous,
		pl.checkPlatforms,
		pl.placer.findNetworkOwners,
		pl.noteIsolation,

		// Decide where they run, and where their images come from.
		pl.placer.placeLocal,
		pl.keepMountOrder,
		pl.checkUpload,
		pl.checkPrebuilt,
		pl.placer.placeProxies,
		pl.placer.placeMonitoring,
		pl.placer.colocate,

		// Refuse what would harm data, or fail halfway.
		pl.data.checkWriters,
		pl.data.checkOtherProjects,
		pl.checkPorts,
		pl.placer.checkAllowances,
		pl.checkWrites,
		pl.data.checkPaths,
		pl.data.checkData,
		pl.warnOfMisfits,
	)
}

// checkRollback is check for the jobs of an earlier release, which are complete and placed already.
func (pl *planner) checkRollback(ctx context.Context, c console.Client) error {
	return inOrder(ctx, c, pl.data.checkWriters, pl.checkPorts, pl.checkAllWrites, pl.data.checkPaths, pl.data.checkData)
}

// checkOneOff is check for a task that has no ports and no names.
func (pl *planner) checkOneOff(ctx context.Context, c console.Client) error {
	if err := pl.files.checkOrigin(); err != nil {
		return err
	}
	return inOrder(ctx, c, pl.files.nameAnonymous, pl.placer.findNetworkOwners, pl.placer.placeLocal, pl.checkUpload,
		pl.placer.checkAllowances, pl.data.checkPaths)
}

// continueProject checks that the stored jobs are of this very project, waits for their migrations, and keeps those of their settings
// that the files do not have.
func (pl *planner) continueProject(ctx context.Context, c console.Client) error {
	if err := pl.files.checkOrigin(); err != nil {
		return err
	}
	if err := pl.awaitEarlier(ctx, c, pl.opts.Timeout.Limit); err != nil {
		return err
	}

	if name := pl.plan.Hidden(); name != "" && len(pl.plan.stored) == 0 { // too late for a project that runs already
		pl.report.Warnf("this project name hides internet hosts such as %s from all containers; choose another name with -p", name)
	}
	pl.keepCopies()
	pl.noteFormerAuthPorts()
	return nil
}

// keepMountOrder is the stage for [compose.Plan.KeepMountOrder]. It follows the last stage that adds mounts.
func (pl *planner) keepMountOrder(context.Context, console.Client) error {
	pl.plan.KeepMountOrder(pl.plan.stored)
	return nil
}

// keepCopies lets each service for which the files name no number of copies keep those that it has, and says so.
func (pl *planner) keepCopies() {
	for i := range pl.plan.Services {
		s := &pl.plan.Services[i]
		asked := s.Job.FailoverAfter
		// The API deletes copies if it gets a lower number, and a file that names none has not asked for that.
		if s.NamesCopies || !jobspec.KeepCopies(&s.Job, pl.plan.stored[s.Job.Name]) {
			continue
		}
		if time.Duration(asked) >= time.Minute { // the least that copies allow
			s.Job.FailoverAfter = asked
		}
		pl.report.Notef("%s keeps the copies of its data. To delete them, set x-orch-copies: 0", s.Name)
	}
}

// checkWrites asks the cluster for a dry run of the jobs that it might refuse, so that deploy does not fail after it has changed
// some services. It fails if a job changes the driver or options of an existing volume, asks for a port or a domain that is taken, or
// needs more rights than the token has.
func (pl *planner) checkWrites(ctx context.Context, c console.Client) error {
	special := func(v api.Volume) bool { return v.Named() && (v.Driver != "" || len(v.Options) > 0) }
	limited := notAdmin(ctx, c)
	for _, s := range pl.plan.Services {
		old := pl.plan.stored[s.Job.Name]
		gains := slices.ContainsFunc(s.Job.Ports, func(p api.Port) bool { return p.Ingress() && !old.HasIngress(p.Published) })
		gains = gains || !slices.Equal(s.Job.Spec().Domains, old.Domains)
		gains = gains || len(s.Job.PostStart)+len(s.Job.PreStop) > 0 && old.Format() < api.FormatFive
		gains = gains || s.Job.Priority != 0 && old.Priority == 0
		if !limited && !gains && !slices.ContainsFunc(slices.Concat(s.Job.Volumes, old.Volumes), special) {
			continue
		}

		if err := pl.checkWrite(ctx, c, s.Job); err != nil {
			return fmt.Errorf("cannot deploy %s (nothing was changed): %w", s.Job.Name, err)
		}
	}
	return nil
}

func (pl *planner) checkWrite(ctx context.Context, c console.Client, job api.Job) error {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	_, err := pl.plan.ports.plan(ctx, c, job, pl.plan.writeOptions(job))
	if slices.Contains([]api.Code{api.VolumeDiffers, api.PortTaken, api.Forbidden, api.NewerRelease}, api.CodeOf(err)) ||
		len(job.Domains) > 0 && refusesDomains(job, err) {
		return err
	}
	return pl.checkPasswords(ctx, c, job) // any other error is reported when the job is written
}

// refusesDomains reports whether err, of a dry run of job, is about its domains. Other secrets than certificates may be missing still,
// since deploy makes them later.
func refusesDomains(job api.Job, err error) bool {
	switch api.CodeOf(err) {
	case api.DomainTaken, api.BadRequest, api.Invalid:
		return true
	case api.SecretNotFound:
		return len(job.Secrets) == 0
	}
	return false
}

// notAdmin reports whether the token of c has a role below admin.
func notAdmin(ctx context.Context, c console.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	_, err := c.Tokens(ctx) // only admins may list them
	return api.CodeOf(err) == api.Forbidden
}

// checkExternalSecrets fails if the deploy would wait for a service that mounts a secret which the cluster lacks. Otherwise the secret can
// be created later, so it only warns.
func (pl *planner) checkExternalSecrets(ctx context.Context, c console.Client) error {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()

	for _, name := range slices.Sorted(maps.Keys(pl.plan.External)) {
		users := slices.DeleteFunc(pl.plan.Jobs(), func(j api.Job) bool { return !j.UsesSecret(name) })
		if _, err := c.Secret(ctx, name); api.CodeOf(err) != api.SecretNotFound || len(users) == 0 {
			continue
		}

		missing := pl.plan.External[name]
		missing.Text = fmt.Sprintf("the external secret %q does not exist", name)
		if pl.opts.Detach || !slices.ContainsFunc(users, startsAtOnce) {
			pl.report.Warnf("%s. Tasks wait until you create it: orch secret create %s FILE", missing, name)
			continue
		}
		return api.Errorf(api.SecretNotFound, "cannot deploy %s (nothing was changed): %s", pl.plan.Project, missing).
			WithHint("check the name with orch secret ls, or create it: orch secret create %s FILE", name)
	}
	return nil
}

// startsAtOnce reports whether job gets tasks as soon as it is written.
func startsAtOnce(job api.Job) bool {
	return job.Schedule == "" && (job.Replicas > 0 || job.Type == api.GlobalJob)
}

// checkPasswords returns an error if the option auth of a domain of job names a secret that neither the file nor the cluster has.
func (pl *planner) checkPasswords(ctx context.Context, c console.Client, job api.Job) error {
	for _, domain := range job.Domains {
		if domain.Auth == "" || slices.ContainsFunc(pl.plan.Values, func(v compose.Value) bool { return v.Name == domain.Auth }) {
			continue
		}
		if _, err := c.Secret(ctx, domain.Auth); api.CodeOf(err) == api.SecretNotFound {
			return err
		}
	}
	return nil
}

// checkAllWrites fails if the cluster would refuse one of the jobs. Unlike a deploy, a rollback prepares nothing that could change that.
func (pl *planner) checkAllWrites(ctx context.Context, c console.Client) error {
	for _, job := range pl.plan.Jobs() {
		asking, cancel := context.WithTimeout(ctx, console.RequestTimeout)
		_, err := pl.plan.ports.plan(asking, c, job, pl.plan.writeOptions(job))
		cancel()
		if err != nil {
			return fmt.Errorf("cannot roll back %s (nothing was changed): %w", job.Name, err)
		}
	}
	return nil
}
