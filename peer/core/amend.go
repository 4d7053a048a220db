package core

import (
	"maps"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// An Amendment changes this node's member record, of which it gets a copy. Unlike what the node
// finds out when it starts, such a change outlives a restart.
type Amendment func(c *Core, m *record.Member, now time.Time) error

// Drain makes the node give up its tasks and take no new ones.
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

// Cordon makes the node take no new tasks.
func Cordon() Amendment {
	return func(_ *Core, m *record.Member, _ time.Time) error {
		m.Cordoned = true
		return nil
	}
}

// Resume makes the node take tasks again, whether it drains, is cordoned or is leaving.
func Resume() Amendment {
	return func(c *Core, m *record.Member, _ time.Time) error {
		c.departure.leaving = false
		m.Draining, m.DrainBy, m.Cordoned = false, time.Time{}, false
		return nil
	}
}

// Label changes the labels that users gave the node.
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

// Amend returns this node's member record after an amendment, and whether that changed it.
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
	return &m, true, nil
}

// enroll returns this node's member record, and whether the table has none or a different one. It
// puts a new record into the index, but not into the outbox.
func (c *Core) enroll(now time.Time) (gossip.Record, bool) {
	m := &record.Member{ID: c.cfg.ID, Name: c.cfg.Name, Address: c.cfg.Cluster.Address(), Labels: c.labels(nil), OS: c.cfg.OS, Arch: c.cfg.Arch, Engine: c.engine, GPUs: c.cfg.GPUs}
	old := c.index.Members[c.cfg.ID]
	if old == nil || old.Removed {
		m.Stamp.Major, m.Stamp.Minor = uint64(now.UnixMilli()), 1
		if old != nil {
			m.Stamp.Major = max(m.Stamp.Major, old.Stamp.Major+1)
		}
	} else {
		m.Draining, m.DrainBy, m.Cordoned = old.Draining, old.DrainBy, old.Cordoned
		m.Given, m.Labels, m.Address = old.Given, c.labels(old.Given), c.addressToRecord(old.Address)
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

// Removal returns the record that removes a member, or nil if the node is not a member. A node that
// died right after it joined may have no record, so it is enough that gossip names it.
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
	next.Removed, next.Stamp = true, c.writer.Last(old.Stamp)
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
