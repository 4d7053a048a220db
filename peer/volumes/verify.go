package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/peer/volumes/scrub"
)

// This file verifies the copies of volumes against their checksums, and repairs them. See package scrub.

// serveVerify verifies this node's copy of one volume against its checksums, and repairs the copy if requested. It streams progress reports
// to the caller, and returns the final result.
func (m *Manager) serveVerify(
	ctx context.Context, req rpc.VerifyRequest, send func(rpc.VerifyResponse) error,
) (resp rpc.VerifyResponse, _ error) {
	if !m.canCopy || len(req.Volumes) != 1 || !api.ValidVolumeName(req.Volumes[0]) {
		return resp, api.Errorf(api.VolumeNotFound, "node %s has no such copy", m.cfg.Name)
	}

	progress := func(v api.Verification) error { return send(rpc.VerifyResponse{Verification: &v}) }
	result, err := m.scrubber.Verify(ctx, req.Volumes[0], req.Repair, progress)
	if errors.Is(err, replicate.ErrNoReplica) {
		// Prefer a specific explanation of why there is no usable copy.
		if why := m.replicator.CheckPromotable(ctx, req.Volumes); why != nil {
			return resp, api.Errorf(api.VolumeNotFound, "node %s: %v", m.cfg.Name, why)
		}
		return resp, api.Errorf(api.VolumeNotFound, "node %s has no complete copy yet", m.cfg.Name)
	}

	result.Reason = reason.Join(result.Reason, m.replicator.LostHistory(ctx, req.Volumes[0]))
	return rpc.VerifyResponse{Verification: &result}, nil
}

// askForUpdate asks the primary of a volume to update this node's copy immediately. The scrubber calls it to repair damaged files.
func (m *Manager) askForUpdate(ctx context.Context, volume string) (scrub.PrimaryStatus, error) {
	w := m.state.View()
	primary := volumes.PrimaryNode(w, volume)
	if primary == "" {
		return scrub.PrimaryStatus{}, errors.New("the volume has no primary to fetch the files from")
	}

	resp, err := rpc.ReplicateNow.Call(ctx, m.state.RPC, primary, rpc.VolumesRequest{Volumes: []string{volume}})
	if rpc.IsUnknown(err) {
		err = fmt.Errorf("the primary, %s, runs an older version of orch and will send the files with its next updates: upgrade orch on %[1]s",
			w.NameOf(primary))
	}
	return scrub.PrimaryStatus{Busy: resp.Busy, Fault: resp.Fault}, err
}

// serveReplicateNow schedules an update of a volume's copies for the next tick. Another node requests this from the primary after finding
// damage in its own copy.
func (m *Manager) serveReplicateNow(ctx context.Context, req rpc.VolumesRequest) (rpc.ReplicateNowResponse, error) {
	var resp rpc.ReplicateNowResponse
	if len(req.Volumes) != 1 {
		return resp, api.Errorf(api.Invalid, "the request must specify exactly one volume")
	}

	var replicating bool
	m.state.Update(func(c *core.Core) {
		replicating, resp.Busy, resp.Fault = c.Volumes.ReplicateNow(req.Volumes[0], rpc.From(ctx), time.Now())
	})
	if !replicating {
		return rpc.ReplicateNowResponse{}, api.Errorf(api.NotReady,
			"the primary, %s, is not updating its copies: updates require a job with --copies that is not being moved", m.cfg.Name)
	}

	m.state.Wake()
	return resp, nil
}

// maxRepairs is how many times a migration tries to repair the copy on its target. One attempt is not enough, because the first update may
// only discover the damage.
const maxRepairs = 2

// repairReplicas makes sure that the copies on a migration's target node are intact. The node verifies each copy against its checksums.
// While a copy is damaged, the update is sent again, up to maxRepairs times. It returns nil if all copies match or there is nothing to
// verify.
func (w *worker) repairReplicas(ctx context.Context, node api.NodeID, update replicate.Update) error {
	for _, volume := range update.Volumes {
		var updateErr error
		for repairs := 0; ; repairs++ {
			result, err := w.verifyAt(ctx, node, volume, update.Progress)
			if err != nil {
				return fmt.Errorf("cannot verify the target node's copy of %s: %w", volume, err)
			}
			if result.State != api.CopyDamaged {
				break
			}
			if repairs == maxRepairs {
				return fmt.Errorf("the target node's copy of %s is still damaged: %w", volume, cmp.Or(updateErr, errors.New("its disk may be failing")))
			}

			// A failed update matters only if the copy is still damaged after the last attempt.
			updated, err := w.replicator.Update(ctx, update)
			updateErr = cmp.Or(err, updated.Failed[update.To[0]])
		}
	}
	return nil
}

// verifyAt asks a node to verify its copy of a volume, and passes progress messages to the report callback. It returns an empty result and
// no error if the node's release keeps no checksums, or if the copy is incomplete. The next update reads an incomplete copy in full anyway.
func (w *worker) verifyAt(ctx context.Context, node api.NodeID, volume string, report func(string)) (found api.Verification, err error) {
	err = rpc.Verify.Stream(ctx, w.state.RPC, node, rpc.VerifyRequest{Volumes: []string{volume}}, func(resp rpc.VerifyResponse) error {
		if resp.Verification != nil {
			found = *resp.Verification
			report(fmt.Sprintf("verifying the copy, %d%% of %s in %s", 100*found.Read/max(1, found.Size), api.Bytes(found.Size), volume))
		}
		return nil
	})

	switch {
	case rpc.IsUnknown(err):
		w.log.WithField("volume", volume).WithField("node", w.state.View().NameOf(node)).
			Warn("skipped verifying a copy before a move: its node runs an older version of orch and should be upgraded")
		return api.Verification{}, nil
	case api.CodeOf(err) == api.VolumeNotFound:
		return api.Verification{}, nil
	case err == nil && found.State == api.CopyUnverified:
		err = errors.New(found.Reason)
	}
	return found, err
}
