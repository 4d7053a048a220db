package core

import (
	"fmt"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/reconcile"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// This file chooses the jobs that a tick reconciles: those that have changed or are not at rest.

// jobsToReconcile returns the sorted names of the jobs that may need an action on this node.
func (t *Tasks) jobsToReconcile(local *reconcile.State) []string {
	names, all := t.changes.Next(t.index, local.Now)

	stopsAnyTask := local.DrainExpired || t.machine.fault().AllowsStop()
	if all || stopsAnyTask {
		names = t.machine.localJobs()
	}

	for key := range local.Displaced {
		names = append(names, key.Job)
	}

	// The expiry of logs is the only timer of a job at rest.
	expiry := local.Now.Add(-record.LogRetention)
	for i := range t.machine.listing.Containers {
		container := &t.machine.listing.Containers[i]
		if container.State == runtime.Exited && container.FinishedAt.Before(expiry) {
			names = append(names, container.Labels.Job)
		}
	}

	slices.Sort(names)
	return slices.Compact(names)
}

// addJobs gives the reconciler this node's slots and containers of the named jobs, and of the jobs
// whose networks they share. The slots include those of other nodes for which it has a container.
func (t *Tasks) addJobs(local *reconcile.State, names []string) {
	local.Slots = map[record.SlotKey]*record.Assignment{}
	local.Containers = nil

	for i := 0; i < len(names); i++ {
		for _, assignment := range t.machine.slotsOf(names[i]) {
			local.Slots[assignment.Key] = assignment

			if owner := t.networkOwnerOf(assignment); owner != "" && !slices.Contains(names, owner) {
				names = append(names, owner)
			}
		}

		containers := t.machine.byJob[names[i]]
		local.Containers = append(local.Containers, containers...)
		for j := range containers {
			if assignment := t.index.Slots.Get(names[i])[containers[j].Key()]; assignment != nil {
				local.Slots[assignment.Key] = assignment
			}
		}
	}
}

// networkOwnerOf returns the name of the job whose network the task shares, or "".
func (t *Tasks) networkOwnerOf(assignment *record.Assignment) string {
	if job := t.index.Job(assignment.Key.Job); job != nil {
		return job.SpecOfTask(assignment).NetworkOf()
	}
	return ""
}

// keepUnsettled makes the next tick reconcile the jobs again that are not at rest.
func (t *Tasks) keepUnsettled(local *reconcile.State) {
	t.changes.Keep(slices.Collect(maps.Keys(local.Unsettled()))...)

	// The containers of earlier runs are removed if no run history arrives in time.
	for i := range local.Containers {
		labels := &local.Containers[i].Labels
		if t.index.AwaitsRunHistory(labels.Job, local.Now) && labels.Incarnation != t.index.Job(labels.Job).Incarnation() {
			t.changes.Keep(labels.Job)
		}
	}
}

// compareWithAllJobs calls [Config.Mismatch] if the jobs that were left out of the state would have
// changed the reconciler's actions.
func (t *Tasks) compareWithAllJobs(local *reconcile.State) {
	full := *local
	t.addJobs(&full, t.machine.localJobs())
	if len(full.Slots) == len(local.Slots) && len(full.Containers) == len(local.Containers) {
		return // nothing was left out
	}

	got := fmt.Sprint(reconcile.Reconcile(local))
	want := fmt.Sprint(reconcile.Reconcile(&full))
	if got != want {
		t.cfg.Mismatch(fmt.Sprintf("the reconciler decided %s instead of %s", got, want))
	}
}
