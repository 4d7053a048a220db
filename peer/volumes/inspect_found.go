package volumes

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// findsPerRound limits how many new volume names are looked up in one round.
const findsPerRound = 100

// scanPauseFactor is the pause after scanning a large volume, as a multiple of the scan's duration.
const scanPauseFactor = 100

// A cachedScan is the result of searching one volume for leftover data, with the time of the next search.
type cachedScan struct {
	*policy.Find // nil if the volume is absent
	nextScan     time.Time
	tasks        uint64 // see describeAttempts
}

// describeAttempts returns a number that changes with each new task of the services that mount the volume.
func describeAttempts(w *world.World, volume string) (sum uint64) {
	for _, name := range w.Index.JobsMounting(volume) {
		job := w.Index.Job(name)
		if task := w.Index.Slot(job.Slot(0)); task != nil && !job.Lifecycle().Batch {
			sum += uint64(job.Incarnation()) + task.Epoch()
		}
	}
	return sum
}

// hasData reports whether leftover data was found. Anonymous volumes have an alert of their own.
func (s cachedScan) hasData() bool { return s.Find != nil && s.HasData() && !s.Anonymous }

// isDue reports whether the search should be repeated now. Only volumes with leftovers are searched periodically.
func (s cachedScan) isDue() bool {
	return s.hasData() && !time.Now().Before(s.nextScan)
}

// checkFoundData looks for data that has no record on this node, while this cluster keeps a volume of
// the same name elsewhere. It returns one alert condition per volume.
func (in *inspector) checkFoundData(ctx context.Context, w *world.World, cache map[string]cachedScan) []alerts.Condition {
	names := alerts.VolumesElsewhere(w)

	// A user may have unpacked a backup here while the project was down, so a new task repeats the scan.
	for name, scan := range cache {
		if !scan.hasData() && scan.tasks != describeAttempts(w, name) {
			delete(cache, name)
		}
	}
	in.refreshScans(ctx, names, cache)
	for name, scan := range cache {
		scan.tasks = describeAttempts(w, name)
		cache[name] = scan
	}

	var conditions []alerts.Condition
	for _, name := range names {
		scan := cache[name]
		if !scan.hasData() {
			continue
		}

		fact := alerts.FoundData{
			Volume:      name,
			Incarnation: scan.Incarnation,
			Copy:        scan.Copy,
			Changed:     scan.Changed,
		}
		conditions = append(conditions, alerts.Condition{Fact: fact})
	}
	return conditions
}

// refreshScans updates the cache for the given volumes, and drops all other entries. It repeats the scans that are due,
// and scans at most findsPerRound new volumes.
func (in *inspector) refreshScans(ctx context.Context, sortedNames []string, cache map[string]cachedScan) {
	for name := range cache {
		if _, listed := slices.BinarySearch(sortedNames, name); !listed {
			delete(cache, name)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, engineWait)
	defer cancel()

	newScans := 0
	for _, name := range sortedNames {
		previous, cached := cache[name]
		switch {
		case cached && previous.isDue():
			in.scan(ctx, name, cache)
		case !cached && newScans < findsPerRound:
			newScans++
			in.scan(ctx, name, cache)
		}
	}
}

// scan searches one volume for leftover data, and caches the result. A failure leaves the cache unchanged.
func (in *inspector) scan(ctx context.Context, name string, cache map[string]cachedScan) {
	began := time.Now()
	found, err := in.findVolume(ctx, name)
	if err != nil {
		return
	}
	if found != nil && found.Fault != "" && !found.Foreign {
		return // it may be one of this cluster's copies
	}

	// The longer the scan took, the later it is repeated.
	pause := max(queryInterval, scanPauseFactor*time.Since(began))
	cache[name] = cachedScan{Find: found, nextScan: time.Now().Add(pause)}
}

// adviseOnFoundData rewords the error of a removal if the node has the volume, but no record of it.
func (m *Manager) adviseOnFoundData(err error, name string, node api.NodeID) error {
	w := m.state.View()
	if api.CodeOf(err) != api.VolumeNotFound || !alerts.HasFoundData(m.alerter.Input(), name, w.Node(node).Engine()) {
		return err
	}
	return api.Errorf(api.VolumeNotFound, "volume %s on node %s does not belong to this cluster", name, w.NameOf(node)).
		WithHint("to delete its data, run on %s: docker volume rm %s", w.NameOf(node), name)
}
