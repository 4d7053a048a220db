package jobspec

import (
	"errors"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// KeepCopies gives job, which is to replace current, the copies of that if it has fewer, and reports whether it did.
// The API takes a lower number for the wish to delete copies, unless the job cannot have any.
func KeepCopies(job *api.Job, current api.Job) bool {
	if job.Copies >= current.Copies {
		return false
	}
	with := *job
	with.Copies = current.Copies
	if job.Copies == 0 {
		with.CopyEvery, with.MaxPause = current.CopyEvery, current.MaxPause
		with.FailoverAfter = max(job.FailoverAfter, current.FailoverAfter)
	}
	var invalid *api.Error
	ofCopies := func(f api.FieldError) bool { return f.Pointer == "#/copies" }
	if errors.As(with.Validate(), &invalid) && slices.ContainsFunc(invalid.Fields, ofCopies) {
		return false
	}
	*job = with
	return true
}
