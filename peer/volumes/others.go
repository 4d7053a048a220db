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

// This file prevents a node from using volumes and directories that belong to other clusters on the same container engine.

// whyUsedByOtherCluster checks whether another cluster on this node's container engine uses any of the mounts. It returns a description of
// the first conflict, or nil if there is no conflict.
func (m *Manager) whyUsedByOtherCluster(ctx context.Context, mounts []api.Volume) (why *reason.Reason, err error) {
	driver := state.DriverWith[runtime.SharedDriver](m.state)
	mounts = volumes.ExclusiveMounts(mounts)
	if driver == nil || len(mounts) == 0 {
		return nil, nil
	}

	others, err := m.findOtherClusters(ctx, driver)
	if err != nil || len(others.Containers)+len(others.Agents) == 0 {
		return nil, err
	}

	for _, v := range mounts {
		mount, err := driver.Resolve(ctx, v)
		if err != nil {
			return nil, err
		}
		why = state.Get(m.state, func(c *core.Core) *reason.Reason { return c.Volumes.WhyUsedByOtherCluster(mount, others) })
		if why != nil {
			break
		}
	}
	return why, nil
}

// findOtherClusters lists the containers of other clusters on this node's engine. If this cluster was restored from a backup, it also lists
// the agents of other clusters that are running or may start again.
func (m *Manager) findOtherClusters(ctx context.Context, d runtime.SharedDriver) (others volumes.OtherClusters, err error) {
	others.Containers, err = d.OtherContainers(ctx)
	if err != nil || !m.isRestored() {
		return others, err
	}

	nodes, err := d.OtherNodes(ctx)
	others.Agents = slices.DeleteFunc(nodes, func(n runtime.OtherNode) bool { return !m.otherAgentRuns(n.DataDir) && !isStillMember(n) })
	return others, err
}

// isStillMember reports whether another node's data directory still belongs to that node's cluster, in which case its agent may start
// again.
func isStillMember(node runtime.OtherNode) bool {
	secret, isMember, _ := identity.ReadSecret(node.DataDir) // if the secret is unreadable, the caller relies on the lock file alone
	return isMember && secret.ClusterID() == node.Cluster
}

// otherAgentRuns reports whether another agent is running with the given data directory, judging by the directory's lock file.
func (m *Manager) otherAgentRuns(dir string) bool {
	return dir != m.cfg.Dir.Path && !identity.LockFree(filepath.Join(dir, filepath.Base(m.cfg.Dir.LockPath())))
}
