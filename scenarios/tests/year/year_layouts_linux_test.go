package year

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// The year knows what is data from the user's flags and Compose files, and from the engine. It never asks orch.

// A layout is the mounts that a user has given a service: by path, the name of a volume, a directory, or anonymous.
type layout map[string]string

// The sources that have no name.
const (
	anonymous = "an anonymous volume"
	ofImage   = "the VOLUME of its image"
	ownFiles  = "the files of its container"
	unmounted = "no mount"
)

// slotMark stands for the index of a task in the name of a volume.
const slotMark = "{{.Task.Slot}}"

// asks is what the user has asked for about mounts.
type asks struct {
	layouts map[string][]asked // by job, the oldest first
	sources map[string]bool    // the volumes and directories that the user has named for data
	scratch map[string]bool    // the volumes that the user has mounted as scratch
	global  map[string]bool    // the jobs that run on each node
	lenders map[string]string  // by job, the job that its volumes_from names
}

// asked is a layout that a command has asked for.
type asked struct {
	layout
	by       *call
	replaced bool // a later command has succeeded with its own layout
}

func newAsks() asks {
	return asks{map[string][]asked{}, map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string]string{}}
}

func forSlot(source string, slot int) string {
	return strings.ReplaceAll(source, slotMark, fmt.Sprint(slot))
}

// nameSource notes that the user keeps data in a volume or directory.
func (a *asks) nameSource(source string) {
	const mostTasks = 3
	for slot := range mostTasks {
		a.sources[forSlot(source, slot)] = true
	}
}

// noteFlags notes the mounts that a command asks for with -v, or by naming an earlier version of a job.
func (a *asks) noteFlags(c *call) {
	if c.name == "rollback" && !c.has("-p") { // unlike the rollback of a project, this is an update to a version that the user chooses
		a.allowEarlierLayouts(c.operand(0))
	}

	job := c.value("--name")
	if c.name == "update" {
		job = c.operand(0)
	}
	if c.value("--type") == "global" {
		a.global[job] = true
	}
	if a.global[job] {
		return
	}

	mounts := layout{}
	for _, flag := range c.values("-v") {
		parts := strings.Split(flag, ":")
		source, path := parts[0], parts[1]
		if slices.Contains(c.values("--scratch"), path) {
			a.scratch[source] = true
			continue
		}
		mounts[path] = source
		a.nameSource(source)
	}

	creates := c.name == "run" && job != "" && !c.isOneOff()
	if creates || c.name == "update" && c.has("-v") {
		a.layouts[job] = append(a.layouts[job], asked{layout: mounts, by: c})
	}
}

// noteComposeFile notes the mounts in a Compose file of the project shop, which c has read.
func (a *asks) noteComposeFile(c *call, file release) {
	for name, service := range file.Services {
		job, mounts := "shop-"+name, file.layoutOf(name)
		for _, source := range mounts {
			a.nameSource(source)
		}
		if lender := service.lender(); lender != "" {
			a.lenders[job] = "shop-" + lender
		}
		if c.mayDeploy() && slices.Contains(c.servicesIn(file), name) {
			a.layouts[job] = append(a.layouts[job], asked{layout: mounts, by: c})
		}
	}
}

// layoutOf returns the mounts that Docker Compose would give a service.
func (r release) layoutOf(name string) layout {
	service, mounts := r.Services[name], layout{}
	if lender := service.lender(); lender != "" {
		mounts = r.layoutOf(lender)
	}

	for _, mount := range service.Volumes {
		parts := strings.Split(mount, ":")
		switch {
		case len(parts) == 1:
			mounts[mount] = anonymous
		case strings.HasPrefix(mount, "."):
			mounts[parts[1]] = filepath.Join(r.dir, parts[0])
		default:
			mounts[parts[1]] = "shop_" + parts[0]
		}
	}
	return mounts
}

// settleLayouts notes what has become of the mounts that c has asked for. They replace the earlier ones only if c has succeeded, and tasks
// run with them. Until then, orch may go back to the earlier ones.
func (y *year) settleLayouts(c *call, after view) {
	for job, all := range y.layouts {
		at := slices.IndexFunc(all, func(a asked) bool { return a.by == c })
		switch {
		case at < 0:
		case c.refused:
			y.layouts[job] = where(all, func(a asked) bool { return a.by != c })
		case y.hasSucceeded(c, after, job):
			for i := range all[:at] {
				all[i].replaced = true
			}
		}
	}
}

// hasSucceeded reports whether c has seen the tasks of a job run with its change.
func (y *year) hasSucceeded(c *call, after view, job string) bool {
	waited := c.code == 0 && !c.isDetached() && !c.isOneOff() && c.verb != "scale"
	paused := slices.ContainsFunc(after.jobs, func(j api.Job) bool { // any canary pauses the release of its project
		return hasCanaries(j) && (j.Name == job || j.Project() != "" && j.Project() == after.job(job).Project())
	})
	return waited && !paused && !c.contested() && y.calmSince(c.began) && serves(after.job(job))
}

// allowEarlierLayouts lets a job have any mounts that its user has ever given it.
func (a *asks) allowEarlierLayouts(job string) {
	for i := range a.layouts[job] {
		a.layouts[job][i].replaced = false
	}
}

// askedAt returns the sources that c may have at a path.
func (a *asks) askedAt(c *container, path string) []string {
	implied := unmounted
	if volumeOfImage(c.spec.Image) == path {
		implied = ofImage
	}

	sources := map[string]bool{}
	for _, one := range a.layouts[c.spec.Labels.Job] {
		if !one.replaced {
			sources[forSlot(cmp.Or(one.layout[path], implied), c.spec.Labels.Slot)] = true
		}
	}
	return slices.Sorted(maps.Keys(sources))
}

// placeOf returns the directory that v mounts, directly or as a volume, or else the name of its volume.
func placeOf(v api.Volume) string { return cmp.Or(v.Directory(), v.Source) }

// isData reports whether v mounts a volume or directory that the user has named. A directory that is only read does not count.
func (a *asks) isData(v api.Volume) bool {
	return a.sources[placeOf(v)] && (v.Type == "volume" || v.Type == "bind" && !v.ReadOnly)
}

// holdsData is isData for a mount of a container. A global job has its own volumes on each node.
func (a *asks) holdsData(c *container, v peertest.Mount) bool {
	return !a.global[c.spec.Labels.Job] && a.isData(v.Volume)
}

// sourceOf returns what a mount of c is in the terms of a layout. The zero Mount is unmounted.
func (a *asks) sourceOf(c *container, v peertest.Mount) string {
	switch {
	case v.Target == "":
		return unmounted
	case v.Target == "/":
		return ownFiles
	case a.sources[placeOf(v.Volume)]:
		return placeOf(v.Volume)
	case v.OfTask && volumeOfImage(c.spec.Image) == v.Target:
		return ofImage
	}
	return anonymous
}

// hasStorage reports whether the tasks of j can write to a mount or to a VOLUME.
func hasStorage(j api.Job) bool {
	return volumeOfImage(j.Image) != "" || slices.ContainsFunc(j.Volumes, func(v api.Volume) bool { return !v.ReadOnly })
}
