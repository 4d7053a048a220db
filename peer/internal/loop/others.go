package loop

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// This file keeps a node from the volumes and directories that other clusters use on its engine.

// whyTheirs says why the data of one of the mounts have to be left to another cluster, or returns nil.
func (l *Loop) whyTheirs(ctx context.Context, mounts []api.Volume) (why *reason.Reason, err error) {
	d := state.DriverWith[runtime.SharedDriver](l.state)
	mounts = slices.DeleteFunc(slices.Clone(mounts), func(v api.Volume) bool { return !v.Named() && (v.ReadOnly || !v.OfNode()) })
	if d == nil || len(mounts) == 0 {
		return nil, nil
	}
	others, err := l.findOthers(ctx, d)
	if err != nil || len(others.Containers)+len(others.Agents) == 0 {
		return nil, err
	}
	for _, v := range mounts {
		mount, err := d.Resolve(ctx, v)
		if err != nil {
			return nil, err
		}
		why = state.Get(l.state, func(c *core.Core) *reason.Reason { return c.Volumes().WhyTheirs(mount, others) })
		if why != nil {
			break
		}
	}
	return why, nil
}

// findOthers asks the engine what other clusters have there.
func (l *Loop) findOthers(ctx context.Context, d runtime.SharedDriver) (others volumes.Others, err error) {
	others.Containers, err = d.OtherContainers(ctx)
	if err != nil || !l.isRestored() {
		return others, err
	}
	nodes, err := d.OtherNodes(ctx)
	others.Agents = slices.DeleteFunc(nodes, func(n runtime.OtherNode) bool { return !l.otherAgentRuns(n.DataDir) && !isStillMember(n) })
	return others, err
}

// isStillMember reports whether the data directory of n belongs to its cluster, so that its agent may start again.
func isStillMember(n runtime.OtherNode) bool {
	secret, isMember, _ := identity.ReadSecret(n.DataDir) // one that cannot be read counts by its lock
	return isMember && secret.ClusterID() == n.Cluster
}

// otherAgentRuns reports whether an agent other than this one runs with that data directory.
func (l *Loop) otherAgentRuns(dir string) bool {
	return dir != l.cfg.Dir.Path && !identity.LockFree(filepath.Join(dir, filepath.Base(l.cfg.Dir.LockPath())))
}

// checkOthers returns an error if the data of one of the mounts have to be left to another cluster, or if that cannot be found out.
func (l *Loop) checkOthers(ctx context.Context, mounts ...api.Volume) error {
	why, err := l.whyTheirs(ctx, mounts)
	if err != nil {
		return fmt.Errorf("the engine does not say whether another cluster uses the data: %w", err)
	}
	if why != nil {
		return why.Err()
	}
	return nil
}

// refuseTheirs returns the refusal of an award whose tasks would mount data of another cluster, or nil. So they wait, and do not fail
// again and again. A bid has no time to ask the engine.
func (l *Loop) refuseTheirs(ctx context.Context, job string, aw bidding.Award) *api.Refusal {
	j := state.Get(l.state, func(c *core.Core) *record.Job { return c.Job(job) })
	if j == nil || len(j.Spec.Volumes) == 0 {
		return nil
	}
	var mounts []api.Volume
	for _, s := range aw.Slots {
		mounts = append(mounts, j.Spec.Access().For(s.Slot).Volumes...)
	}
	ctx, cancel := context.WithTimeout(ctx, bidding.AwardTimeout/4)
	defer cancel()
	why, _ := l.whyTheirs(ctx, mounts) // the start asks again
	return core.RefuseInUse(why)
}
