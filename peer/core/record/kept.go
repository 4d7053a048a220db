package record

import (
	"strings"

	"github.com/exitae337/orchestergo/runtime"
)

// EarlierRuns reports whether the copy before the attempt still runs, in the form that j wants. That is so when a job has
// gone back after a failed update.
func (a *Assignment) EarlierRuns(j *Job) bool {
	return a != nil && a.Earlier != nil && a.Earlier.Hash == j.Hash && !a.Earlier.StartedAt.IsZero()
}

// AnonymousVolumesOf returns Assignment.Kept for a container of the attempt. One that was not inspected yet says nothing.
func (a *Assignment) AnonymousVolumesOf(c *runtime.Container) string {
	if len(c.Kept) == 0 && (a.ContainerID == c.ID || a.ContainerID == "") {
		return a.AnonymousVolumes
	}
	return strings.Join(c.Kept, ":")
}
