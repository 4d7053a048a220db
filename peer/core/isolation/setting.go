package isolation

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A Start describes the start of a node that is the only member of its cluster.
type Start struct {
	Stored    record.Isolation // the zero value if the table has no such record
	IsNew     bool             // the node creates the cluster
	HadJobs   bool             // the cluster has a job, or has had one
	WantsOpen bool             // the agent has --isolate=false
}

// Setting returns the setting that the node has to store, without a stamp, or false if the cluster keeps its setting. It calls canFilter
// only if the answer matters.
func (s Start) Setting(canFilter func() bool) (record.Isolation, bool) {
	switch {
	case s.Stored.IsChosen():
		// A flag stays in the agent's configuration, so it must not undo a later choice.
		return record.Isolation{}, false
	case s.WantsOpen:
		return record.Isolation{}, !s.Stored.Isolated || !s.HadJobs
	case s.IsNew:
		return record.Isolation{Isolated: canFilter(), IsDefault: true}, true
	case s.Stored.IsLimited() && !s.HadJobs && canFilter():
		// With jobs, the operator has to see first which connections would be blocked.
		return record.Isolation{Isolated: true, IsDefault: true}, true
	}
	return record.Isolation{}, false
}

// Needs lists what only an isolated cluster keeps closed among a set of jobs.
type Needs struct {
	Projects []string // sorted. Jobs without a project do not count, so that orch run works beside a project
	Internal []string // the jobs that have only internal networks, sorted
}

// NeedsOf returns the needs of all jobs, including stopped jobs.
func NeedsOf(jobs index.Map[*record.Job]) Needs {
	var needs Needs
	projects := map[string]bool{}
	for name, attachment := range Attachments(jobs) {
		if project := jobs.Get(name).Spec.Project(); project != "" {
			projects[project] = true
		}
		if attachment.Internal {
			needs.Internal = append(needs.Internal, name)
		}
	}

	needs.Projects = slices.Sorted(maps.Keys(projects))
	slices.Sort(needs.Internal)
	return needs
}

// FitLimitedCluster reports whether a limited cluster would have accepted the jobs.
func (n Needs) FitLimitedCluster() bool { return len(n.Projects) <= 1 && len(n.Internal) == 0 }
