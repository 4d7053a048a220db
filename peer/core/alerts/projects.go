package alerts

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/deploys"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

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
