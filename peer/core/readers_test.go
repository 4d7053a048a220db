package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/runtime"
)

// addReader makes a job that reads a copy of the volume.
func addReader(c *nodetest.Primary, volume string) {
	c.T.Helper()
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Type = "backup", "fake", api.BatchJob
	spec.Volumes = []api.Volume{{Type: "copy", Source: volume, Target: "/data", ReadOnly: true}}
	r, err := nodetest.NextRecord(c.Core, change.Replace(spec.Spec(), api.WriteOptions{}), c.Now)
	if err != nil {
		c.T.Fatal(err)
	}
	c.Take(*r)
}

// whyReaderWaits returns why the task that reads a copy is not placed.
func whyReaderWaits(c *nodetest.Primary) string {
	j := c.Table.Job("backup")
	return status.WhyWaits(c.World(c.Now), j, j.Slot(0)).String()
}

// askedForReader returns which nodes are asked to take that task, and why the others are not.
func askedForReader(c *nodetest.Primary) (asked []string, not string) {
	c.T.Helper()
	j := c.Table.Job("backup")
	lot, ok := c.Auctioneer.BeginAuction(action.Auction{Job: "backup", Incarnation: j.Incarnation(), Slots: []int{0}}, c.Now)
	if !ok {
		c.T.Fatal("there is no auction")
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
	c := nodetest.NewPrimary(t, 0, nil)
	for volume, want := range map[string]string{"data": "no node has a copy of volume data; to create a copy, run: orch update db --copies 1",
		"none": "volume none does not exist, so it has no copy; to list volumes, run: orch volume ls"} {
		addReader(c, volume)
		if got := whyReaderWaits(c); got != want {
			t.Errorf("it waits, since %q, want %q", got, want)
		}
	}
	if asked := nodetest.Tick(c.Core, c.Now.Add(time.Minute)); slices.ContainsFunc(asked,
		func(a action.Action) bool { _, ok := a.(action.Auction); return ok }) {
		t.Errorf("nodes are asked although there is no copy: %v", asked)
	}

	c = nodetest.NewPrimary(t, 2, nil)
	addReader(c, "data")
	if got, want := whyReaderWaits(c), "no node has a copy of volume data yet (requested by db)"; got != want {
		t.Errorf("it waits, since %q, want %q", got, want)
	}
	c.Pass(time.Minute)
	if got, not := askedForReader(c); !slices.Equal(got, []string{"n2", "n3"}) ||
		!strings.Contains(not, "n1 has no copy of volume data\n") || whyReaderWaits(c) != "" {
		t.Errorf("asked were %q, want those with copies: n2 n3. Not asked were\n%s\nand it waits, since %q", got, not, whyReaderWaits(c))
	}
	c.SetAway("n2")
	c.SetAway("n3")
	if got := whyReaderWaits(c); !strings.HasPrefix(got, "the copy of volume data is on node n2, which has been unreachable since ") {
		t.Errorf("it waits, since %q, want that the nodes with copies are away", got)
	}
	k := c.Table.Job("backup").Slot(0)
	if err := policy.Copies(c.World(c.Now)).CheckCopies(k); err == nil {
		t.Error("the home of the volume would start the task")
	}
}

// TestReadersEnd has a node take over with copies that its tasks read.
func TestReadersEnd(t *testing.T) {
	c := nodetest.NewPrimary(t, 0, nil)
	own, _ := c.Replica.Get("v/data/engineofn1")
	own.Value, own.Stamp.Minor, own.Stamp.Writer = []byte(`{"node":"`+string(nodetest.ID("n1"))+
		`","name":"n1","chosen":-1,"unused":true,"made":7,"copy":true}`), 99, "other"
	c.Take(own)
	addReader(c, "data")
	job, _ := c.Replica.Get(record.JobKey("backup"))
	v := &nodetest.VolumeNode{Node: c.Node, JobRecord: job, Key: c.Table.Job("backup").Slot(0)}
	v.Award(1)
	held := action.Container{Driver: "fake", ID: "r", State: runtime.Running, StartedAt: c.Now,
		Labels: runtime.Labels{Job: "backup", Incarnation: v.Key.Incarnation, Epoch: 1, Node: nodetest.ID("n1")}}
	c.Machine.SetContainers([]action.Container{held}, nil, c.Now)
	if got := c.Tasks.EndReaders([]string{"other"}, c.Now); len(got) != 0 {
		t.Errorf("%v ends for a volume that it does not read", got)
	}
	got := c.Tasks.EndReaders([]string{"data"}, c.Now)
	if a := c.Table.Slot(v.Key); len(got) != 1 || got[0].ID != "r" || a.State != api.Failed ||
		a.Reason != "node a promoted its copy of volume data to primary, so the copy can no longer be read" {
		t.Errorf("%d tasks end, want 1; its record says %s: %s", len(got), a.State, a.Reason)
	}
}
