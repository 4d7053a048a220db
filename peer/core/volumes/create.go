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
	"github.com/exitae337/orchestergo/peer/core/planted"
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
	OnlyRead    bool           // the task mounts the volume only read-only
	Incarnation int64          // in Unix ms; the engine stores it with the volume if that is new
	Find        bool           // the volume must exist already: the engine had it before, or its data is on the network
	Discard     action.Discard // deletes a removed volume of that name first, unless its Incarnation is 0
}

// VolumesToMake lists the named volumes that may have to be created before the task with the given slot and epoch starts. It returns an
// [action.ElsewhereError] if a volume's primary is on another engine. It returns nothing if the task is no longer assigned to this node.
func (m *Manager) VolumesToMake(k record.SlotKey, epoch uint64, now time.Time) ([]ToMake, error) {
	a, j := m.index.Slot(k), m.index.Jobs[k.Job]
	own := a != nil && a.Owner() == m.self && a.Epoch() == epoch
	if !own || j == nil || j.Incarnation() != k.Incarnation {
		return nil, nil
	}

	// Use the version of the job that this assignment runs, without the anonymous volumes that get a different name.
	version := *j
	version.Spec = *j.SpecFor(a)
	if len(version.Spec.AnonymousVolumes()) > 0 {
		version.Spec.Volumes = policy.MountsByName(&version.Spec, policy.Anonymous(m.host.World(now)).Mounts(&version, k))
	}
	return m.volumesFor(&version.Spec, k.Slot, now)
}

// volumesFor lists the named volumes that may have to be created on this node's engine for one slot of a job. It returns an
// [action.ElsewhereError] if a volume's primary is on another engine.
func (m *Manager) volumesFor(spec *api.Job, slot int, now time.Time) ([]ToMake, error) {
	binding := spec.BindingVolumes(slot)
	var out []ToMake
	for _, v := range spec.NamedVolumes(slot) {
		if m.engine == "" {
			return nil, fmt.Errorf("volume %s: the container engine has not responded yet", v.Source)
		}

		key, records := record.VolumeKey{Name: v.Source, Engine: m.engine}, m.index.Volumes[v.Source]
		own := m.index.Volume(key)
		primary := record.PrimaryOf(records)
		hadData := false
		if slices.Contains(binding, v.Source) && primary != nil && m.bug != planted.SkipsGate { // only the simulator plants bugs
			if primary.Key != key {
				return nil, action.ElsewhereError{Why: m.host.World(now).DescribeVolume(primary)}
			}
			hadData = !primary.MayBeEmpty
			if hadData && primary.Driver != "" {
				continue // the volume exists and is fully recorded
			}
		}

		todo := ToMake{
			Volume: v, Project: spec.Project(), Origin: originFor(spec, v), Incarnation: m.index.NextVolumeIncarnation(key, now),
			Unbound: !slices.Contains(binding, v.Source), OnlyRead: !spec.WritesVolume(v.Source),
		}

		// A copy can be neither updated nor promoted while a task writes to its volume.
		if todo.Unbound && !todo.OnlyRead && own.IsReplica() {
			return nil, action.ElsewhereError{Why: reason.New(reason.WritesToReplica, v.Source)}
		}

		// Creating a volume that should already exist would start the task without its data.
		shared := len(records) > 0 && records[0].Shared
		todo.Find = hadData || shared && !v.Anywhere() && !spec.StaysOnNode(v.Source)

		switch {
		case own == nil: // the volume is new on this engine
		case own.Removed && m.index.JobMissedByRemoval(own) == nil: // delete the removed volume first, so that its data is not reused
			todo.Discard = action.DiscardOf(own)
		case own.Removed: // a job still uses it, so RestoreRemoved is about to undo the removal
		default:
			todo.Incarnation = int64(own.Stamp.Major)
		}
		out = append(out, todo)
	}
	return out, nil
}

// CreatedVolume pairs a request to create a volume with the volume that the engine returned.
type CreatedVolume struct {
	ToMake
	runtime.Volume
}

// RecordVolumes returns the new or changed records for volumes that this node's engine has just created or found. The caller must
// store them durably before the task starts.
func (m *Manager) RecordVolumes(made []CreatedVolume) (out []*record.Volume) {
	for _, got := range made {
		v := &record.Volume{
			Node: m.self, NodeName: m.name, Shared: got.Shared, Incarnation: got.Made,
			Key: record.VolumeKey{Name: got.Source, Engine: m.engine}, Driver: cmp.Or(got.Driver, "local"), Options: got.Options,
		}
		if v.Driver != "local" && len(v.Options) == 0 {
			v.Options = got.ToMake.Options // Docker does not know how its plugins created volumes from other machines
		}
		v.Stamp = m.writer.First(uint64(got.Incarnation))
		m.setOwner(v, got)

		old := m.index.Volume(v.Key)
		justCreated := got.Made == got.Incarnation // an existing volume keeps its earlier incarnation
		switch {
		case !old.Exists() && justCreated:
			v.MarkUnused()
			v.ForReaders = got.Unbound && got.OnlyRead
		case !old.Exists(): // the engine had it already
		case m.keepsRecord(old, got):
			continue
		default:
			v.TakeOverFrom(old)
			v.Stamp = m.writer.Next(old.Stamp)
		}
		out = append(out, v)
	}
	return out
}

// keepsRecord reports whether the existing record of a local volume should stay unchanged when a task starts with the volume.
func (m *Manager) keepsRecord(old *record.Volume, got CreatedVolume) bool {
	switch {
	case got.Unbound && old.IsReplica():
		// The task mounts the empty volume that is stored next to the copy. If it were recorded as a regular volume, it would take over the
		// copy's files and end the copy's snapshot history.
		return m.bug != planted.ReadersReplaceReplicas // only the simulator plants bugs
	case got.Unbound && got.OnlyRead && old.IsGivenUp(): // a reader does not revive abandoned data
		return true
	case old.IsPlaceholder() && !got.OnlyRead: // the volume gets its first writer
		return false
	}
	return old.IsSettled() && old.Driver != "" && old.Shared == got.Shared
}

// WithdrawVolumes resolves a race in which another node created one of the slot's volumes first, and so became its primary. It returns
// records that remove the volumes just created here, which would otherwise tie the task to this node. Volumes that other tasks may use are
// kept.
func (m *Manager) WithdrawVolumes(k record.SlotKey, made []CreatedVolume) (out []*record.Volume) {
	hasPrimaryElsewhere := func(got CreatedVolume) bool {
		primary := record.PrimaryOf(m.index.Volumes[got.Source])
		return primary != nil && primary.Key.Engine != m.engine
	}
	if !slices.ContainsFunc(made, hasPrimaryElsewhere) {
		return nil
	}

	for _, got := range made {
		v := m.index.Volume(record.VolumeKey{Name: got.Source, Engine: m.engine})
		justMade := v.Exists() && got.Made == got.Incarnation && int64(v.Stamp.Major) == got.Incarnation
		if !justMade || m.index.OthersMount(k, v.Key) {
			continue
		}
		out = append(out, m.writer.Withdraw(v))
	}
	return out
}

// VolumesHere lists the named volumes of the given slots that must exist on this node's engine, because it is their primary.
func (m *Manager) VolumesHere(job string, slots []int) (names []string) {
	j := m.index.Jobs[job]
	if j == nil || m.engine == "" {
		return nil
	}

	for _, i := range slots {
		for _, name := range j.Spec.BindingVolumes(i) {
			primary := record.PrimaryOf(m.index.Volumes[name])
			hasDataHere := primary != nil && primary.Key.Engine == m.engine && !primary.MayBeEmpty
			if hasDataHere && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// NewVolumes lists the named volumes that the auctioned slots depend on and that have no record in the table. An engine may still have such
// a volume from before the cluster was created.
func (m *Manager) NewVolumes(call bidding.Call) (names []string) {
	for _, i := range call.Slots {
		for _, name := range call.Job.BindingVolumes(i) {
			if len(m.index.Volumes[name]) == 0 && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// Unrecorded is like [Manager.NewVolumes], but leaves out the volumes that this cluster has removed from this node's engine.
func (m *Manager) Unrecorded(call bidding.Call) []string {
	return slices.DeleteFunc(m.NewVolumes(call), func(name string) bool {
		return m.index.Volume(record.VolumeKey{Name: name, Engine: m.engine}) != nil
	})
}

// makeVolumes creates the volumes that listNeeded returns, and stores their records. It calls listNeeded again after waiting for I/O,
// because the table may have changed. If another node created one of the volumes first, it removes the new local volumes and fails.
func (f *volumeFlow) makeVolumes(driver string, job *record.Job, k record.SlotKey, listNeeded func() ([]ToMake, error)) error {
	m := f.m
	if todo, err := listNeeded(); err != nil || len(todo) == 0 {
		return err
	}

	if err := f.Do(effect.AskEngine{Driver: driver}); err != nil {
		return err
	}
	todo, err := listNeeded()
	if err != nil {
		return err
	}

	var made []CreatedVolume
	for _, v := range todo {
		got, err := f.makeVolume(driver, v)
		if err != nil {
			return fmt.Errorf("volume %s: %w", v.Source, err)
		}
		if err := mayMount(m.index, job, CreatedVolume{v, got}, m.engine); err != nil {
			return err
		}
		made = append(made, CreatedVolume{v, got})
	}

	recs := m.RecordVolumes(made)
	if len(recs) == 0 {
		return nil
	}
	if _, err := f.StoreVolumes(recs...); err != nil {
		return err
	}

	// Another node may have created one of the volumes at the same time.
	if _, err = listNeeded(); errors.As(err, new(action.ElsewhereError)) {
		if _, storeErr := f.StoreVolumes(m.WithdrawVolumes(k, made)...); storeErr != nil {
			return storeErr
		}
	}
	return err
}

// MakeVolumes creates and records the named volumes for the task with the given slot and epoch, as a step of the caller's flow. The job's
// creator must be permitted to use the volumes; a nil job skips that check. It returns an [action.ElsewhereError] if another node is the
// primary of one of the volumes.
func (m *Manager) MakeVolumes(f *flow.Flow, driver string, job *record.Job, k record.SlotKey, epoch uint64) error {
	return (&volumeFlow{f, m}).makeVolumes(driver, job, k, func() ([]ToMake, error) { return m.VolumesToMake(k, epoch, f.Now) })
}

// makeVolume creates one volume on the engine. If a removed volume with the same name is still there, it is deleted first.
func (f *volumeFlow) makeVolume(driver string, v ToMake) (runtime.Volume, error) {
	if v.Discard.Incarnation != 0 {
		if err := f.Do(effect.DeleteOf(v.Discard)); err != nil {
			return runtime.Volume{}, fmt.Errorf("failed to delete a removed volume with the same name: %w", err)
		}
	}

	// A volume that should already exist must not be silently created empty.
	if v.Find {
		find := &effect.FindVolumes{Driver: driver, Names: []string{v.Source}}
		if err := f.Do(find); err != nil {
			return runtime.Volume{}, err
		}
		if len(find.Lost) > 0 {
			return runtime.Volume{}, errors.New("not found on this node; if it is on network storage, add it here with docker volume create")
		}
	}

	create := &effect.MakeVolume{Driver: driver, Volume: v.Volume, Incarnation: v.Incarnation}
	err := f.Do(create)
	return create.Made, err
}

// CreateVolume returns a flow that creates a named volume on this node before any task needs it, or records a volume that the engine
// already has. Tasks that mount the volume will then run here. The Compose project may be "". The flow passes its result to done, which is
// an [action.ElsewhereError] if another node has a volume with that name.
func (m *Manager) CreateVolume(driver string, v api.Volume, project string, done func(error)) *flow.Flow {
	return m.flow(func(f *volumeFlow) { done(f.createVolume(driver, v, project)) })
}

// createVolume implements [Manager.CreateVolume]. It creates the volume as if for a job with that single mount, and marks it as used.
func (f *volumeFlow) createVolume(driver string, v api.Volume, project string) error {
	spec := &api.Job{Volumes: []api.Volume{v}, Replicas: 1, Labels: map[string]string{api.LabelProject: project}}
	err := f.makeVolumes(driver, nil, record.SlotKey{}, func() ([]ToMake, error) { return f.m.volumesFor(spec, 0, f.Now) })
	if err != nil {
		return err
	}

	made := f.m.index.Volume(record.VolumeKey{Name: v.Source, Engine: f.m.engine})
	if made == nil || !made.Unused {
		return nil
	}

	next := *made
	next.MarkUsed() // otherwise the volume would be removed if its first task failed to start
	next.Stamp = f.m.writer.Next(made.Stamp)
	_, err = f.StoreVolumes(&next)
	return err
}

// mayMount returns an error if the token that created the job is not permitted to use the volume as it exists on the engine. A nil job, or
// a job without a recorded creator, may mount anything.
func mayMount(x *index.Index, j *record.Job, m CreatedVolume, engine string) error {
	if j == nil || j.Creator() == nil {
		return nil
	}
	old := x.Volume(record.VolumeKey{Name: m.Source, Engine: engine})
	known := m.Find || old.Exists() && !old.MayBeEmpty

	// A volume without an incarnation was not created by orch. It is foreign unless the cluster already uses it.
	v := rights.Volume{Foreign: m.Made == 0 && !known, As: []api.Volume{{Type: "volume", Driver: m.Driver, Options: m.Options}}}
	return v.Permit(*j.Creator(), m.Source)
}

// A node records a pin or a volume before the first task starts there. If that task never runs, for example because its port is taken,
// there is no data. The node then releases the records, so that another node may start the task.

// unusedData returns the pin and the volume records that this node created for the assignment's slot, and that no task has used yet. The
// pin may be nil.
func (m *Manager) unusedData(a *record.Assignment) (pin *record.Pin, volumes []*record.Volume) {
	if h := m.index.Pins[a.Key.Pin()]; h != nil && h.Unused && h.Node == m.self {
		pin = h
	}
	if j := m.index.Jobs[a.Key.Job]; j != nil {
		for _, name := range j.SpecFor(a).BindingVolumes(a.Key.Slot) {
			if v := m.index.Volume(record.VolumeKey{Name: name, Engine: m.engine}); v.IsOriginal() && v.Unused {
				volumes = append(volumes, v)
			}
		}
	}
	return pin, volumes
}

// SettleData confirms or releases the records that tie a slot to this node. Once the task has run, it marks the slot's pin and volumes as
// used. If the assignment ended without ever running, it releases the unused ones, so that the task can start elsewhere. It is called for
// every status report of a local task.
func (m *Manager) SettleData(a *record.Assignment, now time.Time) {
	ran := !a.StartedAt.IsZero() || slices.ContainsFunc(m.host.Listing().Containers, func(candidate action.Container) bool {
		return candidate.Key() == a.Key && !candidate.StartedAt.IsZero()
	})
	if !ran && !a.State.Final() {
		return
	}

	if ran {
		m.noteFilled(a, now)
	}

	pin, volumes := m.unusedData(a)
	if pin != nil {
		// A pin without a node releases the slot.
		next := &record.Pin{Left: pin.Left, Key: pin.Key, Stamp: pin.Stamp}
		if ran {
			*next = *pin
			next.Unused = false
		}
		next.Stamp = m.writer.Next(pin.Stamp)
		m.host.Put(next.Record, now)
	}

	for _, v := range volumes {
		next := *v
		next.MarkUsed()
		next.Stamp = m.writer.Next(v.Stamp)
		switch {
		case ran:
			m.host.Put(next.Record, now)
		case m.index.OthersMount(a.Key, v.Key): // another task may be writing to it
		// The volume predates this agent, so a task may have written to it without that being recorded. Withdrawing it preserves such data.
		case int64(v.Stamp.Major) < m.started.UnixMilli():
			m.host.Put(m.writer.Withdraw(v).Record, now)
		default: // the volume contains at most what the engine copied from the image
			m.host.Put(m.writer.Remove(v).Record, now)
		}
	}
}
