package action

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Container is a local container, as a driver lists it, with the name of that driver.
type Container struct {
	Driver string
	runtime.Container

	// Stopping is set while a flow stops the container. Drivers do not know this, so it is false in a [Listing].
	Stopping bool
}

// Key returns the slot that the container belongs to.
func (c Container) Key() record.SlotKey {
	return record.SlotKey{Job: c.Labels.Job, Incarnation: c.Labels.Incarnation, Slot: c.Labels.Slot}
}

// KeepsRunning reports whether the container is running and is not being stopped, so that a task may rely on it.
func (c *Container) KeepsRunning() bool { return c.State == runtime.Running && !c.Stopping }

// LeftNetworkOf reports whether this sidecar container is no longer in the owner's network namespace, as happens when the owner restarts.
// If the driver does not identify namespaces, a sidecar that started before the owner is assumed to have lost the network.
func (c *Container) LeftNetworkOf(owner *Container) bool {
	switch {
	case c.Network != "" && owner.Network != "":
		return c.Network != owner.Network
	case c.PID == 0 || owner.PID == 0:
		return false // a busy engine does not report the start times either
	}
	return c.StartedAt.Before(owner.StartedAt)
}

// A Listing is an immutable list of a node's containers, as reported by its drivers.
type Listing struct {
	Containers []Container
	Unlisted   map[string]bool // the drivers that did not respond: their containers come from the previous listing
	At         time.Time       // when the drivers were asked; zero before the first listing
}

// Complete reports whether all drivers have listed their containers.
func (l Listing) Complete() bool { return !l.At.IsZero() && len(l.Unlisted) == 0 }

// BySlot groups containers by slot. The caller must not modify the returned slices, because most share memory with the input.
func BySlot(all []Container) map[record.SlotKey][]Container {
	return groupBy(all, (*Container).Key)
}

func groupBy[K comparable](all []Container, keyOf func(*Container) K) map[K][]Container {
	groups := make(map[K][]Container, len(all))
	for i := range all {
		key := keyOf(&all[i])
		if groups[key] != nil {
			groups[key] = append(groups[key], all[i])
			continue
		}

		// A group's first container is not copied. Clip keeps a later append from overwriting the input.
		groups[key] = slices.Clip(all[i : i+1])
	}
	return groups
}

// ContainerOf returns the local container that runs an assigned task, or nil. Usually the container was created for this
// attempt to run the task, and is labeled with its number (epoch). Otherwise an up-to-date container of an earlier attempt
// may be reused.
func ContainerOf(a *record.Assignment, containers []Container) *Container {
	var recorded, running *Container
	for i := range containers {
		container := &containers[i]
		if container.Labels.Epoch == a.RunEpoch() || container.ID == a.ReusedContainer {
			return container
		}

		if !isReusable(container, a) {
			continue
		}
		if container.ID == a.ContainerID {
			recorded = container
		}
		if container.KeepsRunning() {
			running = container
		}
	}

	// The container in the assignment's record takes precedence even if it has exited: the assignment ends with it.
	if recorded != nil {
		return recorded
	}
	return running
}

// isReusable reports whether the assignment may reuse a container that the node already had when it won the slot.
func isReusable(container *Container, a *record.Assignment) bool {
	if a.StopFirst {
		return false
	}
	return container.Labels.Epoch <= a.Epoch() && container.Labels.TemplateHash == a.Hash
}
