package alerts

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/deploys"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// updateGrace is how long an update may replace no task. A node may fetch a large image before it accepts one.
const updateGrace = 10 * time.Minute

// canaryGrace is how long canaries may wait before they count as forgotten.
const canaryGrace = time.Hour

// aboutCanaries returns the alert that nobody has decided about the canaries of j, or nothing.
func aboutCanaries(w *world.World, j *record.Job) []api.Alert {
	if !j.HasCanaries() || !hasLasted(w, j.UpdatedAt, canaryGrace) {
		return nil
	}
	return []api.Alert{ofJob(api.AlertCanaryWaiting, j, j.UpdatedAt, reason.New(reason.CanariesForgotten, j.Spec.Name), reason.RunStats)}
}

// aboutUpdate returns the alert that the update of j stands still, as when no node has room for the new version, or nothing. An update
// that a user has paused, or whose latest task is still starting, does not.
func aboutUpdate(w *world.World, j *record.Job) []api.Alert {
	if j.Lifecycle().Batch || j.Spec.Update.Paused || !hasLasted(w, j.UpdatedAt, updateGrace) {
		return nil
	}

	var old *record.Assignment
	progress := j.UpdatedAt
	for i := range w.Wanted(j) {
		a := w.Slots(j.Slot(i))
		switch {
		case a == nil || a.State.Final() || !w.Node(a.Owner()).Up():
		case a.IsCurrent(j) && (!a.Good() || a.OwesPort(j)):
			return nil
		case a.IsCurrent(j):
			progress = latest(progress, a.StartedAt)
		case old == nil:
			old = a
		}
	}

	grace := updateGrace
	if monitor := j.Spec.Update.Monitor; monitor != nil {
		grace += time.Duration(*monitor)
	}
	if old == nil || !hasLasted(w, progress, grace) {
		return nil
	}

	a := ofJob(api.AlertUpdateStuck, j, progress, reason.New(reason.UpdateStands, j.Spec.Name, old.Key), reason.RunExplain)
	a.Task = old.Key.String()
	return []api.Alert{a}
}

// aboutProjects returns an alert for each project that was left between two releases.
func aboutProjects(w *world.World) (out []api.Alert) {
	for _, p := range deploys.All(w) {
		split := p.Split()
		if split == nil {
			continue
		}

		var parts []string
		for _, number := range slices.Sorted(maps.Keys(split.Services)) {
			parts = append(parts, reason.New(reason.ReleaseHas, number, strings.Join(split.Services[number], ", ")).String())
		}

		out = append(out, api.Alert{
			ID: ID(api.AlertBetweenReleases, p.Name), Kind: api.AlertBetweenReleases, About: "project " + p.Name, Project: p.Name,
			Since:   split.Since,
			Message: reason.New(reason.BetweenReleases, p.Name, strings.Join(parts, "; "), split.Good).String(),
			Command: fmt.Sprintf(reason.RunProjectRollback, p.Name, split.Good),
		})
	}
	return out
}
