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

// ImagesToSearch returns the images that this node should search for, each with whether some job may pull it. Those are the images of
// jobs that are going to start tasks with that driver, and have none that runs. It returns nil unless the search is up to this node: the
// first by id among the live ones of its release that have the driver.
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

// needsImages reports whether j is going to start tasks, and no running task shows that a node has its images.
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
		case a.Failures > 0, a.Hash != j.Hash, w.Condition(j, k) != world.Served:
			needs = true
		}
	}
	return needs
}

// aboutImages returns an alert for each job that needs an image which a live node has searched for in vain.
func aboutImages(in Input) (out []api.Alert) {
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
				out = append(out, ofImage(j, image, since))
				break
			}
		}
	}
	return out
}

// ofImage returns the alert that an image of j is missing. Its command has to be run where the image is, or can be built.
func ofImage(j *record.Job, image string, since time.Time) api.Alert {
	name, _, pinned := strings.Cut(image, "@")
	message := reason.New(reason.ImageNowhere, j.Spec.Name, name)
	command := fmt.Sprintf(reason.RunPush, name)
	if strings.HasPrefix(image, api.FilesImage) {
		command = reason.RunRedeploy
	} else if pinned {
		message = reason.New(reason.PinnedNowhere, j.Spec.Name, name)
	}

	a := ofJob(api.AlertImageMissing, j, since, message, reason.RunTasks)
	a.Command = command
	return a
}
