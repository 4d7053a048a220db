package volumes

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// VerifyVolume has nodes read their replicas of a volume against the checksums, see api.VolumeVerifier.
func (m *Manager) VerifyVolume(ctx context.Context, name, node string, each func(api.Verification) error) error {
	copies, err := m.replicasToVerify(ctx, name, node)
	if err != nil {
		return err
	}

	var reportMu sync.Mutex
	work, ctx := errgroup.WithContext(ctx)
	for _, c := range copies {
		report := func(v api.Verification) error {
			reportMu.Lock()
			defer reportMu.Unlock()
			v.Volume = name
			v.Node = c.Node
			v.NodeName = c.NodeName
			return each(v)
		}
		work.Go(func() error { return m.verifyReplica(ctx, c, report) })
	}
	return work.Wait()
}

// replicasToVerify returns the replicas of a volume or, if a node is named, the one there. It fails if there is none.
func (m *Manager) replicasToVerify(ctx context.Context, name, node string) ([]api.VolumeCopy, error) {
	if err := m.state.Ready(); err != nil {
		return nil, err
	}
	if !api.ValidVolumeName(name) {
		return nil, api.Errorf(api.VolumeNotFound, "invalid volume name %.80q", name)
	}
	if err := m.state.May(ctx, ownsVolume, name); err != nil {
		return nil, err
	}

	entries, err := status.Volumes(m.state.View(), name)
	if err != nil {
		return nil, err
	}

	jobs := entries[0].Jobs
	entries = slices.DeleteFunc(entries, func(c api.VolumeCopy) bool { return !c.Copy })
	if len(entries) == 0 {
		err := api.Errorf(api.VolumeNotFound, "volume %s has no copies, and only copies have checksums", name)
		if len(jobs) > 0 {
			err = err.WithHint("to keep a copy on another node, run: orch update %s --copies 1", jobs[0])
		}
		return nil, err
	}
	if node == "" {
		return entries, nil
	}

	on, err := m.node(node)
	if err != nil {
		return nil, err
	}

	engine := m.state.View().Node(on.ID).Engine()
	entries = slices.DeleteFunc(entries, func(c api.VolumeCopy) bool { return c.Node != on.ID && c.Engine != engine })
	if len(entries) == 0 {
		return nil, api.Errorf(api.VolumeNotFound, "node %s has no copy of volume %s", on.Name, name).WithHint(
			"to list copies, run: orch volume ls")
	}
	return entries, nil
}

// verifyReplica has a node verify and repair its replica, and passes the progress to report. A failure on the node appears in the final
// report; only errors from report are returned.
func (m *Manager) verifyReplica(ctx context.Context, c api.VolumeCopy, report func(api.Verification) error) error {
	last := api.Verification{State: api.CopyReading}
	if err := report(last); err != nil {
		return err
	}

	req := rpc.VerifyRequest{Volumes: []string{c.Name}, Repair: true}
	err := rpc.Verify.Stream(ctx, m.state.RPC, c.Node, req, func(resp rpc.VerifyResponse) error {
		if resp.Verification == nil {
			return nil
		}
		last = *resp.Verification
		if last.State.Final() {
			return nil
		}
		return report(last)
	})

	switch {
	case rpc.IsUnknown(err):
		last.State = api.CopyUnverified
		last.Reason = fmt.Sprintf("%s runs an older version of orch, which keeps no checksums for copies: upgrade orch on %[1]s", c.NodeName)
	case err != nil:
		last.State, last.Reason = api.CopyUnverified, err.Error()
	case !last.State.Final():
		last.State, last.Reason = api.CopyUnverified, "the node did not report a result"
	}
	return report(last)
}

// unverifiedNote returns a note for the user if a migration to a node with a replica will not verify that replica first, since one of the
// two nodes runs an earlier release. Otherwise it returns "".
func (m *Manager) unverifiedNote(ctx context.Context, s volumes.Source, to api.NodeID) string {
	all, _ := status.Volumes(m.state.View(), s.Volumes[0]) // without the volume, there is no replica either
	if !slices.ContainsFunc(all, func(c api.VolumeCopy) bool { return c.Copy && c.Engine == m.state.View().Node(to).Engine() }) {
		return ""
	}

	for _, id := range []api.NodeID{to, s.From} {
		if _, err := rpc.Verify.Call(ctx, m.state.RPC, id, rpc.VerifyRequest{}); rpc.IsUnknown(err) {
			return fmt.Sprintf(
				"the copy is not verified first, because %s runs an older version of orch: upgrade orch on %[1]s", m.state.View().NameOf(id))
		}
	}
	return ""
}
