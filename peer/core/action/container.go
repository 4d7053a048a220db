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

// LeftNetworkOf reports whether the sidecar c is not in the network namespace that its network owner has now, as after a restart
// of the owner. If the driver does not name the namespaces, that is taken to be so if c started before the owner.
func (c *Container) LeftNetworkOf(owner *Container) bool {
	switch {
	case c.Network != "" && owner.Network != "":
		return c.Network != owner.Network
	case c.PID == 0 || owner.PID == 0:
		return false // a busy engine does not report the start times either
	}
	return c.StartedAt.Before(owner.StartedAt)
}

// Listing is what the drivers have said about the containers of a node. It never changes.
type Listing struct {
	Containers []Container
	Unlisted   map[string]bool // the drivers that did not respond: their containers are those of the listing before
	At         time.Time       // when the drivers were asked; zero before the first listing
}

// Complete reports whether all drivers have listed their containers.
func (l Listing) Complete() bool { return !l.At.IsZero() && len(l.Unlisted) == 0 }

// BySlot groups containers by their slots. The caller must not change the lists, since most are subslices of all.
func BySlot(all []Container) map[record.SlotKey][]Container {
	out := make(map[record.SlotKey][]Container, len(all))
	for i := range all {
		if k := all[i].Key(); out[k] == nil {
			out[k] = all[i : i+1 : i+1]
		} else {
			out[k] = append(out[k], all[i])
		}
	}
	return out
}

// ContainerOf returns the local container that runs attempt a, or nil. Usually that container was created for the attempt's epoch.
// If the node already ran an up-to-date container when it won the slot, the attempt reuses that container and ends when it exits.
func ContainerOf(a *record.Assignment, containers []Container) *Container {
	var reused *Container
	for i := range containers {
		c := &containers[i]
		if c.Labels.Epoch == a.Ran() || c.ID == a.ReusedContainer {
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
