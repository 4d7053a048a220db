package deploy

import (
	"cmp"
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// With --no-build, docker compose runs the image that was last built on this machine. A deploy does the same if a standalone build has
// recorded the image in a note.

// A prebuiltImage is an image from a standalone build that is still tagged on this machine.
type prebuiltImage struct {
	service compose.Service // only the service, job and image names are set
	note    builtNote
}

// findPrebuilt finds the local images from earlier standalone builds when deploying with --no-build. It assigns each image to its service
// and records it in plan.prebuilt.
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

// checkPrebuilt reduces plan.prebuilt to the local images that the plan uses and that can be uploaded. Uploading to a remote node requires
// an admin token. Without one, the nodes pull from the registry instead, and it is an error if a service has no image name to pull.
func (pl *planner) checkPrebuilt(ctx context.Context, c console.Client) error {
	pl.plan.prebuilt = slices.DeleteFunc(pl.plan.prebuilt, func(p prebuiltImage) bool {
		return !slices.ContainsFunc(pl.plan.Services, func(s compose.Service) bool { return s.Job.Image == p.service.Job.Image })
	})
	if len(pl.plan.prebuilt) == 0 || !pl.site.remote || !notAdmin(ctx, c) {
		return nil
	}

	for _, p := range pl.plan.prebuilt {
		// The image is named after the job if the Compose file does not name it.
		if p.service.Job.Image == p.service.Job.Name {
			return pl.adminRequiredError(p.service.Name)
		}
		pl.report.Notef("%s will pull %s from the registry, because uploading a local image requires an admin token",
			p.service.Name, p.service.Job.Image)
	}

	pl.plan.prebuilt = nil
	return nil
}

// checkUpload fails if a locally built image must be uploaded to a remote node and the client has no admin token.
func (pl *planner) checkUpload(ctx context.Context, c console.Client) error {
	builds := pl.plan.Builds()
	if len(builds) == 0 || !pl.site.remote || !notAdmin(ctx, c) {
		return nil
	}
	return pl.adminRequiredError(builds[0].Name)
}

// adminRequiredError returns an error explaining that uploading the service's image requires an admin token.
func (pl *planner) adminRequiredError(service string) error {
	return api.Errorf(api.Forbidden,
		"%s cannot be deployed (nothing was changed): the image of %s is built locally, and uploading it to %s requires an admin token",
		pl.plan.Project, service, pl.site.self.Name).
		WithHint("use an admin token, or push the image to a registry, set image in the Compose file, and run: orch deploy --no-build")
}
