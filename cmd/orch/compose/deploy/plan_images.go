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

// findPrebuilt lets a deploy with --no-build use the local images from an earlier "orch compose build". It assigns each
// image to its service, and records it in plan.prebuilt for upload.
func (pf *projectFiles) findPrebuilt(ctx context.Context) {
	if !pf.source.NoBuild || pf.opts.Pull == PullAlways {
		return
	}

	for _, name := range pf.project.ServiceNames() {
		jobName := compose.JobName(pf.project.Name, name)
		var note builtNote
		found := pf.notes.read(jobName, &note)
		if !found {
			continue
		}

		// The image is named after the job if the Compose file does not name it.
		image := cmp.Or(pf.project.Services[name].Image, jobName)
		if !pf.engine.hasImage(ctx, image, note.ID) {
			continue
		}

		pf.project.UseImage(name, image)
		service := compose.Service{Name: name, Job: api.Job{Name: jobName, Image: image}}
		pf.plan.prebuilt = append(pf.plan.prebuilt, prebuiltImage{service: service, note: note})
	}
}

// checkPrebuilt checks that the images from an earlier local build can be uploaded, and drops the unused ones from the plan.
// If the token may not upload images, the nodes pull them from the registry instead. That is an error for a service without
// an image name in the Compose file.
func (pl *planner) checkPrebuilt(ctx context.Context, c console.Client) error {
	pl.plan.prebuilt = filter(pl.plan.prebuilt, pl.plan.usesPrebuilt)
	if len(pl.plan.prebuilt) == 0 {
		return nil
	}
	if !pl.site.uploadForbidden(ctx, c) {
		return nil
	}

	for _, prebuilt := range pl.plan.prebuilt {
		s := prebuilt.service

		// The image is named after the job if the Compose file does not name it.
		if s.Job.Image == s.Job.Name {
			return pl.adminRequiredError(s.Name)
		}
		pl.report.Notef("%s will pull %s from the registry, because uploading a local image requires an admin token",
			s.Name, s.Job.Image)
	}

	pl.plan.prebuilt = nil
	return nil
}

// usesPrebuilt reports whether any service of the plan runs the image.
func (p *plan) usesPrebuilt(image prebuiltImage) bool {
	return slices.ContainsFunc(p.Services, func(s compose.Service) bool { return s.Job.Image == image.service.Job.Image })
}

// uploadForbidden reports whether local images would have to be uploaded, but the client has no admin token.
func (st *site) uploadForbidden(ctx context.Context, c console.Client) bool {
	return st.remote && notAdmin(ctx, c)
}

// checkUpload fails if a locally built image must be uploaded to a remote node and the client has no admin token.
func (pl *planner) checkUpload(ctx context.Context, c console.Client) error {
	builds := pl.plan.Builds()
	if len(builds) > 0 && pl.site.uploadForbidden(ctx, c) {
		return pl.adminRequiredError(builds[0].Name)
	}
	return nil
}

// adminRequiredError returns an error explaining that uploading the service's image requires an admin token.
func (pl *planner) adminRequiredError(service string) error {
	return api.Errorf(api.Forbidden,
		"%s cannot be deployed (nothing was changed): the image of %s is built locally, and uploading it to %s requires an admin token",
		pl.plan.Project, service, pl.site.connected.Name).
		WithHint("use an admin token, or push the image to a registry, set image in the Compose file, and deploy again with --no-build")
}
