package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A job can leave the table while its task starts, as when it is set aside after a partition. The start goes on to its
// end, and the next look stops the task.
func TestStartWithoutItsJob(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	elsewhere, table, _ := nodetest.NewCore(t, now, &[]members.Member{{ID: "b", Boot: "b1"}})
	c, _, _ := nodetest.NewCore(t, now, &[]members.Member{{ID: "a", Boot: "b1"}})
	spec := api.NewJob()
	spec.Name, spec.Driver = "shop", "fake"
	c.Table.Load(nodetest.Create(t, elsewhere, table, spec, now))
	k := c.Table.Job("shop").Slot(0)
	a := record.Assignment{
		State: api.Accepted, Hash: c.Table.Job("shop").Hash, Key: k, Stamp: gossip.Stamp{Major: 1, Mid: "a", Writer: "a.b1"},
	}
	r, err := a.Record(now)
	if err != nil {
		t.Fatal(err)
	}
	c.Table.Load(r)

	f := c.Flow(action.Start{Key: k, Epoch: 1})
	f.Cancel = func() {}
	var got []string
	for e := f.Resume(nil, now); e != nil; e = f.Resume(nil, now) {
		got = append(got, fmt.Sprintf("%T", e))
		c.Table.Apply(now, nil, []string{record.JobPrefix + "shop"})
		if c.Table.Job("shop") != nil {
			t.Fatal("the job is still there")
		}
	}
	if want := []string{"effect.Queue", "effect.Join", "*effect.Run", "effect.List"}; !slices.Equal(got, want) {
		t.Errorf("the start has the effects %v, want %v", got, want)
	}
}
