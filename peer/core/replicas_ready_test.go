package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// TestReplicaStaysUntilReady restarts a node that has a replica. Until it is ready, its earlier program must still be able to read that.
func TestReplicaStaysUntilReady(t *testing.T) {
	primary := newCopying(t, 1, "3", nil)
	primary.pass(time.Minute)
	name, now := primary.copies(), primary.now
	var stored []gossip.Record
	primary.table.Range("", func(r gossip.Record) bool {
		stored = append(stored, r)
		return true
	})
	table := gossip.NewTable(record.Rules())
	c := core.New(core.Config{
		Zones: time.LoadLocation, ID: nodeID(name), Boot: "b2", Name: name, Fresh: true, Started: now,
		Cluster: lone{table, &primary.others}, Log: testkit.Quiet(),
	})
	c.Apply(now, table.Load(now, stored...).Changed, nil)
	c.SetEngine("engineof" + name)
	for _, ready := range []bool{false, true} {
		if ready {
			c.Begin(now, nil)
		}
		if _, got := c.Volumes().AcceptsReplica("data", nodeID("n1"), now); got != ready {
			t.Errorf("ready is %v: it accepts an update: got %v, want %v", ready, got, ready)
		}
	}
}
