package core

import (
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
	listings     uint64            // how often the containers were listed, so that a cache can tell that it is old
	driverFaults map[string]string // by driver: why it cannot be used, or ""
	addresses    []netip.Addr      // nil if they are not known
	engine       string            // the ID of the container engine; "" while it is not known
	disk         diskState
}

// SetContainers records this node's containers and the time at which they were listed. The map names the drivers that failed to list
// their containers. The Machine retains the slice and the map.
func (m *Machine) SetContainers(listed []action.Container, unlisted map[string]bool, listedAt time.Time) {
	m.listing = action.Listing{Containers: listed, Unlisted: unlisted, At: listedAt}
	m.listings++
}

// Listing returns the last list of this node's containers. It must not be changed.
func (m *Machine) Listing() action.Listing { return m.listing }

// RunningContainer returns this node's running container for a task, or nil. The container's labels may name an older attempt, because
// a node reuses its container when it reclaims a slot or wins it again, for example after a failed update.
func (m *Machine) RunningContainer(id api.TaskID) *action.Container {
	recordedID, j := "", m.index.Jobs[id.Job]
	if j != nil {
		switch a := m.index.Slot(j.Slot(id.Index)); {
		case a == nil:
			// Without a record, only the labels can match.
		case a.Owner() == m.cfg.ID && a.RunEpoch() == id.Epoch:
			recordedID = a.ContainerID
		case a.Owner() == m.cfg.ID && a.Earlier == nil && a.ReusedContainer != "" && a.OwnedSince() <= id.Epoch && id.Epoch < a.RunEpoch():
			recordedID = a.ReusedContainer // the caller has not heard yet that the slot was reclaimed once more
		case a.Earlier != nil && a.Earlier.Node == m.cfg.ID && a.Earlier.Epoch == id.Epoch: // the old instance during an update
			recordedID = a.Earlier.ContainerID
		}
	}

	for i := range m.listing.Containers {
		container := &m.listing.Containers[i]
		if j != nil && container.Labels.Incarnation != j.Incarnation() {
			continue // a removed job of the same name, which may be of another project, is still stopping
		}
		if container.State == runtime.Running && (container.Labels.Task() == id || container.ID == recordedID) {
			return container
		}
	}
	return nil
}

// containerIn returns the ID of this node's container for the given slot and epoch, or "".
func (m *Machine) containerIn(k record.SlotKey, epoch uint64) string {
	i := slices.IndexFunc(m.listing.Containers, func(h action.Container) bool { return h.Key() == k && h.Labels.Epoch == epoch })
	if i < 0 {
		return ""
	}
	return m.listing.Containers[i].ID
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

// DriverFault returns why a driver cannot be used, or "".
func (m *Machine) DriverFault(driver string) string { return m.driverFaults[driver] }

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

// SetAddresses records the host's IP addresses, or nil if they are unknown. Floating addresses are excluded, because they can move to
// another node without the task.
func (m *Machine) SetAddresses(own []netip.Addr) {
	m.addresses = slices.DeleteFunc(slices.Clone(own), func(ip netip.Addr) bool { return m.index.Address(ip) != nil })
}

// withAddresses returns a copy of the spec whose ports are reduced to the host ports, each with the address that this node binds it to.
func (m *Machine) withAddresses(spec api.Job) api.Job {
	spec.Ports = m.portsHere(&spec)
	return spec
}

// portsHere returns the host ports that a task occupies on this node. Ports without an address get the node's configured default
// address. That default does not apply to tasks on the host network, which bind their ports themselves.
func (m *Machine) portsHere(spec *api.Job) []api.Port {
	ports := spec.HostPorts()
	if m.cfg.PublishOn.IsValid() && spec.Driver == "docker" && !slices.Contains(spec.HostNamespaces, "network") {
		return record.PortsOn(m.cfg.PublishOn.String(), ports)
	}
	return ports
}

// labels returns this node's configured labels, overridden by the given user-assigned labels.
func (m *Machine) labels(given map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, m.cfg.Labels)
	maps.Copy(all, given)
	return all
}

// zone returns this node's zone, as it appears in gossip and in bids.
func (m *Machine) zone() string {
	zone := m.cfg.Labels["zone"]
	if own := m.index.Members[m.cfg.ID]; own != nil && !own.Removed {
		if given, ok := own.Given["zone"]; ok {
			zone = given
		}
	}
	return reason.Shorten(zone, maxZone)
}

// ownLabels returns the labels of this node, including those that users gave it.
func (m *Machine) ownLabels() map[string]string {
	if own := m.index.Members[m.cfg.ID]; own != nil && !own.Removed {
		return m.labels(own.Given)
	}
	return m.labels(nil)
}

// usingGPUs counts the tasks of this node that use its GPUs.
func (m *Machine) usingGPUs() (count int) {
	for _, container := range m.listing.Containers {
		if j := m.index.Jobs[container.Labels.Job]; j != nil && !j.Spec.GPUs.IsZero() && container.State != runtime.Exited {
			count++
		}
	}
	return count
}
