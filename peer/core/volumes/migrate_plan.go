package volumes

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A Migration is the plan for a user's move of a slot. It describes how each of the slot's volumes gets to the target node.
type Migration struct {
	Slot    record.SlotKey
	To      api.NodeID
	Sources []Source // what the target lacks, by the node that sends it
	There   []string // the slot's volumes whose primary is already on the target
	Behind  []string // the slot's volumes that no node can send: the task starts with what the target has
	Cancels bool     // a volume in There is about to migrate elsewhere, and is to stay
	Damaged bool     // the user accepts a damaged copy if there is no other source
}

// A Source is a node and the volumes that it sends, including the volumes of other tasks that must move too.
type Source struct {
	From    api.NodeID
	Volumes []string
}

// MigrationOf plans a move of the slot to the given node. It sorts the slot's volumes into three kinds: already on the target, to be sent,
// and left behind.
func MigrationOf(w *world.World, k record.SlotKey, to api.NodeID) *Migration {
	plan := &Migration{Slot: k, To: to}
	j, target := w.Index.Jobs[k.Job], w.Node(to)
	if j == nil || j.Incarnation() != k.Incarnation {
		return plan
	}

	own := j.Spec.BindingVolumes(k.Slot)
	var along []string // volumes without data, which are reassigned together with the sent ones
	for _, name := range own {
		primary := w.PrimaryFor(j, k, name)
		switch {
		case primary == nil: // the volume is not tied to any node
		case primary.Key.Engine == target.Engine():
			plan.There = append(plan.There, name)
			plan.Cancels = plan.Cancels || len(pendingWith(w, primary)) > 0
		case !target.CanMigrate(), !canSend(w, name), primary.Unused && len(own) == 1:
			plan.Behind = append(plan.Behind, name)
		default:
			g := policy.Moves(w).GroupAt(primary)
			along = append(along, g.Unmade...)
			plan.add(w.NodeOfVolume(primary), slices.DeleteFunc(g.Volumes, func(name string) bool { return !canSend(w, name) }))
		}
	}

	plan.Behind = Without(plan.Behind, along)
	if len(plan.There) > 0 && w.Bug == planted.MovesAllOrNothing { // only the simulator plants bugs
		plan.LeaveBehind(plan.Sent())
	}
	return plan
}

// canSend reports whether the named volume has data, and its node is able to send it.
func canSend(w *world.World, name string) bool {
	primary := w.PrimaryOf(name)
	return primary != nil && !w.LacksPrimary(name) && w.HasData(name) && policy.Moves(w).WhyNotSendable(primary) == nil
}

// pendingWith lists the volumes in the primary's group that have a pending move request from a user.
func pendingWith(w *world.World, primary *record.Volume) []string {
	return slices.DeleteFunc(policy.Moves(w).GroupAt(primary).Volumes, func(name string) bool { return w.PrimaryOf(name).MigrateTo == "" })
}

// Without returns a copy of the names with the excluded ones removed.
func Without(names, excluded []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(excluded, name) })
}

// add notes that a node sends the named volumes, merging them into the node's entry if it has one.
func (s *Migration) add(from api.NodeID, names []string) {
	if i := slices.IndexFunc(s.Sources, func(src Source) bool { return src.From == from }); i >= 0 {
		names = Without(names, s.Sources[i].Volumes)
		s.Sources[i].Volumes = append(s.Sources[i].Volumes, names...)
		return
	}
	s.Sources = append(s.Sources, Source{from, names})
}

// Sent lists the volumes of all sources.
func (s *Migration) Sent() (names []string) {
	for _, src := range s.Sources {
		names = append(names, src.Volumes...)
	}
	return names
}

// LeaveBehind notes that the named volumes cannot be sent after all.
func (s *Migration) LeaveBehind(names []string) {
	sources := s.Sources
	s.Sources = nil
	for _, src := range sources {
		if rest := Without(src.Volumes, names); len(rest) > 0 {
			s.add(src.From, rest)
		}
	}
	s.Behind = append(s.Behind, names...)
}

// LeavesData reports whether the slot has volumes or directories that the target lacks, and that no node sends.
func (s *Migration) LeavesData(w *world.World) bool {
	pin := w.Pin(w.Index.Jobs[s.Slot.Job], s.Slot)
	return len(s.Behind) > 0 || pin != nil && pin.Node != s.To
}

// Check returns an error for the user if the sources cannot send their volumes.
func (s *Migration) Check(w *world.World) error {
	j := w.Index.Jobs[s.Slot.Job]
	for _, src := range s.Sources {
		if policy.Moves(w).IsRunningAtMostOnce(j, s.Slot) {
			return api.Errorf(api.NotMovable, "%s runs at most once and is still using its volumes", s.Slot).
				WithHint("move the task after it exits")
		}

		// Older versions of orch support only the simple case, in which one node sends all data of an ordinary job.
		singleSource := len(s.Sources) == 1 && len(s.There) == 0 && !slices.ContainsFunc(s.Behind, w.HasData)
		isSimple := singleSource && w.Pin(j, s.Slot) == nil && !j.Lifecycle().AtMostOnce && j.Spec.Replicas > 0
		if !isSimple && !w.Node(src.From).MovesByVolume {
			return api.Errorf(api.NotMovable, "%s", reason.New(reason.UpgradeToMove, w.NameOf(src.From)))
		}
	}
	return nil
}

// Migrate returns the records that start a planned migration. They ask each source to send its volumes, and cancel pending moves of volumes
// that are already on the target. The caller writes the records to the table.
func (m *Manager) Migrate(plan *Migration, now time.Time) ([]gossip.Record, error) {
	w := m.host.World(now)
	names := plan.Sent()
	for _, name := range plan.There {
		if primary := w.PrimaryOf(name); primary != nil {
			names = append(names, Without(pendingWith(w, primary), names)...)
		}
	}

	var out []*record.Volume
	for _, name := range names {
		primary := w.PrimaryOf(name)
		if primary == nil {
			return nil, world.VolumeNotFound(name)
		}

		next := *primary
		next.MigrateTo = plan.To
		if primary.Key.Engine == w.Node(plan.To).Engine() {
			next.MigrateTo = ""
		}

		// The volume is known to exist: its node has confirmed that, or a task is running with it.
		if slices.Contains(plan.Sent(), name) && primary.MayBeEmpty {
			next.MarkPresent()
			next.Options = optionsOf(w, primary)
		}

		next.MigrationError = ""
		next.AcceptDamaged = plan.Damaged
		next.Stamp = m.writer.Next(primary.Stamp)
		out = append(out, &next)
	}
	return record.EncodeVolumes(out, now)
}

// SplitByReachability splits the volumes that move with the slot by whether their primary is reachable. Volumes without data is left out.
func SplitByReachability(w *world.World, k record.SlotKey) (reachable, unreachable []string) {
	names := w.GroupOf(k).Volumes
	if j := w.Index.Jobs[k.Job]; j != nil {
		names = append(names, Without(j.Spec.BindingVolumes(k.Slot), names)...)
	}

	for _, name := range names {
		switch {
		case !w.HasData(name): // nothing to move
		case !w.LacksPrimary(name) && w.IsReachable(w.PrimaryOf(name)):
			reachable = append(reachable, name)
		default:
			unreachable = append(unreachable, name)
		}
	}
	return reachable, unreachable
}

// ReplicaNodes lists the nodes with a copy of one of the named volumes, sorted.
func ReplicaNodes(w *world.World, names []string) (nodes []api.NodeID) {
	for _, name := range names {
		for _, v := range w.Volumes(name) {
			if v.IsReplica() {
				nodes = append(nodes, w.NodeOfVolume(v))
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// Unconfirmed lists the primaries in the slot's group that a user has chosen but no task has used since. Only their nodes know whether they
// contain data, which a user may have copied there by hand.
func Unconfirmed(w *world.World, k record.SlotKey) (out []*record.Volume) {
	for _, name := range w.GroupOf(k).Unmade {
		if primary := w.PrimaryOf(name); primary != nil {
			out = append(out, primary)
		}
	}
	return out
}

// WithPresent returns a copy of the world in which the given primary volume is known to exist on its engine.
func WithPresent(w *world.World, v *record.Volume) *world.World {
	present := *v
	present.MarkPresent()
	records := slices.Clone(w.Volumes(v.Key.Name))
	records[slices.Index(records, v)] = &present

	next := *w
	next.Volumes = func(name string) []*record.Volume {
		if name == v.Key.Name {
			return records
		}
		return w.Volumes(name)
	}
	return &next
}

// optionsOf returns a volume's driver options. If its record does not include them, they are taken from a job that mounts the volume.
func optionsOf(w *world.World, v *record.Volume) map[string]string {
	if v.Driver != "" {
		return v.Options
	}
	for _, k := range policy.Moves(w).SlotsNeeding(v) {
		for _, mount := range w.Index.Jobs[k.Job].Spec.NamedVolumes(k.Slot) {
			if mount.Source == v.Key.Name {
				return mount.Options
			}
		}
	}
	return nil
}
