package deploy

import (
	"cmp"
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// With --no-build, docker compose runs the image that this machine has built before. So does a deploy, if a separate build has left a
// note of it.

// A prebuiltImage is an image that a separate build has made for a service, and that still has its name on this machine.
type prebuiltImage struct {
	service compose.Service // only with the names of the service, its job and the image
	note    builtNote
}

// findPrebuilt sets plan.prebuilt, and gives each of these images to its service in pf.project.
func (pf *projectFiles) findPrebuilt(ctx context.Context) {
	if !pf.source.NoBuild || pf.opts.Pull == PullAlways {
		return
	}

	for _, name := range pf.project.ServiceNames() {
		p := prebuiltImage{service: compose.Service{Name: name}}
		job := &p.service.Job
		job.Name = compose.JobName(pf.project.Name, name)
		job.Image = cmp.Or(pf.project.Services[name].Image, job.Name)
		if pf.notes.read(job.Name, &p.note) && pf.engine.hasImage(ctx, job.Image, p.note.ID) {
			pf.project.UseImage(name, job.Image)
			pf.plan.prebuilt = append(pf.plan.prebuilt, p)
		}
	}
}

// checkPrebuilt leaves in plan.prebuilt the images that the plan needs and that can be sent. For the others, it warns that the nodes ask
// the registry, or fails if the files name no image that one could have.
func (pl *planner) checkPrebuilt(ctx context.Context, c console.Client) error {
	pl.plan.prebuilt = slices.DeleteFunc(pl.plan.prebuilt, func(p prebuiltImage) bool {
		return !slices.ContainsFunc(pl.plan.Services, func(s compose.Service) bool { return s.Job.Image == p.service.Job.Image })
	})
	if len(pl.plan.prebuilt) == 0 || !pl.site.remote || !notAdmin(ctx, c) {
		return nil
	}

	for _, p := range pl.plan.prebuilt {
		if p.service.Job.Image == p.service.Job.Name {
			return pl.adminRequiredError(p.service.Name)
		}
		pl.report.Notef("%s will pull %s from the registry, because uploading a local image requires an admin token",
			p.service.Name, p.service.Job.Image)
	}

	pl.plan.prebuilt = nil
	return nil
}

// checkUpload fails if an image is built on this machine and has to be uploaded to a node, but the token is not that of an admin.
func (pl *planner) checkUpload(ctx context.Context, c console.Client) error {
	builds := pl.plan.Builds()
	if len(builds) == 0 || !pl.site.remote || !notAdmin(ctx, c) {
		return nil
	}
	return pl.adminRequiredError(builds[0].Name)
}

// adminRequiredError returns the error for a token that may not send the image of that service.
func (pl *planner) adminRequiredError(service string) error {
	return api.Errorf(api.Forbidden,
		"%s cannot be deployed (nothing was changed): the image of %s is built locally, and uploading it to %s requires an admin token",
		pl.plan.Project, service, pl.site.self.Name).
		WithHint("use an admin token, or push the image to a registry, set image in the Compose file, and run: orch deploy --no-build")
}
