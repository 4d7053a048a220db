package alerts

import (
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// One node searches the cluster and the registries for images, and reports a [MissingImage] for each that it finds nowhere.

// ImagesToSearch returns the images whose availability this node should check, mapped to whether any job allows pulling the image. It
// covers the jobs that use the driver, need to start tasks, and have no running task.
//
// Only one node searches: the node with the lowest id among the live nodes that have the driver and run the same release. On all other
// nodes the result is nil.
func ImagesToSearch(w *world.World, driver string) (mayPull map[string]bool) {
	self := w.Node(w.Self)
	for id, n := range w.Nodes {
		if id < w.Self && n.Coordinates() && n.Version == self.Version && n.HasDriver(driver) {
			return nil
		}
	}
	if !self.HasDriver(driver) {
		return nil
	}

	mayPull = map[string]bool{}
	for _, j := range w.Index.Jobs {
		if j.Spec.Driver == driver && needsImages(w, j) {
			for _, image := range j.Spec.Images() {
				mayPull[image] = mayPull[image] || j.Spec.Pull != "never"
			}
		}
	}
	return mayPull
}

// needsImages reports whether the job will have to start tasks and has no running task of its current version. A running task would prove
// that some node has the images.
func needsImages(w *world.World, j *record.Job) bool {
	if !isActive(j) {
		return false
	}

	needs := j.Lifecycle().Scheduled
	for i := range w.Wanted(j) {
		k := j.Slot(i)
		a := w.Slots(k)
		switch {
		case a != nil && a.State == api.Running && a.Hash == j.Hash && w.Node(a.Owner()).Up():
			return false
		case a == nil:
			needs = needs || hasLasted(w, j.UpdatedAt, placeGrace)
		case a.State == api.Complete, w.Condition(j, k) == world.Spent:
			// This task will not be started again.
		case a.Failures > 0, a.Hash != j.Hash, w.Condition(j, k) != world.Served:
			needs = true
		}
	}
	return needs
}

// imageAlerts returns an alert for each job that needs an image that a live node has reported as unavailable.
func imageAlerts(in Input) (out []api.Alert) {
	w, missing := in.World, map[string]time.Time{}
	for id, report := range in.Reports {
		for f, since := range facts[MissingImage](report) {
			if w.Node(id).Up() {
				missing[f.Image] = since
			}
		}
	}
	if len(missing) == 0 {
		return nil
	}

	for _, j := range w.Index.Jobs {
		if j.Spec.Image == "" {
			continue
		}
		for _, image := range j.Spec.Images() {
			if since, ok := missing[image]; ok && needsImages(w, j) {
				out = append(out, missingImageAlert(j, image, since))
				break
			}
		}
	}
	return out
}

// missingImageAlert builds the alert for a job's missing image. The suggested command must be run on a host that has the image or can build
// it.
func missingImageAlert(j *record.Job, image string, since time.Time) api.Alert {
	name, _, pinned := strings.Cut(image, "@")
	message := reason.New(reason.ImageNotFound, j.Spec.Name, name)
	command := fmt.Sprintf(reason.RunPush, name)
	if strings.HasPrefix(image, api.FilesImage) {
		command = reason.RunRedeploy
	} else if pinned {
		message = reason.New(reason.PinnedImageNotFound, j.Spec.Name, name)
	}

	a := newJobAlert(api.AlertImageMissing, j, since, message, reason.RunTasks)
	a.Command = command
	return a
}
