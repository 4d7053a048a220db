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
	"github.com/exitae337/orchestergo/peer/internal/events"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/volumes/aside"
	"github.com/exitae337/orchestergo/runtime"
)

// This file tells the cluster what becomes of the volumes on this node: diverged data, faults, and events that no record shows.

// divergedName returns the name for a new volume that takes the diverged data of a volume.
func (m *Manager) divergedName(volume string) string {
	return state.Get(m.state, func(c *core.Core) string { return c.Volumes.AsideName(volume, time.Now()) })
}

// recordDiverged writes the record of a volume that has taken diverged data.
func (m *Manager) recordDiverged(ctx context.Context, r aside.Record) error {
	_, err := m.state.WriteRecords(ctx, "volume "+r.Volume.Source, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.NoteAside(r.Volume, r.Made, record.Aside{Volume: r.Of, Why: r.Why, Filled: r.Filled}, now)
	})
	return err
}

// serveCheckDiverged lists this node's set-aside volumes that are missing or contain unrecorded data. It changes no record, because the
// volumes reappear if the engine merely started without its disk.
func (m *Manager) serveCheckDiverged(ctx context.Context, _ rpc.Empty) (resp rpc.VolumesResponse, _ error) {
	if !m.canCopy {
		return resp, nil
	}

	for _, v := range volumes.OwnAsides(m.state.View()) {
		var why *reason.Reason
		empty, err := m.replicator.IsEmpty(ctx, v.Key.Name)
		switch {
		case errors.Is(err, runtime.ErrNoVolume):
			why = v.WhyGone(m.cfg.Name, errors.Is(err, runtime.ErrNoDirectory))
		case err == nil && !empty && !v.Aside.Filled:
			why = v.WhyAside(true)
		default:
			continue
		}

		resp.Volumes = append(resp.Volumes, api.VolumeCopy{
			Name: v.Key.Name, Node: m.state.ID, Engine: v.Key.Engine, Reason: why.String(), SetAside: why.Is(reason.SetAside),
		})
	}
	return resp, nil
}

// noteFault writes into the record of a volume on this node what is wrong with it. It does not wait for the disk, which may be full.
func (m *Manager) noteFault(volume, text string) {
	m.state.Update(func(c *core.Core) { c.Volumes.NoteFault(volume, text, time.Now()) })
}

// announce makes an event about a volume of this node on all nodes that answer. It writes no record, since the disk may be full.
func (m *Manager) announce(volume string, t api.EventType, text string) {
	now := time.Now()
	e := &api.Event{Type: t, Time: now, Message: reason.Cut(fmt.Sprintf("volume %s on %s: %s", volume, m.cfg.Name, text), maxMessage)}
	e.UID = events.UID(t, m.state.Boot, now.UnixNano(), e.Message)

	m.log.WithField("volume", volume).Warn(text)
	m.noteEvent(m.state.ID, e)

	var others []api.NodeID
	for id, n := range m.state.View().Nodes {
		if n.Alive && id != m.state.ID {
			others = append(others, id)
		}
	}
	callEach(m.state.Ctx, m, rpc.Announce, others, rpc.AnnounceRequest{Event: e})
}

// maxMessage bounds the message of an announced event, in bytes.
const maxMessage = 1000

// noteEvent adds an event that a node has announced to the event log, if it is about a volume.
func (m *Manager) noteEvent(from api.NodeID, e *api.Event) {
	if e == nil || !strings.HasPrefix(string(e.Type), "volume.") {
		return
	}
	m.state.EventLog.Add(time.Now(), api.Event{
		Type: e.Type, Time: e.Time, UID: reason.Cut(e.UID, maxMessage), Message: reason.Cut(e.Message, maxMessage),
		Node: from, NodeName: m.state.View().NameOf(from),
	})
}

func (m *Manager) serveAnnounce(ctx context.Context, req rpc.AnnounceRequest) (rpc.Empty, error) {
	m.noteEvent(rpc.From(ctx), req.Event)
	return rpc.Empty{}, nil
}
