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
	sets    map[record.SlotKey]*record.AnonymousSet     // this node's volumes at the start of the attempt
	lost    []string                                    // the volumes that are missing from the engine
	moved   map[record.SlotKey][]record.AnonymousVolume // the volumes as the target has them
	request *effect.MigrateVolumes                      // nil if there is nothing to send
}

// inspectAnonymous prepares the transfer of a migration's anonymous volumes, and checks which of them still exist. It fails if this node
// cannot read them.
func (f *volumeFlow) inspectAnonymous(move action.Migrate) (*anonymousTransfer, error) {
	w := f.p.host.World(f.Now)
	transfer := &anonymousTransfer{sets: map[record.SlotKey]*record.AnonymousSet{}}

	var names []string
	for _, key := range move.Anonymous {
		if set := w.MountedAnonymous(f.p.jobOf(key), key); set != nil {
			transfer.sets[key] = set
			names = append(names, namesToSend(set)...)
		}
	}
	if len(names) == 0 || OnEngineOf(w, move.To, f.p.self) {
		return transfer, nil
	}

	inspection := &effect.InspectVolumes{Volumes: names}
	if err := f.Do(inspection); err != nil {
		return nil, transferError{err}
	}
	transfer.lost = inspection.Lost
	return transfer, nil
}

// namesToSend lists the set's volumes that have been created. It returns nil if the task moves without its data.
func namesToSend(set *record.AnonymousSet) (names []string) {
	if set.WithoutData {
		return nil
	}

	for _, volume := range set.Volumes {
		if volume.Name != "" {
			names = append(names, volume.Name)
		}
	}
	return names
}

// plan chooses the names that the anonymous volumes will have on the target, and builds the effect that sends them.
func (tr *anonymousTransfer) plan(p *Planner, move action.Migrate, state *migration, target api.NodeID, now time.Time) {
	w := p.host.World(now)
	sharesEngine := w.Node(target).Engine() == p.engine // if so, the target already has the volumes
	mayKeepNames := !state.nameTaken

	// Start with an effect that sends no volumes.
	send := p.newSendRequest(move.VolumeGroup, nil, target, now)
	send.HasCopies = false
	send.Outdated = nil
	send.Unnamed = map[string]runtime.TaskVolume{}

	tr.moved = map[record.SlotKey][]record.AnonymousVolume{}
	for _, key := range move.Anonymous {
		set := tr.sets[key]
		if set == nil {
			continue
		}

		for _, volume := range set.Volumes {
			onTarget := volume
			if !tr.hasData(set, volume) {
				// Without a name, the task gets a new volume.
				onTarget.Name = ""
				onTarget.Named = false
				if set.WithoutData {
					onTarget.Name = set.LastStranded(target, volume.Path)
				}
			} else if !sharesEngine {
				onTarget = p.addToTransfer(w, send, key, set, volume, mayKeepNames)
			}
			tr.moved[key] = append(tr.moved[key], onTarget)
		}
	}

	if len(send.Volumes) > 0 {
		tr.request = send
	}
}

// hasData reports whether one of the set's volumes has data that should follow the task.
func (tr *anonymousTransfer) hasData(set *record.AnonymousSet, volume record.AnonymousVolume) bool {
	return volume.Name != "" && !set.WithoutData && !slices.Contains(tr.lost, volume.Name)
}

// addToTransfer adds one of the slot's anonymous volumes to the transfer. It returns the volume as it will be recorded
// on the target, under either its current name or a generated one.
func (p *Planner) addToTransfer(
	w *world.World, send *effect.MigrateVolumes, key record.SlotKey,
	set *record.AnonymousSet, volume record.AnonymousVolume, mayKeepName bool,
) record.AnonymousVolume {
	targetKey := record.VolumeKey{Name: volume.Name, Engine: w.Node(send.To).Engine()}
	send.Volumes[volume.Name] = p.index.NextVolumeIncarnation(targetKey, w.Now)
	if p.isUsedBySibling(key, volume.Name) {
		send.InUse = append(send.InUse, volume.Name)
	}

	// Only the job's first task can keep a volume's name.
	ownsName := volume.Named && key.Slot == 0
	if mayKeepName && ownsName && p.isNameFree(w, targetKey) {
		// The target sets aside any old data that it has under this name.
		if p.index.Volume(targetKey).Exists() {
			send.Outdated = append(send.Outdated, volume.Name)
		}
		return volume
	}

	renamed := runtime.TaskVolume{Job: key.Job, Incarnation: key.Incarnation, Slot: key.Slot, Path: volume.Path}
	salt := fmt.Sprint(send.To, " ", set.Stamp.Major)
	renamed.Name = runtime.TaskVolumeName(renamed, salt)
	send.Unnamed[volume.Name] = renamed
	return record.AnonymousVolume{Path: volume.Path, Name: renamed.Name, DeclaredByImage: volume.DeclaredByImage}
}

// isNameFree reports whether no slot uses the volume, either as an anonymous volume on that engine or by name.
func (p *Planner) isNameFree(w *world.World, key record.VolumeKey) bool {
	_, _, usedAnonymously := policy.Anonymous(w).SlotWith(key.Name, key.Engine)
	return !usedAnonymously && len(p.index.SlotsMounting(key.Name)) == 0
}

// isUsedBySibling reports whether another slot of the same job also uses the named anonymous volume on this node.
// Containers that releases up to 0.5.0 have created for a service on one node have the same volume.
func (p *Planner) isUsedBySibling(key record.SlotKey, name string) bool {
	for other, set := range p.index.Anonymous {
		isSibling := other.Job == key.Job && other.Slot != key.Slot
		if !isSibling || set.Node != p.self {
			continue
		}

		for _, volume := range set.Volumes {
			if volume.Name == name && !volume.Unmounted {
				return true
			}
		}
	}
	return false
}

// sendAnonymous sends the transfer's volumes to the target. After a failure, it updates the migration so that the next
// attempt prefers another node or avoids the conflicting name.
func (f *volumeFlow) sendAnonymous(transfer *anonymousTransfer, state *migration) error {
	call := transfer.request
	if call == nil {
		return nil
	}

	err := f.Do(call) // stores its results in call.Unprepared and call.Existing
	targetName := f.p.host.World(f.Now).NameOf(call.To)
	if err != nil {
		state.lastFailedTarget = call.To
		if call.Unprepared {
			// The target could not fetch what the task needs, such as its image. This is not a transferError, because repeated
			// transferErrors let the task move without its volumes, which would not help here.
			return fmt.Errorf("%s: %w", targetName, err)
		}
		return transferError{fmt.Errorf("%s: %w", targetName, err)}
	}

	if len(call.Existing) > 0 {
		state.nameTaken = true
		return transferError{fmt.Errorf("%s already has a different volume named %s", targetName, call.Existing[0])}
	}
	return nil
}

// markLastPass makes the transfer's next pass the final one, which sends only what has changed.
func (tr *anonymousTransfer) markLastPass() {
	if tr.request != nil {
		tr.request.Last = true
	}
}

// handoverRecords returns the records that hand the anonymous volumes over to the target.
func (tr *anonymousTransfer) handoverRecords(p *Planner, move action.Migrate, target api.Node, now time.Time) ([]gossip.Record, error) {
	w := p.host.World(now)
	var volumes []*record.Volume
	var encodedSets []gossip.Record

	for _, key := range move.Anonymous {
		if tr.sets[key] == nil {
			continue
		}

		volumes = append(volumes, tr.primaryRecords(p, w, key, target)...)

		set := p.anonymousHandoverRecord(w, key, tr.moved[key], target.ID)
		set.Stranded = withMissing(set.Stranded, tr.sets[key], tr.lost, now)
		encoded, err := set.Record(now)
		if err != nil {
			return nil, err
		}
		encodedSets = append(encodedSets, encoded)
	}

	encodedVolumes, err := record.EncodeVolumes(volumes, now)
	return append(encodedVolumes, encodedSets...), err
}

// primaryRecords returns the records that show the target as the new location in the volume list. Only anonymous
// volumes that kept their names in the transfer appear in that list.
func (tr *anonymousTransfer) primaryRecords(p *Planner, w *world.World, key record.SlotKey, target api.Node) (records []*record.Volume) {
	if tr.request == nil {
		return nil // nothing was sent
	}

	for _, volume := range tr.moved[key] {
		if !volume.Named {
			continue
		}
		primary := w.PrimaryOf(volume.Name)
		incarnation := tr.request.Incarnations[volume.Name]
		records = append(records, p.recordsForMove(w, volume.Name, primary, target, incarnation)...)
	}
	return records
}

// checkUnchanged verifies that the anonymous volumes sent for a task can still be handed over. It fails if the task now
// has different volumes, or if a task outside the migration has started to use them.
func checkUnchanged(w *world.World, move action.Migrate, job *record.Job, key record.SlotKey, sent *record.AnonymousSet) error {
	current := w.MountedAnonymous(job, key)
	if current == nil || current.Node != sent.Node || !slices.Equal(current.Volumes, sent.Volumes) {
		return errors.New("the task's anonymous volumes changed during the move")
	}

	for _, sharer := range policy.Moves(w).SharersOf(key) {
		if !slices.Contains(move.Slots, sharer) {
			return fmt.Errorf("task %s started using the anonymous volumes of task %s during the move", sharer, key)
		}
	}
	return nil
}

// anonymousHandoverRecord returns the record that assigns the slot's anonymous volumes to the target node.
func (p *Planner) anonymousHandoverRecord(
	w *world.World, key record.SlotKey, volumes []record.AnonymousVolume, target api.NodeID,
) *record.AnonymousSet {
	old := p.index.Anonymous[key.PinKey()]
	next := &record.AnonymousSet{
		Node:        target,
		Engine:      w.Node(target).Engine(),
		Project:     old.Project,
		Incarnation: key.Incarnation,
		Volumes:     volumes,
		Key:         old.Key,
		Stamp:       p.writer.FirstStamp(takeoverStampMajor(old, key.Incarnation)),
	}
	if task := w.AssignmentOf(key); task != nil {
		next.Epoch = task.RunEpoch()
	}
	next.Stranded = stillStranded(old, next)
	return next
}
