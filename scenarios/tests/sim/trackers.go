package sim

import (
	"maps"
	"reflect"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// trackedSeeds says that one seed in this many checks the trackers, which slows a run by half. It is
// odd because only odd seeds have silent nodes.
const trackedSeeds = 7

// trackers are the readers that follow the changed jobs outside the core of a real node.
type trackers struct {
	tracker   status.ServiceTracker
	services  map[string]*api.NamedService // the sum of the tracker's changes, as in the mesh
	projects  core.LocalProjects
	watchlist alerts.Watchlist
}

// checkTrackers compares the services, projects and alerts that follow from the changed jobs with
// those that follow from all jobs.
func (a *agent) checkTrackers() {
	if a.sim.plan.Seed%trackedSeeds != 0 {
		return
	}

	w := a.core.World(a.now())
	t := &a.trackers
	if t.services == nil {
		t.services = map[string]*api.NamedService{}
	}
	maps.Copy(t.services, t.tracker.Update(w))

	names := slices.AppendSeq(slices.Collect(w.Index.Jobs.Keys()), maps.Keys(t.services))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if got, want := t.services[name], status.ServiceOf(w, name); !reflect.DeepEqual(got, want) {
			a.sim.violate("stale-service", "%s routes to %+v, want %+v", a.host.name, got, want)
		}
	}

	tracked := slices.Sorted(slices.Values(t.projects.Update(a.core, w.Now)))
	local := slices.Sorted(slices.Values(new(core.LocalProjects).Update(a.core, w.Now)))
	if !slices.Equal(tracked, local) {
		a.sim.violate("stale-projects", "%s has tasks of the projects %q, want %q", a.host.name, tracked, local)
	}

	in := alerts.Input{World: w}
	if got, want := alerts.List(t.watchlist.Narrow(in)), alerts.List(in); !reflect.DeepEqual(got, want) {
		a.sim.violate("stale-alerts", "%s has the alerts %+v, want %+v", a.host.name, got, want)
	}
}
