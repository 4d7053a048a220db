// Package warnings finds the risks to data and access in a write that the cluster accepts. The node returns them with the
// response, so that every client of the API learns what the commands check.
//
// A check warns of what the write causes, not of what was so before. It returns early if the write cannot cause its risk,
// since it runs for every write. Its texts may name other projects' jobs, which every token can list, but must not quote their
// variables or volume options.
package warnings

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// maxPerCode limits the warnings of one kind, since a job can have thousands of tasks with a volume each.
const maxPerCode = 10

// A Write is a change to a job that is not stored yet.
type Write struct {
	Old  *record.Job // nil if the job is new or was removed
	Next *record.Job // a tombstone if the write removes the job

	// World returns the cluster before the write. The first call may build a snapshot.
	World func() *world.World
}

// checks has the checks of a write, in the order of their warnings.
var checks = []func(Write) []api.Warning{
	Write.dataEffects,
	Write.replicasOnSameData,
	Write.secondWriters,
}

// Of returns the warnings for a write. Old may be nil or removed.
func Of(old, next *record.Job, view func() *world.World) []api.Warning {
	write := Write{Old: old, Next: next, World: view}
	if old != nil && old.Removed {
		write.Old = nil
	}

	var all []api.Warning
	count := map[api.WarningCode]int{}
	for _, check := range checks {
		for _, warning := range check(write) {
			count[warning.Code]++
			if count[warning.Code] <= maxPerCode {
				all = append(all, warning)
			}
		}
	}
	return all
}
