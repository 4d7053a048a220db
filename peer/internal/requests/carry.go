package requests

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// sending says what has become of the wish that the node of a task copies its volumes to another one.
type sending struct {
	sent   bool   // it does so, or stops doing so; the task goes on there by itself
	byHand bool   // the other node has all these volumes already
	note   string // what the user should know about the data
}

// sendTask has the node of a task copy its volumes to another one, where the task goes on then. Nothing is sent if a person has to see
// to the data, as with nodes of earlier releases. Copied says that there are copies, with which a node that has lost the volumes goes on.
func (p *Requests) sendTask(ctx context.Context, k record.SlotKey, to api.Node, copied bool) (out sending, err error) {
	w := p.World()
	s := volumes.MigrationOf(w, k, to.ID)
	if s == nil {
		return out, nil
	}
	out.note = "stays on " + to.Name
	if s.To != "" {
		var lost, mounts []string
		there, _, err := p.askVolumes(ctx, s.To, rpc.Question{Names: s.Volumes})
		if outdated := volumes.Outdated(w, k, s.To); w.Node(s.From).SetsAside {
			there = slices.DeleteFunc(there, func(name string) bool { return slices.Contains(outdated, name) })
		}
		if err == nil && len(there) < len(s.Volumes) {
			lost, mounts, err = p.askVolumes(ctx, s.From, rpc.Question{Names: s.All, On: true})
		}
		switch {
		case api.CodeOf(err) == api.NotMovable:
			return out, rpc.AsError(err).WithHint("stop the job, copy the data by hand into a volume of that name on %s, and then move the task: it uses what it finds there", to.Name)
		case err != nil:
			return out, err
		case len(lost) > 0 && !copied:
			return sending{}, nil
		case len(lost) > 0 && !w.Node(s.From).SetsAside:
			return out, api.Errorf(api.NotMovable, "%s has lost its volume %s, and runs an earlier release", w.NameOf(s.From), lost[0]).
				WithHint("upgrade %s: then the task goes on with a copy", w.NameOf(s.From))
		case len(lost) > 0:
			if s.Damaged, err = p.findCopy(ctx, k, lost, to.ID); err != nil { // else the home would try for ever, and nobody would hear of it
				return out, err
			}
			out.note = "goes on with a copy of its data, since " + w.NameOf(s.From) + " has lost its volume " + strings.Join(lost, ", ")
		case volumes.WarnedOfDamage(w, k, to.ID):
			s.Damaged, out.note = true, "goes on with the copy on "+to.Name
		case copied && w.AwaitsDisk(k, s.From):
			out.note = "goes on with a copy of its data, since their disk is not mounted on " + w.NameOf(s.From)
		case len(there) > 0:
			out.note = to.Name + " has a volume " + strings.Join(there, ", ") + " already: the task uses that as it is"
		default:
			out.note = reason.Join("copies its data to "+to.Name, volumes.LeftOut(w, mounts, s.From), p.notVerified(ctx, s))
		}
		if s.Damaged {
			out.note = reason.Join(out.note, copyIsDamaged)
		}
		if out.byHand = len(there) == len(s.Volumes); out.byHand {
			return out, nil
		}
	}
	_, err = p.WriteData(ctx, "the volumes of "+k.String(), func(now time.Time) ([]gossip.Record, error) { return p.Core.Volumes().Migrate(s, now) })
	out.sent = err == nil
	return out, err
}

// askVolumes asks a node about named volumes, see ownVolumes.
func (p *Requests) askVolumes(ctx context.Context, node api.NodeID, q rpc.Question) (names, mounts []string, err error) {
	q.Op, q.Work = "own volumes", state.EngineWait
	err = p.Ask(ctx, node, q, func(a rpc.Answer) error {
		for _, v := range a.Volumes {
			names = append(names, v.Name)
		}
		mounts = append(mounts, a.Names...)
		return nil
	})
	return names, mounts, err
}
