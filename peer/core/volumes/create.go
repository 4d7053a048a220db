package volumes

import (
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// ToMake describes a named volume that may be missing from the engine, and that the node must create before it starts a task.
type ToMake struct {
	api.Volume
	Project     string         // the Compose project of the job, or ""
	Origin      string         // for whom the volume is created if it is new, see [record.Volume.Origin]
	Unbound     bool           // the volume does not bind the task to a node, as for a global job or scratch space
	Scratch     bool           // the task mounts the volume only as scratch space
	ReadOnlyUse bool           // the task mounts the volume only read-only
	Incarnation int64          // in Unix ms; the engine stores it with the volume if that is new
	MustExist   bool           // the volume must exist already: the engine had it before, or its data is on the network
	Supplied    bool           // the volume is external, so a user must have created it
	Discard     action.Discard // deletes a removed volume of that name first, unless its Incarnation is 0
}

// VolumesToCreate lists the named volumes that may have to be created before a task starts. It returns an
// [action.ElsewhereError] if a volume's data is on another node. The epoch is the number of the task's assignment, and
// the list is empty if the task has been reassigned since.
func (p *Planner) VolumesToCreate(key record.SlotKey, epoch uint64, now time.Time) ([]ToMake, error) {
	task := p.index.Slot(key)
	if task == nil || task.Owner() != p.self || task.Epoch() != epoch {
		return nil, nil
	}
	job := p.index.Job(key.Job)
	if job == nil || job.Incarnation() != key.Incarnation {
		return nil, nil
	}

	// Use the version of the job that this task runs.
	version := *job
	version.Spec = *job.SpecOfTask(task)

	// Leave out the anonymous volumes that get a different name.
	if len(version.Spec.AnonymousVolumes()) > 0 {
		w := p.host.World(now)
		anonymous := policy.Anonymous(w).Mounts(&version, key)
		version.Spec.Volumes = policy.MountsByName(&version.Spec, anonymous)
	}
	return p.volumesFor(&version.Spec, key.Slot, now)
}

// volumesFor lists the named volumes that may have to be created on this node's engine for one slot of a job. It returns an
// [action.ElsewhereError] if a volume's primary is on another engine.
func (p *Planner) volumesFor(spec *api.Job, slot int, now time.Time) ([]ToMake, error) {
	binding := spec.BindingVolumes(slot)

	var requests []ToMake
	for _, mount := range spec.NamedVolumes(slot) {
		name := mount.Source
		if p.engine == "" {
			return nil, fmt.Errorf("volume %s: Docker has not responded yet", name)
		}

		primary := p.bindingPrimary(name, binding)
		if primary != nil && !p.isLocal(primary) {
			return nil, action.ElsewhereError{Why: p.host.World(now).DescribeVolume(primary)}
		}
		hasData := primary != nil && !primary.MayBeEmpty
		if hasData && primary.Driver != "" {
			continue // the volume exists and is fully recorded
		}

		request := p.creationRequest(spec, mount, now)
		request.Unbound = !slices.Contains(binding, name)

		// Creating a volume that should already exist would start this task or another without its data.
		guardsOthers := request.Unbound && p.isNeededPrimary(name)
		request.MustExist = hasData || guardsOthers || p.mustExistOnNetwork(spec, mount)

		// A recorded volume that may be empty is one that a user has asked for, as with a move.
		isUnchosen := request.Unbound || len(p.index.Volumes[name]) == 0
		request.Supplied = policy.IsSupplied(mount) && isUnchosen && !request.Scratch

		// A copy can be neither updated nor promoted while a task writes to its volume.
		isUnboundWriter := request.Unbound && !request.ReadOnlyUse
		if isUnboundWriter && p.OwnRecord(name).IsCopy() {
			return nil, action.ElsewhereError{Why: reason.New(reason.WritesToCopy, name)}
		}
		requests = append(requests, request)
	}
	return requests, nil
}

// bindingPrimary returns the named volume's primary if the volume is among those that bind a task to a node, or nil.
func (p *Planner) bindingPrimary(name string, binding []string) *record.Volume {
	if !slices.Contains(binding, name) {
		return nil
	}
	return p.primaryOf(name)
}

// isNeededPrimary reports whether this node is the volume's primary, and tasks or copies depend on
// its data. If the volume has vanished, an empty one in its place would hide the loss from them.
func (p *Planner) isNeededPrimary(name string) bool {
	primary := p.primaryOf(name)
	if !p.isLocal(primary) || primary.MayBeEmpty {
		return false
	}
	return len(p.index.SlotsMounting(name)) > 0 || slices.Contains(p.index.ReplicatedVolumes(), name)
}

// mustExistOnNetwork reports whether the volume is recorded as network storage, and the mount itself
// specifies neither network nor local storage.
func (p *Planner) mustExistOnNetwork(spec *api.Job, mount api.Volume) bool {
	records := p.index.Volumes[mount.Source]
	if len(records) == 0 || !records[0].OnNetworkStorage {
		return false
	}
	return !mount.Anywhere() && !spec.StaysOnNode(mount.Source)
}

// creationRequest returns the request to create a job's volume on this node. The caller sets Unbound, MustExist and Supplied.
func (p *Planner) creationRequest(spec *api.Job, mount api.Volume, now time.Time) ToMake {
	key := record.VolumeKey{Name: mount.Source, Engine: p.engine}
	request := ToMake{
		Volume:      mount,
		Project:     spec.Project(),
		Origin:      originFor(spec, mount),
		Incarnation: p.index.NextVolumeIncarnation(key, now),
		Scratch:     spec.IsScratchVolume(mount.Source),
		ReadOnlyUse: !spec.WritesVolume(mount.Source),
	}

	existing := p.index.Volume(key)
	if existing == nil {
		return request
	}
	if !existing.Removed {
		request.Incarnation = int64(existing.Stamp.Major) // keep the recorded creation time as the ID
		return request
	}
	if p.index.JobMissedByRemoval(existing) != nil {
		return request // a job still uses the volume, so RestoreRemoved is about to undo the removal
	}

	// Delete the removed volume first, so that its data is not reused.
	request.Discard = action.DiscardOf(existing)
	return request
}

// ExpectedVolumes lists the named volumes that the given tasks of a job expect to find on this node.
func (p *Planner) ExpectedVolumes(jobName string, slots []int) (names []string) {
	job := p.index.Job(jobName)
	if job == nil || p.engine == "" {
		return nil
	}

	for _, slot := range slots {
		for _, name := range job.Spec.BindingVolumes(slot) {
			primary := p.primaryOf(name)
			if p.isLocal(primary) && !primary.MayBeEmpty {
				names = appendUnique(names, name)
			}
		}
	}
	return names
}

// NewVolumes lists the named volumes that the auctioned slots depend on and that have no record in the table. An engine may still have such
// a volume from before the cluster was created.
func (p *Planner) NewVolumes(call bidding.Call) (names []string) {
	for _, slot := range call.Slots {
		for _, name := range call.Job.BindingVolumes(slot) {
			if len(p.index.Volumes[name]) == 0 {
				names = appendUnique(names, name)
			}
		}
	}
	return names
}
