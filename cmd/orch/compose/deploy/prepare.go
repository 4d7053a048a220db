package deploy

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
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

	pr.reportScaleDowns()
	return pr.values.send(ctx, c)
}

// makeDirs creates the missing directories that services mount. If the project has a node directory, the node creates the directories in
// plan.newDirs. Otherwise they are created on this machine.
func (pr *preparer) makeDirs(ctx context.Context, c console.Client) error {
	for _, dir := range pr.plan.newDirs {
		request := api.PathRequest{Node: string(dir.node.ID), Path: dir.path, Create: true}
		if _, err := inspectPath(ctx, c, request); err != nil {
			return fmt.Errorf("cannot create the directory that %s mounts: %w", dir.service, err)
		}
		pr.report.Notef("%s did not exist on %s: created an empty directory%s", dir.path, dir.node.Name, dir.notUploadedNote())
	}

	if pr.plan.hasNodeDir() {
		pr.rememberLocation()
		return nil
	}
	return pr.makeLocalDirs(ctx, c)
}

// makeLocalDirs creates the missing directories that services mount on this machine.
func (pr *preparer) makeLocalDirs(ctx context.Context, c console.Client) error {
	for _, s := range pr.plan.Services {
		for _, dir := range s.Dirs {
			if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
				continue
			}

			point, err := pr.missingDisk(ctx, c, dir)
			if err != nil {
				return fmt.Errorf("cannot check the disk of %s: %w", dir, err)
			}
			if point != "" {
				pr.report.Warnf("%s was not created, because nothing is mounted at %s", dir, point)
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

// missingDisk returns the mount point of a missing disk that should hold a directory of the project's
// host, or "". A node that is not allowed to look knows of no disk.
func (pr *preparer) missingDisk(ctx context.Context, c console.Client, dir string) (string, error) {
	answer, err := c.PreparePath(ctx, api.PathRequest{Node: string(pr.site.host.ID), Path: dir})
	if isRejection(err) {
		return "", nil
	}
	return answer.MissingDisk, err
}

// rememberLocation saves the plan's node directory, so that later deploys can look for data there. Errors are ignored, because they only
// make that search less thorough.
func (pr *preparer) rememberLocation() {
	_ = pr.notes.store(pr.plan.Project, locationNote{pr.plan.NodeDir})
}

// adopt registers the services' existing volumes with the cluster.
func (pr *preparer) adopt(ctx context.Context, c console.Client) error {
	pr.registerFinds(ctx, c)
	for i := range pr.plan.Services {
		if err := pr.adoptVolumesOf(ctx, c, &pr.plan.Services[i]); err != nil {
			return err
		}
	}
	return nil
}

// adoptVolumesOf registers the service's existing Docker volumes with the cluster, so that its tasks follow them. If that
// fails, the service is constrained to the node with the volumes instead.
func (pr *preparer) adoptVolumesOf(ctx context.Context, c console.Client, s *compose.Service) error {
	for _, volume := range s.Adopts {
		_, err := c.CreateVolume(ctx, volumeCreation(volume, pr.site.host.ID))

		// A volume of that name with another driver or other options may show other data.
		if api.CodeOf(err) == api.VolumeDiffers || ctx.Err() != nil {
			return fmt.Errorf("cannot use volume %s on %s: %w", volume.Source, pr.plan.hostName(), err)
		}
		if err != nil {
			// The token may lack permission.
			pr.report.Warnf("%s can run only on node %s, because its volume could not be registered: %v",
				s.Name, pr.plan.hostName(), err)
			s.Job.Constraints = append(s.Job.Constraints, placement.OnNode(pr.site.host.ID))
			return nil
		}
	}
	return nil
}

// volumeCreation returns the request that creates the volume on the node.
func volumeCreation(volume api.Volume, node api.NodeID) api.VolumeCreation {
	return api.VolumeCreation{Name: volume.Source, Node: string(node), Driver: volume.Driver, Options: volume.Options}
}

// createVolumes creates plan.newVolumes. If the cluster refuses, because the token lacks the right or the node is unreachable, the
// services are kept on one machine by the order in which they start, or by constraints.
func (pr *preparer) createVolumes(ctx context.Context, c console.Client) {
	for _, group := range pr.plan.newVolumes {
		created := pr.createVolumeGroup(ctx, c, group)
		if !created {
			pr.plan.placement().ColocateWithoutVolumes(group)
		}
	}
}

// createVolumeGroup creates the volumes on their chosen node, and reports whether all were created.
func (pr *preparer) createVolumeGroup(ctx context.Context, c console.Client, group placement.NewVolumes) bool {
	if group.Node == "" {
		return false
	}

	for _, volume := range group.Volumes {
		if volume.External {
			continue // only a user creates it
		}

		request := volumeCreation(volume, group.Node)
		request.Project = pr.plan.Project
		if _, err := c.CreateVolume(ctx, request); err != nil {
			return false
		}
	}
	return true
}

// prepareImages builds the plan's images, distributes them to the nodes, and updates the jobs to use the resulting image names.
func (pr *preparer) prepareImages(ctx context.Context, c console.Client) error {
	if err := pr.builder.readTargets(ctx, c); err != nil {
		return err
	}

	pr.builder.hashes = pr.plan.BuildHashes()
	elsewhere := pr.builder.imagesElsewhere(ctx, c)
	inCluster := pr.clusterHasBuilds(ctx, c, elsewhere)
	finalNames, err := pr.sendPrebuilt(ctx, c) // by image name in the Compose file
	if err != nil {
		return err
	}

	for _, s := range pr.plan.Builds() {
		image, err := pr.builder.image(ctx, s, inCluster)
		if err != nil {
			return fmt.Errorf("cannot build the image of %s: %w", s.Name, err)
		}
		if !pr.plan.runsImageOf(s) {
			continue
		}

		finalNames[s.Job.Image] = image
		s.Job.Image = image
		if inCluster && elsewhere[image] {
			continue // the connected node has nothing to send
		}

		if err := pr.uploader.distributeImage(ctx, c, image, s.Name); err != nil {
			return fmt.Errorf("cannot distribute the image of %s: %w", s.Name, err)
		}
	}

	// A service without a build section may use an image that another service builds.
	for i := range pr.plan.Services {
		job := &pr.plan.Services[i].Job
		if image := finalNames[job.Image]; image != "" {
			job.Image = image
			job.Pull = "never"
		}
	}
	return nil
}

// sendPrebuilt tags the images from an earlier "orch compose build" and distributes them to the nodes. It returns a map from
// each image's name in the Compose files to its name on the nodes.
func (pr *preparer) sendPrebuilt(ctx context.Context, c console.Client) (map[string]string, error) {
	names := map[string]string{}
	for _, prebuilt := range pr.plan.prebuilt {
		s := &prebuilt.service
		image, err := pr.builder.tag(ctx, s, prebuilt.note.ID)
		if err != nil {
			return nil, fmt.Errorf("cannot distribute the image of %s: %w", s.Name, err)
		}
		if err := pr.uploader.distributeImage(ctx, c, image, s.Name); err != nil {
			return nil, fmt.Errorf("cannot distribute the image of %s: %w", s.Name, err)
		}
		names[s.Job.Image] = image
	}
	return names, nil
}

// clusterHasBuilds reports whether a deploy can skip building, because the cluster has every image from the same inputs.
// On a fresh CI runner, a rebuild could produce a different image and replace the tasks. Elsewhere has the images that only
// nodes of another architecture have.
func (pr *preparer) clusterHasBuilds(ctx context.Context, c console.Client, elsewhere map[string]bool) bool {
	engineSuffices := !pr.site.remote && len(elsewhere) == 0
	if engineSuffices || pr.opts.forcesRebuild() {
		return false
	}

	// All images must qualify, because one image may be based on another.
	for _, s := range pr.plan.Builds() {
		hash := pr.builder.hashes[s.Name]
		if hash != "" && !pr.plan.runsImageOf(s) {
			continue // the hash of an image covers the inputs of its bases
		}

		old := pr.plan.stored[s.Job.Name]
		if !isBuiltFrom(old, hash) || !pr.builder.suitsDeployed(ctx, s) {
			return false
		}
		if !elsewhere[old.Image] && !connectedNodeHasImage(ctx, c, old.Image) {
			return false
		}
	}
	return true
}

// connectedNodeHasImage tests whether the connected node has the image, by asking it to push the image to itself.
func connectedNodeHasImage(ctx context.Context, c console.Client, image string) bool {
	ignoreProgress := func(api.ImageCopy) error { return nil }
	err := c.PushImage(ctx, api.ImagePush{Image: image, Nodes: []string{"self"}}, ignoreProgress)
	return err == nil
}

// reportScaleDowns tells the user which services the deploy scales down to match the Compose files, for example after orch scale.
func (pr *preparer) reportScaleDowns() {
	for _, s := range pr.plan.Services {
		if _, hasScaleFlag := pr.opts.Scale[s.Name]; hasScaleFlag {
			continue
		}

		old := pr.plan.stored[s.Job.Name]
		hasFixedScale := s.Job.Type == api.ServiceJob && s.Job.Autoscale.IsZero()
		if hasFixedScale && !old.Autoscale.IsZero() {
			pr.report.Notef("Turning off autoscaling of %s to match the Compose file. To keep it, set x-orch-autoscale: %s",
				s.Job.Name, old.Autoscale)
		}
		if hasFixedScale && old.Replicas > s.Job.Replicas {
			pr.report.Notef("Scaling %s down from %d to %d to match the Compose file. To keep the previous scale, "+
				"set deploy.replicas: %[2]d",
				s.Job.Name, old.Replicas, s.Job.Replicas)
		}
	}
}
