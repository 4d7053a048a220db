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

// versions groups the members' names by the orch version that they run. Members with an unknown version are omitted.
func versions(w *world.World) map[string][]string {
	out := map[string][]string{}
	for _, n := range w.Nodes {
		if n.IsMember() && n.Version != "" {
			out[n.Version] = append(out[n.Version], w.NameOf(n.ID))
		}
	}
	return out
}

// MixedVersionsSince returns when the members started running different versions, or the zero time if they all run the same version. The
// caller passes the previous result, which may come from an earlier boot. That result is kept while this node is not ready.
func MixedVersionsSince(w *world.World, previous time.Time) time.Time {
	switch {
	case Ready(w) != nil:
		return previous
	case len(versions(w)) < 2:
		return time.Time{}
	case previous.IsZero() || previous.After(w.Now):
		return w.Now
	}
	return previous
}

// VersionsVary returns a condition if the members have run different versions for longer than upgradeTime, given the start time from
// [MixedVersionsSince]. Reporting it informs the nodes that joined later.
func VersionsVary(since, now time.Time) []Condition {
	if since.IsZero() || now.Sub(since) <= upgradeTime {
		return nil
	}
	return []Condition{{Fact: MixedVersions{}, Since: since}}
}

// versionsAlert returns an alert if the members run different versions and a live node reports that this has lasted too long.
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

// conflictAlerts returns an alert for each node that a live member rejects because their protocol versions are incompatible.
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
				Message: reason.New(reason.NodeCannotJoin, c.Why).String(), Command: reason.ShowNodes,
			})
		}
	}
	return out
}
