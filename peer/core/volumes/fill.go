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

// A volume that was taken empty, in place of an awaited or lost one, is filled from a backup. This file records how far that is,
// and [policy.Gate] holds its jobs meanwhile.

// ToBeFilled lists the volumes of this node that were taken empty, and must have data before the slots in a call for bids start.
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

// noteFilled updates the [record.Filling] of the volumes with which the attempt a has run.
func (m *Manager) noteFilled(a *record.Assignment, now time.Time) {
	if j := m.index.Jobs[a.Key.Job]; j != nil && !j.Spec.Attended {
		m.NoteProgram(a.Key, a.State == api.Complete, now)
	}
}

// NoteProgram records in the volumes that are being filled that the program of slot k runs with them, or has succeeded. For an
// attended task the caller has to do that: orch run --rm removes its job before the table says how it has ended.
func (m *Manager) NoteProgram(k record.SlotKey, succeeded bool, now time.Time) {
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
		case slices.Contains(v.FillFor, k.Job): // from now on its tasks may empty it
			next.Filling = record.Filling{}
		case j.Removed || !policy.Fills(j, v):
			continue
		case !succeeded && v.Filler == "":
			next.Filler, next.Program = k.Job, programOf(spec)
		case succeeded && (v.Filler == k.Job || v.Program == programOf(spec)):
			next.Filler, next.Program = "", ""
		default:
			continue
		}

		next.Stamp = m.writer.Next(v.Stamp)
		m.host.Put(next.Record, now)
	}
}

// programOf returns [record.Filling.Program] for a job.
func programOf(spec *api.Job) string {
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

// refuseApart returns an error if a task needs the named volume together with one that another node has taken empty.
func (m *Manager) refuseApart(name string) error {
	for _, k := range m.slotsMounting(name) {
		for _, other := range m.index.Jobs[k.Job].Spec.BindingVolumes(k.Slot) {
			v := record.PrimaryOf(m.index.Volumes[other])
			if v == nil || !v.TakenEmpty || v.Key.Engine == m.engine {
				continue
			}
			if member := m.index.Members[v.Node]; member != nil && !member.Removed {
				return reason.New(reason.FilledApart, k, other, v.NodeName, name).Err()
			}
		}
	}
	return nil
}
