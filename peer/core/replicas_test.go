package core_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// copying is a node that runs a task with the volume "data", of which other nodes are to have copies.
type copying struct {
	*core.Core
	t       *testing.T
	table   *gossip.Table
	others  []members.Member
	now     time.Time
	failed  map[string]string     // by node: why it takes no difference
	asked   [][]string            // the nodes of each auction
	zones   map[string]int        // as the last auction has them
	found   effect.InspectVolumes // what the node finds of its volume
	updates int                   // how often it has sent to its copies
}

// names of the nodes, by id; the first one is the node itself.
var nodeNames = map[api.NodeID]string{
	"12D3KooWD7TRo7fffbkX3mDo4k8Zb4TB6iAWeQMsMLq1bpBphcVM": "n1", "12D3KooWFGs2buYJCiarbP77yVH3aDQvyjFF1QD3EZsgADsibJ5Y": "n2",
	"12D3KooWMFLtMS1dpypLvh8DgzA5Uio7ffHZ8HJrrYkWssLESPYA": "n3", "12D3KooWCLTQ38tw8z7dUTrMnagc6Yrnd9zXKaQGdN9JmzUb9k26": "n4",
}

func nodeID(name string) api.NodeID {
	for id, n := range nodeNames {
		if n == name {
			return id
		}
	}
	return ""
}

// newCopying returns a node whose task runs, and wants so many copies. Change is applied to the job, and reads is the format that
// the node n4 reads.
func newCopying(t *testing.T, copies int, reads string, change func(*api.Job)) *copying {
	t.Helper()
	c := &copying{t: t, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), failed: map[string]string{}}
	for _, name := range []string{"n1", "n2", "n3", "n4"} {
		tags := map[string]string{"n": name, "s": world.StateReady, "d": "fake",
			"v": "0.1.0", "c": "8000/8192", "f": "8000/8192", "synced": "yes", "r": "3"}
		if name == "n4" {
			tags["r"] = reads
		}
		c.others = append(c.others, members.Member{ID: string(nodeID(name)), Boot: "b1", Status: members.Alive, Tags: tags})
	}
	c.Core, c.table, _ = coreOf(t, nodeID("n1"), c.now, &c.others)
	for id, name := range nodeNames {
		zone := map[string]string{"n1": "a", "n2": "a", "n3": "b", "n4": "b"}[name]
		m := record.Member{ID: id, Name: name, OS: "linux", Arch: "amd64", Engine: "engineof" + name,
			Labels: map[string]string{"rack": zone}, Given: map[string]string{"rack": zone},
			Stamp: gossip.Stamp{Major: 1 << 50, Minor: 1, Writer: "w"}}
		r, err := m.Record(c.now)
		if err != nil {
			t.Fatal(err)
		}
		c.take(r)
	}
	c.SetEngine("engineofn1")
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Volumes, spec.Copies = "db", "fake",
		[]api.Volume{{Type: "volume", Source: "data", Target: "/data"}}, copies
	if change != nil {
		change(&spec)
	}
	v := &vault{Core: c.Core, table: c.table, job: create(t, c.Core, c.table, spec.Spec(), c.now), now: c.now}
	v.slot = v.Job("db").Slot(0)
	v.award(1)
	v.make(t, 1)
	c.Report(action.Report{Key: v.slot, Epoch: 1, State: api.Running,
		Container: &runtime.Container{ID: "x", State: runtime.Running, StartedAt: c.now}}, c.now)
	c.take(c.Outbox()...)
	return c
}

func (c *copying) take(recs ...gossip.Record) {
	c.Apply(c.now, c.table.Load(c.now, recs...).Changed, nil)
}

// pass lets time pass, and carries out what the node does about copies.
func (c *copying) pass(d time.Duration) {
	for end := c.now.Add(d); c.now.Before(end); {
		c.now = c.now.Add(5 * time.Second)
		for _, a := range turn(c.Core, c.now) {
			if _, ok := a.(action.Replicate); ok {
				c.carryOut(c.Flow(a))
			}
		}
		c.take(c.Outbox()...)
	}
}

func (c *copying) carryOut(f *flow.Flow) {
	f.Cancel = func() {}
	for e := f.Resume(nil, c.now); e != nil; e = f.Resume(nil, c.now) {
		switch e := e.(type) {
		case *effect.DryAuction:
			c.auction(e)
		case *effect.Store:
			c.take(e.Records...)
		case effect.Pause:
			c.now = c.now.Add(e.For)
		case *effect.InspectVolumes:
			e.Lost, e.Mounts = c.found.Lost, c.found.Mounts
		case *effect.UpdateReplicas:
			c.updates++
			e.SnapshotTime, e.Failed = c.now, map[api.NodeID]string{}
			for _, id := range e.To {
				if why := c.failed[nodeNames[id]]; why != "" {
					e.Failed[id] = why
				}
			}
		}
	}
	c.take(c.Outbox()...)
}

// auction lets the first node by name win.
func (c *copying) auction(e *effect.DryAuction) {
	names := []string{}
	for _, n := range e.Lot.Candidates {
		names = append(names, n.Name)
	}
	slices.Sort(names)
	c.asked, c.zones = append(c.asked, names), e.Lot.Call.Zones
	e.Result.Placed = []bidding.Placed{{Node: nodeID(names[0])}}
}

// copies lists the nodes with copies.
func (c *copying) copies() string {
	all, err := status.Volumes(c.World(c.now), "data")
	if err != nil {
		c.t.Fatal(err)
	}
	var on []string
	for _, v := range all {
		if v.Copy {
			on = append(on, v.NodeName)
		}
	}
	slices.Sort(on)
	return strings.Join(on, " ")
}

// why returns what users read about the copies.
func (c *copying) why() string { return c.Slot(c.Job("db").Slot(0)).ReplicationError }

func (c *copying) away(name string) {
	for i := range c.others {
		if c.others[i].ID == string(nodeID(name)) {
			c.others[i].Status, c.others[i].Since = members.Failed, c.now
		}
	}
}

// TestCopyOfLostNodeIsReplaced has a node with a copy that stays away. Its copy has a history that no other has, so it stays listed.
func TestCopyOfLostNodeIsReplaced(t *testing.T) {
	c := newCopying(t, 2, "3", nil)
	c.pass(time.Minute)
	if got := c.copies(); got != "n2 n3" || c.why() != "" {
		t.Fatalf("copies on %q (%s), want n2 n3", got, c.why())
	}
	c.away("n2")
	c.pass(8 * time.Minute)
	if got, why := c.copies(), c.why(); got != "n2 n3" ||
		!strings.Contains(why, "has only an old copy of its data on n2, of 2026-01-01T00:0") || !strings.Contains(why, "away since") {
		t.Errorf("after 8 minutes, copies on %q (%s); want n2 n3, and that the first is old", got, why)
	}
	c.pass(4 * time.Minute)
	if got := c.copies(); got != "n2 n3 n4" || c.why() != "" {
		t.Errorf("after 12 minutes, copies on %q (%s), want n2 n3 n4", got, c.why())
	}
}

// TestCopiesLeaveNodesOfTheSecondReleaseAlone has a node that cannot read the job, and would be the last one to choose.
func TestCopiesLeaveNodesOfTheSecondReleaseAlone(t *testing.T) {
	c := newCopying(t, 3, "2", nil)
	c.pass(time.Minute)
	if got, want := c.why(),
		"has 2 of 3 copies of its data: n4 runs an earlier release, which does not copy volumes"; c.copies() != "n2 n3" || got != want {
		t.Errorf("copies on %q (%s), want n2 n3 (%s)", c.copies(), got, want)
	}
}

// TestCopiesGoToOtherRacks looks at what the nodes are told of the home, so that one in another rack wins.
func TestCopiesGoToOtherRacks(t *testing.T) {
	c := newCopying(t, 1, "3", func(j *api.Job) { j.SpreadOver = "rack" })
	c.pass(10 * time.Second)
	if c.zones["a"] != 1 || c.zones["b"] != 0 {
		t.Errorf("the racks have %v copies, want one in a: the home", c.zones)
	}
	c = newCopying(t, 1, "3", func(j *api.Job) { j.Constraints = []string{"node.hostname!=n2"} })
	c.pass(10 * time.Second)
	if want := []string{"n3", "n4"}; len(c.asked) == 0 || !slices.Equal(c.asked[0], want) {
		t.Errorf("asked were %v, want %v, which could run the task", c.asked, want)
	}
}

// TestOldCopySaysWhy has a node that takes no difference, and then a job that wants no copies any more.
func TestOldCopySaysWhy(t *testing.T) {
	c := newCopying(t, 1, "3", nil)
	c.failed["n2"] = "its disk is full"
	c.pass(5 * time.Minute)
	if want := "has no whole copy of its data on n2 yet: its disk is full"; c.why() != want {
		t.Errorf("it says %q, want %q", c.why(), want)
	}
	spec := c.Job("db").Spec
	spec.Copies = 0
	r, err := write(c.Core, change.Replace(spec.Spec(), api.WriteOptions{}), c.now)
	if err != nil {
		t.Fatal(err)
	}
	c.take(*r)
	c.pass(10 * time.Second)
	if got := c.copies(); got != "" || c.why() != "" {
		t.Errorf("copies on %q (%s), want none", got, c.why())
	}
}

// TestReportsLeaveCopiesAlone has a node whose task has left with its volume, which then became a copy. What the node says of the
// task later must not make that a volume that a task has used: orch would keep it for ever.
func TestReportsLeaveCopiesAlone(t *testing.T) {
	c := newCopying(t, 0, "3", nil)
	key := "v/data/engineofn1"
	r, ok := c.table.Get(key)
	if !ok {
		t.Fatal("the node has no record of its volume")
	}
	r.Value, r.Stamp.Minor, r.Stamp.Writer = []byte(`{"node":"`+string(nodeID("n1"))+
		`","name":"n1","chosen":-1,"unused":true,"made":7,"copy":true}`), 99, "other"
	c.take(r)
	for _, state := range []api.TaskState{api.Running, api.Stopped} {
		c.Report(action.Report{Key: c.Job("db").Slot(0), Epoch: 1, State: state, Reason: "late"}, c.now)
		c.take(c.Outbox()...)
		if now, _ := c.table.Get(key); now.Stamp != r.Stamp {
			t.Errorf("after a report that the task is %s, the copy is %s", state, now.Value)
		}
	}
}

// TestMovedToCopyWaitsForNobody has a person move a task to a copy a moment after its node has gone. Only in a larger cluster does it
// help to wait for that node, since it may be cut off, and then stops the task by itself.
func TestMovedToCopyWaitsForNobody(t *testing.T) {
	for _, tt := range []struct {
		name    string
		moved   bool
		without []string
		want    world.Condition
	}{
		{"two members", true, []string{"n3", "n4"}, world.Unserved},
		{"three members", true, []string{"n4"}, world.Undecided},
		{"nobody has moved it", false, []string{"n3", "n4"}, world.Undecided},
	} {
		c := newCopying(t, 1, "3", func(j *api.Job) { j.FailoverAfter = api.Duration(2 * time.Minute) })
		w, j := c.World(c.now), c.Job("db")
		*w.Nodes[nodeID("n1")] = world.Node{Member: true, AbsentSince: c.now}
		for _, name := range tt.without {
			delete(w.Nodes, nodeID(name))
		}
		if tt.moved {
			w.Volumes = func(string) []*record.Volume {
				return []*record.Volume{{Failover: &record.Failover{Node: nodeID("n1")}}}
			}
		}
		if got := w.Condition(j, j.Slot(0)); got != tt.want {
			t.Errorf("%s: got condition %d, want %d", tt.name, got, tt.want)
		}
	}
}

// A user who names no node for a task whose volumes orch can migrate is not told to copy them by hand.
func TestMoveWithoutANode(t *testing.T) {
	c := newCopying(t, 0, "3", func(*api.Job) {})
	_, err := c.Volumes().Move(c.Job("db").Slot(0), api.Node{}, c.now)
	var got *api.Error
	if want := "orch move db.0 NODE takes its volumes along"; !errors.As(err, &got) || got.Hint != want {
		t.Errorf("got %#v, want the hint %q", err, want)
	}
}
