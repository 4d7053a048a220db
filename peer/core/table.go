package core

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Changed describes a change of one key of the table. Before or After is empty if the key had or has no record, or one of a kind for
// which Entry has no field.
type Changed struct {
	Key           string
	Before, After Entry
	Written       time.Time // by the clock of the node that wrote the record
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
func (c *Core) Load(r gossip.Record) { c.index.Apply(r, time.Time{}) }

// Apply updates the index after the table has changed: changed has the new records, and dropped the keys that have left the table.
func (c *Core) Apply(now time.Time, changed []gossip.Record, dropped []string) {
	for _, r := range changed {
		c.applyRecord(r, now)
	}
	for _, key := range dropped {
		c.drop(key, now)
	}
}

// applyRecord puts one record into the index. If it changes a job, the pauses of that job's slots end.
func (c *Core) applyRecord(r gossip.Record, now time.Time) {
	before := c.entry(r.Key)
	if !c.index.Apply(r, now) {
		return
	}
	after := c.entry(r.Key)
	c.examineAgain(after)
	if was, is := before.Job, after.Job; was != nil && is != nil {
		c.slotsStale = c.slotsStale || is.Removed || is.Incarnation() != was.Incarnation()
		if is.Removed {
			delete(c.preparing, preparationKey{job: is.Spec.Name})
			delete(c.preparing, preparationKey{job: is.Spec.Name, canary: true})
		}
		written := is.Version() != was.Version()
		if written { // whoever changed the job may have removed the cause of its failures
			delete(c.failures, is.Spec.Name)
		}
		// A node may take the slots now, although none took them before.
		if written || is.Hash != was.Hash || !is.Spec.SamePlacement(was.Spec) {
			for i := range c.index.PossibleSlots(was) {
				c.endPauses(is.Slot(i))
			}
		}
	}

	if set, ok := c.index.Get(r.Key).(*record.AnonymousSet); ok && c.index.Jobs[set.Key.Job] != nil { // other nodes may take the slot now
		c.endPauses(c.index.Jobs[set.Key.Job].Slot(set.Key.Slot))
	}
	if c.cfg.Changed != nil {
		c.cfg.Changed(Changed{r.Key, before, after, time.UnixMilli(r.Time), now})
	}
}

// endPauses lets slot k be auctioned again at once.
func (c *Core) endPauses(k record.SlotKey) {
	if c.memory[k] == nil {
		return
	}

	m := c.memoryOf(k)
	m.MoveAt, m.Stay = time.Time{}, world.Stay{}
	if m.Vacancy != nil {
		m.Vacancy.RetryAt = time.Time{}
	}
}

// drop removes a key that has left the table from the index, unless it has come back meanwhile.
func (c *Core) drop(key string, now time.Time) {
	if _, still := c.cfg.Cluster.Get(key); still {
		return
	}
	before := c.entry(key)
	c.examineAgain(before)
	c.index.Drop(key)
	c.slotsStale = true
	if c.cfg.Changed != nil {
		c.cfg.Changed(Changed{Key: key, Before: before, Written: now, Now: now})
	}
}

// examineAgain has the next tick examine the job of e, if e is the record of a slot.
func (c *Core) examineAgain(e Entry) {
	if e.Slot != nil {
		c.steady.Forget(e.Slot.Key.Job)
	}
}

// entry returns what the index has under one key of the table.
func (c *Core) entry(key string) Entry {
	switch v := c.index.Get(key).(type) {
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

// Correct resets what the index has under a key to what the table has. The caller uses it for records from [Core.Outbox] that the table
// did not take.
func (c *Core) Correct(key string) {
	var changed time.Time
	if a := c.entry(key).Slot; a != nil {
		changed = a.SeenAt
		c.steady.Forget(a.Key.Job)
	}
	c.index.Drop(key)
	if r, ok := c.cfg.Cluster.Get(key); ok {
		c.index.Apply(r, changed)
	}
}

// put encodes a record, applies it to the index, and queues it in the outbox. A failure to encode is only logged.
func (c *Core) put(encode func(time.Time) (gossip.Record, error), now time.Time) {
	r, err := encode(now)
	if err != nil {
		c.log.WithError(err).Error("a record cannot be written")
		return
	}
	c.applyRecord(r, now)
	c.outbox = append(c.outbox, r)
}

// Outbox returns the records that were written since the last call. The caller has to put them into the table.
func (c *Core) Outbox() []gossip.Record {
	out := c.outbox
	c.outbox = nil
	return out
}

// Job returns the record of a job, or nil. It must not be changed.
func (c *Core) Job(name string) *record.Job { return c.index.Jobs[name] }

// Slot returns the record of a slot, or nil. It must not be changed.
func (c *Core) Slot(k record.SlotKey) *record.Assignment { return c.index.Slot(k) }

// Member returns the record of a member, or nil. It must not be changed.
func (c *Core) Member(id api.NodeID) *record.Member { return c.index.Members[id] }

// SealedValues returns the encrypted values of a secret, the present one first and the deployed ones last, or nil if it is unknown.
func (c *Core) SealedValues(name string) (values []record.SealedValue) {
	if s := c.index.Secret(name); s != nil {
		values = slices.Clone(s.Values)
	}
	for _, d := range c.index.DeployedValues(name) {
		values = append(values, d.Value)
	}
	return values
}

// TokenOf returns the API token with that hash. It returns false if there is none, or if it was removed or has expired.
func (c *Core) TokenOf(hash [32]byte, now time.Time) (api.Token, bool) {
	text := hex.EncodeToString(hash[:])
	for _, t := range c.index.Tokens {
		if t.Hash == text && !t.Removed && !t.Expired(now) {
			return status.Token(t, now), true
		}
	}
	return api.Token{}, false
}

// ChangedHistories returns the names of the jobs whose earlier versions have changed since the last call, sorted. The caller has
// to write them to disk, or to delete them if there are none.
func (c *Core) ChangedHistories() []string {
	changed := c.index.Versions.Changed
	c.index.Versions.Changed = map[string]bool{}
	return slices.Sorted(maps.Keys(changed))
}

// History returns the earlier versions of a job that are to be kept on disk. Those of removed jobs are left out, since their variables
// may be secret.
func (c *Core) History(job string) index.Replaced {
	return slices.DeleteFunc(slices.Clone(c.index.Versions.Of[job]), func(v index.Version) bool { return v.Gone })
}

// LoadHistory reads b, the file with the earlier versions of a job. It is called at start, after [Core.Load] has loaded the job. It
// reports whether the file is still needed: not if the job is gone, or if the file is of another cluster. It skips versions that it
// cannot read, and says so in the error.
func (c *Core) LoadHistory(job string, b []byte) (needed bool, err error) {
	if !c.index.CanRead(job) {
		return true, nil // a later release wrote the job, and can read the file too
	}
	cur := c.index.Jobs[job]
	if cur == nil || cur.Removed {
		return cur == nil && c.loss != nil, nil // the file may be all that is left of the job
	}
	var f index.ReplacedFile
	if err := wire.Unmarshal(b, &f); err != nil {
		return false, err
	}
	if f.Cluster != c.cfg.ClusterID {
		return false, nil
	}
	for _, line := range f.Versions {
		j, bad := record.ReadJob(line.Record)
		if bad == nil && j.Spec.Name != job {
			bad = fmt.Errorf("it names job %.80q", j.Spec.Name)
		}
		if bad != nil {
			err = errors.Join(err, fmt.Errorf("version %d: %w", line.Stamp.Minor, bad))
			continue
		}
		if line.ETag == cur.ETag { // the table lost the write that followed
			continue
		}
		j.Spec = j.Spec.Spec()
		j.Stamp = line.Stamp
		j.ETag = line.ETag
		c.index.Versions.Append(index.Version{Job: j, Void: line.Void})
	}
	delete(c.index.Versions.Changed, job)
	return true, err
}
