package change

import (
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/isolation"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// checkIsolation returns an error if the cluster is limited, and the spec would add a second project or leave a job with only internal
// networks. Jobs that the cluster has already, as after a partition, do not block writes. The spec may be nil.
func (e *Editor) checkIsolation(spec *api.Job) error {
	if spec == nil || !e.Index.Isolation.IsLimited() {
		return nil
	}

	before := isolation.NeedsOf(e.Index.Jobs)
	after := isolation.NeedsOf(e.Index.Preview(&record.Job{Spec: *spec}).Jobs)

	// The error does not name the other project, which a deploy token may not see.
	project := spec.Project()
	if len(after.Projects) > 1 && project != "" && !slices.Contains(before.Projects, project) {
		return needsIsolation(fmt.Sprintf("project %s and the cluster's first project would reach each other", project))
	}

	for _, job := range after.Internal {
		if !slices.Contains(before.Internal, job) {
			return needsIsolation(fmt.Sprintf("job %s has only internal networks, but would reach the LAN and the internet", job))
		}
	}
	return nil
}

func needsIsolation(leak string) error {
	return api.Errorf(api.NeedsIsolation, "%s: the cluster is not isolated, because its first node could not filter traffic", leak).
		WithHint(reason.TryIsolateOrOpen)
}
