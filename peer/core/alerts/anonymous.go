package alerts

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Uncopied lists this node's anonymous volumes that belong to tasks whose other data is, or should be, copied to other nodes. Anonymous
// volumes are not part of those copies, so the node reports the ones that contain files.
func Uncopied(w *world.World) (all []UncopiedData) {
	for _, k := range policy.Anonymous(w).SlotsOn(w.Self) {
		j := w.Job(k.Job).ForSlot(k.Slot)
		if !hasCopies(w, j, k) {
			continue
		}

		for _, v := range w.AnonymousOf(j, k).Volumes {
			if v.Name != "" {
				all = append(all, UncopiedData{Volume: v.Name, Job: k.Job, Slot: k.Slot, Path: v.Path})
			}
		}
	}
	return all
}

// hasCopies reports whether the job requests copies of its volumes, or the slot writes to a volume that should have copies.
func hasCopies(w *world.World, j *record.Job, k record.SlotKey) bool {
	return j.Spec.Copies > 0 || slices.ContainsFunc(j.Spec.WrittenVolumes(), func(v api.Volume) bool {
		return policy.Replicas(w).Wanted(v.For(k.Slot).Source) > 0
	})
}

// uncopiedAlerts returns an alert for each job that uses volume copies but keeps files in anonymous volumes, which are not copied. The
// alert names the affected volumes of the first task that is reported.
func uncopiedAlerts(in Input) (out []api.Alert) {
	type finding struct {
		slot    record.SlotKey
		since   time.Time
		volumes []string
	}

	w, byJob := in.World, map[string]*finding{}
	for _, id := range slices.Sorted(maps.Keys(in.Reports)) {
		for f, since := range facts[UncopiedData](in.Reports[id]) {
			j := w.Job(f.Job)
			if j == nil || j.Removed {
				continue
			}

			// Ignore a report that no longer matches the table.
			k := j.Slot(f.Slot)
			set := w.AnonymousOf(j, k)
			if v, _ := set.At(f.Path); v.Name != f.Volume || set.Node != id || !hasCopies(w, j, k) {
				continue
			}

			if byJob[f.Job] == nil {
				byJob[f.Job] = &finding{slot: k, since: since}
			}
			if found := byJob[f.Job]; found.slot == k {
				found.volumes = append(found.volumes, reason.New(reason.AnonymousVolumeAt, f.Path, f.Volume).String())
			}
		}
	}

	for _, job := range slices.Sorted(maps.Keys(byJob)) {
		found := byJob[job]
		slices.Sort(found.volumes)
		message := reason.New(reason.AnonymousNoCopies, found.slot, strings.Join(found.volumes, ", "))
		alert := newJobAlert(api.AlertDataNotCopied, w.Job(job), found.since, message, reason.RunVolumes)
		alert.Task = found.slot.String()
		out = append(out, alert)
	}
	return out
}

// leftInMoves adds an event to the map for each job whose task left anonymous volumes behind when it moved. Only the latest event of each
// job is kept.
func leftInMoves(w *world.World, byJob map[string]Event) {
	var sets []*record.AnonymousSet
	for _, set := range w.Index.Anonymous {
		if set.Left != nil {
			sets = append(sets, set)
		}
	}
	slices.SortFunc(sets, func(a, b *record.AnonymousSet) int { return a.Key.Slot - b.Key.Slot })

	for _, set := range sets {
		// Skip jobs that were removed or recreated, or that already have an event at least as recent.
		j, left := w.Job(set.Key.Job), set.Left
		if j == nil || j.Removed || j.Incarnation() != set.Incarnation || left.At.UnixMilli() <= byJob[set.Key.Job].At {
			continue
		}

		k := j.Slot(set.Key.Slot)
		message := reason.New(reason.AnonymousLeft, k, w.NameOf(set.Node), reason.List(left.Paths), w.NameOf(left.Node), left.Why)
		alert := newJobAlert(api.AlertDataLeft, j, left.At, message, reason.RunVolumes)
		alert.Node = w.NameOf(left.Node)
		alert.Task = k.String()
		byJob[k.Job] = Event{alert, record.DismissalKey{Kind: alert.Kind, Name: k.Job}, left.At.UnixMilli()}
	}
}
