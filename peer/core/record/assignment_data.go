package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// DataCheckLimit is how long a node may search a task's data for changes. After that, the result is unknown.
const DataCheckLimit = time.Minute

// A DataCheck finds out whether a new image has written to the data of the previous one. The task's node runs it after the attempt has
// ended. The zero value means that no check is possible.
type DataCheck struct {
	// These are set while the check is due.
	Since time.Time `json:"since,omitzero"`  // when the old task stopped, by the owner's clock
	Paths string    `json:"paths,omitempty"` // the container paths of the data that both versions mount, separated by colons

	// One of these is set afterwards, unless the data was unchanged.
	File  string `json:"file,omitempty"`  // the container path of a changed file, or of a directory that has lost one
	Error string `json:"error,omitempty"` // why the result is unknown
}

// IsDue reports whether the check has yet to run.
func (c DataCheck) IsDue() bool { return !c.Since.IsZero() }

// ChangesImage reports whether the job runs another image than its previous version. Two tags of one digest are the same image.
func (j *Job) ChangesImage() bool {
	if j.Previous == nil || j.Spec.PinnedImage() == j.Previous.PinnedImage() {
		return false
	}
	return j.Spec.Digest == "" || j.Spec.Digest != j.Previous.Digest
}

// RollbackDependsOnData reports whether the job may return to its previous version only if its data is unchanged. A job that asks for
// rollbacks by name may always do so.
func (j *Job) RollbackDependsOnData() bool {
	return j.ChangesImage() && j.Spec.Update.FailureAction != api.FailureRollback
}

// MayHaveChangedData reports whether an image that is newer than that of the job's previous version may have written to the slot's data.
func (a *Assignment) MayHaveChangedData(job *Job) bool {
	return job.Previous != nil && a.DataChangedBy > job.Previous.Generation
}
