package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/deploys"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// pinChecks is the number of checks for pins of removed jobs per Config.Forget period.
const pinChecks = 1000

// pinsAtOnce limits the number of pins written in one such check.
const pinsAtOnce = 500

// housekeeper performs periodic maintenance on the table: it completes releases, publishes deployed secret values, and removes records
// that are no longer needed.
type housekeeper struct {
	*basis
	table   *Table
	clock   *Clock
	volumes *volumes.Manager

	pinsCheckedAt time.Time          // when this node last looked for expired pins, or started
	tendedAt      time.Time          // when maintainProjects last ran
	unnamed       unreferencedValues // see collectValues
}

// expirePins cleans up the pins, which tie slots to the nodes with their data, after their jobs are removed. A pin is first marked, and
// deleted Config.Forget later. Only the job's highest-ranked node does this, and only while it trusts its table and clock. The records
// of anonymous volumes that no longer exist are deleted as well.
func (h *housekeeper) expirePins(w *world.World) {
	// With a partial table or a wrong clock, the pin of a job that still needs its data could look expired.
	if w.Now.Sub(h.pinsCheckedAt) < h.cfg.Forget/pinChecks || !h.table.incarnationsKnown(w) || !h.clock.trustsDates(w) {
		return
	}

	h.pinsCheckedAt = w.Now
	h.volumes.ForgetAnonymous(w)

	var out []*record.Pin
	for k, pin := range h.index.Pins {
		next := pin.Expire(h.index.Jobs[k.Job], h.cfg.Forget, w.Now)

		// A job that this release cannot read may still exist, and a fencing pin keeps a second writer from a volume.
		if next == nil || !h.index.CanRead(k.Job) || w.MayBeFenced(pin) || !w.Duty(k.Job, api.FormatTwo).IsFirst() {
			continue
		}
		next.Stamp = h.writer.Next(pin.Stamp)
		out = append(out, next)
	}

	slices.SortFunc(out, func(a, b *record.Pin) int { return cmp.Or(cmp.Compare(a.Key.Job, b.Key.Job), a.Key.Slot-b.Key.Slot) })
	for _, pin := range out[:min(len(out), pinsAtOnce)] {
		h.table.put(pin.Record, w.Now)
	}
}

// maintenanceInterval is the interval between maintenance passes over project releases.
const maintenanceInterval = 2 * time.Second

// maintainProjects periodically runs [deploys.Edit.Maintain] on every project's releases, and writes the resulting records. Every node does
// this, because the highest-ranked node may run release 0.4.0, which does not.
func (h *housekeeper) maintainProjects(w *world.World) {
	if len(h.index.ProjectReleases) == 0 || w.Now.Sub(h.tendedAt).Abs() < maintenanceInterval {
		return
	}

	h.tendedAt = w.Now
	wholeTable := h.table.incarnationsKnown(w)
	for _, p := range deploys.All(w) {
		e := p.Edit(h.writer)
		e.Maintain(wholeTable)
		h.table.putEdit(e, w.Now)
	}
}

// forgetRuns removes the run history of jobs that have been removed or recreated. Only a job's highest-ranked node does this.
func (h *housekeeper) forgetRuns(w *world.World) {
	var gone []*record.Runs
	for name, r := range h.index.Runs {
		if r.Removed || !h.index.CanRead(name) {
			continue
		}

		j := h.index.Jobs[name]
		jobMayArrive := j == nil && !h.table.incarnationsKnown(w)
		jobRemains := j != nil && !j.Removed && j.Incarnation() <= int64(r.Stamp.Major)
		if jobMayArrive || jobRemains || h.index.AwaitsRuns(name, w.Now) {
			continue
		}
		if w.Duty(name, api.FormatThree).IsFirst() {
			gone = append(gone, r)
		}
	}

	slices.SortFunc(gone, func(a, b *record.Runs) int { return cmp.Compare(a.Job, b.Job) })
	for _, r := range gone {
		h.table.put((&record.Runs{Job: r.Job, Stamp: h.writer.Next(r.Stamp), Removed: true}).Record, w.Now)
	}
}

// forgetDismissals removes the dismissals of alerts whose jobs, volumes or nodes are gone.
func (h *housekeeper) forgetDismissals(w *world.World) {
	var gone []*record.Dismissal
	for k, d := range h.index.Dismissals {
		if !d.Removed && h.subjectGone(w, k) {
			gone = append(gone, d)
		}
	}

	slices.SortFunc(gone, func(a, b *record.Dismissal) int { return cmp.Compare(a.Key.Record(), b.Key.Record()) })
	for _, d := range gone {
		// A node of an earlier release may rank first and do nothing, so each node writes the tombstone if none has arrived yet.
		h.table.put((&record.Dismissal{Key: d.Key, Stamp: h.writer.Removal(d.Stamp), Removed: true}).Record, w.Now)
	}
}

// subjectGone reports whether the job, volume or node of a dismissed alert no longer exists. A subject without a record counts as gone
// only if this node's table is known to be complete.
func (h *housekeeper) subjectGone(w *world.World, k record.DismissalKey) bool {
	if k.IsAboutNode() {
		m := h.index.Members[api.NodeID(k.Name)]
		return m != nil && m.Removed || m == nil && h.table.incarnationsKnown(w)
	}
	if k.IsAboutVolume() {
		return len(h.index.Volumes[k.Name]) == 0 && h.table.incarnationsKnown(w)
	}
	if j := h.index.Jobs[k.Name]; j != nil {
		return j.Removed && h.index.CanRead(k.Name)
	}
	return h.index.CanRead(k.Name) && h.table.incarnationsKnown(w)
}
