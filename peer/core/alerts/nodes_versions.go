package alerts

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// upgradeTime is how long the members may run different versions.
const upgradeTime = 24 * time.Hour

// versions returns the names of the members by their version, as far as that is known.
func versions(w *world.World) map[string][]string {
	out := map[string][]string{}
	for _, n := range w.Nodes {
		if n.IsMember() && n.Version != "" {
			out[n.Version] = append(out[n.Version], w.NameOf(n.ID))
		}
	}
	return out
}

// VariedSince returns since when the members have run different versions, or the zero time if they do not. Before is its last result,
// which may be that of an earlier boot.
func VariedSince(w *world.World, before time.Time) time.Time {
	switch {
	case Ready(w) != nil:
		return before
	case len(versions(w)) < 2:
		return time.Time{}
	case before.IsZero() || before.After(w.Now):
		return w.Now
	}
	return before
}

// VersionsVary returns the condition that the members have run different versions for too long, or nothing. Since is the result of
// VariedSince. It is reported so that a node which has joined later knows it too.
func VersionsVary(since, now time.Time) []Condition {
	if since.IsZero() || now.Sub(since) <= upgradeTime {
		return nil
	}
	return []Condition{{Fact: MixedVersions{}, Since: since}}
}

// versionsAlert returns the alert that the members run different versions, if they do and a live one says that it has been too long.
func versionsAlert(in Input) []api.Alert {
	a := api.Alert{ID: ID(api.AlertVersionsVary), Kind: api.AlertVersionsVary, About: "cluster", Command: reason.ShowNodes}
	for id, conditions := range in.Reports {
		for _, since := range facts[MixedVersions](conditions) {
			if in.World.Node(id).Alive && (a.Since.IsZero() || since.Before(a.Since)) {
				a.Since = since
			}
		}
	}
	if a.Since.IsZero() {
		return nil
	}

	all := versions(in.World)
	if len(all) < 2 {
		return nil
	}

	var parts []string
	for _, version := range slices.Sorted(maps.Keys(all)) {
		parts = append(parts, version+" on "+reason.List(slices.Sorted(slices.Values(all[version]))).String())
	}
	a.Message = reason.New(reason.VersionsDiffer, strings.Join(parts, "; ")).String()
	return []api.Alert{a}
}

// conflictAlerts returns an alert for each node that a live one keeps out because of its version.
func conflictAlerts(in Input) (out []api.Alert) {
	seen := map[api.NodeID]bool{}
	for _, id := range slices.Sorted(maps.Keys(in.Reports)) {
		for c, since := range facts[VersionConflict](in.Reports[id]) {
			if seen[c.Node] || !in.World.Node(id).Alive {
				continue
			}
			seen[c.Node] = true
			out = append(out, api.Alert{
				ID: ID(api.AlertVersionConflict, c.Node.Short()), Kind: api.AlertVersionConflict, About: "cluster", Since: since,
				Message: reason.New(reason.KeptOut, c.Why).String(), Command: reason.ShowNodes,
			})
		}
	}
	return out
}
