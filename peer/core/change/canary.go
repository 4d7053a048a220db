package change

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// dropIdleCanaries removes the canaries from spec, which is to replace old, if it has the template of the stable version. So a file that
// asks for canaries can be deployed twice, and the way back never waits.
func dropIdleCanaries(spec *api.Job, old *record.Job) {
	stable := &old.Spec
	if old.HasCanaries() {
		stable = old.Previous
	}
	if spec.Update.Canary > 0 && spec.TemplateHash(0) == stable.TemplateHash(0) {
		spec.Update.Canary = 0
	}
}

// settlePrevious decides which version is the previous one of next, which follows old or nil, and which slots keep it while there
// are canaries.
func (e *Editor) settlePrevious(old, next *record.Job, now time.Time) error {
	inPlace := old != nil && old.Incarnation() == next.Incarnation() && !next.Lifecycle().Batch
	keepsStable := inPlace && old.HasCanaries() && next.Hash != old.Previous.Template
	if keepsStable || e.keepsPrevious(old, next) {
		next.Previous = inheritedPrevious(old, next)
	}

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

// chooseCanarySlots gives j as many canary slots as it asks for, if it is a global job. It prefers those that it has.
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

// beginCanaries makes the version that works in the held slots the stable one of next. If there is none,
// next is an update without canaries.
func (e *Editor) beginCanaries(old, next *record.Job, now time.Time) error {
	good := e.stableTemplates(next, now)
	only := func(hash string) bool { return slices.Equal(good, []string{hash}) }
	switch {
	case len(good) == 0, only(next.Hash):
		endCanaries(next)
		return nil
	case only(old.Hash):
		next.Previous = old.AsRead()
	case old.Previous != nil && only(old.Previous.Template):
		next.Previous = old.Previous
	default:
		return api.Errorf(api.Invalid, "job %s cannot have canaries yet: its last update has not replaced all tasks", old.Spec.Name).
			WithHint("to update all tasks, use --canary 0; to check progress, run: orch ps %s", old.Spec.Name)
	}

	return cmp.Or(e.requireFormat(api.FormatFive, next, "canaries", now), checkCanaries(next, now))
}

// stableTemplates returns the template hashes of the last good tasks in the slots that j holds. If there are such slots and none has
// had a good task, as when they are new, the slots of the canaries count.
func (e *Editor) stableTemplates(j *record.Job, now time.Time) []string {
	all := slices.Collect(e.World(now).Wanted(j))
	held := slices.DeleteFunc(slices.Clone(all), func(i int) bool { return !j.Holds(i) })
	if good := e.lastGood(j, held); len(good) > 0 || len(held) == 0 {
		return good
	}
	return e.lastGood(j, all)
}

// lastGood returns the different template hashes of the last good tasks in these slots of j.
func (e *Editor) lastGood(j *record.Job, slots []int) (good []string) {
	for _, i := range slots {
		if a := e.Index.Slot(j.Slot(i)); a != nil && a.LastGood() != "" && !slices.Contains(good, a.LastGood()) {
			good = append(good, a.LastGood())
		}
	}
	return good
}

// checkCanaries returns an error if the two versions of j cannot both be kept running.
func checkCanaries(j *record.Job, now time.Time) error {
	refuse := func(why string) error {
		return api.Errorf(api.Invalid, "job %s cannot have canaries: %s", j.Spec.Name, why).WithHint("to update all tasks, use --canary 0")
	}

	spec, stable := &j.Spec, j.Previous
	if spec.Type != stable.Type || spec.Driver != stable.Driver || spec.NetworkOf() != stable.NetworkOf() {
		return refuse("the update changes its type, driver or network mode")
	}
	if !slices.Equal(dataOf(spec), dataOf(stable)) { // only the data of the current version are leased, copied and moved
		return refuse("the update changes where it keeps data")
	}

	r, err := record.Encode(record.JobKey(spec.Name), j, j.Stamp, false, now)
	if len(r.Value) > gossip.MaxValue-keysRoom {
		return refuse("its two versions are too large for one record")
	}
	return err
}

// keysRoom is how many bytes of a job's record are left for the keys and the signature that a write adds at its end.
const keysRoom = 1024

// dataOf lists the directories and volumes that tie the tasks of spec to nodes. Two tasks show which volumes are for one each.
func dataOf(spec *api.Job) []string {
	all := slices.Concat(spec.Data(), spec.BindingVolumes(0), spec.BindingVolumes(1), spec.CopiesRead(0))
	slices.Sort(all)
	return all
}
