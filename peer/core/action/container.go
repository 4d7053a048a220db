package action

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Container is a local container, as a driver lists it, with the name of that driver.
type Container struct {
	Driver string
	runtime.Container
}

// Key returns the slot that the container belongs to.
func (c Container) Key() record.SlotKey {
	return record.SlotKey{Job: c.Labels.Job, Incarnation: c.Labels.Incarnation, Slot: c.Labels.Slot}
}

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
	out := make(map[record.SlotKey][]Container, len(all))
	for i := range all {
		if k := all[i].Key(); out[k] == nil {
			out[k] = all[i : i+1 : i+1] // the limited capacity keeps append from overwriting the input
		} else {
			out[k] = append(out[k], all[i])
		}
	}
	return out
}

// ContainerOf returns the local container that runs the assignment's task, or nil. Usually that container was created for the assignment's
// epoch. If the node already ran an up-to-date container when it won the slot, the assignment reuses that container and ends when it exits.
func ContainerOf(a *record.Assignment, containers []Container) *Container {
	var reused *Container
	for i := range containers {
		c := &containers[i]
		if c.Labels.Epoch == a.RunEpoch() || c.ID == a.ReusedContainer {
			return c
		}

		reusable := !a.StopFirst && c.Labels.Epoch <= a.Epoch() && c.Labels.TemplateHash == a.Hash
		if !reusable {
			continue
		}

		// The container in the attempt's record takes precedence, even if it has exited.
		foundRecorded := reused != nil && reused.ID == a.ContainerID
		switch {
		case c.ID == a.ContainerID:
			reused = c
		case c.State == runtime.Running && !foundRecorded:
			reused = c
		}
	}
	return reused
}
