package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/runtime"
)

// reader makes a job that reads a copy of the volume.
func (c *copying) reader(volume string) {
	c.t.Helper()
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Type = "backup", "fake", api.BatchJob
	spec.Volumes = []api.Volume{{Type: "copy", Source: volume, Target: "/data", ReadOnly: true}}
	r, err := write(c.Core, change.Replace(spec.Spec(), api.WriteOptions{}), c.now)
	if err != nil {
		c.t.Fatal(err)
	}
	c.take(*r)
}

// waits returns why the task that reads a copy is not placed.
func (c *copying) waits() string {
	j := c.Job("backup")
	return status.WhyWaits(c.World(c.now), j, j.Slot(0)).String()
}

// asks returns which nodes are asked to take that task, and why the others are not.
func (c *copying) asks() (asked []string, not string) {
	c.t.Helper()
	j := c.Job("backup")
	lot, ok := c.BeginAuction(action.Auction{Job: "backup", Incarnation: j.Incarnation(), Slots: []int{0}}, c.now)
	if !ok {
		c.t.Fatal("there is no auction")
	}
	for _, n := range lot.Candidates {
		asked = append(asked, n.Name)
	}
	for _, n := range lot.NotAsked {
		not += n.NodeName + " " + n.Reason + "\n"
	}
	slices.Sort(asked)
	return asked, not
}

func TestReaderWaitsForACopy(t *testing.T) {
	c := newCopying(t, 0, "3", nil)
	for volume, want := range map[string]string{"data": "no machine has a copy of volume data: orch update db --copies 1 keeps one",
		"none": "there is no volume none, so there is no copy of it; orch volume ls lists all"} {
		c.reader(volume)
		if got := c.waits(); got != want {
			t.Errorf("it waits, since %q, want %q", got, want)
		}
	}
	if asked := turn(c.Core, c.now.Add(time.Minute)); slices.ContainsFunc(asked,
		func(a action.Action) bool { _, ok := a.(action.Auction); return ok }) {
		t.Errorf("nodes are asked although there is no copy: %v", asked)
	}

	c = newCopying(t, 2, "3", nil)
	c.reader("data")
	if got, want := c.waits(), "no machine has a copy of volume data yet, which db wants"; got != want {
		t.Errorf("it waits, since %q, want %q", got, want)
	}
	c.pass(time.Minute)
	if got, not := c.asks(); !slices.Equal(got, []string{"n2", "n3"}) ||
		!strings.Contains(not, "n1 has no copy of volume data\n") || c.waits() != "" {
		t.Errorf("asked were %q, want those with copies: n2 n3. Not asked were\n%s\nand it waits, since %q", got, not, c.waits())
	}
	c.away("n2")
	c.away("n3")
	if got := c.waits(); !strings.HasPrefix(got, "the copy of volume data is on n2, which has been away since ") {
		t.Errorf("it waits, since %q, want that the nodes with copies are away", got)
	}
	k := c.Job("backup").Slot(0)
	if err := c.World(c.now).CheckReplicas(k); err == nil {
		t.Error("the home of the volume would start the task")
	}
}

// TestReadersEnd has a node take over with copies that its tasks read.
func TestReadersEnd(t *testing.T) {
	c := newCopying(t, 0, "3", nil)
	own, _ := c.table.Get("v/data/engineofn1")
	own.Value, own.Stamp.Minor, own.Stamp.Writer = []byte(`{"node":"`+string(nodeID("n1"))+
		`","name":"n1","chosen":-1,"unused":true,"made":7,"copy":true}`), 99, "other"
	c.take(own)
	c.reader("data")
	job, _ := c.table.Get(record.JobKey("backup"))
	v := &vault{Core: c.Core, table: c.table, job: job, slot: c.Job("backup").Slot(0), now: c.now}
	v.award(1)
	held := action.Container{Driver: "fake", Container: runtime.Container{ID: "r", State: runtime.Running, StartedAt: c.now,
		Labels: runtime.Labels{Job: "backup", Incarnation: v.slot.Incarnation, Epoch: 1, Node: nodeID("n1")}}}
	c.SetContainers([]action.Container{held}, nil, c.now)
	if got := c.EndReaders([]string{"other"}, c.now); len(got) != 0 {
		t.Errorf("%v ends for a volume that it does not read", got)
	}
	got := c.EndReaders([]string{"data"}, c.now)
	if a := c.Slot(v.slot); len(got) != 1 || got[0].ID != "r" || a.State != api.Failed ||
		a.Reason != "node a has begun to use its copy of volume data, so nobody can read that any more" {
		t.Errorf("%d tasks end, want 1; its record says %s: %s", len(got), a.State, a.Reason)
	}
}
