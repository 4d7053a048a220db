package volumes

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/runtime"
)

// Others is what other clusters have on this node's engine. The names of volumes and directories are common to all of them.
type Others struct {
	Containers []runtime.OtherContainer
	// Agents has the nodes whose agents run, or may start again. Only a restored cluster looks for them: it may be a rehearsal beside
	// a cluster with the very same jobs, whose data stay its own while a task restarts or is stopped.
	Agents []runtime.OtherNode
}

// WhyTheirs says why this node has to leave the data of a mount to another cluster, or returns nil.
func (m *Manager) WhyTheirs(mount runtime.Mount, others Others) *reason.Reason {
	data := cmp.Or(mount.Volume, mount.Path)
	var users []string // the clusters whose containers have ended, and had these data
	for _, c := range others.Containers {
		if !slices.ContainsFunc(c.Mounts, func(theirs runtime.Mount) bool { return collide(mount, theirs) }) {
			continue
		}
		if c.Running {
			return reason.New(reason.FormerHasData, m.name, reason.New(reason.OtherRuns, c.Name, c.Cluster, data))
		}
		users = append(users, c.Cluster)
	}

	if m.hasTaken(mount.Volume) {
		return nil
	}
	for _, agent := range others.Agents {
		if mount.Exists || slices.Contains(users, agent.Cluster) {
			return reason.New(reason.FormerHasData, m.name, reason.New(reason.OtherAgent, data, agent.Cluster, agent.DataDir))
		}
	}
	return nil
}

// hasTaken reports whether this cluster has made or adopted the named volume on this node's engine. The record that a user's move
// writes does not show that.
func (m *Manager) hasTaken(name string) bool {
	own := m.OwnRecord(name)
	return own != nil && (own.Incarnation != 0 || own.Driver != "" && !own.Removed)
}

// collide reports whether two mounts are of one named volume, or both write to the same files.
func collide(a, b runtime.Mount) bool {
	if a.Volume != "" && a.Volume == b.Volume {
		return true
	}
	jobWith := func(m runtime.Mount) api.Job {
		return api.Job{Volumes: []api.Volume{{Type: "bind", Source: m.Path, ReadOnly: m.ReadOnly}}}
	}
	return a.Path != "" && b.Path != "" && jobWith(a).BothWrite(jobWith(b)) != ""
}
