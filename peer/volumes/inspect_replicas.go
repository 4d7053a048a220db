package volumes

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	engineWait = 30 * time.Second // timeout for the inspector's calls to the engine
	checkEvery = time.Hour        // how often a healthy copy is checked for damage
	checkShare = 20               // rechecking a damaged copy takes at most 1/checkShare of the time
)

// A cachedReplica is what the inspector remembers of one copy on this node.
type cachedReplica struct {
	alerts.Replica
	seen    time.Time // when the current snapshot was first seen; zero before the first read
	checkAt time.Time // when the next check for damage is due
}

// scheduleDamageCheck schedules the local copy of a volume for a damage check in the next round. It is called when a verification finds
// damage.
func (in *inspector) scheduleDamageCheck(volume string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.suspects = append(in.suspects, volume)
}

// inspectReplicas inspects the volume copies on this node, updates the cache, and returns the problems found. A copy that cannot be read
// keeps its cached state, so it is eventually reported as stale.
func (in *inspector) inspectReplicas(ctx context.Context, w *world.World, cache map[string]*cachedReplica) []alerts.Condition {
	in.mu.Lock()
	suspects := in.suspects
	in.suspects = nil
	in.mu.Unlock()

	// Forget the copies that this node no longer holds.
	maps.DeleteFunc(cache, func(name string, _ *cachedReplica) bool { return !w.Index.HasReplica(name, w.Engine) })

	copies := map[string]alerts.Replica{}
	writers := map[string]string{}
	for name := range w.Index.Volumes {
		if !w.Index.HasReplica(name, w.Engine) {
			continue
		}

		if cache[name] == nil {
			cache[name] = &cachedReplica{}
		}
		entry := cache[name]

		// If a verification has found damage, make the damage check due now.
		if slices.Contains(suspects, name) {
			entry.checkAt = time.Time{}
		}

		in.read(ctx, name, entry)
		if !entry.seen.IsZero() {
			entry.Unchanged = time.Since(entry.seen)
		}
		copies[name] = entry.Replica
		writers[name] = entry.Writer
	}

	// Tell the core which copies are in use by containers, since that blocks a failover.
	in.blocked(writers)
	return alerts.ReplicaConditions(w, copies)
}

// read refreshes the cached entry for the local copy of a volume. It reads the snapshot time, looks for a container that uses the volume,
// and checks for damage if that check is due.
func (in *inspector) read(ctx context.Context, volume string, entry *cachedReplica) {
	ctx, cancel := context.WithTimeout(ctx, engineWait)
	defer cancel()

	if snapshotTime, err := in.snapshotTime(ctx, volume); err == nil {
		entry.noteSnapshot(snapshotTime, time.Now())
	}

	// If the query fails, assume that there is no writer. Old information must not block a failover, which queries the engine itself.
	entry.Writer = ""
	if names, err := in.writers(ctx, volume); err == nil && len(names) > 0 {
		entry.Writer = names[0]
	}

	began := time.Now()
	if began.Before(entry.checkAt) {
		return
	}
	damaged, err := in.damaged(ctx, volume)
	if err == nil {
		entry.Damaged = damaged
	}

	// After damage or an error, check again as soon as the cost of the check allows.
	entry.checkAt = began.Add(checkEvery)
	if entry.Damaged || err != nil {
		entry.checkAt = began.Add(checkShare * time.Since(began))
	}
}

// noteSnapshot records the copy's snapshot time, and the time from which its age is measured. The first snapshot that the agent sees ages
// from its own timestamp, so that a restart does not make an old copy look new. Later snapshots age from when they were first seen.
func (r *cachedReplica) noteSnapshot(snapshotTime, now time.Time) {
	switch {
	case r.seen.IsZero() && !snapshotTime.IsZero():
		r.seen = now.Add(-max(0, now.Sub(snapshotTime)))
	case r.seen.IsZero(), !snapshotTime.Equal(r.SnapshotTime):
		r.seen = now
	}
	r.SnapshotTime = snapshotTime
}
