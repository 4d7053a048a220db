package volumes

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// This file keeps a node from the volumes and directories that other clusters use on its engine.

// whyTheirs returns the reason why one of the mounts belongs to another cluster, or nil.
func (m *Manager) whyTheirs(ctx context.Context, mounts []api.Volume) (why *reason.Reason, err error) {
	d := state.DriverWith[runtime.SharedDriver](m.state)
	mounts = volumes.Exclusive(mounts)
	if d == nil || len(mounts) == 0 {
		return nil, nil
	}

	others, err := m.findOthers(ctx, d)
	if err != nil || len(others.Containers)+len(others.Agents) == 0 {
		return nil, err
	}

	for _, v := range mounts {
		mount, err := d.Resolve(ctx, v)
		if err != nil {
			return nil, err
		}
		why = state.Get(m.state, func(c *core.Core) *reason.Reason { return c.Volumes.WhyTheirs(mount, others) })
		if why != nil {
			break
		}
	}
	return why, nil
}

// findOthers asks the engine what other clusters have there.
func (m *Manager) findOthers(ctx context.Context, d runtime.SharedDriver) (others volumes.Others, err error) {
	others.Containers, err = d.OtherContainers(ctx)
	if err != nil || !m.isRestored() {
		return others, err
	}

	nodes, err := d.OtherNodes(ctx)
	others.Agents = slices.DeleteFunc(nodes, func(n runtime.OtherNode) bool { return !m.otherAgentRuns(n.DataDir) && !isStillMember(n) })
	return others, err
}

// isStillMember reports whether the data directory of n belongs to its cluster, so that its agent may start again.
func isStillMember(n runtime.OtherNode) bool {
	secret, isMember, _ := identity.ReadSecret(n.DataDir) // one that cannot be read counts by its lock
	return isMember && secret.ClusterID() == n.Cluster
}

// otherAgentRuns reports whether an agent other than this one runs with that data directory.
func (m *Manager) otherAgentRuns(dir string) bool {
	return dir != m.cfg.Dir.Path && !identity.LockFree(filepath.Join(dir, filepath.Base(m.cfg.Dir.LockPath())))
}
