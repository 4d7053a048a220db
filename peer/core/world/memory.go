package world

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// Memory is what a node remembers about a slot besides its record. Each node has its own, and loses
// it when its process ends.
type Memory struct {
	Vacancy *Vacancy       // nil unless the slot is wanted and nobody serves it
	MoveAt  time.Time      // the slot is not moved before this time, since the last try found no taker
	Stay    Stay           // why the slot is not moved
	Release ReleaseRequest // when the owner of the slot was asked to let it go
	// Unanswered is the highest epoch that this node has awarded without getting an answer, or
	// without having the record that the answer spoke of. The next award needs a higher epoch.
	Unanswered uint64
}

// A Vacancy is what a node remembers about a slot that is wanted and that nobody serves.
type Vacancy struct {
	Since    time.Time     // when it was first seen, or when the last auction of this node found no taker
	Patience time.Duration // how long to leave the slot to the nodes that rank higher

	// The auctions of this node that found no taker.
	Tries     int       // how many there were
	Why       string    // why the last one found none
	AuctionID string    // the id of the last one
	RetryAt   time.Time // no auction before this time, unless the job changes, or a node so that it may take the slot
	Room      bool      // it can help if a node gets more room
	RoomAt    time.Time // from this time on an auction if a node seems to have room; zero if not only room was lacking
	HeardAt   time.Time // no auction before this time at all: the record of a node that has the slot may be on its way

	// What the nodes that rank higher answered.
	AskAt  time.Time // they are not asked before this time
	Asked  int       // how often they were asked
	Asking bool      // they are being asked now
	StepIn bool      // none of them said that it takes care of the slot
	Silent time.Time // since when StepIn is true; zero if it is false
}

// A Stay says why a slot that should be moved or replaced is still where it is: its last auction
// found no taker. Only the coordinator of the job has it.
type Stay struct {
	Epoch uint64 // of the copy that stays
	Hash  string // the template hash of the job at that auction
	Why   string // why no node took the slot
	Tries int    // how many auctions in a row found no taker
	Soon  string // what a node that will take the slot has to do first; why is empty then
}

// ReleaseRequest says that the owner of a slot was asked to stop its task, so that the slot can be placed anew. Until
// its record says so, or the question may have been lost, the slot counts as being moved.
type ReleaseRequest struct {
	Epoch uint64
	Until time.Time
}

// MemoryOf returns what is remembered of a slot, to be read.
func (w *World) MemoryOf(k record.SlotKey) Memory {
	if m := w.Memory[k]; m != nil {
		return *m
	}
	return Memory{}
}

// VacancyOf returns what is remembered of an unserved slot, or nil.
func (w *World) VacancyOf(k record.SlotKey) *Vacancy {
	if m := w.Memory[k]; m != nil {
		return m.Vacancy
	}
	return nil
}
