package change

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// dropIdleCanaries clears the canary count of a new spec whose task template equals that of the job's stable version. This way a file
// that asks for canaries can be deployed twice, and a rollback never pauses at a canary.
func dropIdleCanaries(spec *api.Job, old *record.Job) {
	stable := &old.Spec
	if old.HasCanaries() {
		stable = old.Previous
	}
	if spec.Update.Canary > 0 && spec.TemplateHash(0) == stable.TemplateHash(0) {
		spec.Update.Canary = 0
	}
}

// setRollbackTarget sets the rollback target (Previous) of a job's next version, and starts, continues or ends its canary phase. During
// that phase, all slots except the canaries keep running the rollback target. The old version is nil for a new job.
func (e *Editor) setRollbackTarget(old, next *record.Job, now time.Time) error {
	// The stable version remains the rollback target, unless this write returns to it.
	inPlace := old != nil && old.Incarnation() == next.Incarnation() && !next.Lifecycle().Batch
	keepsStable := inPlace && old.HasCanaries() && next.Hash != old.Previous.Template
	if keepsStable || e.keepsPrevious(old, next) {
		next.Previous = inheritedPrevious(old, next)
	}

	// Only an in-place update of a service can have canaries.
	if !inPlace || next.Removed || next.Spec.Update.Canary == 0 {
		endCanaries(next)
		return nil
	}

	e.chooseCanarySlots(next, now)
	if !old.HasCanaries() {
		return e.beginCanaries(old, next, now)
	}
	return checkCanaries(next, now)
}

func endCanaries(j *record.Job) { j.Spec.Update.Canary, j.CanarySlots = 0, nil }

// chooseCanarySlots picks the slots of a global job that run its canaries. Slots that are already canaries are preferred. It does nothing
// for stopped or non-global jobs.
func (e *Editor) chooseCanarySlots(j *record.Job, now time.Time) {
	if !j.Lifecycle().Global || j.Stopped {
		return
	}

	var kept, others []int
	for i := range e.World(now).Wanted(j) {
		if slices.Contains(j.CanarySlots, i) {
			kept = append(kept, i)
		} else {
			others = append(others, i)
		}
	}

	all := slices.Concat(kept, others)
	j.CanarySlots = all[:min(len(all), j.Spec.Update.Canary)]
}

// beginCanaries starts the canary phase of an update. The version that works in the non-canary slots becomes the stable version, and is
// stored in next.Previous. If no version works there, the update proceeds without canaries. It returns an error if an earlier update has
// not finished.
func (e *Editor) beginCanaries(old, next *record.Job, now time.Time) error {
	goodHashes := e.stableTemplates(next, now)
	allRun := func(hash string) bool { return slices.Equal(goodHashes, []string{hash}) }
	switch {
	case len(goodHashes) == 0, allRun(next.Hash):
		// There is no other working version to keep running.
		endCanaries(next)
		return nil
	case allRun(old.Hash):
		next.Previous = old.PublicSpec()
	case old.Previous != nil && allRun(old.Previous.Template):
		next.Previous = old.Previous
	default:
		return api.Errorf(api.Invalid, "job %s cannot have canaries yet: its last update has not replaced all tasks", old.Spec.Name).
			WithHint("to update all tasks, use --canary 0; to check progress, run: orch ps %s", old.Spec.Name)
	}

	return cmp.Or(e.requireFormat(api.FormatFive, next, "canaries", now), checkCanaries(next, now))
}

// stableTemplates returns the template hashes that last worked in the job's non-canary slots. If such slots exist but none has had a
// working task yet, for example because they are new, the canary slots are considered too.
func (e *Editor) stableTemplates(j *record.Job, now time.Time) []string {
	all := slices.Collect(e.World(now).Wanted(j))
	held := slices.DeleteFunc(slices.Clone(all), func(i int) bool { return !j.HoldsAtStable(i) })
	if good := e.lastGood(j, held); len(good) > 0 || len(held) == 0 {
		return good
	}
	return e.lastGood(j, all)
}

// lastGood returns the distinct template hashes that last worked in the given slots of the job.
func (e *Editor) lastGood(j *record.Job, slots []int) (hashes []string) {
	for _, i := range slots {
		if a := e.Index.Slot(j.Slot(i)); a != nil && a.LastGood() != "" && !slices.Contains(hashes, a.LastGood()) {
			hashes = append(hashes, a.LastGood())
		}
	}
	return hashes
}

// checkCanaries returns an error if the job's new version cannot run side by side with its stable version.
func checkCanaries(j *record.Job, now time.Time) error {
	refuse := func(why string) error {
		return api.Errorf(api.Invalid, "job %s cannot have canaries: %s", j.Spec.Name, why).WithHint("to update all tasks, use --canary 0")
	}

	spec, stable := &j.Spec, j.Previous
	if spec.Type != stable.Type || spec.Driver != stable.Driver || spec.NetworkOf() != stable.NetworkOf() {
		return refuse("the update changes its type, driver or network mode")
	}

	// Only the current version's data is leased, copied and moved, so both versions must use the same data.
	if !slices.Equal(dataOf(spec), dataOf(stable)) {
		return refuse("the update changes where it keeps data")
	}

	r, err := record.Encode(record.JobKey(spec.Name), j, j.Stamp, false, now)
	if len(r.Value) > gossip.MaxValue-reservedKeyBytes {
		return refuse("its two versions are too large for one record")
	}
	return err
}

// reservedKeyBytes is the number of bytes reserved in a job record for the idempotency keys and the signature, which are added last.
const reservedKeyBytes = 1024

// dataOf returns the sorted directories and volumes that tie the job's tasks to nodes. It looks at two slots, so that per-task volumes
// can be told apart from shared ones.
func dataOf(spec *api.Job) []string {
	all := slices.Concat(spec.Data(), spec.BindingVolumes(0), spec.BindingVolumes(1), spec.CopiesRead(0))
	slices.Sort(all)
	return all
}
