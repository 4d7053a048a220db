package requests

import (
	"context"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/peer/talk"
)

// sendTask has the node of a task copy its volumes to another one, where the task goes on then. It returns false if a
// person has to see to the data, as with nodes of earlier releases. Note is what the user should know about them.
func (p *Requests) sendTask(ctx context.Context, k core.SlotKey, to api.Node) (sent bool, note string, err error) {
	s := p.World().Sends(k, to.ID)
	if s == nil {
		return false, "", nil
	}
	note = "stays on " + to.Name
	if s.To != "" {
		there, err := p.askVolumes(ctx, s.To, talk.Question{Names: s.Volumes})
		if err == nil && len(there) < len(s.Volumes) {
			var lost []string
			if lost, err = p.askVolumes(ctx, s.From, talk.Question{Names: s.Volumes, On: true}); len(lost) > 0 {
				return false, "", nil
			}
		}
		switch {
		case api.CodeOf(err) == api.NotMovable:
			return false, "", talk.AsError(err).WithHint("stop the job, copy the data by hand into a volume of that name on %s, and then move the task: it uses what it finds there", to.Name)
		case err != nil:
			return false, "", err
		}
		note = core.Also("copies its data to "+to.Name, p.notVerified(ctx, s))
		if len(there) > 0 {
			note = to.Name + " has a volume " + strings.Join(there, ", ") + " already: the task uses that as it is"
		}
		if len(there) == len(s.Volumes) {
			return false, note, nil
		}
	}
	_, err = p.WriteData(ctx, "the volumes of "+k.String(), func(now time.Time) ([]gossip.Record, error) { return p.Core.SendTo(s, now) })
	return err == nil, note, err
}

// askVolumes asks a node about named volumes, see ownVolumes.
func (p *Requests) askVolumes(ctx context.Context, node api.NodeID, q talk.Question) (names []string, err error) {
	q.Op, q.Work = "own volumes", state.EngineWait
	err = p.Ask(ctx, node, q, func(a talk.Answer) error {
		for _, v := range a.Volumes {
			names = append(names, v.Name)
		}
		return nil
	})
	return names, err
}

// takeCopies has a node use its copies of the volumes of a task, if it has any and their home is away. It returns what the user
// should know about them, or "" if there are none.
func (p *Requests) takeCopies(ctx context.Context, k core.SlotKey, to api.Node) (note string, err error) {
	names, err := p.World().CopiesFor(k, to.ID)
	if err != nil || len(names) == 0 {
		return "", err
	}
	err = p.Ask(ctx, to.ID, talk.Question{Op: "take copies", Names: names, Work: core.TakeLimit}, func(a talk.Answer) error {
		for _, v := range a.Volumes {
			note = "starts with the data of " + v.Shows.Format(time.RFC3339) + ", of which " + to.Name + " has a copy"
		}
		return nil
	})
	return note, err
}
