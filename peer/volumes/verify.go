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

// This file has replicas of volumes read against their checksums and repaired: see package scrub.

// serveVerify reads this node's replica of one volume against its checksums. It sends its progress, and returns what it has found.
func (m *Manager) serveVerify(
	ctx context.Context, req rpc.VerifyRequest, send func(rpc.VerifyResponse) error,
) (resp rpc.VerifyResponse, _ error) {
	if !m.canCopy || len(req.Volumes) != 1 || !api.ValidVolumeName(req.Volumes[0]) {
		return resp, api.Errorf(api.VolumeNotFound, "node %s has no such copy", m.cfg.Name)
	}

	progress := func(v api.Verification) error { return send(rpc.VerifyResponse{Verification: &v}) }
	found, err := m.scrubber.Verify(ctx, req.Volumes[0], req.Repair, progress)
	if errors.Is(err, replicate.ErrNoReplica) {
		if why := m.replicator.CheckPromotable(ctx, req.Volumes); why != nil {
			return resp, api.Errorf(api.VolumeNotFound, "node %s: %v", m.cfg.Name, why)
		}
		return resp, api.Errorf(api.VolumeNotFound, "node %s has no complete copy yet", m.cfg.Name)
	}

	found.Reason = reason.Join(found.Reason, m.replicator.LostHistory(ctx, req.Volumes[0]))
	return rpc.VerifyResponse{Verification: &found}, nil
}

// askForUpdate asks the primary of a volume to update this node's replica now, since the scrubber has found damaged files in it.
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

// serveReplicateNow has the next tick update the replicas of a volume, since the calling node has found its replica damaged.
func (m *Manager) serveReplicateNow(ctx context.Context, req rpc.VolumesRequest) (rpc.ReplicateNowResponse, error) {
	var resp rpc.ReplicateNowResponse
	if len(req.Volumes) != 1 {
		return resp, api.Errorf(api.Invalid, "the request must specify exactly one volume")
	}

	var kept bool
	m.state.Update(func(c *core.Core) {
		kept, resp.Busy, resp.Fault = c.Volumes.ReplicateNow(req.Volumes[0], rpc.From(ctx), time.Now())
	})
	if !kept {
		return rpc.ReplicateNowResponse{}, api.Errorf(api.NotReady,
			"the primary, %s, is not updating its copies: updates require a job with --copies that is not being moved", m.cfg.Name)
	}

	m.state.Wake()
	return resp, nil
}

// maxRepairs is how often a migration tries to repair a replica on its target. The first update may only learn of the damage.
const maxRepairs = 2

// repairReplicas has the target of the update u read its replicas against their checksums, and sends what differs. It returns nil once
// they match, or if there is nothing to verify.
func (w *worker) repairReplicas(ctx context.Context, node api.NodeID, u replicate.Update) error {
	for _, volume := range u.Volumes {
		var updateErr error
		for repairs := 0; ; repairs++ {
			found, err := w.verifyAt(ctx, node, volume, u.Progress)
			if err != nil {
				return fmt.Errorf("cannot verify the target node's copy of %s: %w", volume, err)
			}
			if found.State != api.CopyDamaged {
				break
			}
			if repairs == maxRepairs {
				return fmt.Errorf("the target node's copy of %s is still damaged: %w", volume, cmp.Or(updateErr, errors.New("its disk may be failing")))
			}

			updated, err := w.replicator.Update(ctx, u)
			updateErr = cmp.Or(err, updated.Failed[u.To[0]])
		}
	}
	return nil
}

// verifyAt has a node verify its replica of a volume. The result has no state if the node's version keeps no checksums, or if the
// replica is incomplete, in which case the next update reads all of it anyway.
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
