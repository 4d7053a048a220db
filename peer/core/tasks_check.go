package core

// Every start of a task begins with the check in this file, whichever command, schedule or crash
// has caused it. A task waits only on evidence: its disk is not mounted or is blank, another node
// has the data that it may need, or another task runs the same database. The task keeps its slot
// meanwhile, so that no other node starts it without the data. A user ends the wait by moving the
// task to its own node, see [record.Pin.Override].

import (
	"errors"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// errMustWait ends a start that has to wait. The slot's record gets the reason.
var errMustWait = errors.New("the task's data is not ready")

// A pass records that an attempt has passed the check of its data, and may not be running yet.
type pass struct {
	epoch  uint64
	absent map[string][]api.NodeID // by volume, see [policy.VolumeUse]
}

// A doubt is the evidence against starting a task on the data of this node.
type doubt struct {
	why  *reason.Reason // nil if there is none
	node api.NodeID     // see [record.Writers.OtherData]
	twin string         // see [record.Writers.Twin]
}

func (d *doubt) add(why *reason.Reason) { d.why = reason.Combine(d.why, why) }

// checkStart returns errMustWait if the task cannot start yet. It runs before the other steps of a
// start, so that waiting neither creates anything nor delays other starts.
func (f *taskFlow) checkStart() error {
	t := f.tasks
	job := t.versionToStart(f.start)
	if job == nil || len(job.Spec.Volumes) == 0 {
		return nil
	}

	attempt := t.index.Slot(f.start.Key)
	if attempt.AwaitsWriter() && f.Do(effect.Pause{For: writerWaitPause}) != nil {
		return errMustWait
	}
	blankDisk, err := f.checkDisks(&job.Spec)
	if err != nil {
		return err
	}
	if !t.cfg.FindsWriters || f.start.Earlier {
		return nil
	}

	if err := t.checkDataUsable(f.start, f.Now); err != nil {
		return err
	}
	if err := f.checkDoubts(job, attempt, doubt{why: blankDisk}); err != nil {
		return err
	}

	// The first search for foreign writers follows the pull of the image, which can take long.
	if attempt.AwaitsWriter() && !attempt.AwaitsOverride() {
		return f.checkWriters()
	}
	return nil
}

// checkDisks returns errMustWait if the task mounts a path on a missing disk. The next tick reports that. The reason
// names a disk that is blank.
func (f *taskFlow) checkDisks(spec *api.Job) (*reason.Reason, error) {
	mounts, key := f.tasks.mounts, f.start.Key
	if len(mounts.byPin) == 0 {
		return nil, nil
	}

	dirs := policy.HostDirs(spec, key.Slot)
	found, err := mounts.findDisks(f.Flow, spec.Driver, dirs)
	if err != nil {
		return nil, errMustWait
	}

	if mounts.isDiskOverridden(key) {
		for point := mounts.missingBelow(dirs...); point != ""; point = mounts.missingBelow(dirs...) {
			mounts.setDisks(mounts.Disks().Without(point))
		}
		mounts.set(key.PinKey().TableKey(), Mounted{})
		mounts.save(f.Flow)
		f.takeOverride(record.OverrideDisk)
		return nil, nil
	}

	if f.start.Earlier && mounts.missingBelow(dirs...) != "" {
		_ = f.Do(effect.Pause{For: writerWaitPause}) // no tick holds an old instance back
		return nil, errMustWait
	}
	if !f.start.Earlier && mounts.awaitedDisk(key) != "" {
		return nil, errMustWait
	}
	return mounts.describeBlankDisk(key, found.States), nil
}

// takeOverride reports whether a user has ended this kind of wait. It clears the override, which
// must not apply to a later wait of the same attempt.
func (f *taskFlow) takeOverride(kind record.Override) bool {
	t := f.tasks
	pin := t.index.Pins[f.start.Key.PinKey()]
	if !pin.Overrides(kind, t.index.Slot(f.start.Key)) {
		return false
	}

	next := *pin
	next.Override = ""
	next.Stamp = t.writer.NextStamp(pin.Stamp)
	t.table.put(next.Record, f.Now)
	return true
}

// checkDoubts returns errMustWait if there is evidence that the task would start on the wrong data, or
// as a second instance. The reason lists all evidence, because one override accepts all of it.
func (f *taskFlow) checkDoubts(job *record.Job, attempt *record.Assignment, found doubt) error {
	t, start := f.tasks, f.start
	isFirstStart := attempt.StartedAt.IsZero() && !t.mounts.hasPassed(attempt)

	reverted := f.findReverted(&job.Spec)
	for _, name := range reverted {
		found.add(policy.ExplainReverted(t.view(f.Now), job, start.Key, name))
	}

	outdated, why := t.volumes.CompareWithCopies(f.Flow, &job.Spec, start.Key)
	found.add(why)

	passed := pass{epoch: start.Epoch}
	if isFirstStart {
		absent, err := f.findOtherData(&job.Spec, attempt, &found)
		if err != nil {
			return errMustWait
		}
		passed.absent = absent
	}

	// No effect may come between these steps and the pass, or two new services could both miss the other.
	if isFirstStart && attempt.YieldsToTwins() {
		if err := f.checkSharers(&job.Spec, attempt, &found); err != nil {
			return err
		}
	}
	overridden := f.takeOverride(record.OverrideData)
	if found.why != nil && !overridden {
		f.reportDoubt(found)
		return errMustWait
	}

	if isFirstStart {
		t.mounts.notePass(start.Key, passed)
	}
	t.volumes.ForgetArrivals(reverted, f.Now)
	t.volumes.OutrankCopies(outdated, f.Now)
	f.reportDoubt(doubt{})
	return nil
}

// reportDoubt writes or clears the reason for which the task waits. An accepted task keeps its state,
// because a task that runs at most once counts as run once it is starting.
func (f *taskFlow) reportDoubt(found doubt) {
	t, key := f.tasks, f.start.Key
	t.table.updateSlot(key, f.start.Epoch, f.Now, func(attempt *record.Assignment) {
		if found.why != nil && attempt.State.Live() {
			if attempt.State != api.Accepted {
				attempt.State = api.Starting
			}
			attempt.SetReason(reason.New(reason.AwaitsWriter, reason.New(reason.StartAnyway, found.why, key, t.cfg.Name)))
		} else if attempt.AwaitsOverride() {
			attempt.SetReason(nil)
		}

		attempt.Writers.Overridable = found.why != nil
		attempt.Writers.OtherData = found.node
		attempt.Writers.Twin = found.twin
	})
}

// findReverted lists the task's volumes that are known to lack the data of their last move here.
func (f *taskFlow) findReverted(spec *api.Job) (names []string) {
	for _, name := range spec.BindingVolumes(f.start.Key.Slot) {
		volume := f.tasks.volumes.OwnRecord(name)
		if !volume.Exists() || volume.Arrival == 0 {
			continue
		}

		check := &effect.CheckArrival{Volume: name, Move: volume.Arrival}
		if err := f.Do(check); err == nil && check.Reverted {
			names = append(names, name)
		}
	}
	return names
}

// findOtherData adds to the doubt the data of other nodes that the task may be meant to use. It
// returns the nodes without such data, by volume. Restarts, updates and failovers search nothing.
func (f *taskFlow) findOtherData(spec *api.Job, attempt *record.Assignment, found *doubt) (map[string][]api.NodeID, error) {
	t := f.tasks
	absent := map[string][]api.NodeID{}
	for _, mount := range chosenVolumes(spec, attempt.Key.Slot) {
		use := t.mounts.useOf(mount.Source)
		isForeignCommand := record.LifecycleOf(spec).Batch && use.IsOfOthers(spec)
		if !attempt.YieldsToWriters() && !isForeignCommand {
			continue
		}

		search := &effect.FindOtherData{Volume: mount}
		if err := f.Do(search); err != nil {
			return nil, err
		}
		absent[mount.Source] = search.Absent

		// A wait must not end because the node with the other data is rebooting.
		w := t.view(f.Now)
		if last := attempt.Writers.OtherData; last != "" && w.Node(last).IsMember() && !slices.Contains(search.Absent, last) {
			search.Present = append(search.Present, last)
		}

		for _, node := range search.Present {
			if why := use.WhyWait(w, spec, attempt.Key, mount, node); why != nil {
				found.add(why)
				found.node = node
				break
			}
		}
	}
	return absent, nil
}

// hasPassed reports whether the attempt has passed the check of its data since this agent started.
func (m *Mounts) hasPassed(attempt *record.Assignment) bool {
	passed, ok := m.passes[attempt.Key]
	return ok && passed.epoch == attempt.Epoch()
}

// notePass remembers a pass, and forgets those of the attempts that have started or ended.
func (m *Mounts) notePass(key record.SlotKey, passed pass) {
	maps.DeleteFunc(m.passes, func(other record.SlotKey, _ pass) bool {
		attempt := m.index.Slot(other)
		return attempt == nil || attempt.State.Final() || !attempt.StartedAt.IsZero()
	})
	if m.passes == nil {
		m.passes = map[record.SlotKey]pass{}
	}
	m.passes[key] = passed
}
