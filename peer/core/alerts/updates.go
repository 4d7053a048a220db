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

// updateGrace is how long an update may go without replacing a task. A node may have to pull a large image before it accepts a task.
const updateGrace = 10 * time.Minute

// canaryGrace is how long canaries may wait before they count as forgotten.
const canaryGrace = time.Hour

// canaryAlerts returns an alert if the job's canaries have been neither promoted nor rolled back within canaryGrace.
func canaryAlerts(w *world.World, j *record.Job) []api.Alert {
	if !j.HasCanaries() || !hasLasted(w, j.UpdatedAt, canaryGrace) {
		return nil
	}
	return []api.Alert{newJobAlert(api.AlertCanaryWaiting, j, j.UpdatedAt, reason.New(reason.CanariesForgotten, j.Spec.Name), reason.RunStats)}
}

// stalledUpdateAlerts returns an alert if the job's rolling update has stalled, for example because no node has capacity for the new
// version. An update does not count as stalled if a user has paused it or a new task is still starting.
func stalledUpdateAlerts(w *world.World, j *record.Job) []api.Alert {
	if j.Lifecycle().Batch || j.Spec.Update.Paused || !hasLasted(w, j.UpdatedAt, updateGrace) {
		return nil
	}

	// Find the first outdated task, and the last time that a task of the new version started.
	var outdated *record.Assignment
	lastProgress := j.UpdatedAt
	for i := range w.Wanted(j) {
		a := w.Slots(j.Slot(i))
		switch {
		case a == nil || a.State.Final() || !w.Node(a.Owner()).Up():
			// Ignore slots that have no task on a live node.
		case a.IsCurrent(j) && (!a.Good() || a.AwaitsRequiredPort(j)):
			return nil
		case a.IsCurrent(j):
			lastProgress = latest(lastProgress, a.StartedAt)
		case outdated == nil:
			outdated = a
		}
	}

	grace := updateGrace
	if monitor := j.Spec.Update.Monitor; monitor != nil {
		grace += time.Duration(*monitor)
	}
	if outdated == nil || !hasLasted(w, lastProgress, grace) {
		return nil
	}

	a := newJobAlert(api.AlertUpdateStuck, j, lastProgress, reason.New(reason.UpdateStuck, j.Spec.Name, outdated.Key), reason.RunExplain)
	a.Task = outdated.Key.String()
	return []api.Alert{a}
}

// projectAlerts returns an alert for each project whose services were left on different releases.
func projectAlerts(w *world.World) (out []api.Alert) {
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
			Message: reason.New(reason.PartlyDeployed, p.Name, strings.Join(parts, "; "), split.Good).String(),
			Command: fmt.Sprintf(reason.RunProjectRollback, p.Name, split.Good),
		})
	}
	return out
}
