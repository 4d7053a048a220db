package change

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// nameTaken returns the error for an attempt to create a job under the name of an existing one.
func (e *Editor) nameTaken(existing *record.Job, now time.Time) error {
	job := status.Job(e.World(now), existing)
	return &api.Error{
		Code:    api.JobExists,
		Detail:  fmt.Sprintf("job %s already exists (version %d)", existing.Spec.Name, existing.Version()),
		Current: &job,
		Hint:    TakenHint(existing.Spec.Name),
	}
}

// TakenHint tells users what to do if a job of that name exists already.
func TakenHint(name string) string {
	return fmt.Sprintf(reason.TryUpdate, name)
}

// staleError returns the error for a write whose precondition, such as an ETag, the job does not meet.
func (e *Editor) staleError(j *record.Job, now time.Time) error {
	job := status.Job(e.World(now), j)
	err := api.Errorf(api.Stale, "precondition failed: job %s is at version %d, ETag %s",
		j.Spec.Name, j.Version(), j.ETag).
		WithHint("check the current job, and retry if the change is still needed")
	err.Current = &job
	return err
}

// newerVersionError returns the error for a write that would drop a job field unknown to this version of orch.
func (e *Editor) newerVersionError(job *record.Job, now time.Time) error {
	return api.Errorf(api.NewerRelease,
		"cannot change job %s: its field %.80s is unknown to this node (%s, orch %s) and would be lost; the job was written by node %s",
		job.Spec.Name, job.UnknownField, e.Name, e.Version, e.World(now).DescribeWriter(job.Stamp)).
		WithHint("upgrade this node, or connect to a node with the version of orch that wrote the job")
}
