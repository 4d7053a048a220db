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

// Machine owns what the caller has last reported about this node's machine: its containers, drivers, addresses, engine and disk.
type Machine struct {
	*basis

	listing      action.Listing
	listings     uint64            // how often the containers were listed, so that a cache can tell that it is old
	driverFaults map[string]string // by driver: why it cannot be used, or ""
	addresses    []netip.Addr      // nil if they are not known
	engine       string            // the id of the container engine; "" while it is not known
	disk         diskState
}

// SetContainers records the containers of this node as the drivers listed them at the time at. Unlisted has the drivers that could not
// list theirs. The Machine keeps both arguments.
func (m *Machine) SetContainers(listed []action.Container, unlisted map[string]bool, at time.Time) {
	m.listing = action.Listing{Containers: listed, Unlisted: unlisted, At: at}
	m.listings++
}

// Listing returns the last list of this node's containers. It must not be changed.
func (m *Machine) Listing() action.Listing { return m.listing }

// RunningContainer returns the running container of an attempt of this node, or nil. That may be the container of an older attempt, which
// the node kept when it was awarded the slot again, as after a failed update, or when it reclaimed the slot.
func (m *Machine) RunningContainer(id api.TaskID) *action.Container {
	kept, j := "", m.index.Jobs[id.Job]
	if j != nil {
		switch a := m.index.Slot(j.Slot(id.Index)); {
		case a == nil:
		case a.Owner() == m.cfg.ID && a.Ran() == id.Epoch:
			kept = a.ContainerID
		case a.Owner() == m.cfg.ID && a.Earlier == nil && a.ReusedContainer != "" && a.OwnedSince() <= id.Epoch && id.Epoch < a.Ran():
			kept = a.ReusedContainer // the caller has not heard yet that the slot was reclaimed once more
		case a.Earlier != nil && a.Earlier.Node == m.cfg.ID && a.Earlier.Epoch == id.Epoch: // it serves until its successor is good
			kept = a.Earlier.ContainerID
		}
	}

	for i := range m.listing.Containers {
		container := &m.listing.Containers[i]
		if j != nil && container.Labels.Incarnation != j.Incarnation() {
			continue // a removed job of the same name, which may be of another project, is still stopping
		}
		if container.State == runtime.Running && (container.Labels.Task() == id || container.ID == kept) {
			return container
		}
	}
	return nil
}

// containerIn returns the id of this node's container for the attempt with that epoch at slot k, or "".
func (m *Machine) containerIn(k record.SlotKey, epoch uint64) string {
	i := slices.IndexFunc(m.listing.Containers, func(h action.Container) bool { return h.Key() == k && h.Labels.Epoch == epoch })
	if i < 0 {
		return ""
	}
	return m.listing.Containers[i].ID
}

// listedContainer returns this node's container with that id, or nil.
func (m *Machine) listedContainer(id string) *runtime.Container {
	i := slices.IndexFunc(m.listing.Containers, func(container action.Container) bool { return container.ID == id })
	if i < 0 {
		return nil
	}
	return &m.listing.Containers[i].Container
}

// SetDriverFault records why a driver cannot be used. An empty text says that it can.
func (m *Machine) SetDriverFault(driver, why string) { m.driverFaults[driver] = why }

// DriverFault returns why a driver cannot be used, or "".
func (m *Machine) DriverFault(driver string) string { return m.driverFaults[driver] }

func (m *Machine) hasDriver(name string) bool { return slices.Contains(m.cfg.Drivers, name) }

// diskState is the last measurement of this node's disk, and what it is short of, if anything.
type diskState struct {
	world.Disk
	shortage world.Shortage
}

// SetDisk records how much room the disk with this node's data directory has now.
func (m *Machine) SetDisk(d world.Disk) { m.disk = diskState{d, d.Shortage(m.disk.shortage)} }

// Disk returns what [Machine.SetDisk] has last recorded.
func (m *Machine) Disk() world.Disk { return m.disk.Disk }

// DiskFull reports whether the disk of this node counts as full.
func (m *Machine) DiskFull() bool { return m.disk.shortage != "" }

// SetAddresses records the IP addresses of the machine; nil says that they are not known.
// Floating addresses do not count, since they leave a task behind.
func (m *Machine) SetAddresses(own []netip.Addr) {
	m.addresses = slices.DeleteFunc(slices.Clone(own), func(ip netip.Addr) bool { return m.index.Address(ip) != nil })
}

// withAddresses returns spec with only the ports that its task binds on this node, each with the address to which it is bound.
func (m *Machine) withAddresses(spec api.Job) api.Job {
	spec.Ports = m.portsHere(&spec)
	return spec
}

// portsHere returns the ports that a task takes of this node, with the addresses to which the node binds them: ports without an address
// get the one that the node was started with. A task that uses the node's own network opens its ports itself, on any address it likes.
func (m *Machine) portsHere(spec *api.Job) []api.Port {
	ports := spec.HostPorts()
	if m.cfg.PublishOn.IsValid() && spec.Driver == "docker" && !slices.Contains(spec.HostNamespaces, "network") {
		return record.PortsOn(m.cfg.PublishOn.String(), ports)
	}
	return ports
}

// labels returns this node's own labels, overridden by those that users gave it.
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
