package storage

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// migration is the result of asking the primary of a task's volumes to migrate them.
type migration struct {
	sent   bool   // the migration was begun, or called off; the task follows its volumes by itself
	byHand bool   // the target has all volumes of the group already, as after a person has copied them
	note   string // what the user should know about the data
}

// migrateTask has the node of a task migrate its volumes to another one, where the task goes on then. Nothing is sent if a person has to
// see to the data, as with nodes of earlier releases. Replicated says that the volumes have replicas, with which the task can go on if
// the primary has lost them.
func (m *Manager) migrateTask(ctx context.Context, k record.SlotKey, to api.Node, replicated bool) (out migration, err error) {
	w := m.state.View()
	s := volumes.MigrationOf(w, k, to.ID)
	if s == nil {
		return out, nil
	}
	out.note = "stays on " + to.Name
	if s.To != "" {
		if _, silent := w.Node(s.From).LostDrivers["docker"]; silent { // nothing can stop the task there, or read its volumes
			from := w.NameOf(s.From)
			return out, api.Errorf(api.NotMovable, "Docker on %s does not answer, and the task may still write to its data there", from).
				WithHint("run systemctl restart docker on %s, which loses nothing. If that fails, switch %s off, and see orch status", from, from)
		}
		var lost, mounts []string
		there, err := m.volumesOnTarget(ctx, w, k, s)
		missing := slices.DeleteFunc(slices.Clone(s.All), func(name string) bool { return slices.Contains(there, name) })
		if err == nil && len(missing) > 0 {
			lost, mounts, err = m.checkVolumes(ctx, s.From, rpc.CheckVolumesRequest{Volumes: s.All, Send: true})
		}
		switch {
		case api.CodeOf(err) == api.NotMovable:
			return out, rpc.AsError(err).
				WithHint("stop the job, copy the data by hand into a volume of that name on %s, and then move the task: it uses what it finds there",
					to.Name)
		case err != nil:
			return out, err
		case len(lost) > 0 && !replicated:
			return migration{}, nil
		case len(lost) > 0 && !w.Node(s.From).SetsAside:
			return out, api.Errorf(api.NotMovable, "%s has lost its volume %s, and runs an earlier release", w.NameOf(s.From), lost[0]).
				WithHint("upgrade %s: then the task goes on with a copy", w.NameOf(s.From))
		case len(lost) > 0:
			// Without a replica to go on with, the primary would try for ever, and nobody would hear of it.
			s.Damaged, err = m.checkReplica(ctx, k, lost, to.ID)
			if err != nil {
				return out, err
			}
			out.note = "goes on with a copy of its data, since " + w.NameOf(s.From) + " has lost its volume " + strings.Join(lost, ", ")
		case volumes.WarnedOfDamage(w, k, to.ID):
			s.Damaged, out.note = true, "goes on with the copy on "+to.Name
		case replicated && w.AwaitsDisk(k, s.From):
			out.note = "goes on with a copy of its data, since their disk is not mounted on " + w.NameOf(s.From)
		case len(there) > 0:
			out.note = describeExisting(to.Name, there, missing)
		default:
			out.note = reason.Join("copies its data to "+to.Name, volumes.MountsLeftOut(w, mounts, s.From), m.notVerified(ctx, s))
		}
		if s.Damaged {
			out.note = reason.Join(out.note, replicaIsDamaged)
		}
		out.byHand = len(missing) == 0
		if out.byHand {
			return out, nil
		}
	}
	_, err = m.state.WriteRecords(ctx, "the volumes of "+k.String(), func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes().Migrate(s, now)
	})
	out.sent = err == nil
	return out, err
}

// volumesOnTarget lists the volumes of the migration s of slot k that its target has already, except outdated ones
// that the migration sets aside.
func (m *Manager) volumesOnTarget(ctx context.Context, w *world.World, k record.SlotKey, s *volumes.Migration) ([]string, error) {
	there, _, err := m.checkVolumes(ctx, s.To, rpc.CheckVolumesRequest{Volumes: s.All})
	if outdated := volumes.OutdatedOn(w, k, s.To); w.Node(s.From).SetsAside {
		there = slices.DeleteFunc(there, func(name string) bool { return slices.Contains(outdated, name) })
	}
	return there, err
}

// describeExisting tells users that a task uses the volumes that are there on a node, and that the missing are copied.
func describeExisting(node string, there, missing []string) string {
	note := node + " has a volume " + strings.Join(there, ", ") + " already: the task uses that as it is"
	if len(missing) > 0 {
		note = reason.Join(note, "copies "+strings.Join(missing, ", ")+" there")
	}
	return note
}

// checkVolumes asks a node whether it can receive volumes, or send them. It returns those that a receiver has already or a sender has
// lost, and the mount points below a sender's volumes.
func (m *Manager) checkVolumes(ctx context.Context, node api.NodeID, req rpc.CheckVolumesRequest) (names, mounts []string, err error) {
	resp, err := rpc.CheckVolumes.Allow(state.EngineWait).Call(ctx, m.state.RPC, node, req)
	for _, v := range resp.Volumes {
		names = append(names, v.Name)
	}
	return names, resp.Mounts, err
}
