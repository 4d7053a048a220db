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

// A Migration says, volume by volume, how the data of a slot get to the node to which a user moves it.
type Migration struct {
	Slot    record.SlotKey
	To      api.NodeID
	Sources []Source // what the target lacks, by the node that sends it
	There   []string // the slot's volumes whose primary the target is
	Behind  []string // the slot's volumes that no node can send: the task starts with what the target has
	Cancels bool     // a volume in There is about to migrate elsewhere, and is to stay
	Damaged bool     // the user accepts a damaged replica if there is no other source
}

// A Source is a node with the volumes that it sends, those of tasks that have to move along included.
type Source struct {
	From    api.NodeID
	Volumes []string
}

// MigrationOf returns how the volumes of slot k follow it to the node to.
func MigrationOf(w *world.World, k record.SlotKey, to api.NodeID) *Migration {
	s := &Migration{Slot: k, To: to}
	j, target := w.Index.Jobs[k.Job], w.Node(to)
	if j == nil || j.Incarnation() != k.Incarnation {
		return s
	}

	own := j.Spec.BindingVolumes(k.Slot)
	var along []string // have no data, and change their node with those that are sent
	for _, name := range own {
		primary := w.PrimaryFor(j, k, name)
		switch {
		case primary == nil:
		case primary.Key.Engine == target.Engine():
			s.There = append(s.There, name)
			s.Cancels = s.Cancels || len(pendingWith(w, primary)) > 0
		case !target.CanMigrate(), !canSend(w, name), primary.Unused && len(own) == 1:
			s.Behind = append(s.Behind, name)
		default:
			g := policy.Moves(w).GroupAt(primary)
			along = append(along, g.Unmade...)
			s.add(w.NodeOfVolume(primary), slices.DeleteFunc(g.Volumes, func(name string) bool { return !canSend(w, name) }))
		}
	}

	s.Behind = Without(s.Behind, along)
	if len(s.There) > 0 && w.Bug == planted.MovesAllOrNothing {
		s.LeaveBehind(s.Sent())
	}
	return s
}

// canSend reports whether the named volume has data, and a node that can send them.
func canSend(w *world.World, name string) bool {
	primary := w.PrimaryOf(name)
	return primary != nil && !w.LacksPrimary(name) && w.HasData(name) && policy.Moves(w).WhyNotSendable(primary) == nil
}

// pendingWith lists the volumes in the group of a primary that a user has asked to migrate.
func pendingWith(w *world.World, primary *record.Volume) []string {
	return slices.DeleteFunc(policy.Moves(w).GroupAt(primary).Volumes, func(name string) bool { return w.PrimaryOf(name).MigrateTo == "" })
}

// Without returns those of names that are not in others.
func Without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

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
		if policy.Moves(w).IsInOnlyRun(j, s.Slot) {
			return api.Errorf(api.NotMovable, "%s runs at most once and is still using its volumes", s.Slot).
				WithHint("move the task after it exits")
		}

		whole := len(s.Sources) == 1 && len(s.There) == 0 && !slices.ContainsFunc(s.Behind, w.HasData)
		plain := whole && w.Pin(j, s.Slot) == nil && !j.Lifecycle().AtMostOnce && j.Spec.Replicas > 0
		if !plain && !w.Node(src.From).MovesByVolume {
			return api.Errorf(api.NotMovable, "%s", reason.New(reason.UpgradeToMove, w.NameOf(src.From)))
		}
	}
	return nil
}

// Migrate returns the records that ask the sources of s to send their volumes, and the target to keep its own. The
// caller writes them to the table.
func (m *Manager) Migrate(s *Migration, now time.Time) ([]gossip.Record, error) {
	w := m.host.World(now)
	names := s.Sent()
	for _, name := range s.There {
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
		next.MigrateTo = s.To
		if primary.Key.Engine == w.Node(s.To).Engine() {
			next.MigrateTo = ""
		}
		if slices.Contains(s.Sent(), name) && primary.MayBeEmpty { // its node has said that it has the volume, or a task runs with it
			next.MarkPresent()
			next.Options = optionsOf(w, primary)
		}

		next.MigrationError = ""
		next.AcceptDamaged = s.Damaged
		next.Stamp = m.writer.Next(primary.Stamp)
		out = append(out, &next)
	}
	return record.EncodeVolumes(out, now)
}

// ByReach divides the volumes with data that move with slot k into those whose primary is up, and the others.
func ByReach(w *world.World, k record.SlotKey) (up, away []string) {
	names := w.GroupOf(k).Volumes
	if j := w.Index.Jobs[k.Job]; j != nil {
		names = append(names, Without(j.Spec.BindingVolumes(k.Slot), names)...)
	}

	for _, name := range names {
		switch {
		case !w.HasData(name):
		case !w.LacksPrimary(name) && w.IsReachable(w.PrimaryOf(name)):
			up = append(up, name)
		default:
			away = append(away, name)
		}
	}
	return up, away
}

// ReplicaNodes lists the nodes with a replica of one of the named volumes, sorted.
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

// Unconfirmed lists the primaries in the group of slot k that a user has chosen, and with which no task has started since. Only
// their nodes know whether they have data, as after these were copied by hand.
func Unconfirmed(w *world.World, k record.SlotKey) (out []*record.Volume) {
	for _, name := range w.GroupOf(k).Unmade {
		if primary := w.PrimaryOf(name); primary != nil {
			out = append(out, primary)
		}
	}
	return out
}

// WithPresent returns a copy of w in which the engine of the primary v is known to have it.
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

// optionsOf returns the options of the volume v or, if its record does not have them, those with which a job mounts it.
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
