// Package nodetest has fixtures for the tests below peer/core that need a whole [core.Core]: single nodes in virtual
// time, whose tables and members the test fills.
//
// It imports package core, so only external test packages can use it. What needs no Core is in records.go.
package nodetest

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// Cluster is what surrounds a node that no other node talks to: its table, and the members that
// gossip lists.
type Cluster struct {
	Replica *gossip.Table
	Others  *[]members.Member
}

// Members returns Others.
func (c Cluster) Members() []members.Member { return *c.Others }

// Newest returns the latest boot of each member.
func (c Cluster) Newest() map[string]members.Member { return members.Newest(*c.Others) }

// Get returns a record of the replica.
func (c Cluster) Get(key string) (gossip.Record, bool) { return c.Replica.Get(key) }

// EverSynced reports that the node has never compared its table with another.
func (c Cluster) EverSynced() bool { return false }

// Address returns no address.
func (c Cluster) Address() string { return "" }

// Apart returns no conflicts of versions.
func (c Cluster) Apart() []members.VersionConflict { return nil }

// Dead reports whether the test gave the node the tag "dead", which real nodes do not have.
func (c Cluster) Dead(id string) (bool, string, time.Time) {
	for _, m := range c.Members() {
		if m.ID == id && m.Tags["dead"] != "" {
			return true, m.Tags["dead"], m.Since
		}
	}
	return false, "", time.Time{}
}

// RouteTo returns the route that the test gave the node with the tags "nat" and "via", which real nodes do not have.
func (c Cluster) RouteTo(id string) members.Route {
	for _, m := range c.Members() {
		if m.ID == id {
			return members.Route{Undialable: m.Tags["nat"] != "" || m.Tags["via"] != "", Via: m.Tags["via"]}
		}
	}
	return members.Route{}
}

// Synced reports whether the test gave the node the tag "synced", which real nodes do not have.
func (c Cluster) Synced(id api.NodeID) bool {
	return slices.ContainsFunc(*c.Others, func(m members.Member) bool { return m.ID == string(id) && m.Tags["synced"] != "" })
}

// Always is later than any time in a test. A node that has synced then has synced since any event.
var Always = time.Date(3000, 1, 1, 0, 0, 0, 0, time.UTC)

// SyncedAt returns [Always] unless the test gave the node the tag "silent", so that a test can skip time and keep a current view.
func (c Cluster) SyncedAt(id api.NodeID) time.Time {
	if slices.ContainsFunc(*c.Others, func(m members.Member) bool { return m.ID == string(id) && m.Tags["silent"] != "" }) {
		return time.Time{}
	}
	return Always
}

// NewCore returns node a, its table, and the record of the job web, which it has just created.
func NewCore(t testing.TB, now time.Time, others *[]members.Member) (*core.Core, *gossip.Table, gossip.Record) {
	t.Helper()
	return NewCoreOf(t, "a", now, others)
}

// NewCoreOf is [NewCore] for a node with another id. Only ids of real nodes can have member records.
func NewCoreOf(t testing.TB, id api.NodeID, now time.Time, others *[]members.Member) (*core.Core, *gossip.Table, gossip.Record) {
	t.Helper()
	table := gossip.NewTable(record.Rules())
	c := core.New(core.Config{
		Zones: time.LoadLocation, //nolint:forbidigo // a fixture stands for the caller of the core
		ID:    id, Boot: "b1", Name: "a", OS: "linux", Arch: "amd64",
		Capacity: api.Resources{CPUs: 8000, Memory: 8 << 30}, Drivers: []string{"fake"},
		Allow: api.Allowances(), MaxStarts: 8, Fresh: true, Started: now,
		Cluster: Cluster{Replica: table, Others: others}, Log: testkit.Quiet(),
		Random: func() float64 { return 0.5 }, NewID: func() string { return "x" },
	})
	c.Machine.SetContainers(nil, nil, now)
	Tick(c, now)
	spec := api.NewJob()
	spec.Name, spec.Driver = "web", "fake"
	return c, table, Create(t, c, table, spec, now)
}

// Tick lets the node look at everything once, and returns what it decides to do.
func Tick(c *core.Core, now time.Time) []action.Action {
	if c.BeforeTick(now) {
		c.BecomeReady(now, nil)
	}
	_, actions := c.Tick(now)
	return actions
}

// NextRecord returns the record that carries out a change, or nil if there is nothing to change.
func NextRecord(c *core.Core, ch change.Change, now time.Time) (*gossip.Record, error) {
	j, err := c.Editor().Next(ch, now)
	if err != nil || j == nil {
		return nil, err
	}
	r, err := j.Record(now)
	return &r, err
}

// Put carries out a change, which has to succeed, and returns the record of the job. It is empty if nothing changes.
func Put(t testing.TB, c *core.Core, table *gossip.Table, ch change.Change, now time.Time) (r gossip.Record) {
	t.Helper()
	next, err := NextRecord(c, ch, now)
	testkit.Must(t, err)
	if next == nil {
		return r
	}
	m := table.Load(now, *next)
	if len(m.Refused) > 0 {
		t.Fatalf("the table refuses %v", m.Refused)
	}
	c.Table.Apply(now, m.Changed, nil)
	return *next
}

// Create creates a job on the node.
func Create(t testing.TB, c *core.Core, table *gossip.Table, spec api.Job, now time.Time) gossip.Record {
	t.Helper()
	return Put(t, c, table, change.Create(spec, api.WriteOptions{}), now)
}

// Learn tells the node of a record that another one has written.
func Learn(t testing.TB, c *core.Core, table *gossip.Table, v interface {
	Record(now time.Time) (gossip.Record, error)
}, now time.Time) {
	t.Helper()
	r, err := v.Record(now)
	testkit.Must(t, err)
	c.Table.Apply(now, table.Load(now, r).Changed, nil)
}

// Node is a Core with its table and its clock, which the test moves.
type Node struct {
	*core.Core
	T       testing.TB
	Replica *gossip.Table
	Now     time.Time
}

// New returns node a, which is the only member of its cluster and has the job web.
func New(t *testing.T) *Node {
	n := &Node{T: t, Now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	var all []members.Member
	n.Core, n.Replica, _ = NewCore(t, n.Now, &all)
	all = []members.Member{{ID: "a", Boot: "b1", Status: members.Alive, Tags: n.Publisher.Tags()}}
	return n
}

// MustTake is [Node.Take] for a record that the table has to accept. It does nothing if r is nil.
func (n *Node) MustTake(r *gossip.Record) {
	n.T.Helper()
	if r == nil {
		return
	}
	m := n.Replica.Load(n.Now, *r)
	if len(m.Refused) > 0 {
		n.T.Fatalf("the table refuses %v", m.Refused)
	}
	n.Table.Apply(n.Now, m.Changed, nil)
}

// Take puts records into the table of the node.
func (n *Node) Take(recs ...gossip.Record) {
	n.Table.Apply(n.Now, n.Replica.Load(n.Now, recs...).Changed, nil)
}

// ReportByStart has the node write r to the record of one of its attempts. A Core takes no reports from outside, so r
// becomes the outcome of a start: the Container that runs, the Reason for which it has Failed, or else the State that
// it has reached. No other field of r counts. The attempt must have its pin and its volumes already.
func (n *Node) ReportByStart(r action.Report, now time.Time) {
	n.T.Helper()
	f := n.Flow(action.Start{Key: r.Key, Epoch: r.Epoch})
	var err error
	reported := false
	for e := f.Resume(nil, now); e != nil; e = f.Resume(err, now) {
		switch e := e.(type) {
		case *effect.Store:
			n.T.Fatalf("the start of %s stores %v, want that its data are recorded already", r.Key, e.Records)
		case *effect.Run:
			reported = true
			switch {
			case r.Container != nil:
				e.Container = *r.Container
			case r.Failed:
				err = errors.New(r.Reason)
			default:
				f.Progress(r.State, r.Reason, now)
				err = runtime.ErrBusy // ends the start without another report
			}
		}
	}
	if !reported {
		n.T.Fatalf("the start of %s ends before it runs a container: %+v", r.Key, n.Table.Slot(r.Key))
	}
}
