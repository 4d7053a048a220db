package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// An award brings the new run of a job without the record of its earlier runs. The node keeps their containers, and
// the record that it has, while the new one may still come.
func TestEarlierRunsComeLate(t *testing.T) {
	s := newSafe(t)
	s.now = s.now.Add(time.Hour)
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Type, spec.Restart.Policy = "import", "fake", api.BatchJob, "no"
	create(t, s.Core, s.table, spec, s.now)
	var held []action.Container
	check := func(when string, pass time.Duration, want int) {
		t.Helper()
		s.now = s.now.Add(pass)
		s.SetContainers(held, nil, s.now)
		got := 0
		for _, a := range turn(s.Core, s.now) {
			if _, ok := a.(action.Remove); ok {
				got++
			}
		}
		for _, r := range s.Outbox() {
			if strings.HasPrefix(r.Key, record.RunsPrefix) {
				got++
			}
		}
		if got != want {
			t.Errorf("%s, after %d runs: the node removes %d containers and records, want %d", when, len(held), got, want)
		}
	}
	for run := range 3 {
		held = append(held, action.Container{Driver: "fake", Container: runtime.Container{
			ID: fmt.Sprint("c", run), State: runtime.Exited, FinishedAt: s.now,
			Labels: runtime.Labels{Job: "import", Incarnation: s.Job("import").Incarnation(), Epoch: 1, Node: "a", Boot: "b1"},
		}})
		next, err := s.Editor().Next(change.Restart("import", api.WriteOptions{}), s.now)
		testkit.Must(t, err)
		recs, err := next.Records(s.now)
		testkit.Must(t, err)
		s.take(&recs[0])
		check("with the job alone", time.Second, 0)
		if run < 2 {
			s.take(&recs[1])
			check("with both records", time.Hour, 0)
		}
	}
	check("when the record does not come, as from a node of the second release", 3*time.Minute, 4)
}

// When a user restarts a job with a schedule, the new run follows the old version. It does not conflict with it.
func TestRunByHandIsNoConflict(t *testing.T) {
	s := newSafe(t)
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Type, spec.Schedule = "report", "fake", api.BatchJob, "0 3 * * *"
	create(t, s.Core, s.table, spec, s.now)
	before := s.Job("report")
	put(t, s.Core, s.table, change.Restart("report", api.WriteOptions{}), s.now.Add(time.Minute))
	if record.Conflicting(before, s.Job("report")) {
		t.Error("the restart conflicts with the version that it was made from, want that it follows it")
	}
}
