package state

import (
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/state/events"
)

// View returns a snapshot of all that this node knows now. The caller owns it and may keep it while the core goes on.
// Only one goroutine at a time may use it, since it fills caches.
func (s *State) View() *world.World {
	s.lock()
	defer s.unlock()
	return s.core.World(time.Now())
}

// Update calls f with exclusive access to the core. Then it releases the core, and puts the records that the core has written into
// the table. It does not wait for the disk.
//
// The whole node waits while f runs, so f must not block. Nor may it keep the core, or call a method of State that takes it. Callbacks
// of the table must not call Update, which would write to the table from within it.
func (s *State) Update(f func(*core.Core)) {
	var recs []gossip.Record
	var delays []time.Duration
	var posted chan struct{}
	s.Read(func(c *core.Core) {
		f(c)
		recs = c.Table.Outbox()
		for _, r := range recs {
			delays = append(delays, c.SendDelay(r))
		}
		if len(recs) > 0 {
			posted = make(chan struct{})
			s.updates.Store(posted, nil)
		}
	})
	if len(recs) == 0 {
		return
	}

	// The core is released by now, since the table calls tableChanged.
	for i, r := range recs { // one by one, so that a stale record does not hold up the others
		_, err := s.Table.Post(delays[i], r)
		s.HandlePutError(r, err)
	}
	s.updates.Delete(posted)
	close(posted)
}

// awaitUpdates waits until the table has the records that the core has written so far.
func (s *State) awaitUpdates() {
	for posted := range s.updates.Range {
		<-posted.(chan struct{})
	}
}

// Read is Update for a function that only asks the core something. It is cheaper than View, since it builds no snapshot. Reads exclude
// each other too, since the core fills caches as it answers.
func (s *State) Read(f func(*core.Core)) {
	s.lock()
	defer s.unlock()
	f(s.core)
}

// Get is [State.Read] for a function with one result, which it returns.
func (s *State) Get[T any](f func(*core.Core) T) (v T) {
	s.Read(func(c *core.Core) { v = f(c) })
	return v
}

// TryRead is Read for a caller that cannot wait: if the core is in use, it returns false and does not call f. It does not add to
// LockCount.
func (s *State) TryRead(f func(*core.Core)) bool {
	if !s.mu.TryLock() {
		return false
	}
	defer s.mu.Unlock()
	f(s.core)
	return true
}

// LockCount returns how often the core was locked until now. If the count stands still, somebody may hold the lock for good.
func (s *State) LockCount() uint64 { return s.locks.Load() }

// lock locks the core and counts that. Code that calls it in place of Update must not make the core write records.
func (s *State) lock() {
	s.mu.Lock()
	s.locks.Add(1)
}

func (s *State) unlock() { s.mu.Unlock() }

// Alive returns the ids of the other nodes that are alive, in order. It asks gossip and takes no lock.
func (s *State) Alive() []string { return s.core.Peers.Alive() }

// AliveIDs is [State.Alive] with the type of the API.
func (s *State) AliveIDs() (ids []api.NodeID) {
	for _, id := range s.Alive() {
		ids = append(ids, api.NodeID(id))
	}
	return ids
}

// NameOf returns the name that a node has in the table, or its short id.
func (s *State) NameOf(id api.NodeID) string {
	s.lock()
	defer s.unlock()
	return events.NodeName(s.core, id)
}

// StopFlows ends the flows of the core where they are, since the node ends. Unlike Update it writes nothing to the table, which has
// stopped or was never opened.
func (s *State) StopFlows() {
	s.lock()
	defer s.unlock()
	s.core.StopFlows()
	s.core.Table.Outbox()
}

// tableChanged is the table's callback. It tells the core about changes of the table, in their order, and wakes the loop.
func (s *State) tableChanged(changed []gossip.Record, dropped []string) {
	s.lock()
	s.core.Table.Apply(time.Now(), changed, dropped)
	wake := s.Nudged
	if len(dropped) > 0 || slices.ContainsFunc(changed, s.core.IsUrgent) {
		wake = s.Woken
	}
	s.unlock()
	Signal(wake)
	s.noteBans(changed)
}

// CatchUp tells the core at once what the table has under the keys of records that were just merged into it. The table's own
// callback may still be busy with earlier changes.
func (s *State) CatchUp(recs []gossip.Record) {
	s.lock()
	defer s.unlock()
	s.core.Table.Apply(time.Now(), s.Table.Current(recs), nil)
}

// HandlePutError handles the result of putting a record of the core into the table. If the table did not take it, the core goes back
// to the record that the table has. If a greater record has won, there is nothing to do, since the core has that or is about to get it.
func (s *State) HandlePutError(r gossip.Record, err error) {
	switch {
	case err == nil:
		return
	case errors.Is(err, gossip.ErrFull):
		s.Log.WithError(err).Warn("cannot store a record: the cluster state is full")
	case !errors.Is(err, gossip.ErrNotKept): // ErrNotKept: the incarnation to which the record belongs has just ended
		s.Log.WithError(err).Debug("a record was superseded")
		return
	}
	s.lock()
	defer s.unlock()
	s.core.Table.RevertKey(r.Key)
}

// Listing returns the last list of this node's containers. It must not be changed.
func (s *State) Listing() action.Listing {
	return s.Get(func(c *core.Core) action.Listing { return c.Machine.Listing() })
}
