// Package warnings finds the risks to data and access in a write. Some of them refuse the write, unless the request accepts them. The node
// returns the others with its response, so that the commands and all other clients of the API learn the same.
//
// A check warns of what the write causes, not of what was so before. It returns early if the write cannot cause its risk,
// since it runs for every write. Its texts may name other projects' jobs, which every token can list, but must not quote their
// variables or volume options.
package warnings

import (
	"slices"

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
	Sent *api.Job    // the specification in the request, or nil

	// World returns the cluster before the write. The first call may build a snapshot.
	World func() *world.World
	// AllHaveTaskNetwork spares each new service that snapshot. It is false if unknown.
	AllHaveTaskNetwork bool
}

// checks has the checks of a write, in the order of their warnings.
var checks = []func(Write) []api.Warning{
	Write.otherProject,
	Write.otherOrigin,
	Write.lockedProject,
	Write.domainAccess,
	Write.lostLogins,
	Write.takenNames,
	Write.egress,
	Write.openCluster,
	Write.missingNetwork,
	Write.missingSecrets,
	Write.placeholders,
	Write.skippedCanaries,
	Write.repeatedWork,
	Write.blockedStep,
	Write.leftAnonymous,
	Write.splitVolumes,
	Write.foreignVolumes,
	Write.networkVolume,
	Write.dataEffects,
	Write.replicasOnSameData,
	Write.secondWriters,
}

// MayRefuse reports whether a write that leaves data alone may still be refused, as far as the two specifications show. The old one is
// zero for a new job.
func MayRefuse(old, next api.Job) bool {
	changesProject := old.Name != "" && old.Project() != next.Project()
	return changesProject || len(HiddenValues(next)) > 0
}

// Check runs all checks, and returns the warnings or the refusal. Unlike the checks, it accepts a tombstone in w.Old.
func (w Write) Check(options api.WriteOptions) ([]api.Warning, error) {
	if w.Old != nil && w.Old.Removed {
		w.Old = nil
	}

	var all []api.Warning
	for _, check := range checks {
		all = append(all, limited(check(w))...)
	}

	// A job that returns from quarantine is what it was before, and its request has no override.
	if isRestore := w.Old == nil && w.Sent == nil; isRestore {
		return all, nil
	}
	return all, options.Refusal(all)
}

// limited returns the first distinct warnings of each code.
func limited(all []api.Warning) (kept []api.Warning) {
	count := map[api.WarningCode]int{}
	for _, warning := range all {
		if count[warning.Code] < maxPerCode && !slices.Contains(kept, warning) {
			count[warning.Code]++
			kept = append(kept, warning)
		}
	}
	return kept
}

// oldSpec returns the specification that the write replaces, which is empty for a new job.
func (w Write) oldSpec() *api.Job {
	if w.Old == nil {
		return &api.Job{}
	}
	return &w.Old.Spec
}

// starts reports whether the write makes a job run that was missing, stopped or scaled to zero.
func (w Write) starts() bool { return w.Next.ShouldRun() && (w.Old == nil || !w.Old.ShouldRun()) }

// after returns the cluster with the job's next version. Only its index of jobs differs from that of w.World.
func (w Write) after() *world.World {
	after := *w.World()
	after.Index = after.Index.Preview(w.Next)
	return &after
}

// one returns a single warning.
func one(code api.WarningCode, subject, detail, hint string) []api.Warning {
	return []api.Warning{{Code: code, Subject: subject, Detail: detail, Hint: hint}}
}
