package volumes

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// A user can replace a missing volume with an empty one, and then fill it from a backup. This file records the progress of that restore.
// [policy.Gate] blocks the volume's jobs until it is complete.

// ToBeFilled lists the local volumes that were created empty to replace missing ones, and that must be filled from a backup before the
// auctioned slots may start.
func (m *Manager) ToBeFilled(call bidding.Call) (names []string) {
	for _, i := range call.Slots {
		for _, name := range call.Job.BindingVolumes(i) {
			if v := m.OwnRecord(name); v.Exists() && slices.Contains(v.FillFor, call.Job.Name) && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// noteFilled updates the restore progress ([record.Filling]) of the volumes that the assignment's task has run with. It skips attended
// tasks, see [Manager.NoteFillProgress].
func (m *Manager) noteFilled(a *record.Assignment, now time.Time) {
	if j := m.index.Jobs[a.Key.Job]; j != nil && !j.Spec.Attended {
		m.NoteFillProgress(a.Key, a.State == api.Complete, now)
	}
}

// NoteFillProgress updates the restore progress of volumes that are being filled from a backup, when the slot's task runs or succeeds. It
// must be called directly for attended tasks, because orch run --rm removes its job before the table shows the outcome.
func (m *Manager) NoteFillProgress(k record.SlotKey, succeeded bool, now time.Time) {
	j, a := m.index.Jobs[k.Job], m.index.Slot(k)
	if j == nil || a == nil || len(j.Spec.Volumes) == 0 {
		return
	}

	spec := j.SpecFor(a)
	for _, name := range spec.BindingVolumes(k.Slot) {
		v := m.OwnRecord(name)
		if !v.Exists() {
			continue
		}

		next := *v
		switch {
		case slices.Contains(v.FillFor, k.Job): // a waiting job has started, so the volume may be empty from now on
			next.Filling = record.Filling{}
		case j.Removed || !policy.Fills(j, v): // not a restore job
			continue
		case !succeeded && v.Filler == "": // a restore has begun
			next.Filler, next.Program = k.Job, commandHash(spec)
		case succeeded && (v.Filler == k.Job || v.Program == commandHash(spec)): // the restore, or a retry of the same command, has succeeded
			next.Filler, next.Program = "", ""
		default:
			continue
		}

		next.Stamp = m.writer.Next(v.Stamp)
		m.host.Put(next.Record, now)
	}
}

// commandHash returns a hash of the job's image and command, for [record.Filling.Program]. It identifies retries of the same restore.
func commandHash(spec *api.Job) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", spec.Image, spec.Entrypoint, spec.Command))
	return hex.EncodeToString(sum[:8])
}

// slotsMounting returns the slots that the named volume binds to its node.
func (m *Manager) slotsMounting(name string) (slots []record.SlotKey) {
	for _, job := range m.index.JobsMounting(name) {
		j := m.index.Jobs[job]
		for i := range j.Spec.Replicas {
			if !j.Lifecycle().Global && slices.Contains(j.Spec.BindingVolumes(i), name) {
				slots = append(slots, j.Slot(i))
			}
		}
	}
	return slots
}

// refuseSplit returns an error if creating the named volume here would split a task's volumes across nodes. That is the case if another
// member has already created an empty replacement for one of the task's volumes.
func (m *Manager) refuseSplit(name string) error {
	for _, k := range m.slotsMounting(name) {
		for _, other := range m.index.Jobs[k.Job].Spec.BindingVolumes(k.Slot) {
			v := record.PrimaryOf(m.index.Volumes[other])
			if v == nil || !v.TakenEmpty || v.Key.Engine == m.engine {
				continue
			}
			if member := m.index.Members[v.Node]; member != nil && !member.Removed {
				return reason.New(reason.OtherVolumeElsewhere, k, other, v.NodeName, name).Err()
			}
		}
	}
	return nil
}
