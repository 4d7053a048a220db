package record

import "github.com/exitae337/orchestergo/api"

// A Lifecycle classifies a job by how many slots it wants and by what happens when a task exits. The zero value is a replicated service.
// Code in peer should use this type instead of the job fields from which it is derived.
type Lifecycle struct {
	Global    bool // one slot on each node that may run the job, in place of numbered slots
	Batch     bool // tasks run to completion. A change of what they run is a new incarnation
	Scheduled bool // a batch job that runs again by a cron schedule, each time as a new incarnation

	// AtMostOnce says that no task of a batch job starts a second time, even if it is lost, so that one node alone awards them.
	// That depends on the record: a job that release a3dea1c stored has no such node until one adopts it.
	AtMostOnce bool
}

// HasOneRun reports whether the job is a batch job without a schedule.
func (l Lifecycle) HasOneRun() bool { return l.Batch && !l.Scheduled }

// LifecycleOf returns the lifecycle that a specification asks for. AtMostOnce is false, since only a record can tell.
func LifecycleOf(spec *api.Job) Lifecycle {
	return Lifecycle{Global: spec.Type == api.GlobalJob, Batch: spec.Type == api.BatchJob, Scheduled: spec.Schedule != ""}
}

// Lifecycle returns the job's lifecycle, or the zero value for a nil job.
func (j *Job) Lifecycle() Lifecycle {
	if j == nil {
		return Lifecycle{}
	}
	l := LifecycleOf(&j.Spec)
	l.AtMostOnce = j.Awarder != nil
	return l
}

// CopiesOutput reports whether other nodes keep the output of the job's finished tasks. The job may be nil.
func (j *Job) CopiesOutput() bool {
	if !j.Lifecycle().Batch {
		return false
	}
	isOneOff := j.Spec.Attended || j.Spec.Labels[api.LabelOneOff] != "" || j.Spec.Labels[api.LabelLike] != ""
	return !isOneOff && KeepsLogs(&j.Spec)
}

// KeepsLogs reports whether a specification lets the engine store the output of its tasks.
func KeepsLogs(spec *api.Job) bool { return spec.Logging.Driver != "none" }

// WouldRunTwice reports whether this node knows that the job, which may be nil, runs at most once and has already run for the same request.
func (j *Job) WouldRunTwice() bool {
	l := j.Lifecycle()
	return l.AtMostOnce && l.HasOneRun() && j.IsDuplicate && !j.Stopped
}
