package deploy

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// applyAsRelease applies d.plan as the next release of the project, and leaves the releases as they are then in d.releases.
func (d *command) applyAsRelease(ctx context.Context, cmd *cobra.Command, c cli.Client) error {
	if d.lock == nil {
		return d.apply(ctx, cmd, c)
	}
	if err := d.beginRelease(ctx); err != nil {
		if err := d.doWithoutReleases(c, err); err != nil {
			return err
		}
	}
	err := d.apply(ctx, cmd, c)
	d.endRelease(ctx, d.outcome(ctx, err))
	if err != nil && d.undoesFailure() && ctx.Err() == nil {
		return append(cli.ErrorsIn(err), cli.ErrorsIn(d.undo(ctx, cmd, c))...)
	}
	return err
}

func (d *command) beginRelease(ctx context.Context) error {
	begin := api.ReleaseBegin{Deploy: d.lock.deploy, Commit: d.commit, Subject: d.subject}
	if d.purpose == toRollBack {
		begin.BackTo, begin.Commit = d.target.Number, d.target.Commit
		begin.Subject = d.target.Subject
	}
	for _, s := range d.plan.Services {
		begin.Services = append(begin.Services, d.described[s.Job.Name])
	}
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	_, err := d.lock.BeginRelease(ctx, d.plan.Project, begin)
	if api.CodeOf(err) == api.UnknownField { // the node runs an earlier release
		begin.Subject = ""
		_, err = d.lock.BeginRelease(ctx, d.plan.Project, begin)
	}
	return err
}

func (d *command) endRelease(ctx context.Context, outcome api.DeployOutcome) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	var err error
	d.releases, err = d.lock.EndRelease(ctx, d.plan.Project, api.ReleaseEnd{Deploy: d.lock.deploy, Outcome: outcome})
	if err != nil {
		d.say("warning: the end of the release is not recorded (%v): orch history -p %s says what runs now", err, d.plan.Project)
	}
}

// outcome returns what the error of apply means for the release. One that the command only gave up waiting for may still become good.
func (d *command) outcome(ctx context.Context, err error) api.DeployOutcome {
	fails := func(err error) bool {
		return d.undoesFailure() || exit.Code(err) != exit.Waiting && exit.Code(err) != exit.Unreachable
	}
	switch {
	case err == nil && !d.detach:
		return api.DeploySucceeded
	case ctx.Err() == nil && slices.ContainsFunc(cli.ErrorsIn(err), fails):
		return api.DeployFailed
	}
	return api.DeployUnwatched
}

// undoesFailure reports whether the command is a deploy with --atomic, and not the rollback that follows one.
func (d *command) undoesFailure() bool { return d.atomic && d.purpose != toRollBack }

// undo takes the project back to its last good release, after a deploy with --atomic has failed.
func (d *command) undo(ctx context.Context, cmd *cobra.Command, c cli.Client) error {
	good := currentOf(d.releases)
	if good == nil {
		d.say("--atomic: no good release of %s is known, so nothing goes back", d.plan.Project)
		return nil
	}
	d.say("--atomic: the deploy has failed")
	back := Rollback{Project: d.plan.Project, Release: good.Number, WithImage: d.withImage, Timeout: d.timeout}.command(d.env)
	back.lock, back.atomic = d.lock, true
	patience := time.Duration(d.timeout)
	if patience > 0 { // a migration that has just outlasted it may keep its service stopped
		patience = max(patience, defaultTimeout)
	}
	err := back.rollBack(ctx, cmd, c, patience)
	if back.releases != nil {
		d.releases, d.target, d.keptImages = back.releases, back.target, back.keptImages
	}
	return err
}

// describe notes what the files say of the services, before builds rename their images.
func (d *command) describe() {
	d.commit = commitOf(d.dir)
	d.subject = subjectOf(d.dir)
	d.described = map[string]api.DeployedService{}
	for _, s := range d.plan.Services {
		described := api.DeployedService{Name: s.Name, Job: s.Job.Name, Image: s.Job.Image, DependsOn: map[string]string{}}
		for _, after := range s.After {
			described.DependsOn[after.Service] = after.Condition
		}
		d.described[s.Job.Name] = described
	}
}

// commitOf returns the commit of the git checkout that has dir, with "-dirty" if tracked files differ from it, or "".
func commitOf(dir string) string {
	root := checkoutOf(dir)
	if root == "" {
		return ""
	}
	out, err := exec.Command("git", "-C", root, "describe", "--always", "--dirty", "--exclude=*").Output()
	if err != nil { // git does not look at the files of another user's checkout
		out, err = exec.Command("git", "--git-dir", filepath.Join(root, ".git"), "rev-parse", "--short", "HEAD").Output()
	}
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(out))
}

// subjectOf returns the subject of the commit of the git checkout that has dir, or "".
func subjectOf(dir string) string {
	root := checkoutOf(dir)
	if root == "" {
		return ""
	}
	out, err := exec.Command("git", "--git-dir", filepath.Join(root, ".git"), "log", "-1", "--no-show-signature", "--format=%s").Output()
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%.100s", strings.TrimSpace(string(out))) // 100 characters fit the API's limit in any script
}

// Releases lists the releases of a project. It fails if there is no such project, or if the node keeps no releases.
func Releases(ctx context.Context, c cli.Client, project string, q api.ReleaseQuery) ([]api.ProjectRelease, error) {
	deployer, err := cli.As[api.Deployer](c)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	all, err := deployer.ProjectReleases(ctx, project, q)
	if err == nil && len(all) == 0 {
		_, err = cli.InProject(ctx, c, project, nil)
	}
	return all, explainOldNode(c, err)
}
