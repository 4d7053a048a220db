package policy

// This file decides what a task does about the services of other jobs that write to its data. For
// containers that orch did not start, see [WriterSearch].

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/sharing"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Sharer is a service that writes to the same data as a task of another job.
type Sharer struct {
	Job          string
	Data         string // the volume or directory
	SameProgram  bool   // both have the same image repository, command, source and target
	OtherProject bool
}

// IsRival reports whether the task and the sharer look like two instances of one database.
func (s Sharer) IsRival() bool { return s.SameProgram && s.OtherProject }

// Pair identifies the sharing of the data with the given job, whichever of the two starts first.
func (s Sharer) Pair(job string) string { return pairOf(job, s.Job, s.Data) }

func pairOf(a, b, data string) string { return min(a, b) + " " + max(a, b) + " " + data }

// Sharers lists the running services that write to the data of a task on this node, sorted by job.
// Of several new services that start at once, only those count that have passed their check.
func Sharers(w *world.World, spec *api.Job, slot int, hasPassed func(*record.Assignment) bool) (all []Sharer) {
	mounts := WrittenMounts(spec, slot)
	if len(mounts) == 0 {
		return nil
	}

	own := sharing.Task(spec, slot)
	for _, job := range ServicesThatMayWrite(w, mounts) {
		name := job.Spec.Name
		if name == spec.Name {
			continue
		}

		sharer := Sharer{Job: name, OtherProject: OwnerOf(spec) != OwnerOf(&job.Spec)}
		for _, task := range w.Index.Slots.Get(name) {
			if isServing(job, task, hasPassed) {
				other := *job.SpecOfTask(task)
				other.Volumes = mountsHere(w, job, task)
				sharer.add(sharing.Classify(own, other))
			}
		}
		if sharer.Data != "" {
			all = append(all, sharer)
		}
	}
	return all
}

// ServicesThatMayWrite returns the services whose tasks may write to one of the mounts, sorted by name.
func ServicesThatMayWrite(w *world.World, mounts []api.Volume) (jobs []*record.Job) {
	// The task of a removed job may still be stopping, and a job has no unfinished task between two attempts.
	names := slices.Collect(w.Index.UnfinishedJobs())
	for _, mount := range mounts {
		names = append(names, w.Index.JobsWithSource(mount.Source)...)
	}
	slices.Sort(names)

	for _, name := range slices.Compact(names) {
		if job := w.Index.Job(name); job != nil && isService(&job.Spec) && len(job.Spec.Volumes) > 0 {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// OwnerOf returns a job's project. A job outside all projects is a project of its own.
func OwnerOf(spec *api.Job) string { return cmp.Or(spec.Project(), loneJobPrefix+spec.Name) }

const loneJobPrefix = "job "

// isServing reports whether a service's task runs, or will start without waiting for other writers.
func isServing(job *record.Job, task *record.Assignment, hasPassed func(*record.Assignment) bool) bool {
	if !task.State.Final() {
		return !task.YieldsToWriters() || hasPassed(task)
	}
	return isWanted(job, task) && task.State != api.Complete && !IsColdStart(job, task)
}

func isWanted(job *record.Job, task *record.Assignment) bool {
	return task.Key.Incarnation == job.Incarnation() && job.WantsSlot(task.Key.Slot)
}

// mountsHere returns the written mounts of a task that refer to the same data on this node. A task
// on another host follows its named volumes here, as in a failover, or shares them over the network.
func mountsHere(w *world.World, job *record.Job, task *record.Assignment) []api.Volume {
	mounts := WrittenMounts(job.SpecOfTask(task), task.Key.Slot)
	if isSameHost(w, task.Owner(), w.Self) {
		return mounts
	}
	if !isWanted(job, task) || job.Lifecycle().Global {
		return nil
	}

	return slices.DeleteFunc(mounts, func(mount api.Volume) bool {
		primary := w.PrimaryOf(mount.Source)
		isHere := primary != nil && primary.Key.Engine == w.Engine
		return !isHere && !mount.Anywhere()
	})
}

// add notes in the sharer what one of its tasks has in common with the other task.
func (s *Sharer) add(overlap sharing.Overlap) {
	if s.SameProgram {
		return
	}

	s.Data = max(s.Data, overlap.Data) // whatever the order of the tasks
	if overlap.SameProgram {
		s.Data = overlap.Data
		s.SameProgram = true
	}
}

// Explain says why a task waits for a rival, and how its mount could do without the wait.
func (s Sharer) Explain(spec *api.Job, slot int) *reason.Reason {
	why := reason.New(reason.SecondInstance, s.Job, s.Data)
	task := sharing.Task(spec, slot)
	if _, isDatabase := sharing.DatabaseOf(task); isDatabase {
		return why
	}

	// The rival may name the data in another way, by the volume instead of its directory.
	target := "PATH"
	for _, mount := range sharing.Written(task) {
		if mount.Source == s.Data || mount.Directory() == s.Data {
			target = mount.Target
		}
	}
	return reason.New(reason.AdviseMount, why, target)
}

// WarnOfSharers returns the warning for a task that runs beside the sharers, or nil. Different
// programs of one project share their data by design, and so do backups and one-off commands.
func WarnOfSharers(spec *api.Job, sharers []Sharer) *reason.Reason {
	for _, sharer := range sharers {
		if sharer.SameProgram {
			return reason.New(reason.SameProgram, sharer.Job, sharer.Data)
		}
	}
	for _, sharer := range sharers {
		if sharer.OtherProject && isService(spec) {
			return reason.New(reason.SharedData, sharer.Job, sharer.Data)
		}
	}
	return nil
}
