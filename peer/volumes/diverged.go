package volumes

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state/events"
	"github.com/exitae337/orchestergo/peer/volumes/aside"
	"github.com/exitae337/orchestergo/runtime"
)

// This file reports diverged data, faults and events of this node's volumes to the cluster.

// divergedName returns the name for a new volume that will preserve the diverged data of the given volume.
func (m *Manager) divergedName(volume string) string {
	return m.state.Get(func(c *core.Core) string { return c.Volumes.AsideName(volume, time.Now()) })
}

// recordDiverged writes the table record for a volume that was created to preserve diverged data.
func (m *Manager) recordDiverged(ctx context.Context, r aside.Record) error {
	_, err := m.state.WriteRecords(ctx, "volume "+r.Volume.Source, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.RecordSetAside(r.Volume, r.Incarnation, record.Aside{Volume: r.Origin, Why: r.Description, Filled: r.Filled}, now)
	})
	return err
}

// serveCheckDiverged checks the volumes in which this node has saved data instead of overwriting it. It lists those that
// have disappeared or been filled since they were recorded. It changes no record, because a volume may be missing only
// until its disk is mounted.
func (m *Manager) serveCheckDiverged(ctx context.Context, _ rpc.Empty) (rpc.VolumesResponse, error) {
	var resp rpc.VolumesResponse
	if !m.canCopy {
		return resp, nil
	}

	for _, volume := range volumes.OwnSetAsideVolumes(m.state.View()) {
		mismatch := m.setAsideMismatch(ctx, volume)
		if mismatch == nil {
			continue
		}

		resp.Volumes = append(resp.Volumes, api.VolumeCopy{
			Name:     volume.Key.Name,
			Node:     m.state.ID,
			Engine:   volume.Key.Engine,
			Reason:   mismatch.String(),
			SetAside: mismatch.Is(reason.SetAside),
		})
	}
	return resp, nil
}

// setAsideMismatch compares a volume of saved data with its record. It returns a note for the user if the volume is gone,
// or if it has data but is not recorded as filled. Otherwise it returns nil.
func (m *Manager) setAsideMismatch(ctx context.Context, volume *record.Volume) *reason.Reason {
	empty, err := m.replicator.IsEmpty(ctx, volume.Key.Name)
	if errors.Is(err, runtime.ErrNoVolume) {
		onlyDirectoryMissing := errors.Is(err, runtime.ErrNoDirectory)
		return volume.DescribeSetAsideLost(m.cfg.Name, onlyDirectoryMissing)
	}

	hasData := err == nil && !empty
	if hasData && !volume.Aside.Filled {
		return volume.DescribeSetAside(hasData)
	}
	return nil
}

// noteFault stores the description of a fault in the record of a local volume. It does not wait for the disk, which may be full.
func (m *Manager) noteFault(volume, text string) {
	m.state.Update(func(c *core.Core) { c.Volumes.NoteFault(volume, text, time.Now()) })
}

// announce adds an event about a local volume to the event logs of this node and all reachable nodes. It sends the event directly instead
// of writing a record, because the disk may be full.
func (m *Manager) announce(volume string, eventType api.EventType, text string) {
	now := time.Now()
	message := fmt.Sprintf("volume %s on %s: %s", volume, m.cfg.Name, text)
	event := &api.Event{
		Type:    eventType,
		Time:    now,
		Message: reason.Cut(message, maxMessage),
	}
	event.UID = events.UID(eventType, m.state.Boot, now.UnixNano(), event.Message)

	m.log.WithField("volume", volume).Warn(text)
	m.noteEvent(m.state.ID, event)

	var others []api.NodeID
	for id, node := range m.state.View().Nodes {
		if node.Alive && id != m.state.ID {
			others = append(others, id)
		}
	}
	callEach(m.state.Ctx, m, rpc.Announce, others, rpc.AnnounceRequest{Event: event})
}

// maxMessage bounds the message of an announced event, in bytes.
const maxMessage = 1000

// noteEvent adds an event that a node has announced to the local event log. It ignores events that are not about volumes.
func (m *Manager) noteEvent(sender api.NodeID, event *api.Event) {
	if event == nil || !strings.HasPrefix(string(event.Type), "volume.") {
		return
	}
	m.state.EventLog.Add(time.Now(), api.Event{
		Type:     event.Type,
		Time:     event.Time,
		UID:      reason.Cut(event.UID, maxMessage),
		Message:  reason.Cut(event.Message, maxMessage),
		Node:     sender,
		NodeName: m.state.View().NameOf(sender),
	})
}

func (m *Manager) serveAnnounce(ctx context.Context, req rpc.AnnounceRequest) (rpc.Empty, error) {
	m.noteEvent(rpc.From(ctx), req.Event)
	return rpc.Empty{}, nil
}
