package volumes

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// An anonymousTransfer is the part of one try of a migration that sends anonymous volumes. The zero value sends none.
type anonymousTransfer struct {
	sets   map[record.SlotKey]*record.AnonymousSet     // the volumes here, as they were when the try began
	lost   []string                                    // those of them that the engine does not have any more
	moved  map[record.SlotKey][]record.AnonymousVolume // the volumes as the target has them
	effect *effect.MigrateVolumes                      // nil if there is nothing to send
}

// inspectAnonymous begins the transfer of the anonymous volumes of a. It fails if this node cannot read them.
func (f *volumeFlow) inspectAnonymous(a action.Migrate) (*anonymousTransfer, error) {
	w := f.m.host.World(f.Now)
	transfer := &anonymousTransfer{sets: map[record.SlotKey]*record.AnonymousSet{}}
	found := &effect.InspectVolumes{}

	for _, k := range a.Anonymous {
		set := w.AnonymousOf(f.m.jobOf(k), k)
		if set == nil {
			continue
		}

		transfer.sets[k] = set
		for _, v := range set.Volumes {
			if v.Name != "" && !set.WithoutData {
				found.Volumes = append(found.Volumes, v.Name)
			}
		}
	}
	if len(found.Volumes) == 0 {
		return transfer, nil
	}

	if err := f.Do(found); err != nil {
		return nil, unsentError{err}
	}
	transfer.lost = found.Lost
	return transfer, nil
}

// plan chooses the names that the volumes get on the node to, and makes the effect that sends them there.
func (tr *anonymousTransfer) plan(m *Manager, a action.Migrate, t *migration, to api.NodeID, now time.Time) {
	w := m.host.World(now)
	engine := w.Node(to).Engine()
	e := m.migrateEffect(a.VolumeGroup, nil, to, now)
	e.HasReplicas = false
	e.Outdated = nil
	e.Unnamed = map[string]runtime.TaskVolume{}
	tr.moved = map[record.SlotKey][]record.AnonymousVolume{}

	for _, k := range a.Anonymous {
		set := tr.sets[k]
		if set == nil {
			continue
		}

		for _, v := range set.Volumes {
			source := v.Name
			switch {
			case source == "" || set.WithoutData || slices.Contains(tr.lost, source):
				v.Name = ""
				v.Named = false
			case engine == m.engine: // the two nodes have the same volumes
			default:
				v = m.addToTransfer(w, e, k, set, v, !t.nameTaken)
			}
			tr.moved[k] = append(tr.moved[k], v)
		}
	}

	if len(e.Volumes) > 0 {
		tr.effect = e
	}
}

// addToTransfer has e send v, a volume of set at slot k, and returns v as the target will have it. The volume of a job's first task keeps
// its name if mayKeepName is set and nothing else uses that name. Any other becomes an unnamed volume of its task.
func (m *Manager) addToTransfer(
	w *world.World, e *effect.MigrateVolumes, k record.SlotKey, set *record.AnonymousSet, v record.AnonymousVolume, mayKeepName bool,
) record.AnonymousVolume {
	there := record.VolumeKey{Name: v.Name, Engine: w.Node(e.To).Engine()}
	e.Volumes[v.Name] = m.index.NextVolumeIncarnation(there, w.Now)
	if m.othersUse(k, v.Name) {
		e.InUse = append(e.InUse, v.Name)
	}

	_, _, usedThere := policy.Anonymous(w).SlotWith(there.Name, there.Engine)
	keepsName := v.Named && k.Slot == 0 && mayKeepName
	if keepsName && !usedThere && len(m.index.SlotsMounting(v.Name)) == 0 {
		if m.index.Volume(there).Exists() {
			e.Outdated = append(e.Outdated, v.Name)
		}
		return v
	}

	unnamed := runtime.TaskVolume{Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot, Path: v.Path}
	unnamed.Name = runtime.TaskVolumeName(unnamed, fmt.Sprint(e.To, " ", set.Stamp.Major))
	e.Unnamed[v.Name] = unnamed
	return record.AnonymousVolume{Path: v.Path, Name: unnamed.Name, Declared: v.Declared}
}

// othersUse reports whether another slot of the job of k has the anonymous volume of that name on this node too. Release 0.5.0 and
// earlier ones gave all tasks of a service on one node the same volume.
func (m *Manager) othersUse(k record.SlotKey, name string) bool {
	for key, set := range m.index.Anonymous {
		uses := slices.ContainsFunc(set.Volumes, func(v record.AnonymousVolume) bool { return v.Name == name && !v.Idle })
		if uses && key.Job == k.Job && key.Slot != k.Slot && set.Node == m.self {
			return true
		}
	}
	return false
}

// sendAnonymous sends the volumes of tr or, in the last round, what has changed in them.
func (f *volumeFlow) sendAnonymous(tr *anonymousTransfer, t *migration, last bool) error {
	e := tr.effect
	if e == nil {
		return nil
	}

	e.Last = last
	err := f.Do(e)
	target := f.m.host.World(f.Now).NameOf(e.To)
	switch {
	case err != nil && e.Unprepared: // the task could not start there, with or without its data
		t.avoided = e.To
		return fmt.Errorf("%s: %w", target, err)
	case err != nil:
		t.avoided = e.To
		return unsentError{fmt.Errorf("%s: %w", target, err)}
	case len(e.Existing) > 0:
		t.nameTaken = true
		return unsentError{fmt.Errorf("%s already has a different volume named %s", target, e.Existing[0])}
	}
	return nil
}

// records returns the records that hand the anonymous volumes over to the node to. It fails if they have changed since the try began.
func (tr *anonymousTransfer) records(m *Manager, a action.Migrate, to api.Node, now time.Time) ([]gossip.Record, error) {
	w := m.host.World(now)
	var volumes []*record.Volume
	var sets []gossip.Record

	for _, k := range a.Anonymous {
		sent := tr.sets[k]
		if sent == nil {
			continue
		}
		if err := checkUnchanged(w, a, m.jobOf(k), k, sent); err != nil {
			return nil, err
		}

		for _, v := range tr.moved[k] {
			if v.Named && tr.effect != nil {
				volumes = append(volumes, m.movedVolume(w, v.Name, w.PrimaryOf(v.Name), to, tr.effect.Incarnations[v.Name])...)
			}
		}

		r, err := m.handedOver(w, k, tr.moved[k], to.ID).Record(now)
		if err != nil {
			return nil, err
		}
		sets = append(sets, r)
	}

	recs, err := record.EncodeVolumes(volumes, now)
	return append(recs, sets...), err
}

// checkUnchanged fails unless sent is still what slot k of j has, and only tasks of the migration a use it.
func checkUnchanged(w *world.World, a action.Migrate, j *record.Job, k record.SlotKey, sent *record.AnonymousSet) error {
	current := w.AnonymousOf(j, k)
	if current == nil || current.Node != sent.Node || !slices.Equal(current.Volumes, sent.Volumes) {
		return errors.New("the task's anonymous volumes changed during the move")
	}

	for _, sharer := range policy.Moves(w).SharersOf(k) {
		if !slices.Contains(a.Slots, sharer) {
			return fmt.Errorf("%s started using the anonymous volumes of %s during the move", sharer, k)
		}
	}
	return nil
}

// handedOver returns the record which says that the node to has these anonymous volumes of slot k.
func (m *Manager) handedOver(w *world.World, k record.SlotKey, volumes []record.AnonymousVolume, to api.NodeID) *record.AnonymousSet {
	old := m.index.Anonymous[k.Pin()]
	next := &record.AnonymousSet{
		Node: to, Engine: w.Node(to).Engine(), Project: old.Project, Incarnation: k.Incarnation, Volumes: volumes,
		Key: old.Key, Stamp: m.writer.First(nextTerm(old, k.Incarnation)),
	}
	if a := w.Slots(k); a != nil {
		next.Epoch = a.Ran()
	}
	return next
}
