package volumes

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
)

const (
	engineWait          = 30 * time.Second // timeout for the inspector's calls to the engine
	damageCheckInterval = time.Hour        // how often a healthy copy is checked for damage
	recheckPauseFactor  = 20               // rechecking a damaged copy takes at most 1/recheckPauseFactor of the time
)

// A cachedCopy is what the inspector remembers of one copy on this node.
type cachedCopy struct {
	alerts.Copy
	firstSeen time.Time // when the current snapshot was first seen; zero before the first read
	nextCheck time.Time // when the next check for damage is due
}

// scheduleDamageCheck schedules the local copy of a volume for a damage check in the next round. It is called when a verification finds
// damage.
func (in *inspector) scheduleDamageCheck(volume string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.suspects = append(in.suspects, volume)
}

// inspectCopies inspects the volume copies on this node, updates the cache, and returns the problems found. A copy that cannot be read
// keeps its cached state, so it is eventually reported as stale.
func (in *inspector) inspectCopies(ctx context.Context, w *world.World, cache map[string]*cachedCopy) []alerts.Condition {
	suspects := in.takeSuspects()

	// Forget the copies that this node no longer holds.
	for name := range cache {
		if !w.Index.HasCopy(name, w.Engine) {
			delete(cache, name)
		}
	}

	copies := map[string]alerts.Copy{}
	writers := map[string]string{}
	for name := range w.Index.Volumes {
		if !w.Index.HasCopy(name, w.Engine) {
			continue
		}

		if cache[name] == nil {
			cache[name] = &cachedCopy{}
		}
		entry := cache[name]

		// If a verification has found damage, make the damage check due now.
		if slices.Contains(suspects, name) {
			entry.nextCheck = time.Time{}
		}

		in.refreshCopy(ctx, name, entry)
		copies[name] = entry.Copy
		writers[name] = entry.Writer
	}

	// Tell the core which copies are in use by containers, since that blocks a failover.
	in.setBlocked(writers)
	return alerts.CopyConditions(w, copies)
}

// refreshCopy updates the cached entry for the local copy of a volume: its snapshot time, writer, damage and age.
func (in *inspector) refreshCopy(ctx context.Context, volume string, entry *cachedCopy) {
	ctx, cancel := context.WithTimeout(ctx, engineWait)
	defer cancel()

	if snapshotTime, err := in.snapshotTime(ctx, volume); err == nil {
		entry.noteSnapshot(snapshotTime, time.Now())
	}
	entry.Writer = in.firstWriter(ctx, volume)
	in.checkDamageIfDue(ctx, volume, entry)

	if !entry.firstSeen.IsZero() {
		entry.Unchanged = time.Since(entry.firstSeen)
	}
}

// firstWriter returns the name of a running container that uses the volume, or "". A failed query also yields "",
// because old information must not block a failover, which queries the engine itself.
func (in *inspector) firstWriter(ctx context.Context, volume string) string {
	names, err := in.writers(ctx, volume)
	if err != nil || len(names) == 0 {
		return ""
	}
	return names[0]
}

// checkDamageIfDue checks the local copy of a volume for damage if that check is due, and schedules the next check.
func (in *inspector) checkDamageIfDue(ctx context.Context, volume string, entry *cachedCopy) {
	began := time.Now()
	if began.Before(entry.nextCheck) {
		return
	}

	damaged, err := in.damaged(ctx, volume)
	if err == nil {
		entry.Damaged = damaged
	}

	if err != nil || damaged {
		// Check again as soon as the cost of the check allows.
		entry.nextCheck = began.Add(recheckPauseFactor * time.Since(began))
	} else {
		entry.nextCheck = began.Add(damageCheckInterval)
	}
}

// noteSnapshot records the copy's snapshot time, and the time from which its age is measured.
func (r *cachedCopy) noteSnapshot(snapshotTime, now time.Time) {
	isFirstRead := r.firstSeen.IsZero()
	if isFirstRead {
		// Count the age that the snapshot already has, so that a restart does not make an old copy look new.
		r.firstSeen = now.Add(-snapshotAge(snapshotTime, now))
	} else if !snapshotTime.Equal(r.SnapshotTime) {
		r.firstSeen = now
	}
	r.SnapshotTime = snapshotTime
}

// snapshotAge returns the time since a snapshot was taken. It is 0 if there is no snapshot, or if its time is in the
// future.
func snapshotAge(snapshotTime, now time.Time) time.Duration {
	if snapshotTime.IsZero() || snapshotTime.After(now) {
		return 0
	}
	return now.Sub(snapshotTime)
}

// takeSuspects returns the volumes that were scheduled for a damage check, and clears the list.
func (in *inspector) takeSuspects() []string {
	in.mu.Lock()
	defer in.mu.Unlock()

	suspects := in.suspects
	in.suspects = nil
	return suspects
}
