package live_test

import (
	"cmp"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
	"github.com/exitae337/orchestergo/scenarios/experiment/witnesstest"
)

// A testimony is a run as its tasks have recorded it.
//
// A node and its task see a start or an exit at slightly different times, and a busy host widens that gap. So the gaps are measured, and
// the measures may differ only by as much as the gaps explain, which is milliseconds on an idle host.
type testimony struct {
	witnesstest.History
	gaps     []float64 // in seconds, for each start and exit
	coverage []float64 // for each start, the share of its duration that the lab has counted
}

// A record is the file of one witness.
type record struct {
	witnesstest.Execution // Node is an ID, and To is the time of the last line
	epoch                 uint64
	lastWord              string
}

// readRecord reads the file of a witness. From is Never if the witness was killed before it wrote anything.
func readRecord(t *testing.T, name string, began time.Time) (r record) {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(testkit.Read(t, name)), "\n")
	r.From = results.Never
	if len(lines) < 2 {
		return r
	}

	var updated bool
	_, err := fmt.Sscan(lines[0], &r.Task, &r.epoch, &r.Node, &updated)
	testkit.Must(t, err)
	if updated {
		r.Version = 1
	}

	for _, line := range lines[1:] {
		var micros int64
		_, err := fmt.Sscan(line, &r.lastWord, &micros)
		testkit.Must(t, err)
		r.To = time.UnixMicro(micros).Sub(began).Seconds()
		r.From = min(r.From, r.To)
	}
	r.Completed = r.lastWord == "completed"
	return r
}

// readTestimony reads the records in dir. Of the nodes' reports, only the names of the nodes enter the history.
func readTestimony(t *testing.T, dir string, events []results.Event) *testimony {
	t.Helper()
	w := &testimony{Events: events}
	ready := slices.IndexFunc(events, func(e results.Event) bool { return e.What == results.LabReady })
	names, err := filepath.Glob(filepath.Join(dir, "*.log"))
	testkit.Must(t, err)

	for _, name := range names {
		r := readRecord(t, name, events[ready].Clock)
		if r.From > events[len(events)-1].At {
			continue // the nodes replace each other's tasks while the lab shuts down
		}

		placed, found := w.firstReport(r, "task.placed")
		started, also := w.firstReport(r, "task.running", "task.complete")
		if !found || !also {
			t.Fatalf("the lab has no start for %+v", r)
		}
		r.Node = started.Nodes[0]
		w.gaps = append(w.gaps, math.Abs(started.At-r.From))
		if started.What == "task.running" {
			w.coverage = append(w.coverage, (started.At-placed.At)/(r.From-placed.At))
		}
		if exit, reported := w.firstReport(r, "task.complete", "task.stopped"); reported {
			w.gaps = append(w.gaps, math.Abs(exit.At-r.To))
		}

		if r.lastWord == "runs" {
			r.To = w.deathOf(t, r)
		}
		w.Executions = append(w.Executions, r.Execution)
	}
	slices.SortFunc(w.Executions, func(a, b witnesstest.Execution) int { return cmp.Compare(a.From, b.From) })
	return w
}

// firstReport returns the first report about a record's attempt that is of one of the kinds.
func (w *testimony) firstReport(r record, kinds ...string) (results.Event, bool) {
	for _, e := range w.Events {
		if e.Task == r.Task && e.Epoch == r.epoch && slices.Contains(kinds, e.What) {
			return e, true
		}
	}
	return results.Event{}, false
}

// deathOf returns the time of the fault that killed a witness, or Never if it outlived the run.
func (w *testimony) deathOf(t *testing.T, r record) float64 {
	t.Helper()
	for _, e := range w.Events {
		if (e.What == results.LabKill || e.What == results.LabUnplug) && slices.Contains(e.Nodes, r.Node) {
			if end := w.Events[len(w.Events)-1].At; r.To > end {
				t.Errorf("%+v survived the fault at %v s", r, e.At)
			}
			return e.At
		}
	}
	return results.Never
}

// countingGap compares the lab's count of duplicates, for which it polls, with the records. It returns the longest time for which they
// differed, and the sum of the differences in task-seconds.
func (w *testimony) countingGap() (longest, sum float64) {
	counted, previous, wrongSince := 0, 0.0, results.Never
	for _, at := range w.Instants() {
		sum += math.Abs(float64(counted-w.Duplicates(previous))) * (at - previous)
		previous = at

		for _, e := range w.Events {
			if e.What == results.LabSecond && e.At == at {
				counted = e.Tasks
			}
		}
		longest = max(longest, at-wrongSince)
		if counted == w.Duplicates(at) {
			wrongSince = results.Never
		} else {
			wrongSince = min(wrongSince, at)
		}
	}
	return longest, sum
}

// check compares each sample of the lab with the one that follows from the records.
func (w *testimony) check(t *testing.T) {
	t.Helper()
	slices.Sort(w.gaps)
	median, widest, sum := w.gaps[len(w.gaps)/2], slices.Max(w.gaps), 0.0
	for _, gap := range w.gaps {
		sum += gap
	}
	counting, miscounted := w.countingGap()
	t.Logf("gaps between the lab and the records: median %.3f s, at most %.3f s; in counts of duplicates %.3f s", median, widest, counting)
	if median > 2 { // it is 0.1 s with thirty busy processes on two cores
		t.Errorf("got the gaps %v, want most of them below 2 s", w.gaps)
	}

	got := map[string][]float64{}
	for _, s := range results.Samples(w.Events) {
		got[s.Measure] = append(got[s.Measure], s.Value)
	}
	tolerances := map[string]float64{
		"repaired": widest, "started": widest, "response time": widest, "makespan": widest,
		"waiting time": sum, "incomplete": sum, "task-seconds lost": sum,
		"merged": counting, "task-seconds twice": miscounted,
	}
	want := w.Samples()
	for measure := range want {
		agree := func(a, b float64) bool { return math.Abs(a-b) <= tolerances[measure]+0.001 }
		report := t.Logf
		if !slices.EqualFunc(got[measure], want[measure], agree) {
			report = t.Errorf
		}
		report("%s: got %.3f, want %.3f within %.3f", measure, got[measure], want[measure], tolerances[measure])
	}

	// Tasks cannot see when a fault is noticed, but they are not replaced before that.
	precedes := func(noticed, repaired float64) bool { return noticed > 0 && noticed <= repaired }
	if !slices.EqualFunc(got["noticed"], want["repaired"], precedes) {
		t.Errorf("noticed: got %.3f, want times between 0 and %.3f", got["noticed"], want["repaired"])
	}

	survivors := slices.DeleteFunc(slices.Clone(w.Executions), func(x witnesstest.Execution) bool {
		return !strings.HasPrefix(x.Task, "web.") || x.To < w.Events[len(w.Events)-1].At
	})
	if want := []float64{float64(len(survivors))}; !slices.Equal(got["tasks of web"], want) {
		t.Errorf("tasks of web: got %v, want %v", got["tasks of web"], want)
	}
}
