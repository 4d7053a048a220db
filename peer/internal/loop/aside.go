package loop

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/events"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/volume/aside"
	"github.com/exitae337/orchestergo/runtime"
)

// This file tells the cluster what becomes of the data on this node.

// asideName is aside.Keeper.Name.
func (p *Loop) asideName(volume string) string {
	p.Lock()
	defer p.Unlock()
	return p.Core.Volumes().AsideName(volume, time.Now())
}

// recordAside is aside.Keeper.Record.
func (p *Loop) recordAside(ctx context.Context, r aside.Record) error {
	_, err := p.WriteData(ctx, "volume "+r.Volume.Source, func(now time.Time) ([]gossip.Record, error) {
		return p.Core.Volumes().NoteAside(r.Volume, r.Made, record.Aside{Volume: r.Of, Why: r.Why, Filled: r.Filled}, now)
	})
	return err
}

// ownAsides answers the question which volumes that this node has set aside are not as their records say. It changes no record: an
// engine that has started without its disk has them again later.
func (p *Loop) ownAsides(ctx context.Context) (a rpc.Answer) {
	if p.copies == nil {
		return a
	}
	for _, v := range volumes.OwnAsides(p.World()) {
		var why *reason.Reason
		switch empty, err := p.copies.IsEmpty(ctx, v.Key.Name); {
		case errors.Is(err, runtime.ErrNoVolume):
			why = v.WhyGone(p.Config.Name, errors.Is(err, runtime.ErrNoDirectory))
		case err == nil && !empty && !v.Aside.Filled:
			why = v.WhyAside(true)
		default:
			continue
		}
		a.Volumes = append(a.Volumes, api.VolumeCopy{Name: v.Key.Name, Node: p.ID, Engine: v.Key.Engine, Reason: why.String()})
	}
	return a
}

// noteFault is copies.Config.Fault.
func (p *Loop) noteFault(volume, text string) {
	p.Lock()
	defer p.UnlockAndPut() // which does not wait for the disk, and that may be full
	p.Core.Volumes().NoteFault(volume, text, time.Now())
}

// announce makes an event about a volume of this node on all nodes that answer. It writes no record, since the disk may be full.
func (p *Loop) announce(volume string, t api.EventType, text string) {
	now := time.Now()
	e := &api.Event{Type: t, Time: now, Message: reason.Cut(fmt.Sprintf("volume %s on %s: %s", volume, p.Config.Name, text), mostMessage)}
	e.UID = events.UID(t, p.Boot, now.UnixNano(), e.Message)
	p.Log.WithField("volume", volume).Warn(text)
	p.noteEvent(p.ID, e)
	var others []api.NodeID
	for id, n := range p.World().Nodes {
		if n.Alive && id != p.ID {
			others = append(others, id)
		}
	}
	p.askEach(p.Ctx, others, rpc.Question{Op: "event", Event: e}, func(api.NodeID, rpc.Answer) {})
}

// mostMessage bounds what a node says of a volume, in bytes.
const mostMessage = 1000

// noteEvent keeps an event that a node has announced.
func (p *Loop) noteEvent(from api.NodeID, e *api.Event) {
	if e == nil || !strings.HasPrefix(string(e.Type), "volume.") {
		return
	}
	p.EventLog.Add(time.Now(), api.Event{
		Type: e.Type, Time: e.Time, UID: reason.Cut(e.UID, mostMessage), Message: reason.Cut(e.Message, mostMessage), Node: from, NodeName: p.World().NameOf(from),
	})
}
