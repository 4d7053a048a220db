package volumes

import (
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// previewReplicas predicts what would happen to volume copies if the job's next version were deployed. It covers the volumes that either
// version mounts, and all volumes that are replicated together with them.
func previewReplicas(w *world.World, next *record.Job) (out []api.PlanData) {
	after := withJob(w, next)
	names := map[string]bool{}
	for _, j := range []*record.Job{w.Index.Jobs[next.Spec.Name], next} {
		if j == nil || j.Removed {
			continue
		}
		for i := range j.Spec.Replicas {
			for _, name := range j.Spec.BindingVolumes(i) {
				names[name] = true
			}
		}
	}

	// If the job requests no copies, only volumes that already have some are affected.
	if next.Spec.Copies == 0 {
		maps.DeleteFunc(names, func(name string, _ bool) bool { return len(ReplicaNodes(w, []string{name})) == 0 })
	}

	done := map[string]bool{}
	for _, first := range slices.Sorted(maps.Keys(names)) {
		group := policy.Replicas(after).CopyGroupOf(first).Volumes
		for _, name := range group {
			if d := replicasAfter(after, name, group); d.Effect != "" && !done[name] {
				out = append(out, d)
			}
			done[name] = true
		}
	}
	return out
}

// withJob returns a copy of the world whose index contains the given job. Nothing else is updated, which is enough to compute replication
// settings.
func withJob(w *world.World, j *record.Job) *world.World {
	after, x := *w, *w.Index
	x.Jobs = maps.Clone(x.Jobs)
	x.Jobs[j.Spec.Name] = j
	after.Index = &x
	return &after
}

// replicasAfter predicts what the primary would do with the copies of one volume in a group. The entry's Effect is "" if the volume has no
// copies and none are requested.
func replicasAfter(w *world.World, name string, group []string) api.PlanData {
	var nodes, commands []string
	for _, v := range w.Volumes(name) {
		if v.IsReplica() {
			node := w.NameOf(w.NodeOfVolume(v))
			nodes = append(nodes, node)
			commands = append(commands, reason.New(reason.PlanDeleteCopy, name, node).String())
		}
	}

	entry := func(effect api.DataEffect, detail, hint *reason.Reason) api.PlanData {
		return api.PlanData{Effect: effect, Source: name, Detail: detail.String(), Hint: hint.String()}
	}
	nodeList, ask := strings.Join(nodes, ", "), highestRequest(w, group)
	kept := reason.New(reason.PlanCopiesKept, name, nodeList)
	switch surplus := len(nodes) - policy.Replicas(w).Wanted(group...); {
	case surplus > 0 && isLowered(w, group...):
		return entry(api.CopiesEnded, reason.New(reason.PlanCopiesDeleted, name, surplus, nodeList), nil)
	case len(nodes) > 0 && ask.Count == 0:
		return entry(api.CopiesKept, kept, reason.New(reason.PlanDeleteCopies, strings.Join(commands, " && ")))
	case len(nodes) > ask.Count:
		return entry(api.CopiesKept, kept, reason.New(reason.PlanSurplusCopies))
	case ask.Count > 0:
		return entry(api.CopiesAsked, reason.New(reason.PlanCopiesAsked, name, ask.Job, ask.Count), nil)
	}
	return api.PlanData{}
}

// highestRequest returns the largest request for copies that any job makes for any of the volumes.
func highestRequest(w *world.World, volumes []string) (highest record.Ask) {
	for _, name := range volumes {
		d, _ := policy.Replicas(w).DemandOf(name)
		for _, ask := range d.Asks {
			if ask.Count > highest.Count {
				highest = ask
			}
		}
	}
	return highest
}
