package core

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// maxClaims is how often a node tries to become the home of a slot while other nodes write that record too.
const maxClaims = 10

// holdData records that this node has the data of the attempt that starts, unless that is known already.
// Before, it fetches the image, so that no slot is bound to a node that cannot start its task.
func (f *nodeFlow) holdData(job *api.Job, spec *runtime.Spec) error {
	k, epoch := f.start.Key, f.start.Epoch
	paths, err := f.core.toKeep(k, epoch)
	volumes, fault := f.core.volumesToMake(k, epoch, f.Now)
	if err := cmp.Or(err, fault); err != nil || len(paths)+len(volumes) == 0 {
		return err
	}
	if err := f.Do(effect.Fetch{Driver: job.Driver, Job: job.Name, Spec: *spec}); err != nil {
		return err
	}
	spec.Pull = PulledAs(spec.Pull)
	return f.record(job.Driver, k, epoch)
}

// keep records that this node has the data of a task that runs.
func (f *nodeFlow) keep(a action.RecordData) {
	driver := f.core.index.Jobs[a.Key.Job].Spec.Driver
	if !f.core.hasDriver(driver) {
		return
	}
	err := f.record(driver, a.Key, a.Epoch)
	f.noteMounts(driver, a.Key)
	if err != nil && !errors.As(err, new(action.ElsewhereError)) {
		f.core.log.WithField("task", a.Key.String()).WithError(err).Warn("this node could not be recorded as the one with the task's data, trying again")
	}
}

// record records that this node has the directories and the volumes of an attempt.
func (f *nodeFlow) record(driver string, k record.SlotKey, epoch uint64) error {
	if err := f.claimHome(driver, k, epoch); err != nil {
		return err
	}
	return f.makeVolumes(driver, k, func() ([]ToMake, error) { return f.core.volumesToMake(k, epoch, f.Now) })
}

// claimHome records this node as the home of a slot.
func (f *nodeFlow) claimHome(driver string, k record.SlotKey, epoch uint64) error {
	for range maxClaims {
		paths, err := f.core.toKeep(k, epoch)
		if err != nil || len(paths) == 0 {
			return err
		}
		dirs := slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !filepath.IsAbs(path) }) // the others are volumes
		found := &effect.Locate{Driver: driver, Paths: dirs}
		if err := f.Do(found); err != nil {
			return err
		}
		local := slices.DeleteFunc(paths, func(path string) bool { return slices.Contains(found.Shared, path) })
		r, err := f.core.homeRecord(k, epoch, local, found.Shared, f.Now)
		if err != nil {
			return err
		}
		if greater, err := f.Store(r); err != nil || !greater {
			return err
		}
	}
	return nil
}

// makeVolumes makes the named volumes that an attempt at slot k needs and the engine may not have. It records
// them before the task starts. Needed lists them, as things are when it is called.
func (f *nodeFlow) makeVolumes(driver string, k record.SlotKey, needed func() ([]ToMake, error)) error {
	c := f.core
	if todo, err := needed(); err != nil || len(todo) == 0 {
		return err
	}
	if err := f.Do(effect.AskEngine{Driver: driver}); err != nil {
		return err
	}
	todo, err := needed()
	if err != nil {
		return err
	}
	var made []Made
	for _, v := range todo {
		m, err := f.makeVolume(driver, v)
		if err != nil {
			return fmt.Errorf("volume %s: %w", v.Source, err)
		}
		if err := mayMount(c.index, f.job, Made{v, m}, c.engine); err != nil {
			return err
		}
		made = append(made, Made{v, m})
	}
	recs := c.recordVolumes(made)
	if len(recs) == 0 {
		return nil
	}
	if _, err := f.StoreVolumes(recs...); err != nil {
		return err
	}
	if _, err = needed(); errors.As(err, new(action.ElsewhereError)) {
		if _, fault := f.StoreVolumes(c.withdrawVolumes(k, made)...); fault != nil {
			return fault
		}
	}
	return err
}

func (f *nodeFlow) makeVolume(driver string, v ToMake) (runtime.Volume, error) {
	if v.Discard.Incarnation != 0 {
		if err := f.Do(effect.DeleteOf(v.Discard)); err != nil {
			return runtime.Volume{}, fmt.Errorf("an earlier one of that name was removed, and is still there: %w", err)
		}
	}
	if v.Find {
		find := &effect.FindVolumes{Driver: driver, Names: []string{v.Source}}
		if err := f.Do(find); err != nil {
			return runtime.Volume{}, err
		}
		if len(find.Lost) > 0 {
			return runtime.Volume{}, errors.New("this node does not have it: if its data is on the network, make it here too, with docker volume create")
		}
	}
	m := &effect.MakeVolume{Driver: driver, Volume: v.Volume, Incarnation: v.Incarnation}
	err := f.Do(m)
	return m.Made, err
}

// noteMounts remembers on which file systems the data of an attempt are.
func (f *nodeFlow) noteMounts(driver string, k record.SlotKey) {
	dirs := f.core.dataOf(k)
	if len(dirs) == 0 {
		return
	}
	find := &effect.FindMounts{Driver: driver, Dirs: dirs}
	if f.Do(find) == nil && f.core.noteMounted(k, find.At) {
		_ = f.Do(effect.SaveMounts{}) // a failure is logged, and means that a missing disk is not noticed after a restart
	}
}
