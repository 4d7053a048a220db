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

// VerifyVolume verifies the copies of a volume against their checksums, in parallel. If a node is given, only its copy is verified.
// Progress and results are passed to onReport, one call at a time. It implements [api.VolumeVerifier].
func (m *Manager) VerifyVolume(ctx context.Context, name, node string, onReport func(api.Verification) error) error {
	copies, err := m.replicasToVerify(ctx, name, node)
	if err != nil {
		return err
	}

	var reportMu sync.Mutex
	work, ctx := errgroup.WithContext(ctx)
	for _, entry := range copies {
		report := func(v api.Verification) error {
			reportMu.Lock()
			defer reportMu.Unlock()
			v.Volume = name
			v.Node = entry.Node
			v.NodeName = entry.NodeName
			return onReport(v)
		}
		work.Go(func() error { return m.verifyReplica(ctx, entry, report) })
	}
	return work.Wait()
}

// replicasToVerify returns the copies of a volume, or only the copy on the given node if node is not empty. It fails if the caller may not
// access the volume, or if no copy matches.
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

	target, err := m.node(node)
	if err != nil {
		return nil, err
	}

	// Nodes can share a container engine, so also match copies by engine.
	engine := m.state.View().Node(target.ID).Engine()
	entries = slices.DeleteFunc(entries, func(c api.VolumeCopy) bool { return c.Node != target.ID && c.Engine != engine })
	if len(entries) == 0 {
		return nil, api.Errorf(api.VolumeNotFound, "node %s has no copy of volume %s", target.Name, name).WithHint(
			"to list copies, run: orch volume ls")
	}
	return entries, nil
}

// verifyReplica asks a node to verify and repair its copy of a volume, and passes the progress to the report callback. A failure on the
// node is described in the final report. Only errors from the callback are returned.
func (m *Manager) verifyReplica(ctx context.Context, entry api.VolumeCopy, report func(api.Verification) error) error {
	last := api.Verification{State: api.CopyReading}
	if err := report(last); err != nil {
		return err
	}

	req := rpc.VerifyRequest{Volumes: []string{entry.Name}, Repair: true}
	err := rpc.Verify.Stream(ctx, m.state.RPC, entry.Node, req, func(resp rpc.VerifyResponse) error {
		if resp.Verification == nil {
			return nil
		}
		last = *resp.Verification

		// The final result is reported below, after the stream has closed.
		if last.State.Final() {
			return nil
		}
		return report(last)
	})

	switch {
	case rpc.IsUnknown(err):
		last.State = api.CopyUnverified
		last.Reason = fmt.Sprintf("%s runs an older version of orch, which keeps no checksums for copies: upgrade orch on %[1]s", entry.NodeName)
	case err != nil:
		last.State, last.Reason = api.CopyUnverified, err.Error()
	case !last.State.Final():
		last.State, last.Reason = api.CopyUnverified, "the node did not report a result"
	}
	return report(last)
}

// unverifiedNote returns a warning if a migration will use the target's existing copy without verifying it first. That happens when the
// source or the target runs a release that cannot verify copies. Otherwise it returns "".
func (m *Manager) unverifiedNote(ctx context.Context, source volumes.Source, target api.NodeID) string {
	entries, _ := status.Volumes(m.state.View(), source.Volumes[0]) // an unknown volume has no copies
	if !slices.ContainsFunc(entries, func(c api.VolumeCopy) bool { return c.Copy && c.Engine == m.state.View().Node(target).Engine() }) {
		return ""
	}

	// Send an empty request, just to find out whether each node knows the operation.
	for _, id := range []api.NodeID{target, source.From} {
		if _, err := rpc.Verify.Call(ctx, m.state.RPC, id, rpc.VerifyRequest{}); rpc.IsUnknown(err) {
			return fmt.Sprintf(
				"the copy is not verified first, because %s runs an older version of orch: upgrade orch on %[1]s", m.state.View().NameOf(id))
		}
	}
	return ""
}
