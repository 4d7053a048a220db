package nodetest

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// Primary is a node that runs a task with the volume "data", of which other nodes are to have copies.
type Primary struct {
	Node
	Others  []members.Member      // n1, which is the node itself, to n4
	Failed  map[string]string     // by node: why it takes no difference
	Asked   [][]string            // the nodes of each auction
	Zones   map[string]int        // as the last auction has them
	Found   effect.InspectVolumes // what the node finds of its volume
	Updates int                   // how often it has sent to its copies
}

// NewPrimary returns a node whose task runs, and wants so many copies. Change is applied to the job.
func NewPrimary(t *testing.T, copies int, change func(*api.Job)) *Primary {
	t.Helper()
	c := &Primary{T: t, Now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), Failed: map[string]string{}}
	for _, name := range []string{"n1", "n2", "n3", "n4"} {
		tags := map[string]string{"n": name, "s": world.StateReady, "d": "fake",
			"v": "0.1.0", "c": "8000/8192", "f": "8000/8192", "synced": "yes", "r": "6"}
		c.Others = append(c.Others, members.Member{ID: string(ID(name)), Boot: "b1", Status: members.Alive, Tags: tags})
	}
	c.Core, c.Replica, _ = NewCoreOf(t, ID("n1"), c.Now, &c.Others)
	for id, name := range Names {
		zone := map[string]string{"n1": "a", "n2": "a", "n3": "b", "n4": "b"}[name]
		m := record.Member{ID: id, Name: name, OS: "linux", Arch: "amd64", Engine: "engineof" + name,
			Labels: map[string]string{"rack": zone}, UserLabels: map[string]string{"rack": zone},
			Stamp: gossip.Stamp{Major: 1 << 50, Minor: 1, Writer: "w"}}
		r, err := m.Record(c.Now)
		if err != nil {
			t.Fatal(err)
		}
		c.Take(r)
	}
	c.SetEngine("engineofn1")
	spec := api.NewJob()
	spec.Name = "db"
	spec.Driver = "fake"
	spec.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
	spec.Copies = copies
	if change != nil {
		change(&spec)
	}
	v := &VolumeNode{Node: c.Node, JobRecord: Create(t, c.Core, c.Replica, spec.Spec(), c.Now)}
	v.Key = v.Table.Job("db").Slot(0)
	v.Award(1)
	v.MakeVolumes(1)
	c.ReportByStart(action.Report{Key: v.Key, Epoch: 1, State: api.Running,
		Container: &runtime.Container{ID: "x", State: runtime.Running, StartedAt: c.Now}}, c.Now)
	c.Take(c.Table.Outbox()...)
	return c
}

// Pass lets time pass, and carries out what the node does about copies.
func (c *Primary) Pass(d time.Duration) {
	for end := c.Now.Add(d); c.Now.Before(end); {
		c.Now = c.Now.Add(5 * time.Second)
		for _, a := range Tick(c.Core, c.Now) {
			if _, ok := a.(action.Replicate); ok {
				c.CarryOut(c.Flow(a))
			}
		}
		c.Take(c.Table.Outbox()...)
	}
}

// CarryOut runs f to its end, and answers its effects as Failed and Found say.
func (c *Primary) CarryOut(f *flow.Flow) {
	f.Cancel = func() {}
	for e := f.Resume(nil, c.Now); e != nil; e = f.Resume(nil, c.Now) {
		switch e := e.(type) {
		case *effect.DryAuction:
			c.auction(e)
		case *effect.Store:
			c.Take(e.Records...)
		case effect.Pause:
			c.Now = c.Now.Add(e.For)
		case *effect.InspectVolumes:
			e.Lost, e.Mounts = c.Found.Lost, c.Found.Mounts
		case *effect.UpdateCopies:
			c.Updates++
			e.SnapshotTime, e.Failed = c.Now, map[api.NodeID]string{}
			for _, id := range e.To {
				if why := c.Failed[Names[id]]; why != "" {
					e.Failed[id] = why
				}
			}
		}
	}
	c.Take(c.Table.Outbox()...)
}

// auction lets the first node by name win.
func (c *Primary) auction(e *effect.DryAuction) {
	names := []string{}
	for _, n := range e.Lot.Candidates {
		names = append(names, n.Name)
	}
	slices.Sort(names)
	c.Asked, c.Zones = append(c.Asked, names), e.Lot.Call.Zones
	e.Result.Placed = []bidding.Placed{{Node: ID(names[0])}}
}

// SetAway has gossip list the node of that name as failed from now on.
func (c *Primary) SetAway(name string) {
	for i := range c.Others {
		if c.Others[i].ID == string(ID(name)) {
			c.Others[i].Status, c.Others[i].Since = members.Failed, c.Now
		}
	}
}

// Remarks returns what the list of volumes says of the copy on each node, if all are current.
func (c *Primary) Remarks() map[string]string {
	w := c.World(c.Now)
	all, _ := status.Volumes(w, "data")
	for i := range all {
		all[i].Shows = &c.Now
	}
	status.AdviseOnVolumes(w, all)
	out := map[string]string{}
	for _, v := range all {
		out[v.NodeName] = v.Reason
	}
	return out
}
