package change

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Limits of all jobs together. The size of the table does not bound these, because a small record can ask for much work on every node.
const (
	MaxClusterTasks   = api.MaxReplicas + 20_000 // that are running or waiting; the largest job fits beside others
	MaxClusterMounts  = MaxClusterTasks          // each task counts with all its mounts
	MaxClusterDomains = 50_000
	MaxClusterPorts   = 1 << 16
)

// MaxTasksWithVolumes is how many tasks a job can have if named volumes tie them to nodes. Decisions about such a task consider all others
// that mount the same volume.
const MaxTasksWithVolumes = 5000

// checkTasksWithVolumes returns an error if the write raises the number of such tasks beyond [MaxTasksWithVolumes].
func checkTasksWithVolumes(old, next *record.Job) error {
	count := func(job *record.Job) int {
		if !jobExists(job) || len(job.Spec.BindingVolumes(0)) == 0 {
			return 0
		}
		return job.Spec.Replicas
	}

	if count(next) <= max(MaxTasksWithVolumes, count(old)) {
		return nil
	}
	return api.Errorf(api.Invalid, "job %s mounts a named volume, so it can have at most %d tasks", next.Spec.Name, MaxTasksWithVolumes).
		WithHint("use fewer replicas, or a volume on network storage")
}

// A clusterLimit bounds the sum of a number over all jobs.
type clusterLimit struct {
	what  string
	most  int
	count func(*Editor, *record.Job) int // the job exists
	bound func(*Editor, *record.Job) int // optional: at least count, and quicker to compute
}

var clusterLimits = []clusterLimit{
	{what: "running or waiting tasks", most: MaxClusterTasks, count: (*Editor).unfinishedTasks, bound: (*Editor).wantedTasks},
	{what: "mounts of tasks", most: MaxClusterMounts, count: (*Editor).taskMounts},
	{what: "domains", most: MaxClusterDomains, count: func(_ *Editor, job *record.Job) int { return len(job.Spec.Domains) }},
	{what: "published ports", most: MaxClusterPorts, count: func(_ *Editor, job *record.Job) int { return len(job.Spec.Ports) }},
}

// checkClusterLimits returns an error if the write raises a sum beyond its limit. A cluster that is beyond a limit already, from stored
// jobs or concurrent writes, still accepts every write that does not raise the sum.
func (e *Editor) checkClusterLimits(old, next *record.Job) error {
	if next.Removed {
		return nil
	}

	for _, limit := range clusterLimits {
		own := limit.count(e, next)
		if own == 0 || jobExists(old) && own <= limit.count(e, old) {
			continue
		}
		if limit.bound != nil && own+e.sumOverOthers(next, limit.bound) <= limit.most {
			continue
		}

		if total := own + e.sumOverOthers(next, limit.count); total > limit.most {
			return api.Errorf(api.TableFull, "too many %s: with job %s, the cluster would have %d (limit %d)",
				limit.what, next.Spec.Name, total, limit.most).WithHint("make the job smaller, or scale down or remove other jobs")
		}
	}
	return nil
}

// sumOverOthers adds up a number over all jobs except the given one.
func (e *Editor) sumOverOthers(job *record.Job, count func(*Editor, *record.Job) int) int {
	sum := 0
	for name, other := range e.Index.Jobs.All() {
		if name != job.Spec.Name && !other.Removed {
			sum += count(e, other)
		}
	}
	return sum
}

// size returns how many tasks the job has while it runs. An autoscaled job counts with its present tasks, and needs no check when it
// grows, since it does so only while all its tasks are placed.
func (e *Editor) size(job *record.Job) int {
	if job.Lifecycle().Global {
		return len(e.Index.Members)
	}
	return job.Replicas()
}

// wantedTasks is size, but 0 for a stopped job.
func (e *Editor) wantedTasks(job *record.Job) int {
	if job.Stopped {
		return 0
	}
	return e.size(job)
}

// unfinishedTasks is wantedTasks without the completed tasks. A scheduled job counts in full, so that its next run is never refused.
func (e *Editor) unfinishedTasks(job *record.Job) int {
	tasks := e.wantedTasks(job)
	if tasks == 0 || !job.Lifecycle().HasOneRun() {
		return tasks
	}

	for key, task := range e.Index.Slots.Get(job.Spec.Name) {
		if key.Incarnation == job.Incarnation() && job.WantsSlot(key.Slot) && task.State == api.Complete {
			tasks--
		}
	}
	return tasks
}

// taskMounts counts the mounts of all tasks of the job. Stopped and completed tasks count, because nodes keep track of their data.
func (e *Editor) taskMounts(job *record.Job) int { return e.size(job) * len(job.Spec.Volumes) }
