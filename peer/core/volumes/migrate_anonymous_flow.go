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

// An anonymousTransfer holds the state for sending anonymous volumes in one migration attempt. The zero value sends nothing.
type anonymousTransfer struct {
	sets   map[record.SlotKey]*record.AnonymousSet     // the volumes here, as they were when the try began
	lost   []string                                    // the volumes that are missing from the engine
	moved  map[record.SlotKey][]record.AnonymousVolume // the volumes as the target has them
	effect *effect.MigrateVolumes                      // nil if there is nothing to send
}

// inspectAnonymous prepares the transfer of a migration's anonymous volumes, and checks which of them still exist. It fails if this node
// cannot read them.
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
		return nil, transferError{err}
	}
	transfer.lost = found.Lost
	return transfer, nil
}

// plan chooses the names that the anonymous volumes will have on the target, and builds the effect that sends them.
func (tr *anonymousTransfer) plan(m *Manager, a action.Migrate, state *migration, target api.NodeID, now time.Time) {
	w := m.host.World(now)
	engine := w.Node(target).Engine()
	send := m.migrateEffect(a.VolumeGroup, nil, target, now)
	send.HasReplicas = false
	send.Outdated = nil
	send.Unnamed = map[string]runtime.TaskVolume{}
	tr.moved = map[record.SlotKey][]record.AnonymousVolume{}

	for _, k := range a.Anonymous {
		set := tr.sets[k]
		if set == nil {
			continue
		}

		for _, v := range set.Volumes {
			source := v.Name
			switch {
			case source == "" || set.WithoutData || slices.Contains(tr.lost, source): // no data to send, so the task gets a new volume
				v.Name = ""
				v.Named = false
			case engine == m.engine: // the two nodes have the same volumes
			default:
				v = m.addToTransfer(w, send, k, set, v, !state.nameTaken)
			}
			tr.moved[k] = append(tr.moved[k], v)
		}
	}

	if len(send.Volumes) > 0 {
		tr.effect = send
	}
}

// addToTransfer adds one of the slot's anonymous volumes to the transfer, and returns the volume as it will be recorded on the target. A
// volume of the job's first task keeps its name if mayKeepName is set and nothing else uses that name. Any other volume gets a generated
// name.
func (m *Manager) addToTransfer(
	w *world.World, send *effect.MigrateVolumes, k record.SlotKey, set *record.AnonymousSet, v record.AnonymousVolume, mayKeepName bool,
) record.AnonymousVolume {
	targetKey := record.VolumeKey{Name: v.Name, Engine: w.Node(send.To).Engine()}
	send.Volumes[v.Name] = m.index.NextVolumeIncarnation(targetKey, w.Now)
	if m.othersUse(k, v.Name) {
		send.InUse = append(send.InUse, v.Name)
	}

	_, _, usedThere := policy.Anonymous(w).SlotWith(targetKey.Name, targetKey.Engine)
	keepsName := v.Named && k.Slot == 0 && mayKeepName
	if keepsName && !usedThere && len(m.index.SlotsMounting(v.Name)) == 0 {
		// The target sets aside any old data that it has under this name.
		if m.index.Volume(targetKey).Exists() {
			send.Outdated = append(send.Outdated, v.Name)
		}
		return v
	}

	unnamed := runtime.TaskVolume{Job: k.Job, Incarnation: k.Incarnation, Slot: k.Slot, Path: v.Path}
	unnamed.Name = runtime.TaskVolumeName(unnamed, fmt.Sprint(send.To, " ", set.Stamp.Major))
	send.Unnamed[v.Name] = unnamed
	return record.AnonymousVolume{Path: v.Path, Name: unnamed.Name, Declared: v.Declared}
}

// othersUse reports whether another slot of the same job also uses the named anonymous volume on this node. Versions up to 0.5.0 gave all
// tasks of a service on one node the same volume.
func (m *Manager) othersUse(k record.SlotKey, name string) bool {
	for key, set := range m.index.Anonymous {
		uses := slices.ContainsFunc(set.Volumes, func(v record.AnonymousVolume) bool { return v.Name == name && !v.Idle })
		if uses && key.Job == k.Job && key.Slot != k.Slot && set.Node == m.self {
			return true
		}
	}
	return false
}

// sendAnonymous sends the transfer's volumes to the target. The final pass sends only what has changed. After a failure, it updates the
// migration so that the next attempt prefers another node or avoids the conflicting name.
func (f *volumeFlow) sendAnonymous(transfer *anonymousTransfer, state *migration, finalPass bool) error {
	send := transfer.effect
	if send == nil {
		return nil
	}

	send.Last = finalPass
	err := f.Do(send)
	target := f.m.host.World(f.Now).NameOf(send.To)
	switch {
	case err != nil && send.Unprepared: // the task could not start there, with or without its data
		state.avoided = send.To
		return fmt.Errorf("%s: %w", target, err)
	case err != nil:
		state.avoided = send.To
		return transferError{fmt.Errorf("%s: %w", target, err)}
	case len(send.Existing) > 0:
		state.nameTaken = true
		return transferError{fmt.Errorf("%s already has a different volume named %s", target, send.Existing[0])}
	}
	return nil
}

// records returns the records that hand the anonymous volumes over to the target. It fails if the set of volumes has changed since the
// attempt began.
func (tr *anonymousTransfer) records(m *Manager, a action.Migrate, target api.Node, now time.Time) ([]gossip.Record, error) {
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
				volumes = append(volumes, m.movedVolume(w, v.Name, w.PrimaryOf(v.Name), target, tr.effect.Incarnations[v.Name])...)
			}
		}

		r, err := m.handedOver(w, k, tr.moved[k], target.ID).Record(now)
		if err != nil {
			return nil, err
		}
		sets = append(sets, r)
	}

	recs, err := record.EncodeVolumes(volumes, now)
	return append(recs, sets...), err
}

// checkUnchanged returns an error if the slot's anonymous volumes are no longer the ones that were sent, or if a task outside the migration
// has started to use them.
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

// handedOver returns the record that assigns the slot's anonymous volumes to the target node.
func (m *Manager) handedOver(w *world.World, k record.SlotKey, volumes []record.AnonymousVolume, target api.NodeID) *record.AnonymousSet {
	old := m.index.Anonymous[k.Pin()]
	next := &record.AnonymousSet{
		Node: target, Engine: w.Node(target).Engine(), Project: old.Project, Incarnation: k.Incarnation, Volumes: volumes,
		Key: old.Key, Stamp: m.writer.First(nextTerm(old, k.Incarnation)),
	}
	if a := w.Slots(k); a != nil {
		next.Epoch = a.RunEpoch()
	}
	return next
}
