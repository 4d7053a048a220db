package backup

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/sharing"
)

// No record of the new cluster names an old engine, or a volume's incarnation. So nothing that lies on an old machine is used, followed
// or deleted because the table says so.

// addVolumes adds an awaited volume for each named volume of the former cluster, except those that tie no task to a node.
func (r *rebuild) addVolumes() {
	for _, name := range slices.Sorted(maps.Keys(r.volumes)) {
		all := slices.SortedFunc(slices.Values(r.volumes[name]), record.PrimaryFirst)
		old := cmp.Or(record.PrimaryOf(all), all[0])
		data := Data{Name: name, Node: cmp.Or(r.nodes[old.Node], old.NodeName)}
		for _, v := range all {
			if v.Copy {
				data.Copies = append(data.Copies, cmp.Or(r.nodes[v.Node], v.NodeName))
			}
		}
		r.report.Volumes = append(r.report.Volumes, data)
		mounted, bound := false, false
		for _, job := range r.report.Jobs {
			spec := &r.jobs[job].Spec
			mounted = mounted || spec.Mounts(name)
			if binds(spec, name) {
				bound = true
				r.bind(job, "volume %s on %s", name, data.Node)
			}
		}
		if bound || !mounted {
			r.add((&record.Volume{
				Node: record.FormerNode, NodeName: data.Node, Project: old.Project, Driver: old.Driver, Options: old.Options,
				Origin: record.OriginOf(all), Key: record.VolumeKey{Name: name, Engine: record.FormerEngine}, Stamp: r.stamp(),
			}).Record(r.Now))
		}
	}
}

// binds reports whether the named volume ties a task of spec to its node, also one that the job has only when it is scaled up again.
func binds(spec *api.Job, name string) bool {
	return slices.ContainsFunc(spec.Volumes, func(v api.Volume) bool {
		only := *spec
		only.Volumes = []api.Volume{v}
		return only.Mounts(name) && len(only.BindingVolumes(0)) > 0
	})
}

// addPins adds an awaited pin for each slot that had data in directories of its node, or in unnamed volumes.
func (r *rebuild) addPins() {
	pins := map[record.PinKey]*record.Pin{}
	for k, old := range r.pins {
		dirs := slices.DeleteFunc(slices.Clone(old.Sources), func(source string) bool { return !record.IsPath(source) })
		if old.Node != "" {
			pins[k] = &record.Pin{NodeName: cmp.Or(r.nodes[old.Node], old.NodeName), Sources: dirs}
		}
		if old.Node != "" && old.Unused { // the former cluster was restored too, and still waited for them
			pins[k].AnonymousPaths = old.AnonymousPaths
		}
		if len(old.SharedPaths) > 0 && r.jobs[k.Job] != nil {
			r.report.Unheld = append(r.report.Unheld, k.Job)
		}
	}
	for _, a := range r.slots {
		j, k := r.jobs[a.Key.Job], a.Key.PinKey()
		if j == nil || j.Incarnation() != a.Key.Incarnation || a.AnonymousVolumes == "" || j.Lifecycle().Batch {
			continue // each run of a batch job begins with new ones
		}
		if j.Lifecycle().Global {
			r.report.Unheld = append(r.report.Unheld, k.Job)
			continue
		}
		if !waitsForItsNode(&j.Spec, a) {
			r.report.Unheld = append(r.report.Unheld, k.Job)
			for _, path := range a.AnonymousPaths() {
				r.report.Unnamed = append(r.report.Unnamed, Data{Name: path, Task: a.Key.String(), Node: r.nameOf(a.Owner())})
			}
			continue
		}
		pins[k] = cmp.Or(pins[k], &record.Pin{NodeName: r.nameOf(a.Owner())})
		pins[k].AnonymousPaths = a.AnonymousPaths()
	}
	for _, k := range slices.SortedFunc(maps.Keys(pins), func(a, b record.PinKey) int {
		return cmp.Or(strings.Compare(a.Job, b.Job), a.Slot-b.Slot)
	}) {
		pin := pins[k]
		if len(pin.Sources)+len(pin.AnonymousPaths) == 0 {
			continue
		}
		pin.Node = record.FormerNode
		pin.Unused = true
		pin.Key = k
		pin.Stamp = r.stamp()
		r.add(pin.Record(r.Now))
		if j := r.jobs[k.Job]; j != nil {
			r.describePin(&j.Spec, pin)
		}
	}
}

// waitsForItsNode reports whether a task with anonymous volumes would stay down after the loss of its node. Any other starts with new
// ones then, and so it does after a restore.
func waitsForItsNode(spec *api.Job, task *record.Assignment) bool {
	hasOtherData := len(spec.Data())+len(spec.BindingVolumes(task.Key.Slot)) > 0
	hasCompleted := task.NoRestart && task.State == api.Stopped
	return hasOtherData || len(sharing.AwaitedPaths(*spec, task.AnonymousPaths(), hasCompleted)) > 0
}

// describePin adds to the report the data for which a task of spec waits because of its pin.
func (r *rebuild) describePin(spec *api.Job, pin *record.Pin) {
	task := api.TaskID{Job: pin.Key.Job, Index: pin.Key.Slot}.Slot()
	for _, path := range pin.PinnedPaths(spec) {
		data := Data{Name: path, Task: task, Node: pin.NodeName}
		if slices.Contains(pin.Sources, path) {
			r.report.Dirs = append(r.report.Dirs, data)
			r.bind(spec.Name, "directory %s on %s", path, data.Node)
		} else {
			r.report.Unnamed = append(r.report.Unnamed, data)
			r.bind(spec.Name, "anonymous volume at %s on %s", path, data.Node)
		}
	}
}
