package volumes

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// A cluster that was restored from a backup waits for the former cluster's volumes, see [record.FormerNode]. A user ends the wait by having
// a node adopt a volume, by moving the task, or by deploying its job without the data. None of these changes the data on a node.

// Contents describes what a node stores under the name of a volume that the cluster is waiting for.
type Contents int

// The contents of a volume.
const (
	NoData   Contents = iota // there is no such volume, or it is empty
	SomeData                 // the volume has files, or may have
	OnlyCopy                 // the volume is empty, and has a complete copy beside it
)

// Awaits reports whether the cluster was restored from a backup and is still waiting for a node to provide the named volume.
func (p *Planner) Awaits(name string) bool { return p.primaryOf(name).AwaitsRestore() }

// WithFormerOptions fills in the driver and options that a lost or awaited volume used to have, unless the caller has specified either.
func (p *Planner) WithFormerOptions(volume api.Volume) api.Volume {
	if volume.Driver != "" || len(volume.Options) > 0 {
		return volume
	}
	before := p.primaryOf(volume.Source)
	volume.Options = before.Options
	if before.Driver != "local" {
		volume.Driver = before.Driver
	}
	return volume
}

// CheckReplacement returns an error if a local volume must not take the place of one that the cluster is missing.
// A volume with data is always accepted. An empty one is rejected if a job would start with it right away, or if the
// task's other volumes are on another node.
func (p *Planner) CheckReplacement(name string, contents Contents) error {
	if contents != NoData {
		return nil
	}

	var wouldStart []string
	for _, jobName := range p.index.JobsMounting(name) {
		job := p.index.Job(jobName)
		if job.ShouldRun() && !job.Lifecycle().Global {
			wouldStart = append(wouldStart, jobName)
		}
	}
	if len(wouldStart) > 0 {
		return reason.New(reason.WouldBeEmpty, strings.Join(wouldStart, ", "), strings.Join(wouldStart, " ")).Err()
	}
	return p.checkVolumesStayTogether(name)
}

// AdoptAwaited registers a local volume after the cluster was restored from a backup. Until then, a record from the
// former cluster makes the volume's tasks wait.
//
// The caller stores the result and calls again until it gets nil. The first call returns the local volume's record, and
// the second deletes the former one. In the opposite order, a node could see no record and start the task with an empty
// volume.
func (p *Planner) AdoptAwaited(name string, local runtime.Volume, contents Contents, now time.Time) (*record.Volume, error) {
	former := p.index.Volume(record.VolumeKey{Name: name, Engine: record.FormerEngine})

	alreadyRecorded := p.OwnRecord(name).IsOriginal()
	if alreadyRecorded {
		if former.AwaitsRestore() {
			return p.writer.MarkDataDeleted(former), nil
		}
		return nil, nil
	}
	if contents == OnlyCopy && p.index.HasCopy(name, p.engine) {
		return nil, nil // adopting a copy does not end the wait, so the awaited record stays
	}

	if !p.Awaits(name) {
		return nil, api.Errorf(api.VolumeDiffers, "volume %s was just claimed by another node", name)
	}
	if err := p.CheckReplacement(name, contents); err != nil {
		return nil, err
	}
	return p.adoptionRecord(former, local, contents, now), nil
}

// adoptionRecord returns the record that registers a local volume after the cluster was restored from a backup. The
// volume inherits its owner from former, the record in the backup.
func (p *Planner) adoptionRecord(former *record.Volume, local runtime.Volume, contents Contents, now time.Time) *record.Volume {
	key := record.VolumeKey{Name: former.Key.Name, Engine: p.engine}
	adopted := &record.Volume{
		Node:             p.self,
		NodeName:         p.name,
		OnNetworkStorage: local.Shared,
		Incarnation:      local.Made,
		Project:          former.Project,
		Origin:           former.Origin,
		Driver:           cmp.Or(local.Driver, "local"),
		Options:          local.Options,
		Key:              key,
		Stamp:            p.firstStamp(key, now),
	}
	adopted.Outrank(former)

	switch contents {
	case NoData:
		// The volume's jobs wait until it is filled from a backup.
		adopted.Filling = record.Filling{AdoptedEmpty: true, WaitingJobs: p.index.JobsMounting(key.Name)}
	case OnlyCopy:
		// The copy stays a copy and the tasks keep waiting, because a promotion would discard its snapshots.
		adopted.AdoptCopy()
	}
	return adopted
}

// SlotsAwaitingRestore lists the slots of a job, which may be nil, that are waiting for their data after a cluster restore.
func SlotsAwaitingRestore(w *world.World, job *record.Job) (slots []record.SlotKey) {
	if job == nil {
		return nil
	}
	for i := range job.Replicas() {
		if policy.Recovery(w).Awaited(job, job.Slot(i)) != nil {
			slots = append(slots, job.Slot(i))
		}
	}
	return slots
}

// GiveUpAwaited returns the records that end the slots' wait for their data. Their tasks are then placed like those of a new job, so
// they still use a volume that the search finds on a node.
func (p *Planner) GiveUpAwaited(slots []record.SlotKey, now time.Time) (records []gossip.Record, _ error) {
	w := p.host.World(now)

	var givenUp []*record.Volume
	for _, key := range slots {
		job := p.index.Job(key.Job)
		awaited := policy.Recovery(w).Awaited(job, key)
		if awaited == nil {
			continue
		}

		for _, volume := range awaited.Volumes {
			if !slices.ContainsFunc(givenUp, func(other *record.Volume) bool { return other.Key == volume.Key }) {
				givenUp = append(givenUp, p.writer.MarkDataDeleted(volume))
			}
		}
		if w.ActivePin(job, key).AwaitsRestore() {
			released, err := p.pinAfterMove(w, job, key, api.Node{}).Record(now)
			if err != nil {
				return nil, err
			}
			records = append(records, released)
		}
	}

	volumeRecords, err := record.EncodeVolumes(givenUp, now)
	return append(records, volumeRecords...), err
}

// TargetOfAwaited chooses the node for a user's move of a task that is waiting for its data after a cluster restore.
// Unless withoutData is set, it fails if the task might start without some of that data.
//
// The requested node may be "". The result is "" if the caller should choose among the nodes with copies.
func TargetOfAwaited(
	w *world.World, key record.SlotKey, awaited *policy.Awaited, requested api.NodeID, withoutData bool,
) (api.NodeID, error) {
	job := w.Index.Job(key.Job)
	errAwaitsData := api.Errorf(api.NotMovable, "%s %s", key, policy.Recovery(w).WhyWaitsForData(job, key))

	if !withoutData {
		if mayStartWithoutRestoredData(w, key, awaited, requested) {
			return "", errAwaitsData
		}
		return requested, nil
	}

	if requested != "" {
		return requested, nil
	}
	if awaited.NodeWithOtherVolumes != "" {
		return awaited.NodeWithOtherVolumes, nil // this node has the slot's other volumes
	}
	if node := policy.Recovery(w).NodeWithoutData(job, key, nil); node != "" {
		return node, nil
	}
	return "", errAwaitsData
}

// mayStartWithoutRestoredData checks the move of a task that is waiting for its data after a cluster restore. It
// reports whether some of that data might be missing on the target. The target is "" if the user named none.
func mayStartWithoutRestoredData(w *world.World, key record.SlotKey, awaited *policy.Awaited, target api.NodeID) bool {
	if len(awaited.Anonymous) > 0 {
		return true
	}

	// Missing volumes can only come from copies.
	copies := w.CopiesOf(key)
	canUseCopies := copies != nil && copies.Primary == ""
	if len(awaited.Volumes) > 0 && !canUseCopies {
		return true
	}

	// Only the user knows which node has the missing directories.
	if target == "" {
		return len(awaited.Dirs) > 0
	}

	// The volumes that are already restored must be on the target's engine.
	restoredOn := awaited.NodeWithOtherVolumes
	return restoredOn != "" && w.Node(restoredOn).Engine() != w.Node(target).Engine()
}
