package deploy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A preparer provides the cluster with the directories, volumes, images and secrets that the jobs of a plan need.
type preparer struct {
	plan   *plan
	opts   *Options
	site   *site
	notes  noteStore
	report output.Reporter

	builder  *builder
	uploader *uploader
	values   *valueSender
}

// prepareDeploy runs prepare, and then the steps that a deploy needs but a one-off command must skip: setting the passwords of domains and
// creating shared volumes.
func (pr *preparer) prepareDeploy(ctx context.Context, c console.Client) error {
	if err := inOrder(ctx, c, pr.prepare, pr.values.setPasswords); err != nil {
		return err
	}
	pr.createVolumes(ctx, c)
	return nil
}

// prepare creates what the jobs need before they can start: missing directories, adopted volumes, images and secrets.
func (pr *preparer) prepare(ctx context.Context, c console.Client) error {
	if err := pr.makeDirs(ctx, c); err != nil {
		return err
	}
	if err := pr.adopt(ctx, c); err != nil {
		return err
	}

	for i := range pr.plan.Services {
		s := &pr.plan.Services[i]
		for _, t := range s.Trees {
			if err := pr.uploader.distributeTree(ctx, c, t, s.Name); err != nil {
				return fmt.Errorf("cannot distribute %s: %w", t.Source, err)
			}
		}
	}

	if err := pr.prepareImages(ctx, c); err != nil {
		return err
	}

	pr.noteFewerTasks()
	return pr.values.send(ctx, c)
}

// makeDirs creates the missing directories that services mount. If the project has a node directory, the node creates the directories in
// plan.newDirs. Otherwise they are created on this machine.
func (pr *preparer) makeDirs(ctx context.Context, c console.Client) error {
	for _, p := range pr.plan.newDirs {
		if _, err := inspectPath(ctx, c, p, true); err != nil {
			return fmt.Errorf("cannot create the directory that %s mounts: %w", p.service, err)
		}
		pr.report.Notef("%s did not exist on %s: created an empty directory%s", p.path, p.node.Name, p.notUploadedNote())
	}

	if pr.plan.hasNodeDir() {
		pr.rememberLocation()
		return nil
	}

	for _, s := range pr.plan.Services {
		for _, dir := range s.Dirs {
			if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
				continue
			}
			if err := os.MkdirAll(dir, 0o755); err != nil {
				return fmt.Errorf("cannot create the directory that %s mounts: %w", s.Name, err)
			}
			pr.report.Notef("%s did not exist: created an empty directory", dir)
		}
	}
	return nil
}

// rememberLocation saves the plan's node directory, so that later deploys can look for data there. Errors are ignored, because they only
// make that search less thorough.
func (pr *preparer) rememberLocation() {
	_ = pr.notes.store(pr.plan.Project, locationNote{pr.plan.NodeDir})
}

// adopt registers the services' existing volumes on the project's host with the cluster. If the node refuses, because it runs an older
// version of orch or the token lacks permission, the service is pinned to the host instead.
func (pr *preparer) adopt(ctx context.Context, c console.Client) error {
	for i := range pr.plan.Services {
		s := &pr.plan.Services[i]
		for _, v := range s.Adopts {
			_, err := c.CreateVolume(ctx, api.VolumeCreation{Name: v.Source, Node: string(pr.site.host.ID), Driver: v.Driver, Options: v.Options})
			// A volume of that name with another driver or other options may show other data.
			if api.CodeOf(err) == api.VolumeDiffers || ctx.Err() != nil {
				return fmt.Errorf("cannot use the volume %s of %s: %w", v.Source, pr.plan.hostName(), err)
			}
			if err != nil {
				pr.report.Warnf("%s can run only on %s, because the cluster failed to adopt its volume: %v", s.Name, pr.plan.hostName(), err)
				s.Job.Constraints = append(s.Job.Constraints, placement.OnNode(pr.site.host.ID))
				break
			}
		}
	}
	return nil
}

// createVolumes creates plan.newVolumes. If the cluster refuses, because the token lacks the right or the node is unreachable, the
// services are kept on one machine by the order in which they start, or by constraints.
func (pr *preparer) createVolumes(ctx context.Context, c console.Client) {
	for _, group := range pr.plan.newVolumes {
		ok := group.Node != ""
		for _, v := range group.Volumes {
			if ok {
				creation := api.VolumeCreation{Name: v.Source, Node: string(group.Node), Driver: v.Driver,
					Options: v.Options, Project: pr.plan.Project}
				if v.External { // the project must not own it
					creation.Project = ""
				}
				_, err := c.CreateVolume(ctx, creation)
				ok = err == nil
			}
		}

		if !ok {
			pr.plan.placement().NotCreated(group)
		}
	}
}

// prepareImages builds the plan's images, distributes them to the nodes, and updates the jobs to use the resulting image names.
func (pr *preparer) prepareImages(ctx context.Context, c console.Client) error {
	inCluster := pr.clusterHasBuilds(ctx, c)
	built, err := pr.sendPrebuilt(ctx, c) // maps image names in the Compose file to their final names
	if err != nil {
		return err
	}

	for _, s := range pr.plan.Builds() {
		image, err := pr.builder.image(ctx, s, inCluster)
		if err != nil {
			return fmt.Errorf("cannot build the image of %s: %w", s.Name, err)
		}
		built[s.Job.Image], s.Job.Image = image, image
		if err := pr.uploader.distributeImage(ctx, c, image, s.Name); err != nil {
			return fmt.Errorf("cannot distribute the image of %s: %w", s.Name, err)
		}
	}

	// A service without a build section may use an image that another service builds.
	for i := range pr.plan.Services {
		if job := &pr.plan.Services[i].Job; built[job.Image] != "" {
			job.Image, job.Pull = built[job.Image], "never"
		}
	}
	return nil
}

// sendPrebuilt tags the images from earlier standalone builds and distributes them to the nodes. It returns a map from each image's name in
// the Compose files to its name on the nodes.
func (pr *preparer) sendPrebuilt(ctx context.Context, c console.Client) (map[string]string, error) {
	names := map[string]string{}
	for _, p := range pr.plan.prebuilt {
		image, err := pr.builder.tag(ctx, &p.service, p.note.ID)
		if err == nil {
			err = pr.uploader.distributeImage(ctx, c, image, p.service.Name)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot distribute the image of %s: %w", p.service.Name, err)
		}
		names[p.service.Job.Image] = image
	}
	return names, nil
}

// clusterHasBuilds reports whether a remote deploy can skip building, because the connected node already has every image, built from the
// same inputs. This matters on fresh machines such as CI runners, where a rebuild could produce a different image and replace the tasks.
// The result covers all images together, because one image may be based on another.
func (pr *preparer) clusterHasBuilds(ctx context.Context, c console.Client) bool {
	return pr.site.remote && !pr.opts.forcesRebuild() && !slices.ContainsFunc(pr.plan.Builds(), func(s *compose.Service) bool {
		old := pr.plan.stored[s.Job.Name]
		hash := hashOf(s)

		// Pushing an image to the connected node itself tests whether the node has it.
		return hash == "" || hash != old.Labels[api.LabelBuild] ||
			c.PushImage(ctx, api.ImagePush{Image: old.Image, Nodes: []string{"self"}}, func(api.ImageCopy) error { return nil }) != nil
	})
}

// noteFewerTasks tells the user which services the deploy scales down to match the Compose files, for example after orch scale.
func (pr *preparer) noteFewerTasks() {
	for _, s := range pr.plan.Services {
		_, hasScaleFlag := pr.opts.Scale[s.Name]
		if old := pr.plan.stored[s.Job.Name]; s.Job.Type == api.ServiceJob && old.Replicas > s.Job.Replicas && !hasScaleFlag {
			pr.report.Notef("Scaling %s down from %d to %d to match the Compose file. To keep the previous scale, "+
				"set deploy.replicas: %[2]d",
				s.Job.Name, old.Replicas, s.Job.Replicas)
		}
	}
}
