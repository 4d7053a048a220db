package volumes

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// When a user moves a task without its data, the data stays on the old node and becomes old data. A task must not start on it by
// accident, so a node that has only old data refuses the task unless the user chose that node.

// maxOldDataNodes is how many nodes with old data a slot's pin remembers.
const maxOldDataNodes = 16

// Move returns the records that tie the slot to the target node, or that free it to run anywhere if the target is the zero Node. It
// transfers no data: the task starts with whatever its new node has. It returns no records if nothing changes.
func (p *Planner) Move(key record.SlotKey, target api.Node, now time.Time) ([]gossip.Record, error) {
	return p.MoveToCopy(key, target, Promoted{}, now)
}

// Promoted describes the copies that a node has turned into plain volumes for a user's move.
type Promoted struct {
	SnapshotTimes map[string]time.Time // by volume: the snapshot time of its data
	NextTarget    api.NodeID           // the node to which the volumes then migrate, or ""

	// OnConflict has the rule of each volume for the migration to NextTarget.
	OnConflict map[string]record.ConflictRule

	// Group moves all tasks of the slot's group, because the node has all of the group's volumes, for example after a manual copy.
	Group bool

	// Keep lists the volumes whose records must not change, because they migrate with their data or are already on the node.
	Keep []string

	// Present lists the primaries that the node is known to have. They are not marked as possibly empty, so they are still copied.
	Present []string

	// WrittenPriorities, if not nil, receives the priority that MoveToCopy gives each new primary. A caller that retries passes the same map.
	// Otherwise the retry would count as a second move, which would let the task start with an empty volume.
	WrittenPriorities map[string]int
}

// MoveToCopy returns the records that move a task to a node that kept copies of its volumes. That node has already
// converted the copies listed in promoted into regular volumes. All other data is treated as in [Planner.Move].
func (p *Planner) MoveToCopy(key record.SlotKey, target api.Node, promoted Promoted, now time.Time) ([]gossip.Record, error) {
	w := p.host.World(now)
	if WaitsOn(w, key, target.ID) {
		return p.moveHere(key, w.AssignmentOf(key), target, now)
	}

	job := p.index.Job(key.Job)
	if err := checkMovable(w, job, key, target.ID); err != nil {
		return nil, err
	}

	records, err := p.moveVolumes(w, job, key, target, promoted, now)
	if err != nil {
		return records, err
	}

	if set := p.recordWithoutAnonymous(w, key, target.ID); set != nil {
		encoded, err := set.Record(now)
		if err != nil {
			return nil, err
		}
		records = append(records, encoded)
	}

	pin := p.pinAfterMove(w, job, key, target)
	if pin == nil {
		return records, nil
	}
	pinRecord, err := pin.Record(now)
	return append(records, pinRecord), err
}

// checkMovable returns an error for the user if a task's data cannot be reassigned to the target. The target is "" if
// the user named none.
func checkMovable(w *world.World, job *record.Job, key record.SlotKey, target api.NodeID) error {
	dataNodes := w.BoundNodes(job, key)
	oldData := policy.Recovery(w).OldDataOf(job, key)

	if len(oldData) == 0 {
		if err := checkNotTiedToOtherTask(w, job, key); err != nil {
			return err
		}
	}
	if job.Lifecycle().Global {
		return api.Errorf(api.NotMovable, "job %s is global, so each node runs its own task", key.Job).
			WithHint(reason.TryConstraint, key.Job)
	}
	if dataNodes == nil && len(oldData) == 0 {
		if names := job.Spec.BindingVolumes(key.Slot); len(names) > 0 && len(w.Volumes(names[0])) == 0 {
			return api.Errorf(api.NotMovable, "task %s has not used volume %s yet", key, names[0]).
				WithHint(reason.TryChooseNode, names[0])
		}
		return api.Errorf(api.NotMovable, "task %s has no data on a node, and only tasks with data can be moved", key).
			WithHint(reason.TryCordon)
	}
	if target != "" {
		return nil
	}

	// Without a target, the move abandons the slot's data. Refuse that while a live node has current or old data.
	if hasLiveData(w, job, key, dataNodes) {
		return targetRequiredError(w, job, key, dataNodes)
	}
	if data, hint := policy.Recovery(w).LiveOldData(job, key, oldData); hint != nil {
		return api.Errorf(api.NotMovable, "%s", data).WithHint("%s", hint)
	}
	return nil
}

// targetRequiredError returns the error for a user who names no target, although the slot's data is on a live node.
func targetRequiredError(w *world.World, job *record.Job, key record.SlotKey, holders *world.Holders) error {
	canMigrate := !holders.Fenced && policy.Moves(w).WhyNotMigratable(job, key) == nil
	if canMigrate {
		return api.Errorf(api.NotMovable, "%s, and the data is still reachable: specify a target node for %s", holders.Why, key).
			WithHint(reason.TryMoveWithData, key)
	}
	return api.Errorf(api.NotMovable, "%s, and the data is still reachable: to start %s without the data, specify a target node", holders.Why, key).
		WithHint(reason.TryCopyData, key)
}

// hasLiveData reports whether any of the slot's data is on a node that is up.
func hasLiveData(w *world.World, job *record.Job, key record.SlotKey, dataNodes *world.Holders) bool {
	if dataNodes == nil {
		return false
	}
	if w.AnyUp(dataNodes) {
		return true
	}

	// No live node has all of the data, but one may have the directories or some of the volumes.
	pin := w.ActivePin(job, key)
	if pin != nil && w.Node(pin.Node).Up() {
		return true
	}
	reachable, _ := SplitByReachability(w, key)
	liveVolumes := intersection(job.Spec.BindingVolumes(key.Slot), reachable)
	return len(liveVolumes) > 0
}

// pinAfterMove returns a task's pin as it should be after a move to the target, or nil if it does not change. The pin
// is the record of which node has the task's host directories.
func (p *Planner) pinAfterMove(w *world.World, job *record.Job, key record.SlotKey, target api.Node) *record.Pin {
	old := w.PinRecord(key.PinKey())
	if old == nil || old.Node == target.ID {
		return nil
	}
	if !pinIsRelevant(w, job, key, old) {
		return nil
	}

	next := &record.Pin{
		Node:       target.ID,
		NodeName:   target.Name,
		LeftBehind: oldDataAfterMove(old, target.ID, w.Now),
		Key:        old.Key,
		Stamp:      p.writer.FirstStamp(old.Stamp.Major + 1),
	}
	if target.ID != "" {
		next.Sources = job.Spec.Data()
	}

	// After a cluster restore, only this pin ties the task to the chosen node until its first start.
	if old.AwaitsRestore() && len(next.Sources) == 0 {
		next.AnonymousPaths = old.AnonymousPaths
		next.Unused = true
	}
	return next
}

// pinIsRelevant reports whether a move has to update the pin. A released pin matters only if the job has directories
// to pin. Any other pin matters only while it binds the slot.
func pinIsRelevant(w *world.World, job *record.Job, key record.SlotKey, pin *record.Pin) bool {
	if pin.Node == "" {
		return len(job.Spec.Data()) > 0
	}
	return w.FencingPin(job, key) != nil || w.ActivePin(job, key) != nil
}

// oldDataAfterMove lists the host directories that a task will have left on other nodes once it moves to the target.
// The pin is the record of where the directories are now. The list keeps the task from later starting with outdated
// files by accident.
func oldDataAfterMove(pin *record.Pin, target api.NodeID, now time.Time) []record.LeftData {
	var paths []string
	for _, source := range pin.Sources {
		if record.IsPath(source) {
			paths = append(paths, source)
		}
	}

	oldData := record.WithoutNode(pin.LeftBehind, target)
	wasUsed := pin.Node != "" && !pin.Unused
	if wasUsed && len(paths) > 0 {
		oldData = append(oldData, record.LeftData{Node: pin.Node, Sources: paths, LeftAt: now.UTC()})
	}

	// Forget the oldest entries if there are too many.
	if excess := len(oldData) - maxOldDataNodes; excess > 0 {
		return oldData[excess:]
	}
	return oldData
}

// moveVolumes returns the records that make the target the primary of the slot's volumes. If the target is the zero Node, the volumes are
// abandoned on all nodes.
func (p *Planner) moveVolumes(
	w *world.World, job *record.Job, key record.SlotKey, target api.Node, promoted Promoted, now time.Time,
) ([]gossip.Record, error) {
	names, err := volumesToMove(w, job, key, target, promoted)
	if err != nil {
		return nil, err
	}

	hasTarget := target.ID != ""
	engine := w.Node(target.ID).Engine()

	var all []*record.Volume
	for _, name := range names {
		primary := w.PrimaryFor(job, key, name)
		hasAbandonedData := slices.ContainsFunc(w.Volumes(name), (*record.Volume).IsGivenUp)
		if primary == nil && !hasAbandonedData {
			continue // the volume is not tied to any node
		}
		if hasTarget && engine == "" {
			return nil, api.Errorf(api.NotMovable, "node %s has no container engine to store volume %s", target.Name, name)
		}

		// A retry must not count as a second move, which would let the task start with an empty volume.
		if promoted.alreadyMoved(name, primary, engine) {
			continue
		}

		records := p.recordsForUserMove(w, name, primary, target, promoted)
		if hasTarget {
			promoted.noteNewPrimary(newPrimaryIn(records))
		}
		all = append(all, records...)
	}
	return record.EncodeVolumes(all, now)
}

// volumesToMove lists the volumes that a user's move of the slot reassigns. It fails if the move would leave a writer behind.
func volumesToMove(w *world.World, job *record.Job, key record.SlotKey, target api.Node, promoted Promoted) ([]string, error) {
	own := job.Spec.BindingVolumes(key.Slot)
	group := w.VolumeGroupOf(key)

	// A group's copies belong to one snapshot, so promoting them moves the whole group.
	if len(promoted.SnapshotTimes) > 0 || promoted.Group {
		others := Without(slices.Concat(group.Volumes, group.VolumesWithoutData), own)
		return Without(slices.Concat(own, others), promoted.Keep), nil
	}

	names := Without(own, promoted.Keep)
	if err := checkNoWriterLeftBehind(w, key, group, names, target); err != nil {
		return nil, err
	}
	return names, nil
}

// recordsForUserMove returns the records that make the target, which a user chose, the primary of one volume. If the target has promoted
// its copy of the volume, the task starts with that copy's data. Otherwise it starts with the target's own volume of that name, which may
// be empty. Neither case sends data to the target.
func (p *Planner) recordsForUserMove(
	w *world.World, name string, primary *record.Volume, target api.Node, promoted Promoted,
) []*record.Volume {
	engine := w.Node(target.ID).Engine()
	snapshotTime, wasPromoted := promoted.SnapshotTimes[name]
	if !wasPromoted || !p.index.HasCopy(name, engine) {
		return p.recordsForMove(w, name, primary, target, notMigrated)
	}

	volumeCopy := p.index.Volume(record.VolumeKey{Name: name, Engine: engine})
	records := p.recordsForPromotion(w, primary, volumeCopy, target, snapshotTime)
	// The target may be only an intermediate stop. If NextTarget is set, a separate migration then sends the volume on to that node.
	newPrimaryIn(records).MigrateTo = promoted.NextTarget
	newPrimaryIn(records).OnConflict = promoted.OnConflict[name]
	return records
}

// alreadyMoved reports whether an earlier attempt of this move has put the volume's primary on the engine.
func (p Promoted) alreadyMoved(name string, primary *record.Volume, engine string) bool {
	priority, isRetry := p.WrittenPriorities[name]
	if !isRetry || primary == nil {
		return false
	}
	return primary.Key.Engine == engine && primary.Priority >= priority
}

// noteNewPrimary marks a new primary as existing if it is listed in Present, and saves its priority in
// WrittenPriorities.
func (p Promoted) noteNewPrimary(volume *record.Volume) {
	if slices.Contains(p.Present, volume.Key.Name) {
		volume.MarkPresent()
	}
	if p.WrittenPriorities != nil {
		p.WrittenPriorities[volume.Key.Name] = volume.Priority
	}
}

// checkNoWriterLeftBehind returns an error if another task would keep writing to a moving volume on the old node. That
// happens if the other task cannot follow, because it also uses a volume that stays there.
func checkNoWriterLeftBehind(w *world.World, key record.SlotKey, group record.VolumeGroup, moving []string, target api.Node) error {
	if target.ID == "" {
		return nil
	}

	engine := w.Node(target.ID).Engine()
	for _, other := range group.Slots {
		job := w.Index.Job(other.Job)
		if other == key || job == nil {
			continue
		}
		task := w.AssignmentOf(other)
		if !isActiveOnOtherEngine(w, task, engine) {
			continue
		}

		mounted := job.Spec.BindingVolumes(other.Slot)
		shared := intersection(mounted, moving)
		staying := primariesOnOtherEngines(w, Without(mounted, moving), engine)
		if len(shared) > 0 && len(staying) > 0 {
			return api.Errorf(api.NotMovable, "task %s would keep writing to volume %s on node %s, because it also uses volume %s there",
				other, shared[0], w.NameOf(task.Owner()), staying[0]).
				WithHint(reason.TryMoveTogether, key, target.Name, other.Job)
		}
	}
	return nil
}

// isActiveOnOtherEngine reports whether the task, which may be nil, is active on a live node with a different engine.
func isActiveOnOtherEngine(w *world.World, task *record.Assignment, engine string) bool {
	if task == nil || task.State.Final() {
		return false
	}
	node := w.Node(task.Owner())
	return node.Up() && node.Engine() != engine
}

// primariesOnOtherEngines returns those of the volumes that have a primary on an engine other than the given one.
func primariesOnOtherEngines(w *world.World, volumes []string, engine string) (names []string) {
	for _, name := range volumes {
		primary := w.PrimaryOf(name)
		if primary != nil && primary.Key.Engine != engine {
			names = append(names, name)
		}
	}
	return names
}

// WaitsOn reports whether the node has the slot's task, and holds it back for a reason that a user can override.
func WaitsOn(w *world.World, key record.SlotKey, node api.NodeID) bool {
	task := w.AssignmentOf(key)
	return task != nil && task.Owner() == node && (task.AwaitsDisk() || task.AwaitsOverride())
}

// EndWait returns the records that let a task start on the node on which it waits, or none if the wait is over. The node may act on
// the first try of a write, and the retry must not become a move that allows empty volumes.
func (p *Planner) EndWait(key record.SlotKey, target api.Node, now time.Time) ([]gossip.Record, error) {
	w := p.host.World(now)
	if !WaitsOn(w, key, target.ID) {
		return nil, nil
	}
	return p.moveHere(key, w.AssignmentOf(key), target, now)
}

// moveHere handles a move to the node on which the slot is already waiting. It returns a pin that lets the task start with whatever data
// is there.
func (p *Planner) moveHere(key record.SlotKey, task *record.Assignment, target api.Node, now time.Time) ([]gossip.Record, error) {
	next := &record.Pin{Node: target.ID, NodeName: target.Name, Key: key.PinKey()}
	if old := p.index.Pins[key.PinKey()]; old != nil {
		*next = *old
	}

	// A pin without a node would expire, and a tombstone has no content.
	if next.Node == "" {
		next.Node = target.ID
		next.NodeName = target.Name
		next.Removed = false
	}

	next.Override = record.OverrideData
	if task.AwaitsDisk() {
		next.Override = record.OverrideDisk
	}
	next.Stamp = gossip.Stamp{Major: next.Stamp.Major + 1, Mid: record.PinMid(key, task.Epoch()), Minor: 1, Writer: string(p.writer)}
	r, err := next.Record(now)
	return []gossip.Record{r}, err
}

// checkNotTiedToOtherTask returns an error if a task cannot be moved by itself, because it has no data of its own and
// must run next to another task.
func checkNotTiedToOtherTask(w *world.World, job *record.Job, key record.SlotKey) *api.Error {
	holders := w.Holders(job, key)
	if holders == nil || w.DataHolders(job, key) != nil {
		return nil
	}
	return api.Errorf(api.NotMovable, "task %s must run on the same node as another task: %s", key, holders.Why).
		WithHint("move the other task, and %s will follow", key)
}
