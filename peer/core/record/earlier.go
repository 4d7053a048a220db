package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// When an attempt at a slot replaces another, the earlier container goes on until the new one is
// good: it runs, is healthy and, if the job was changed, has done so for Job.Update.Monitor. If the
// new one fails, the earlier one stays. The record of the slot is about the last attempt, but names
// the earlier one too, so that all nodes know what serves the slot. The owner of the new attempt writes
// that name when it accepts the award. Once the new attempt has ended, only the node with the
// earlier copy writes the record, since only that node sees the copy end.

// Earlier is an attempt that serves a slot although another one has followed it.
type Earlier struct {
	Epoch       uint64     `json:"epoch"`
	Node        api.NodeID `json:"node"`
	Hash        string     `json:"template_hash,omitempty"`
	ContainerID string     `json:"container_id"`
	StartedAt   time.Time  `json:"started_at,omitzero"` // zero while it does not run, and is to be started again
	Listens     string     `json:"listens,omitempty"`   // as in Assignment
	HealthyAt   time.Time  `json:"healthy_at,omitzero"` // as in Assignment
}

// AdoptEarlier notes that the attempt runs in the container of the copy before it, which has worked since longer ago.
func (a *Assignment) AdoptEarlier(h *runtime.Container) {
	if e := a.Earlier; e != nil && e.ContainerID == h.ID {
		if a.Earlier = nil; a.Health == runtime.Healthy && !e.HealthyAt.IsZero() {
			a.HealthyAt = e.HealthyAt
		}
	}
}
