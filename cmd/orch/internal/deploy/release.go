package deploy

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A releaseLog holds the lock of a project, and has the cluster record what is applied as a release.
type releaseLog struct {
	plan     *plan
	opts     *Options
	env      *console.Env
	observer Observer
	report   output.Reporter

	lock    *projectLock         // nil if no release is recorded
	history []api.ProjectRelease // of the project, once the operation has ended its own
	kept    KeptImages           // by a rollback
}

func (rl *releaseLog) isRecording() bool { return rl.lock != nil }

func (rl *releaseLog) begin(ctx context.Context) error {
	begin := api.ReleaseBegin{Deploy: rl.lock.deploy, Commit: rl.plan.commit, Subject: rl.plan.subject}
	if rl.plan.purpose == toRollBack {
		begin.BackTo, begin.Commit = rl.plan.target.Number, rl.plan.target.Commit
		begin.Subject = rl.plan.target.Subject
	}

	for _, s := range rl.plan.Services {
		begin.Services = append(begin.Services, rl.plan.described[s.Job.Name])
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	_, err := rl.lock.BeginRelease(ctx, rl.plan.Project, begin)
	if api.CodeOf(err) == api.UnknownField { // the node runs an earlier release
		begin.Subject = ""
		_, err = rl.lock.BeginRelease(ctx, rl.plan.Project, begin)
	}
	return err
}

func (rl *releaseLog) end(ctx context.Context, outcome api.DeployOutcome) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()

	var err error
	rl.history, err = rl.lock.EndRelease(ctx, rl.plan.Project, api.ReleaseEnd{Deploy: rl.lock.deploy, Outcome: outcome})
	if err != nil {
		rl.report.Warnf("cannot record the result of the release (%v); to see what is running: orch history -p %s", err, rl.plan.Project)
	}
}

// outcome returns what the error of apply means for the release. One that the command only gave up waiting for may still become good.
func (rl *releaseLog) outcome(ctx context.Context, err error) api.DeployOutcome {
	fails := func(err error) bool {
		return rl.plan.undoesFailure() || exit.Code(err) != exit.Waiting && exit.Code(err) != exit.Unreachable
	}
	switch {
	case err == nil && !rl.opts.Detach:
		return api.DeploySucceeded
	case ctx.Err() == nil && slices.ContainsFunc(console.ErrorsIn(err), fails):
		return api.DeployFailed
	}
	return api.DeployUnwatched
}

// describe notes what the files say of the services, before builds rename their images.
func (p *plan) describe() {
	p.commit = commitOf(p.dir)
	p.subject = subjectOf(p.dir)
	p.described = map[string]api.DeployedService{}
	for _, s := range p.Services {
		described := api.DeployedService{Name: s.Name, Job: s.Job.Name, Image: s.Job.Image, DependsOn: map[string]string{}}
		for _, after := range s.After {
			described.DependsOn[after.Service] = after.Condition
		}
		p.described[s.Job.Name] = described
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
func Releases(ctx context.Context, c console.Client, project string, q api.ReleaseQuery) ([]api.ProjectRelease, error) {
	deployer, err := console.As[api.Deployer](c)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	all, err := deployer.ProjectReleases(ctx, project, q)
	if err == nil && len(all) == 0 {
		_, err = console.InProject(ctx, c, project, nil)
	}
	return all, explainOldNode(c, err)
}

// read sets rl.history for the last lines, also after Ctrl-C.
func (rl *releaseLog) read(ctx context.Context, c console.Client) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()

	var err error
	rl.history, err = Releases(ctx, c, rl.plan.Project, api.ReleaseQuery{})
	if err != nil {
		rl.report.Warnf("cannot read the releases (%v); to see what is running: orch history -p %s", err, rl.plan.Project)
	}
}
