package core

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// Machine holds the last reported state of this node's host: its containers, drivers, addresses, engine and disk.
type Machine struct {
	*basis

	listing      action.Listing
	byJob        map[string][]action.Container // the containers of listing
	stopping     map[string]record.SlotKey     // the containers that flows are stopping, by ID
	listings     uint64                        // how often the containers were listed, so that a cache can tell that it is old
	driverFaults map[string]string             // by driver: why it cannot be used, or ""
	addresses    []netip.Addr                  // nil if they are not known
	engine       string                        // the ID of the container engine; "" while it is not known
	disk         diskState
	tests        selfTests
}

// SetContainers records this node's containers and the time at which they were listed. The map names the drivers that
// failed to list their containers. The Machine retains the slice and the map, which must not be changed.
func (m *Machine) SetContainers(listed []action.Container, unlisted map[string]bool, listedAt time.Time) {
	changed := action.ChangedJobs(m.listing.Containers, listed)
	m.listing = action.Listing{Containers: listed, Unlisted: unlisted, At: listedAt}
	m.listings++

	// The groups are copies, so that those of unchanged jobs do not keep old listings in memory.
	if m.byJob == nil {
		m.byJob = map[string][]action.Container{}
	}
	for job := range changed {
		delete(m.byJob, job)
	}
	for i := range listed {
		if job := listed[i].Labels.Job; changed[job] {
			m.byJob[job] = append(m.byJob[job], listed[i])
		}
	}
	for job := range changed {
		m.markStopping(job)
	}

	for job := range changed {
		m.index.Touch(job)
	}
}

// markStopping updates [action.Container.Stopping] for the job's containers.
func (m *Machine) markStopping(job string) {
	for i := range m.byJob[job] {
		container := &m.byJob[job][i]
		_, container.Stopping = m.stopping[container.ID]
	}
}

// localJobs returns the sorted names of the jobs that have a slot or a container on this node.
func (m *Machine) localJobs() []string {
	names := slices.Collect(maps.Keys(m.byJob))
	for key := range m.index.LocalSlots {
		names = append(names, key.Job)
	}

	slices.Sort(names)
	return slices.Compact(names)
}

// slotsOf returns the job's assignments that involve this node, in no fixed order.
func (m *Machine) slotsOf(job string) []*record.Assignment {
	// Both maps have them all, so search the smaller one.
	candidates := m.index.Slots.Get(job)
	if len(m.index.LocalSlots) < len(candidates) {
		candidates = m.index.LocalSlots
	}

	var slots []*record.Assignment
	for key, assignment := range candidates {
		if key.Job == job && assignment.Involves(m.cfg.ID) {
			slots = append(slots, assignment)
		}
	}
	return slots
}

// Listing returns the last list of this node's containers. It must not be changed.
func (m *Machine) Listing() action.Listing { return m.listing }

// RunningContainer returns this node's running container for a task, or nil.
func (m *Machine) RunningContainer(id api.TaskID) *action.Container {
	job := m.index.Job(id.Job)
	knownID := m.containerIDOfAttempt(job, id)

	containers := m.byJob[id.Job]
	for i := range containers {
		container := &containers[i]
		if container.State != runtime.Running {
			continue
		}
		if job != nil && container.Labels.Incarnation != job.Incarnation() {
			continue // a removed job of the same name, which may be of another project, is still stopping
		}

		// The labels may name an older attempt, because a node reuses its container when it reclaims a slot or wins it
		// again, for example after a failed update.
		if container.Labels.Task() == id || container.ID == knownID {
			return container
		}
	}
	return nil
}

// containerIDOfAttempt returns the ID of a task's container on this node, whose labels may name an
// earlier attempt, or "".
func (m *Machine) containerIDOfAttempt(job *record.Job, task api.TaskID) string {
	if job == nil {
		return ""
	}
	assignment := m.index.Slot(job.Slot(task.Index))
	if assignment == nil {
		return ""
	}

	ownsSlot := assignment.Owner() == m.cfg.ID
	if ownsSlot && assignment.RunEpoch() == task.Epoch {
		return assignment.ContainerID
	}

	// During an update, the task may be the old instance.
	if old := assignment.OldInstance; old != nil && old.Node == m.cfg.ID && old.Epoch == task.Epoch {
		return old.ContainerID
	}

	// The caller may not know yet that the record has moved on. If its attempt has no container of
	// its own, it has reused the latest earlier one.
	isPast := task.Epoch < assignment.RunEpoch()
	if !isPast || m.containerIDFor(assignment.Key, task.Epoch) != "" {
		return ""
	}

	var reusedID string
	var reusedEpoch uint64
	containers := m.byJob[task.Job]
	for i := range containers {
		container := &containers[i]
		epoch := container.Labels.Epoch
		runsSlot := container.Key() == assignment.Key && container.State == runtime.Running
		if runsSlot && reusedEpoch < epoch && epoch < task.Epoch {
			reusedID = container.ID
			reusedEpoch = epoch
		}
	}
	return reusedID
}

// containerIDFor returns the ID of this node's container for the given slot and epoch, or "".
func (m *Machine) containerIDFor(key record.SlotKey, epoch uint64) string {
	for _, container := range m.byJob[key.Job] {
		if container.Key() == key && container.Labels.Epoch == epoch {
			return container.ID
		}
	}
	return ""
}

// slotContainer returns the slot's container with the given ID, if this node has it.
func (m *Machine) slotContainer(key record.SlotKey, id string) (action.Container, bool) {
	for _, container := range m.byJob[key.Job] {
		if container.Key() == key && container.ID == id {
			return container, true
		}
	}
	return action.Container{}, false
}

// newestContainer returns this node's container with the highest epoch for the slot, or nil.
func (m *Machine) newestContainer(key record.SlotKey) *action.Container {
	var newest *action.Container
	containers := m.byJob[key.Job]
	for i := range containers {
		container := &containers[i]
		if container.Key() != key {
			continue
		}
		if newest == nil || container.Labels.Epoch > newest.Labels.Epoch {
			newest = container
		}
	}
	return newest
}

// liveContainers returns a new list of this node's containers that have not exited.
func (m *Machine) liveContainers() []action.Container {
	var live []action.Container
	for _, container := range m.listing.Containers {
		if container.State != runtime.Exited {
			live = append(live, container)
		}
	}
	return live
}

// isOnOtherEngine reports whether the volume, which may be nil, is known to be stored on another engine than this node's.
func (m *Machine) isOnOtherEngine(volume *record.Volume) bool {
	return volume != nil && m.engine != "" && volume.Key.Engine != m.engine
}

// listedContainer returns this node's container with the given ID, or nil.
func (m *Machine) listedContainer(id string) *runtime.Container {
	i := slices.IndexFunc(m.listing.Containers, func(container action.Container) bool { return container.ID == id })
	if i < 0 {
		return nil
	}
	return &m.listing.Containers[i].Container
}

// SetDriverFault records why a driver is unusable. An empty reason marks the driver as working.
func (m *Machine) SetDriverFault(driver, why string) { m.driverFaults[driver] = why }

// CheckFault returns what [Machine.SetDriverFault] has last recorded.
func (m *Machine) CheckFault(driver string) string { return m.driverFaults[driver] }

// DriverFault returns why a driver cannot be used, or "". A failed self-test comes first, because
// it may be what makes the driver's own check fail.
func (m *Machine) DriverFault(driver string) string {
	return cmp.Or(m.tests.whyUnusable(driver), m.driverFaults[driver])
}

func (m *Machine) hasDriver(name string) bool { return slices.Contains(m.cfg.Drivers, name) }

// diskState is the last measurement of this node's disk, and what it is short of, if anything.
type diskState struct {
	world.Disk
	shortage world.Shortage
}

// SetDisk records the current free space on the disk that holds this node's data directory.
func (m *Machine) SetDisk(d world.Disk) { m.disk = diskState{d, d.Shortage(m.disk.shortage)} }

// Disk returns what [Machine.SetDisk] has last recorded.
func (m *Machine) Disk() world.Disk { return m.disk.Disk }

// DiskFull reports whether the disk of this node counts as full.
func (m *Machine) DiskFull() bool { return m.disk.shortage != "" }

// SetAddresses records the host's IP addresses, or nil if they are unknown. Floating addresses are excluded, because they
// can move to another node without the task.
func (m *Machine) SetAddresses(own []netip.Addr) {
	m.addresses = slices.DeleteFunc(slices.Clone(own), func(ip netip.Addr) bool { return m.index.Address(ip) != nil })
}

// withAddresses returns a copy of the spec whose ports are reduced to the host ports, each with the address that this
// node binds it to.
func (m *Machine) withAddresses(spec api.Job) api.Job {
	spec.Ports = m.portsHere(&spec)
	return spec
}

// portsHere returns the host ports that a task occupies on this node. Ports without an address get the node's configured
// default address. That default does not apply to tasks on the host network, which bind their ports themselves.
func (m *Machine) portsHere(spec *api.Job) []api.Port {
	ports := spec.HostPorts()
	hasOwnNetwork := spec.Driver == "docker" && !slices.Contains(spec.HostNamespaces, "network")
	if hasOwnNetwork && m.cfg.PublishOn.IsValid() {
		return record.PortsOn(m.cfg.PublishOn.String(), ports)
	}
	return ports
}

// labels returns this node's configured labels, overridden by the given user-assigned labels.
func (m *Machine) labels(userLabels map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, m.cfg.Labels)
	maps.Copy(all, userLabels)
	return all
}

// zone returns this node's zone, as it appears in gossip and in bids.
func (m *Machine) zone() string {
	zone := m.cfg.Labels["zone"]
	if own := m.index.Members[m.cfg.ID]; isCurrentMember(own) {
		if given, ok := own.UserLabels["zone"]; ok {
			zone = given
		}
	}
	return reason.Shorten(zone, maxZone)
}

// ownLabels returns the labels of this node, including those that users gave it.
func (m *Machine) ownLabels() map[string]string {
	if own := m.index.Members[m.cfg.ID]; isCurrentMember(own) {
		return m.labels(own.UserLabels)
	}
	return m.labels(nil)
}

// countGPUTasks counts the tasks of this node that use its GPUs.
func (m *Machine) countGPUTasks() int {
	count := 0
	for _, container := range m.listing.Containers {
		if container.State == runtime.Exited {
			continue
		}
		job := m.index.Job(container.Labels.Job)
		if job != nil && !job.Spec.GPUs.IsZero() {
			count++
		}
	}
	return count
}
