package core

import (
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// An Amendment is a user's change to this node's member record, such as a drain. It changes m, a copy of the record. The change outlives
// a restart of the agent.
type Amendment func(c *Core, m *record.Member, now time.Time) error

// Drain returns the amendment that makes the node give up its tasks and take no new ones.
func Drain(d api.Draining) Amendment {
	return func(c *Core, m *record.Member, now time.Time) error {
		if c.departure.leaving {
			return api.Errorf(api.Invalid, "node %s is leaving already", c.cfg.Name)
		}
		m.Draining, m.DrainBy = true, time.Time{}
		if t := d.Timeout; t != nil {
			m.DrainBy = now.Add(time.Duration(*t)).Round(0).UTC()
		}
		return nil
	}
}

// Cordon returns the amendment that makes the node take no new tasks.
func Cordon() Amendment {
	return func(_ *Core, m *record.Member, _ time.Time) error {
		m.Cordoned = true
		return nil
	}
}

// Resume returns the amendment that makes the node take tasks again, whether it drains, is cordoned or is leaving.
func Resume() Amendment {
	return func(c *Core, m *record.Member, _ time.Time) error {
		c.departure.leaving = false
		m.Draining = false
		m.DrainBy = time.Time{}
		m.Cordoned = false
		return nil
	}
}

// Label returns the amendment that sets or deletes labels that users give the node.
func Label(change api.LabelChange) Amendment {
	return func(c *Core, m *record.Member, _ time.Time) error {
		if err := change.Validate(); err != nil {
			return err
		}
		given := maps.Clone(m.Given)
		if given == nil {
			given = map[string]string{}
		}
		for key, value := range change {
			if value == nil {
				delete(given, key)
			} else {
				given[key] = *value
			}
		}
		if len(given) > api.MaxGivenLabels {
			return api.Errorf(api.Invalid, "node %s would be given %d labels (at most %d)", c.cfg.Name, len(given), api.MaxGivenLabels)
		}
		m.Given, m.Labels = given, c.labels(given)
		return nil
	}
}

// Amend returns this node's member record after an amendment, and whether it differs from the present one. The caller writes it to the
// table.
func (c *Core) Amend(change Amendment, now time.Time) (next *record.Member, changed bool, err error) {
	if err := c.Ready(); err != nil {
		return nil, false, err
	}
	old := c.index.Members[c.cfg.ID]
	if old == nil || old.Removed {
		return nil, false, api.Errorf(api.NotReady, "node %s is no member at the moment", c.cfg.Name)
	}
	m := *old
	if err := change(c, &m, now); err != nil {
		return nil, false, err
	}
	if m.Same(old) {
		return old, false, nil
	}
	m.Stamp = c.writer.Next(old.Stamp)
	m.Stamp.Minor++ // so that it wins if a tick writes a new figure before the caller has stored it
	return &m, true, nil
}

// enroll returns this node's member record, and whether the table has none or a different one. It puts a new record into the index, but
// not into the outbox.
func (c *Core) enroll(now time.Time) (gossip.Record, bool) {
	m := &record.Member{
		ID: c.cfg.ID, Name: c.cfg.Name, Address: c.cfg.Cluster.Address(), Labels: c.labels(nil), OS: c.cfg.OS, Arch: c.cfg.Arch,
		Engine: c.engine, GPUs: c.cfg.GPUs,
	}
	old := c.index.Members[c.cfg.ID]
	if old == nil || old.Removed {
		m.Stamp.Major = record.NextIncarnation(now.UnixMilli(), old)
		m.Stamp.Minor = 1
	} else {
		m.Draining = old.Draining
		m.DrainBy = old.DrainBy
		m.Cordoned = old.Cordoned
		m.Given = old.Given
		m.OtherMemory = c.otherMemoryToRecord(old.OtherMemory)
		m.BusyCPUs = c.busyCPUsToRecord(old.BusyCPUs, now)
		m.Labels = c.labels(old.Given)
		m.Address = c.addressToRecord(old.Address)
		if m.Same(old) {
			return gossip.Record{}, false
		}
		m.Stamp.Major, m.Stamp.Minor = old.Stamp.Major, old.Stamp.Minor+1
	}
	m.Stamp.Writer = string(c.writer)
	r, err := m.Record(now)
	if err != nil {
		c.log.WithError(err).Error("cannot write the member record of this node")
		return gossip.Record{}, false
	}
	c.index.Apply(r, now)
	return r, true
}

// Removal returns the record that removes a member, or nil if the node is not a member. A node that died right after it joined may have
// no record, so it is enough that gossip names it.
func (c *Core) Removal(id api.NodeID, now time.Time) (*gossip.Record, error) {
	old := c.index.Members[id]
	if old == nil && id != c.cfg.ID {
		if n := c.nodes(now)[id]; n != nil {
			old = &record.Member{ID: id, Name: n.Name, Labels: map[string]string{}, Stamp: gossip.Stamp{Major: uint64(now.UnixMilli())}}
		}
	}
	if old == nil || old.Removed {
		return nil, nil
	}
	next := *old
	next.Removed, next.Stamp = true, c.writer.Removal(old.Stamp)
	r, err := next.Record(now)
	return &r, err
}

// labels returns this node's own labels, overridden by those that users gave it.
func (c *Core) labels(given map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, c.cfg.Labels)
	maps.Copy(all, given)
	return all
}

// zone returns this node's zone, as it appears in gossip and in bids.
func (c *Core) zone() string {
	zone := c.cfg.Labels["zone"]
	if m := c.index.Members[c.cfg.ID]; m != nil && !m.Removed {
		if given, ok := m.Given["zone"]; ok {
			zone = given
		}
	}
	return reason.Shorten(zone, maxZone)
}

// drainExpired reports whether the deadline of this node's drain has passed.
func (c *Core) drainExpired(now time.Time) bool {
	m := c.index.Members[c.cfg.ID]
	return m != nil && m.Draining && !m.DrainBy.IsZero() && !now.Before(m.DrainBy)
}

// durableDisks is how many disks make a write safe, where there are as many members.
const durableDisks = 3

// forgetAfter is the default of Config.Forget: how long a member can be absent before tombstones are dropped without its having seen
// them.
const forgetAfter = 7 * 24 * time.Hour

// returnShare is the divisor of Config.Forget for which this node has to miss a member itself before it stops waiting for it: an hour of
// a week. After a power cut of a month, the members come back one by one.
const returnShare = 168

// Alone reports whether this node is the only member in the table. It is false if the table does not have this node as a member, unless
// the table was lost.
func (c *Core) Alone() bool {
	own := c.index.Members[c.cfg.ID]
	if own == nil && c.loss == nil || own != nil && own.Removed {
		return false
	}
	for id, m := range c.index.Members {
		if id != c.cfg.ID && !m.Removed {
			return false
		}
	}
	return true
}

// DurableDisks returns on how many nodes' disks a write has to be to count as durable: three, or all members if there are fewer. A
// node that is alive and ready counts even if its member record has not arrived yet.
func (c *Core) DurableDisks(now time.Time) int {
	n := 0
	for _, m := range c.index.Members {
		if !m.Removed {
			n++
		}
	}
	if n >= durableDisks {
		return durableDisks
	}
	for id, v := range c.nodes(now) {
		if c.index.Members[id] == nil && v.Coordinates() {
			n++
		}
	}
	return max(1, min(durableDisks, n))
}

// TombstoneWitnesses lists the members that must have seen a tombstone before the table drops it: all that are not removed, except
// those that no node has compared tables with for Config.Forget. Heard has the time of each member's last comparison in Unix ms,
// as [gossip.Meta] does, so it does not matter how often this node restarts.
func (c *Core) TombstoneWitnesses(heard map[string]int64, now time.Time) []gossip.Member {
	var nodes map[api.NodeID]*world.Node // made when needed: each sync asks, and mostly no member has been away
	longAbsent := func(id api.NodeID) bool {
		if id == c.cfg.ID || now.Sub(c.cfg.Started) <= c.cfg.Forget/returnShare { // this node has missed nobody for so long
			return false
		}
		if nodes == nil {
			nodes = c.nodes(now)
		}
		n := nodes[id]
		return n != nil && !n.Alive && now.Sub(n.AbsentSince) > c.cfg.Forget/returnShare
	}
	out := make([]gossip.Member, 0, len(c.index.Members))
	for id, m := range c.index.Members {
		if m.Removed {
			continue
		}
		p := gossip.Member{ID: string(id), Joined: int64(m.Stamp.Major)}
		if now.UnixMilli()-max(heard[p.ID], p.Joined) > c.cfg.Forget.Milliseconds() && longAbsent(id) {
			continue
		}
		out = append(out, p)
	}
	return out
}
