package volumes

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/runtime"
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
func (m *Manager) VolumesToCreate(key record.SlotKey, epoch uint64, now time.Time) ([]ToMake, error) {
	task := m.index.Slot(key)
	if task == nil || task.Owner() != m.self || task.Epoch() != epoch {
		return nil, nil
	}
	job := m.index.Job(key.Job)
	if job == nil || job.Incarnation() != key.Incarnation {
		return nil, nil
	}

	// Use the version of the job that this task runs.
	version := *job
	version.Spec = *job.SpecOfTask(task)

	// Leave out the anonymous volumes that get a different name.
	if len(version.Spec.AnonymousVolumes()) > 0 {
		w := m.host.World(now)
		anonymous := policy.Anonymous(w).Mounts(&version, key)
		version.Spec.Volumes = policy.MountsByName(&version.Spec, anonymous)
	}
	return m.volumesFor(&version.Spec, key.Slot, now)
}

// volumesFor lists the named volumes that may have to be created on this node's engine for one slot of a job. It returns an
// [action.ElsewhereError] if a volume's primary is on another engine.
func (m *Manager) volumesFor(spec *api.Job, slot int, now time.Time) ([]ToMake, error) {
	binding := spec.BindingVolumes(slot)

	var requests []ToMake
	for _, mount := range spec.NamedVolumes(slot) {
		name := mount.Source
		if m.engine == "" {
			return nil, fmt.Errorf("volume %s: Docker has not responded yet", name)
		}

		primary := m.bindingPrimary(name, binding)
		if primary != nil && !m.isLocal(primary) {
			return nil, action.ElsewhereError{Why: m.host.World(now).DescribeVolume(primary)}
		}
		hasData := primary != nil && !primary.MayBeEmpty
		if hasData && primary.Driver != "" {
			continue // the volume exists and is fully recorded
		}

		request := m.creationRequest(spec, mount, now)
		request.Unbound = !slices.Contains(binding, name)

		// Creating a volume that should already exist would start this task or another without its data.
		guardsOthers := request.Unbound && m.isNeededPrimary(name)
		request.MustExist = hasData || guardsOthers || m.mustExistOnNetwork(spec, mount)

		// A recorded volume that may be empty is one that a user has asked for, as with a move.
		isUnchosen := request.Unbound || len(m.index.Volumes[name]) == 0
		request.Supplied = policy.IsSupplied(mount) && isUnchosen && !request.Scratch

		// A copy can be neither updated nor promoted while a task writes to its volume.
		isUnboundWriter := request.Unbound && !request.ReadOnlyUse
		if isUnboundWriter && m.OwnRecord(name).IsReplica() {
			return nil, action.ElsewhereError{Why: reason.New(reason.WritesToReplica, name)}
		}
		requests = append(requests, request)
	}
	return requests, nil
}

// bindingPrimary returns the named volume's primary if the volume is among those that bind a task to a node, or nil.
func (m *Manager) bindingPrimary(name string, binding []string) *record.Volume {
	if !slices.Contains(binding, name) {
		return nil
	}
	return m.primaryOf(name)
}

// isNeededPrimary reports whether this node is the volume's primary, and tasks or copies depend on
// its data. If the volume has vanished, an empty one in its place would hide the loss from them.
func (m *Manager) isNeededPrimary(name string) bool {
	primary := m.primaryOf(name)
	if !m.isLocal(primary) || primary.MayBeEmpty {
		return false
	}
	return len(m.index.SlotsMounting(name)) > 0 || slices.Contains(m.index.ReplicatedVolumes(), name)
}

// mustExistOnNetwork reports whether the volume is recorded as network storage, and the mount itself
// specifies neither network nor local storage.
func (m *Manager) mustExistOnNetwork(spec *api.Job, mount api.Volume) bool {
	records := m.index.Volumes[mount.Source]
	if len(records) == 0 || !records[0].OnNetworkStorage {
		return false
	}
	return !mount.Anywhere() && !spec.StaysOnNode(mount.Source)
}

// creationRequest returns the request to create a job's volume on this node. The caller sets Unbound, MustExist and Supplied.
func (m *Manager) creationRequest(spec *api.Job, mount api.Volume, now time.Time) ToMake {
	key := record.VolumeKey{Name: mount.Source, Engine: m.engine}
	request := ToMake{
		Volume:      mount,
		Project:     spec.Project(),
		Origin:      originFor(spec, mount),
		Incarnation: m.index.NextVolumeIncarnation(key, now),
		Scratch:     spec.IsScratchVolume(mount.Source),
		ReadOnlyUse: !spec.WritesVolume(mount.Source),
	}

	existing := m.index.Volume(key)
	if existing == nil {
		return request
	}
	if !existing.Removed {
		request.Incarnation = int64(existing.Stamp.Major) // keep the recorded creation time as the ID
		return request
	}
	if m.index.JobMissedByRemoval(existing) != nil {
		return request // a job still uses the volume, so RestoreRemoved is about to undo the removal
	}

	// Delete the removed volume first, so that its data is not reused.
	request.Discard = action.DiscardOf(existing)
	return request
}

// CreatedVolume pairs a request to create a volume with the volume that the engine returned.
type CreatedVolume struct {
	ToMake
	runtime.Volume
}

// isNew reports whether the engine has just created the volume. An existing volume keeps its earlier incarnation.
func (c CreatedVolume) isNew() bool { return c.Made == c.Incarnation }

// RecordVolumes returns the new or changed records for volumes that this node's engine has just created or found. The caller must
// store them durably before the task starts.
func (m *Manager) RecordVolumes(volumes []CreatedVolume) (records []*record.Volume) {
	for _, created := range volumes {
		old := m.OwnRecord(created.Source)
		if old.Exists() && m.shouldKeepRecord(old, created) {
			continue
		}

		next := m.newVolumeRecord(created)
		if old.Exists() {
			next.TakeOverFrom(old)
			next.Stamp = m.writer.NextStamp(old.Stamp)
		} else if created.isNew() {
			next.MarkUnused()
			next.Scratch = created.Scratch
			next.ForReaders = created.Unbound && created.ReadOnlyUse
		}
		records = append(records, next)
	}
	return records
}

// newVolumeRecord returns a fresh record for a volume on this node's engine.
func (m *Manager) newVolumeRecord(created CreatedVolume) *record.Volume {
	volume := &record.Volume{
		Node:             m.self,
		NodeName:         m.name,
		OnNetworkStorage: created.Shared,
		Incarnation:      created.Made,
		Key:              record.VolumeKey{Name: created.Source, Engine: m.engine},
		Driver:           cmp.Or(created.Driver, "local"),
		Options:          created.Options,
		Stamp:            m.writer.FirstStamp(uint64(created.Incarnation)),
	}

	// Docker reports no options for a plugin's volume that was created from another machine. Use the requested ones.
	if volume.Driver != "local" && len(volume.Options) == 0 {
		volume.Options = created.ToMake.Options
	}

	m.setOwner(volume, created)
	return volume
}

// shouldKeepRecord reports whether the existing record of a local volume should stay unchanged when a task starts with
// the volume.
func (m *Manager) shouldKeepRecord(old *record.Volume, created CreatedVolume) bool {
	// The task mounts the empty volume that is stored next to a copy. Recording that as a regular volume would take
	// over the copy's files and end its snapshot history.
	if created.Unbound && old.IsReplica() {
		return true
	}

	// A reader does not revive abandoned data.
	isReader := created.Unbound && created.ReadOnlyUse
	if isReader && old.IsGivenUp() {
		return true
	}

	// A placeholder becomes a regular volume when it gets its first writer.
	if old.IsPlaceholder() && !created.ReadOnlyUse {
		return false
	}

	// Otherwise, rewrite the record only if it is incomplete or the kind of storage has changed.
	fullyRecorded := old.IsDataRequired() && old.Driver != ""
	return fullyRecorded && old.OnNetworkStorage == created.Shared
}

// WithdrawVolumes undoes the creation of a task's volumes if another node created one of them first. The local volumes
// would otherwise tie the task to this node. It returns the records that remove them.
func (m *Manager) WithdrawVolumes(key record.SlotKey, volumes []CreatedVolume) (records []*record.Volume) {
	lostRace := slices.ContainsFunc(volumes, func(created CreatedVolume) bool {
		primary := m.primaryOf(created.Source)
		return primary != nil && !m.isLocal(primary)
	})
	if !lostRace {
		return nil
	}

	for _, created := range volumes {
		if !created.isNew() {
			continue
		}
		local := m.OwnRecord(created.Source)
		if !local.Exists() || int64(local.Stamp.Major) != created.Incarnation {
			continue // the record does not describe the volume that was just created
		}
		if m.index.IsMountedByOthers(key, local.Key) {
			continue // another task may be using it
		}
		records = append(records, m.writer.RemoveUnrequested(local))
	}
	return records
}

// ExpectedVolumes lists the named volumes that the given tasks of a job expect to find on this node.
func (m *Manager) ExpectedVolumes(jobName string, slots []int) (names []string) {
	job := m.index.Job(jobName)
	if job == nil || m.engine == "" {
		return nil
	}

	for _, slot := range slots {
		for _, name := range job.Spec.BindingVolumes(slot) {
			primary := m.primaryOf(name)
			if m.isLocal(primary) && !primary.MayBeEmpty {
				names = appendUnique(names, name)
			}
		}
	}
	return names
}

// NewVolumes lists the named volumes that the auctioned slots depend on and that have no record in the table. An engine may still have such
// a volume from before the cluster was created.
func (m *Manager) NewVolumes(call bidding.Call) (names []string) {
	for _, slot := range call.Slots {
		for _, name := range call.Job.BindingVolumes(slot) {
			if len(m.index.Volumes[name]) == 0 {
				names = appendUnique(names, name)
			}
		}
	}
	return names
}

// makeVolumes creates the volumes that listNeeded returns, and stores their records. If another node created one of
// the volumes first, it withdraws the new local volumes and fails.
func (f *volumeFlow) makeVolumes(driver string, job *record.Job, key record.SlotKey, listNeeded func() ([]ToMake, error)) error {
	needed, err := listNeeded()
	if err != nil {
		return err
	}
	if len(needed) == 0 {
		return nil
	}

	if err := f.Do(effect.AskEngine{Driver: driver}); err != nil {
		return err
	}

	// The table may have changed during the call to the engine.
	needed, err = listNeeded()
	if err != nil {
		return err
	}
	created, err := f.makeOnEngine(driver, job, needed)
	if err != nil {
		return err
	}

	records := f.m.RecordVolumes(created)
	if len(records) == 0 {
		return nil
	}
	if _, err := f.StoreVolumes(records...); err != nil {
		return err
	}

	// Another node may have created one of the volumes at the same time, which listNeeded reports as an ElsewhereError.
	_, listErr := listNeeded()
	if errors.As(listErr, new(action.ElsewhereError)) {
		withdrawals := f.m.WithdrawVolumes(key, created)
		if _, err := f.StoreVolumes(withdrawals...); err != nil {
			return err
		}
	}
	return listErr
}

// makeOnEngine creates the requested volumes on the engine, and checks that the job may mount each of them.
func (f *volumeFlow) makeOnEngine(driver string, job *record.Job, requests []ToMake) ([]CreatedVolume, error) {
	var all []CreatedVolume
	for _, request := range requests {
		volume, err := f.makeVolume(driver, request)
		if err != nil {
			return nil, fmt.Errorf("volume %s: %w", request.Source, err)
		}

		created := CreatedVolume{ToMake: request, Volume: volume}
		if err := checkMountPermission(f.m.index, job, created, f.m.engine); err != nil {
			return nil, err
		}
		all = append(all, created)
	}
	return all, nil
}

// MakeVolumes creates and records the named volumes for the task with the given slot and epoch, as a step of the caller's flow. The job's
// creator must be permitted to use the volumes; a nil job skips that check. It returns an [action.ElsewhereError] if another node is the
// primary of one of the volumes.
func (m *Manager) MakeVolumes(f *flow.Flow, driver string, job *record.Job, key record.SlotKey, epoch uint64) error {
	return (&volumeFlow{f, m}).makeVolumes(driver, job, key, func() ([]ToMake, error) { return m.VolumesToCreate(key, epoch, f.Now) })
}

// makeVolume creates one volume on the engine. If a removed volume with the same name is still there, it is deleted first.
func (f *volumeFlow) makeVolume(driver string, request ToMake) (runtime.Volume, error) {
	removedVolumeRemains := request.Discard.Incarnation != 0
	if removedVolumeRemains {
		if err := f.Do(effect.DeleteOf(request.Discard)); err != nil {
			return runtime.Volume{}, fmt.Errorf("failed to delete a removed volume with the same name: %w", err)
		}
	}

	// A volume that should already exist must not be silently created empty.
	if request.MustExist || request.Supplied {
		find := &effect.FindVolumes{Driver: driver, Names: []string{request.Source}}
		if err := f.Do(find); err != nil {
			return runtime.Volume{}, err
		}

		if len(find.Lost) > 0 {
			// Creating a lost primary by hand would hide the loss from its tasks and copies.
			if f.m.isLocal(f.m.primaryOf(request.Source)) {
				return runtime.Volume{}, reason.New(reason.PrimaryMissing).Err()
			}
			if request.MustExist {
				return runtime.Volume{}, reason.New(reason.NetworkVolumeMissing).Err()
			}
			return runtime.Volume{}, reason.New(reason.ExternalNotHere, request.Source).Err()
		}
	}

	create := &effect.MakeVolume{Driver: driver, Volume: request.Volume, Incarnation: request.Incarnation}
	err := f.Do(create)
	return create.Made, err
}

// CreateVolume returns a flow that creates a named volume on this node before any task needs it, or records a volume that the engine
// already has. Tasks that mount the volume will then run here. The Compose project may be "". The flow passes its result to done, which is
// an [action.ElsewhereError] if another node has a volume with that name.
func (m *Manager) CreateVolume(driver string, volume api.Volume, project string, done func(error)) *flow.Flow {
	return m.flow(func(f *volumeFlow) { done(f.createVolume(driver, volume, project)) })
}

// createVolume implements [Manager.CreateVolume]. It creates the volume as if for a job with that single mount, and marks it as used.
func (f *volumeFlow) createVolume(driver string, mount api.Volume, project string) error {
	const onlySlot = 0
	spec := &api.Job{
		Volumes:  []api.Volume{mount},
		Replicas: 1,
		Labels:   map[string]string{api.LabelProject: project},
	}
	listNeeded := func() ([]ToMake, error) { return f.m.volumesFor(spec, onlySlot, f.Now) }
	if err := f.makeVolumes(driver, nil, record.SlotKey{}, listNeeded); err != nil {
		return err
	}

	created := f.m.OwnRecord(mount.Source)
	if created == nil || !created.Unused {
		return nil
	}

	// An unused volume would be removed if its first task failed to start.
	next := *created
	next.MarkUsed()
	next.Stamp = f.m.writer.NextStamp(created.Stamp)
	_, err := f.StoreVolumes(&next)
	return err
}

// checkMountPermission returns an error if the job's creator is not allowed to use the volume. It checks the volume's
// actual driver and options, not the requested ones. A nil job, or one without a recorded creator, may mount anything.
func checkMountPermission(idx *index.Index, job *record.Job, created CreatedVolume, engine string) error {
	if job == nil || job.LimitingToken() == nil {
		return nil
	}

	old := idx.Volume(record.VolumeKey{Name: created.Source, Engine: engine})
	hasRecordedData := old.Exists() && !old.MayBeEmpty
	usedByCluster := created.MustExist || hasRecordedData
	createdByOrch := created.Made != 0

	volume := rights.Volume{
		Foreign:     !createdByOrch && !usedByCluster,
		Definitions: []api.Volume{{Type: "volume", Driver: created.Driver, Options: created.Options}},
	}
	return volume.CheckHostAccess(*job.LimitingToken(), created.Source)
}
