package change

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// nameTaken returns the error that a job cannot be created, since old has its name.
func (e *Editor) nameTaken(old *record.Job, now time.Time) error {
	job := status.Job(e.World(now), old)
	return &api.Error{
		Code: api.JobExists, Detail: fmt.Sprintf("the name %s is taken (version %d)", old.Spec.Name, old.Version()),
		Current: &job, Hint: TakenHint(old.Spec.Name),
	}
}

// TakenHint tells users what to do if a job of that name exists already.
func TakenHint(name string) string {
	return fmt.Sprintf(reason.TryUpdate, name)
}

// stale returns the error that job j does not meet the precondition of a write, such as an ETag.
func (e *Editor) stale(j *record.Job, now time.Time) error {
	job := status.Job(e.World(now), j)
	err := api.Errorf(api.Stale, "job %s does not meet the condition of the request: it is at version %d, ETag %s",
		j.Spec.Name, j.Version(), j.ETag).
		WithHint("look at it again, and repeat what is still wanted")
	err.Current = &job
	return err
}

// newerRelease returns the error that a write to j would lose a field that this release does not know.
func (e *Editor) newerRelease(j *record.Job, now time.Time) error {
	return api.Errorf(api.NewerRelease,
		"job %s has the field %.80s, which this node (%s, orch %s) does not know and would lose; node %s wrote it",
		j.Spec.Name, j.Unknown, e.Name, e.Version, e.World(now).DescribeWriter(j.Stamp)).
		WithHint("ask a node of the release that wrote it, or upgrade this one")
}
