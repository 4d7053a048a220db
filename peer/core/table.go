package core

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/deploys"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Table is the core's side of the replicated table. It keeps the index up to date, and owns the records that the node has written and
// not yet stored. Other parts write records through it.
type Table struct {
	*basis
	listener tableListener

	outbox     []gossip.Record  // records that are in the index, but not yet in the table
	slotsStale bool             // slots may have left the table since the last tick, see [Core.forgetSlots]
	loss       *world.TableLoss // nil unless the table was damaged or lost
}

// A tableListener is told of changes to the index, so that state which depends on a record does not outlive it.
type tableListener interface {
	recordApplied(key string, before, after Entry)
	recordDropped(before Entry)
}

// Changed describes a change of one key of the table. Before or After is empty if the key had or has no record, or one of a kind for
// which Entry has no field.
type Changed struct {
	Key           string
	Before, After Entry
	Written       time.Time // when the record was written, on the writer's clock
	Now           time.Time
}

// Entry is the decoded record under one key of the table. At most one field is set.
type Entry struct {
	Job    *record.Job
	Slot   *record.Assignment
	Member *record.Member
	Volume *record.Volume
	Secret *record.Secret
	Token  *record.Token

	Receiver *record.Receiver
	Address  *record.Address
}

// Load puts a record from this node's disk into the index, before anything else happens.
func (t *Table) Load(r gossip.Record) { t.index.Apply(r, time.Time{}) }

// Apply updates the index with the records that changed in the table and the keys that were dropped from it.
func (t *Table) Apply(now time.Time, changed []gossip.Record, dropped []string) {
	for _, r := range changed {
		t.applyRecord(r, now)
	}
	for _, key := range dropped {
		t.drop(key, now)
	}
}

// applyRecord applies one record to the index, and notifies the listeners if the index changed.
func (t *Table) applyRecord(r gossip.Record, now time.Time) {
	before := t.entry(r.Key)
	if !t.index.Apply(r, now) {
		return
	}
	after := t.entry(r.Key)

	if old, next := before.Job, after.Job; old != nil && next != nil {
		t.slotsStale = t.slotsStale || next.Removed || next.Incarnation() != old.Incarnation()
	}

	t.listener.recordApplied(r.Key, before, after)
	if t.cfg.Changed != nil {
		t.cfg.Changed(Changed{r.Key, before, after, time.UnixMilli(r.Time), now})
	}
}

// drop removes a dropped key from the index and notifies the listeners, unless the key has reappeared in the table.
func (t *Table) drop(key string, now time.Time) {
	if _, exists := t.cfg.Cluster.Get(key); exists {
		return
	}

	before := t.entry(key)
	t.listener.recordDropped(before)
	t.index.Drop(key)
	t.slotsStale = true
	if t.cfg.Changed != nil {
		t.cfg.Changed(Changed{Key: key, Before: before, Written: now, Now: now})
	}
}

// entry returns the decoded record for a table key.
func (t *Table) entry(key string) Entry {
	switch v := t.index.Get(key).(type) {
	case *record.Job:
		return Entry{Job: v}
	case *record.Assignment:
		return Entry{Slot: v}
	case *record.Member:
		return Entry{Member: v}
	case *record.Volume:
		return Entry{Volume: v}
	case *record.Secret:
		return Entry{Secret: v}
	case *record.Token:
		return Entry{Token: v}
	case *record.Receiver:
		return Entry{Receiver: v}
	case *record.Address:
		return Entry{Address: v}
	}
	return Entry{}
}

// Correct resets a key in the index to the table's record. The caller uses it when the table rejects a record from [Table.Outbox].
func (t *Table) Correct(key string) {
	var changed time.Time
	if a := t.entry(key).Slot; a != nil {
		changed = a.SeenAt
		t.listener.recordDropped(Entry{Slot: a})
	}

	t.index.Drop(key)
	if r, ok := t.cfg.Cluster.Get(key); ok {
		t.index.Apply(r, changed)
	}
}

// put encodes a record, applies it to the index, and queues it in the outbox. A failure to encode is only logged.
func (t *Table) put(encode func(time.Time) (gossip.Record, error), now time.Time) {
	r, err := encode(now)
	if err != nil {
		t.log.WithError(err).Error("failed to encode a record")
		return
	}
	t.applyRecord(r, now)
	t.outbox = append(t.outbox, r)
}

// Outbox returns the records that were written since the last call. The caller has to put them into the table.
func (t *Table) Outbox() []gossip.Record {
	out := t.outbox
	t.outbox = nil
	return out
}

// updateSlot applies a change to a copy of this node's assignment for the given slot and epoch, and writes the result if it differs. It
// does nothing if the attempt has ended or has been superseded.
func (t *Table) updateSlot(k record.SlotKey, epoch uint64, now time.Time, change func(*record.Assignment)) {
	old := t.index.Slot(k)
	if !t.ownsAttempt(old, epoch) || old.State.Final() {
		return
	}

	a := *old
	change(&a)
	if old.Preempted() && a.State.Live() {
		return // a start in progress must not revive a preempted task
	}

	t.settlePorts(old, &a)
	if a.Good() || a.State == api.Complete {
		a.Earlier = nil // the old instance is not needed any more, and is stopped
	}
	if a == *old {
		return
	}

	a.Stamp.Minor, a.Stamp.Writer = old.Stamp.Minor+1, string(t.writer) // change may have raised the epoch
	t.put(a.Record, now)
}

// SetLoss records that this node's table was damaged or lost. A nil value marks the table as restored.
func (t *Table) SetLoss(l *world.TableLoss) { t.loss = l }

// Loss returns how this node's table was damaged or lost, or nil if it is intact.
func (t *Table) Loss() *world.TableLoss { return t.loss }

// incarnationsKnown reports whether this node's table is complete enough to conclude that a missing job was removed. The node must have
// been up for bootGrace and have synced with every live node. If there are other nodes, it must have synced with at least one. Nodes
// that are reachable only by gossip are ignored, because their records arrive through other nodes.
func (t *Table) incarnationsKnown(w *world.World) bool {
	// A lost table is never complete. Only the simulator sets the planted bug.
	if w.Now.Sub(t.cfg.Started) < bootGrace || t.loss != nil && t.faults.Bug != planted.TrustsLostTable {
		return false
	}

	others, synced := 0, 0
	for id, n := range w.Nodes {
		if id == t.cfg.ID || n.Left {
			continue
		}
		others++
		switch {
		case t.cfg.Cluster.Synced(id):
			synced++
		case n.Alive && !n.GossipOnly:
			// The unsynced node may have jobs that the local table lacks, and their containers must not be removed.
			return false
		}
	}
	return others == 0 || synced > 0
}

func (t *Table) putEdit(e *deploys.Edit, now time.Time) {
	for _, v := range e.Values() {
		t.put(v.Record, now)
	}
}
