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
	engineWait = 30 * time.Second // how long the engine may take to say where a replica is
	checkEvery = time.Hour        // how often a replica in which nothing was found is checked for damage
	checkShare = 20               // rechecking a damaged replica takes at most 1/checkShare of the time
)

// A seenReplica is what the inspector remembers of one replica on this node.
type seenReplica struct {
	alerts.Replica
	seen    time.Time // since when it has had its SnapshotTime; zero until that was read
	checkAt time.Time // when it is checked for damage next
}

// suspect has the replica of a volume checked for damage in the next round, since a verification has found some.
func (in *inspector) suspect(volume string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.suspects = append(in.suspects, volume)
}

// lookAtReplicas brings known up to date with the replicas on this node, and returns their conditions. A replica that cannot be read
// stays as it was last seen, and so gets old.
func (in *inspector) lookAtReplicas(ctx context.Context, w *world.World, known map[string]*seenReplica) []alerts.Condition {
	in.mu.Lock()
	suspects := in.suspects
	in.suspects = nil
	in.mu.Unlock()

	maps.DeleteFunc(known, func(name string, _ *seenReplica) bool { return !w.Index.HasReplica(name, w.Engine) })

	found := map[string]alerts.Replica{}
	blocked := map[string]string{}
	for name := range w.Index.Volumes {
		if !w.Index.HasReplica(name, w.Engine) {
			continue
		}

		if known[name] == nil {
			known[name] = &seenReplica{}
		}
		r := known[name]
		if slices.Contains(suspects, name) {
			r.checkAt = time.Time{}
		}

		in.read(ctx, name, r)
		if !r.seen.IsZero() {
			r.Unchanged = time.Since(r.seen)
		}
		found[name] = r.Replica
		blocked[name] = r.Writer
	}

	in.blocked(blocked)
	return alerts.ReplicaConditions(w, found)
}

// read updates r from the replica of a volume, and checks that for damage if it is due.
func (in *inspector) read(ctx context.Context, volume string, r *seenReplica) {
	ctx, cancel := context.WithTimeout(ctx, engineWait)
	defer cancel()

	if at, err := in.snapshotTime(ctx, volume); err == nil {
		r.noteSnapshot(at, time.Now())
	}

	r.Writer = "" // what is not known must not hold up a failover, which asks the engine itself
	if names, err := in.writers(ctx, volume); err == nil && len(names) > 0 {
		r.Writer = names[0]
	}

	began := time.Now()
	if began.Before(r.checkAt) {
		return
	}
	damaged, err := in.damaged(ctx, volume)
	if err == nil {
		r.Damaged = damaged
	}

	r.checkAt = began.Add(checkEvery)
	if r.Damaged || err != nil {
		r.checkAt = began.Add(checkShare * time.Since(began))
	}
}

// noteSnapshot records the replica's snapshot time. The age of the first snapshot is taken from this node's clock, so that a restart
// does not make an old replica look new. Later snapshots age from when they were first seen.
func (r *seenReplica) noteSnapshot(at, now time.Time) {
	switch {
	case r.seen.IsZero() && !at.IsZero():
		r.seen = now.Add(-max(0, now.Sub(at)))
	case r.seen.IsZero(), !at.Equal(r.SnapshotTime):
		r.seen = now
	}
	r.SnapshotTime = at
}
