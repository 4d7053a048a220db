package notifications_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/notifications"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

var (
	times = notifications.DefaultTimes(1)
	start = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)
)

// A cluster is nodes with a sender and a table each, and one receiver. Time passes in polls.
type cluster struct {
	t        testing.TB
	now      time.Time
	nodes    []*node // by rank
	alerts   []api.Alert
	receiver record.Receiver
	down     bool                            // the receiver takes nothing
	rejects  func([]notifications.Item) bool // says which messages it rejects; may be nil
	pause    time.Duration                   // what it asks for while it is down
	calls    int
	heard    []message
}

// A node is a machine. Its table outlives its agent.
type node struct {
	id     api.NodeID
	sender *notifications.Sender // nil while no agent runs
	table  map[string]gossip.Record
	index  *index.Index
	side   int           // of a partition
	full   bool          // its table takes no record of its own
	blind  bool          // it sees no alerts
	doomed bool          // it dies as soon as the receiver has taken a message from it
	clock  time.Duration // how far its clock is ahead
	boots  int

	stale   bool        // its view may be old
	offline bool        // it does not reach the receiver
	extra   []api.Alert // only it sees these
}

type message struct {
	at     time.Duration // since start
	from   int           // the rank of the node
	items  []notifications.Item
	others int
}

// String returns a text such as "2m10s n0 +a -b ~c", in which a has begun, b is over, and c has come and gone.
func (m message) String() string {
	words := []string{m.at.String(), fmt.Sprint("n", m.from)}
	for _, item := range m.items {
		sign := "+"
		if item.Resolved && item.Occurrences > 0 {
			sign = "~"
		} else if item.Resolved {
			sign = "-"
		}
		words = append(words, sign+item.Alert.ID)
	}
	return strings.Join(words, " ")
}

// newCluster returns a cluster whose nodes have watched for long at the time start.
func newCluster(t testing.TB, nodes int, format api.ReceiverFormat) *cluster {
	c := &cluster{t: t, now: start.Add(-5 * time.Minute)}
	all := map[api.NodeID]*world.Node{}
	for i := range nodes {
		all[api.NodeID(fmt.Sprint("id", i))] = &world.Node{Alive: true, State: world.StateReady}
	}
	for _, id := range notifications.Ranks(&world.World{Nodes: all}) {
		n := &node{id: id, table: map[string]gossip.Record{}, index: index.New(id, start, nil, testkit.Quiet())}
		n.boot()
		c.nodes = append(c.nodes, n)
	}
	c.receiver = record.Receiver{Name: "r", Format: format, Stamp: record.Writer("user").FirstStamp(7)}
	c.store()
	c.pass(5 * time.Minute)
	c.heard, c.calls = nil, 0
	return c
}

// store writes the next version of the receiver to all tables.
func (c *cluster) store() {
	c.receiver.Stamp.Minor++
	r, err := c.receiver.Record(c.now)
	testkit.Must(c.t, err)
	for _, n := range c.nodes {
		n.take(r)
	}
}

func (n *node) boot() {
	n.boots++
	n.sender = notifications.NewSender(times, record.Writer(fmt.Sprint(n.id, ".", n.boots)))
}

func (n *node) kill() { n.sender = nil }

func (n *node) take(r gossip.Record) {
	if old, ok := n.table[r.Key]; !ok || old.Stamp.Compare(r.Stamp) < 0 {
		n.table[r.Key] = r
		n.index.Apply(r, time.Time{})
	}
}

func (n *node) reaches(o *node) bool { return n.sender != nil && o.sender != nil && n.side == o.side }

func (c *cluster) world(n *node) *world.World {
	w := &world.World{Self: n.id, Now: c.now.Add(n.clock), Index: n.index, Nodes: map[api.NodeID]*world.Node{}}
	for i, o := range c.nodes {
		w.Nodes[o.id] = &world.Node{ID: o.id, Name: fmt.Sprint("n", i), Member: true, Alive: n.reaches(o), State: world.StateReady}
		w.Nodes[o.id].Undialable = i > 0 // the first node is their relay
		w.Nodes[o.id].Boot = fmt.Sprint(o.boots)
	}
	if n.stale {
		w.Stale = &reason.Reason{}
	}
	return w
}

// set replaces the alerts by alerts about jobs with these ids.
func (c *cluster) set(ids ...string) {
	c.alerts = nil
	for _, id := range ids {
		c.alerts = append(c.alerts, api.Alert{ID: id, Kind: api.AlertTaskUnserved, About: id, Job: id})
	}
}

func (c *cluster) pass(d time.Duration) {
	for end := c.now.Add(d); c.now.Before(end); c.now = c.now.Add(times.Poll) {
		for i, n := range c.nodes {
			if n.sender != nil {
				c.poll(i, n)
			}
		}
	}
}

func (c *cluster) poll(rank int, n *node) {
	for _, o := range c.nodes {
		if o != n && n.reaches(o) {
			for _, r := range o.table {
				n.take(r)
			}
		}
	}
	w := c.world(n)
	first := notifications.IsFirst(n.id, n.sender.Readiness(w.Now), notifications.Ranks(w), func(id api.NodeID) notifications.Readiness {
		o := c.nodes[slices.IndexFunc(c.nodes, func(o *node) bool { return o.id == id })]
		return o.sender.Readiness(c.now.Add(o.clock))
	})
	if n.blind && !c.receiver.Disabled {
		n.sender.Observe(w, nil)
	} else if !c.receiver.Disabled {
		n.sender.Observe(w, slices.Concat(c.alerts, n.extra))
	}
	sends := n.sender.Step(w, first)
	c.push(n)
	for _, send := range sends {
		c.calls++
		for _, item := range send.Items {
			seen := slices.ContainsFunc(slices.Concat(c.alerts, n.extra), func(a api.Alert) bool { return a.ID == item.Alert.ID })
			if ofSender := item.Alert.ID == "more" || item.Alert.ID == "rejected"; seen == item.Resolved && !ofSender && !n.blind {
				c.t.Errorf("at %s, n%d sees %s: %t, but says %+v", c.now.Sub(start), rank, item.Alert.ID, seen, item)
			}
		}
		result := notifications.Result{Node: fmt.Sprint("n", rank), Error: "it is down"}
		switch {
		case n.offline:
		case c.down:
			result.Pause = c.pause
		case c.rejects != nil && c.rejects(send.Items):
			result.Rejected = true
		default:
			result.Error, c.heard = "", append(c.heard, message{c.now.Sub(start), rank, send.Items, send.Others})
			if n.doomed {
				n.doomed = false
				n.kill()
				return
			}
		}
		n.sender.Done(w, send, result)
		c.push(n)
	}
}

// push stores the records of a node's sender on all nodes that it reaches.
func (c *cluster) push(n *node) {
	for _, d := range n.sender.Unstored() {
		r, err := d.Record(d.WrittenAt)
		testkit.Must(c.t, err)
		testkit.Must(c.t, r.Check())
		for _, o := range c.nodes {
			if n.reaches(o) && !n.full {
				o.take(r)
			}
		}
	}
}

// shown returns the receiver as the last node shows it.
func (c *cluster) shown() api.Receiver {
	return notifications.Show(c.world(c.nodes[len(c.nodes)-1]), &c.receiver, times)
}

// deliveries lists the keys of the records of senders that the last node has, and that are not removed.
func (c *cluster) deliveries() []string {
	table := c.nodes[len(c.nodes)-1].table
	return slices.DeleteFunc(slices.Sorted(maps.Keys(table)), func(key string) bool {
		return !strings.HasPrefix(key, record.DeliveryPrefix) || table[key].Removed
	})
}

func (c *cluster) transcript() string {
	var lines []string
	for _, m := range c.heard {
		lines = append(lines, m.String())
	}
	return strings.Join(lines, "; ")
}
