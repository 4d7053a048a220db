package volumes

import (
	"context"
	"path/filepath"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime"
)

// This file prevents a node from using volumes and directories that belong to other clusters on the same container engine.

// findClusterConflict checks whether another cluster on this node's container engine uses any of the mounts. It returns a description of
// the first conflict, or nil if there is no conflict.
func (m *Manager) findClusterConflict(ctx context.Context, mounts []api.Volume) (*reason.Reason, error) {
	driver := m.state.DriverWith[runtime.SharedDriver]()
	exclusive := volumes.ExclusiveMounts(mounts)
	if driver == nil || len(exclusive) == 0 {
		return nil, nil
	}

	others, err := m.findOtherClusters(ctx, driver)
	if err != nil {
		return nil, err
	}
	if len(others.Containers) == 0 && len(others.Agents) == 0 {
		return nil, nil
	}

	for _, volume := range exclusive {
		mount, err := driver.Resolve(ctx, volume)
		if err != nil {
			return nil, err
		}

		conflict := m.state.Get(func(c *core.Core) *reason.Reason {
			return c.Volumes.WhyUsedByOtherCluster(mount, others)
		})
		if conflict != nil {
			return conflict, nil
		}
	}
	return nil, nil
}

// findOtherClusters lists the containers of other clusters on this node's engine. If this cluster was restored from a backup, it also lists
// the agents of other clusters that are running or may start again.
func (m *Manager) findOtherClusters(ctx context.Context, driver runtime.SharedDriver) (volumes.OtherClusters, error) {
	containers, err := driver.OtherContainers(ctx)
	others := volumes.OtherClusters{Containers: containers}
	if err != nil {
		return others, err
	}
	if !m.isRestored() {
		return others, nil
	}

	nodes, err := driver.OtherNodes(ctx) // an error is returned with the partial result
	for _, node := range nodes {
		if m.otherAgentRuns(node.DataDir) || isStillMember(node) {
			others.Agents = append(others.Agents, node)
		}
	}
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
	if dir == m.cfg.Dir.Path {
		return false
	}
	lockName := filepath.Base(m.cfg.Dir.LockPath())
	return !identity.LockFree(filepath.Join(dir, lockName))
}
