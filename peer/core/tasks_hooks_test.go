package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// addPreStop returns the change that gives the job of n a hook.
func addPreStop(n *nodetest.Primary) change.Change {
	spec := n.Table.Job("db").Spec
	spec.PreStop = []api.Hook{{Command: []string{"flush"}}}
	return change.Replace(spec, api.WriteOptions{})
}

func TestNoHookOutlastsTheLease(t *testing.T) {
	n := nodetest.NewPrimary(t, 1, nil)
	n.Pass(time.Second)
	nodetest.Put(t, n.Core, n.Replica, addPreStop(n), n.Now)
	j := n.Table.Job("db")
	labels := runtime.Labels{Job: "db", Incarnation: j.Incarnation(), Epoch: 1, TemplateHash: j.Hash}
	h := action.Container{Driver: "fake", ID: "x", State: runtime.Running, Labels: labels}
	cancelled := false
	beginsWithHooks := func() bool {
		f := n.Flow(action.Stop{Container: h, Grace: time.Hour})
		f.Cancel = func() { cancelled = true }
		_, is := f.Resume(nil, n.Now).(effect.RunHooks)
		return is
	}
	if !beginsWithHooks() {
		t.Fatal("a task that may write stops without pre_stop")
	}

	v := *n.World(n.Now).PrimaryOf("data")
	v.Stamp.Minor++
	v.Quorum = &record.Quorum{
		Voters: []api.NodeID{nodetest.ID("n1"), nodetest.ID("n2"), nodetest.ID("n3")}, LeaseTime: api.Duration(time.Minute),
	}
	nodetest.Learn(t, n.Core, n.Replica, &v, n.Now)
	for range 60 { // no voter grants anything
		n.Now = n.Now.Add(time.Second)
		nodetest.Tick(n.Core, n.Now)
	}
	if goesOn, begins := !cancelled, beginsWithHooks(); goesOn || begins {
		t.Errorf("without a lease, pre_stop goes on: %t, and begins: %t; want neither", goesOn, begins)
	}
	n.StopFlows()
}
