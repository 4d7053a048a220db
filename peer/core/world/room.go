package world

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Room is the capacity that a waiting task gets once other tasks have moved off one node.
type Room struct {
	Node  api.NodeID // "" if no moves are known to help
	Tasks string     // the tasks that move, for users
	Held  bool       // the moves have begun, and the node keeps the capacity for the task; otherwise they need orch rebalance
}

// RoomFor returns the room of a waiting task, or the zero Room.
func (w *World) RoomFor(key record.SlotKey) Room {
	if vacancy := w.VacancyOf(key); vacancy != nil {
		return vacancy.Room
	}
	return Room{}
}

// RoomOwner returns the one waiting task for which tasks are moving off this node, or the zero key.
func (w *World) RoomOwner() record.SlotKey {
	for key, memory := range w.Memory {
		if memory.Vacancy != nil && memory.Vacancy.Room.IsHeldOn(w.Self) {
			return key
		}
	}
	return record.SlotKey{}
}

// IsHeldOn reports whether the node keeps capacity for the waiting task.
func (r Room) IsHeldOn(id api.NodeID) bool { return r.Held && r.Node == id }

// WithMoves adds the tasks that have made way to the reason for the waiting task's auction.
func (r Room) WithMoves(why *reason.Reason) *reason.Reason {
	if !r.Held {
		return why
	}
	return reason.Stored(reason.New(reason.AfterMoves, why, r.Tasks).String(), why.Kind())
}
