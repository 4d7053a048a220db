package loop

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/carry/aside"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/events"
	"github.com/exitae337/orchestergo/peer/talk"
)

// This file tells the cluster what becomes of the data on this node.

// asideName is aside.Keeper.Name.
func (p *Loop) asideName(volume string) string {
	p.Lock()
	defer p.Unlock()
	return p.Core.AsideName(volume, time.Now())
}

// recordAside is aside.Keeper.Record.
func (p *Loop) recordAside(ctx context.Context, r aside.Record) error {
	_, err := p.WriteData(ctx, "volume "+r.Volume.Source, func(now time.Time) ([]gossip.Record, error) {
		return p.Core.NoteAside(r.Volume, r.Made, core.AsideOf{Volume: r.Of, Why: r.Why, Filled: r.Filled}, now)
	})
	return err
}

// announce makes an event about a volume of this node on all nodes that answer. It writes no record, since the disk may be full.
func (p *Loop) announce(volume string, t api.EventType, text string) {
	now := time.Now()
	e := &api.Event{Type: t, Time: now, Message: core.Cut(fmt.Sprintf("volume %s on %s: %s", volume, p.Config.Name, text), mostMessage)}
	e.UID = events.UID(t, p.Boot, now.UnixNano(), e.Message)
	p.Log.WithField("volume", volume).Warn(text)
	p.noteEvent(p.ID, e)
	var others []api.NodeID
	for id, n := range p.World().Nodes {
		if n.Alive && id != p.ID {
			others = append(others, id)
		}
	}
	p.askEach(p.Ctx, others, talk.Question{Op: "event", Event: e}, func(api.NodeID, talk.Answer) {})
}

// mostMessage bounds what a node says of a volume, in bytes.
const mostMessage = 1000

// noteEvent keeps an event that a node has announced.
func (p *Loop) noteEvent(from api.NodeID, e *api.Event) {
	if e == nil || !strings.HasPrefix(string(e.Type), "volume.") {
		return
	}
	p.EventLog.Add(time.Now(), api.Event{
		Type: e.Type, Time: e.Time, UID: core.Cut(e.UID, mostMessage), Message: core.Cut(e.Message, mostMessage), Node: from, NodeName: p.World().NameOf(from),
	})
}
