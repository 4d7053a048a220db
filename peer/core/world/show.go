package world

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// CurrentJobs lists the jobs that are not removed, by name.
func (w *World) CurrentJobs() []*record.Job { return w.Index.SortedJobs() }

// AllJobs lists the jobs that the table has, also those that are removed, by name.
func (w *World) AllJobs() []*record.Job {
	return slices.SortedFunc(maps.Values(w.Index.Jobs), record.ByName)
}
