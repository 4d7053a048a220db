package core

// This file notices a service that starts on a blank disk at the mount point of its own. The service does not wait, since the
// disk may have been replaced on purpose. Batch jobs are exempt, because backups rotate their disks.

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/runtime"
)

// disksToRecord returns the value of [Mounted.DiskUses] for a task whose directories are in the given states.
func (m *Mounts) disksToRecord(
	key record.SlotKey, states map[string]runtime.DirState, previous map[string]policy.DiskUse, now time.Time,
) map[string]policy.DiskUse {
	if record.LifecycleOf(m.specOf(key)).Batch {
		return nil
	}

	disks := map[string]policy.DiskUse{}
	for _, dir := range m.dataDirs(key) {
		if use := previous[dir].After(states[dir], now); use.ID != "" {
			disks[dir] = use
		}
	}
	if len(disks) == 0 {
		return nil
	}
	return disks
}

// ReplacedDisks takes the result of [Mounts.Mounted], and returns a condition for each directory that a task has found
// empty on another disk.
func ReplacedDisks(noted map[string]Mounted) (conditions []alerts.Condition) {
	for _, entry := range slices.Sorted(maps.Keys(noted)) {
		for _, dir := range slices.Sorted(maps.Keys(noted[entry].DiskUses)) {
			use := noted[entry].DiskUses[dir]
			if use.Replaced == "" {
				continue
			}
			if key, err := record.ParsePinKey(entry); err == nil {
				conditions = append(conditions, alerts.Condition{Fact: alerts.ReplacedDisk{Slot: key, Dir: dir, At: use.ReplacedAt}})
			}
		}
	}
	return conditions
}
