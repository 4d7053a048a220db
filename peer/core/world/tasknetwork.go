package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Some engines, such as a rootless one, cannot give their containers a task network. Unlike a [Fault], that is a lasting property of the
// node, so it keeps its drivers and its tasks.

// WhyNoTaskNetwork returns why the node has no task network, or "" if it has one or does not say.
func (n *Node) WhyNoTaskNetwork() string {
	if n.Record == nil {
		return ""
	}
	return n.Record.NoTaskNetwork
}

// LacksNetworkFor reports whether the job should avoid the node, because no service name, domain or ingress port would work for its tasks
// there. A batch job is expected to need them only if it belongs to a project, like a database migration.
func (n *Node) LacksNetworkFor(job *api.Job) bool {
	if n.WhyNoTaskNetwork() == "" && n.Fault != NetworkUnproven {
		return false
	}

	joinsNetwork := job.Driver == "docker" && !slices.Contains(job.HostNamespaces, "network")
	return joinsNetwork && (!record.LifecycleOf(job).Batch || job.Project() != "")
}
