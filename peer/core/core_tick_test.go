package core_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// An award brings the new run of a job without the record of its earlier runs. The node keeps their containers, and
// the record that it has, while the new one may still come.
func TestEarlierRunsComeLate(t *testing.T) {
	s := nodetest.New(t)
	s.Now = s.Now.Add(time.Hour)
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Type, spec.Restart.Policy = "import", "fake", api.BatchJob, "no"
	nodetest.Create(t, s.Core, s.Replica, spec, s.Now)
	var held []action.Container
	check := func(when string, pass time.Duration, want int) {
		t.Helper()
		s.Now = s.Now.Add(pass)
		s.Machine.SetContainers(held, nil, s.Now)
		got := 0
		for _, a := range nodetest.Tick(s.Core, s.Now) {
			if _, ok := a.(action.Remove); ok {
				got++
			}
		}
		for _, r := range s.Table.Outbox() {
			if strings.HasPrefix(r.Key, record.RunsPrefix) {
				got++
			}
		}
		if got != want {
			t.Errorf("%s, after %d runs: the node removes %d containers and records, want %d", when, len(held), got, want)
		}
	}
	for run := range 3 {
		held = append(held, action.Container{Driver: "fake",
			ID: fmt.Sprint("c", run), State: runtime.Exited, FinishedAt: s.Now,
			Labels: runtime.Labels{Job: "import", Incarnation: s.Table.Job("import").Incarnation(), Epoch: 1, Node: "a", Boot: "b1"}})
		next, err := s.Editor().Next(change.Restart("import", api.WriteOptions{}), s.Now)
		testkit.Must(t, err)
		recs, err := next.Records(s.Now)
		testkit.Must(t, err)
		s.MustTake(&recs[0])
		check("with the job alone", time.Second, 0)
		if run < 2 {
			s.MustTake(&recs[1])
			check("with both records", time.Hour, 0)
		}
	}
	check("when the record does not come, as from a node of the second release", 3*time.Minute, 4)
}

// look lets a second pass. It returns how many auctions the node holds then; none finds a taker.
func look(f *nodetest.Fleet) (auctions int) {
	f.Now = f.Now.Add(time.Second)
	for _, a := range nodetest.Tick(f.Core, f.Now) {
		auction, ok := a.(action.Auction)
		if !ok {
			continue
		}
		lot, ok := f.Auctioneer.BeginAuction(auction, f.Now)
		if !ok {
			continue
		}
		auctions++
		left := bidding.UnplacedSlot{Slot: auction.Slots[0], Why: "no room"}
		for _, n := range f.Nodes {
			left.Refusals = append(left.Refusals,
				bidding.NodeRefusal{Node: api.NodeID(n.ID), Refusal: api.Refusal{Code: bidding.CodeNoRoom, Retry: bidding.RetryCapacity}})
		}
		f.Auctioneer.EndAuction(auction, lot.ID, bidding.Result{Unplaced: []bidding.UnplacedSlot{left}}, f.Now)
	}
	f.Table.Outbox()
	return auctions
}

// churn has a task end on some nodes, and another start on others.
func churn(f *nodetest.Fleet, nodes int) {
	for range nodes {
		n := &f.Nodes[1+f.Rand.IntN(len(f.Nodes)-1)]
		n.Tags = maps.Clone(n.Tags)
		n.Tags["f"] = fmt.Sprintf("%d/%d", 500+f.Rand.IntN(1000), 500+f.Rand.IntN(1000))
	}
}

// BenchmarkLook5000 reports which part of a core a node takes to look, once a second, at 200 nodes and 5,000 jobs. In
// the second case, 1,000 of them fit nowhere while the tasks of others come and go.
func BenchmarkLook5000(b *testing.B) {
	for name, waiting := range map[string]int{"idle": 0, "waiting": 1000} {
		b.Run(name, func(b *testing.B) {
			f := nodetest.NewFleet(b, 200, 5000, waiting)
			before := testkit.CPUTime(b)
			for b.Loop() {
				churn(f, min(waiting, 5))
				look(f)
			}
			b.ReportMetric(100*(testkit.CPUTime(b)-before).Seconds()/float64(b.N), "%core")
		})
	}
}
