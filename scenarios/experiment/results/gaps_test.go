package results_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

// threeFaults has repairs of 1.5, 13.5 and 2.5 seconds.
func threeFaults() []results.Event {
	return whole(lab(2, results.LabJoined, "n4"),
		lab(10, results.LabKill, "n1"), runs(11.5, 0, 2, "n4"),
		lab(20, results.LabKill, "n2"), runs(33.5, 1, 2, "n4"),
		lab(40, results.LabKill, "n3"), runs(42.5, 2, 2, "n4"), lab(50, results.LabEnd))
}

// resultOf returns a result with these runs, and its directory with the reports.
func resultOf(t *testing.T, text string, all ...results.Run) (*results.Result, string) {
	t.Helper()
	r, dir := sample(t, "question: x?\nsteps: [kill: n1]\n"+text)
	for i, run := range all {
		run.Number = i + 1
		testkit.Must(t, r.Add(dir, run))
	}
	testkit.Must(t, r.WriteReports(dir))
	return r, dir
}

func wantFile(t *testing.T, dir, name, want string) {
	t.Helper()
	if got := testkit.Read(t, filepath.Join(dir, name)); got != want {
		t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
	}
}

func TestEachFaultCounts(t *testing.T) {
	r, dir := resultOf(t, "measure: [repaired, merged]", results.Run{Events: threeFaults()})
	if f := r.Figures()[0]; f.Min != 1.5 || f.Median != 2.5 || f.Max != 13.5 {
		t.Errorf("got %+v, want 1.5 to 13.5 with the median 2.5", f)
	}
	wantFile(t, dir, "runs.csv", "run,nodes,profile,case,repaired,merged,busy,failed,fault\n1,0,,,2.5,,0.00,,kill\n")
	wantFile(t, dir, "samples.csv", `run,case,measure,subject,at,value,note
1,,repaired,kill n1,10,1.5,
1,,repaired,kill n2,20,13.5,
1,,repaired,kill n3,40,2.5,
1,,merged,,0,,no cut was healed
`)
}

// One bad run among good ones fails an expectation about any statistic, even of a measure that the scenario does not list.
func TestWhatNeverHappenedFails(t *testing.T) {
	good := results.Run{Events: threeFaults()}
	unrepaired := slices.DeleteFunc(threeFaults(), func(e results.Event) bool { return e.At == 42.5 })
	removed := results.Event{At: 3, What: results.LabRemoved, Job: "web"}
	for name, tt := range map[string]struct {
		measure string
		run     results.Run
		held    bool
	}{
		"all is repaired":       {"repaired", good, true},
		"the last repair":       {"repaired", results.Run{Events: unrepaired}, false},
		"a timeout":             {"repaired", results.Run{Events: threeFaults(), Failed: "too slow"}, false},
		"removed during repair": {"repaired", results.Run{Events: whole(lab(2, results.LabKill, "n1"), removed)}, false},
		"a start":               {"started", results.Run{Events: whole(asked(2, 4))}, false},
		"a start is given up":   {"started", results.Run{Events: whole(asked(2, 4), asked(3, 3))}, false},
		"a wait":                {"waiting time", results.Run{Events: whole(asked(2, 4))}, false},
		"no batch":              {"makespan", good, false},
	} {
		expect := strings.ReplaceAll(`expect: {M.max: < 1m, M.median: < 1m, M.min: < 1m, M.p90: "> 0s"}`, "M", tt.measure)
		r, _ := resultOf(t, "measure: [moves]\n"+expect, good, tt.run, good)
		verdicts := r.Verdicts()
		wrong := slices.ContainsFunc(verdicts, func(v results.Verdict) bool { return v.Held != tt.held || v.Held != (v.Why == "") })
		if len(verdicts) != 4 || wrong {
			t.Errorf("%s: got %+v, want four with held = %v, and a reason for each failure", name, verdicts, tt.held)
		}
	}
}

func TestControlGroupNeedsNoRepair(t *testing.T) {
	r, _ := resultOf(t, "nodes: [3, 4]\nexpect: {repaired.max: < 1m}",
		results.Run{Case: "nodes=3", Events: whole()}, results.Run{Case: "nodes=4", Events: threeFaults()})
	if got := r.Verdicts(); len(got) != 1 || !got[0].Held || got[0].Case != "nodes=4" {
		t.Errorf("got %+v, want only the verdict on the case with faults", got)
	}
	if got := strings.Join(r.Warnings(), "\n"); strings.Contains(got, "has no value") {
		t.Errorf("got %q, want no warning about the control group", got)
	}
}

// The repair of a batch concerns the lost task, and not the queue behind it.
func TestBatchQueue(t *testing.T) {
	batch := asked(1, 3)
	batch.JobType = api.BatchJob
	completes := func(at float64, task int, epoch uint64) results.Event {
		e := runs(at, task, epoch, "n2")
		e.What = "task.complete"
		return e
	}
	events := []results.Event{
		lab(0, results.LabReady, "n1", "n2"), batch, runs(2, 0, 1, "n1"), runs(2, 1, 1, "n2"),
		{At: 3, What: results.LabBids, Bids: 1}, lab(3, results.LabKill, "n1"),
		completes(6, 1, 1), runs(7, 0, 2, "n2"), completes(11, 0, 2),
		completes(13, 2, 1), runs(13.5, 2, 1, "n2"), // it exited before its node saw it run
		{At: 14, What: results.LabBids, Bids: 5}, {At: 14, What: results.LabIdeal, Task: "web.0", Waited: 2, Responded: 6},
	}

	r, dir := resultOf(t, "", results.Run{Events: events})
	for measure, want := range map[string]float64{
		"repaired": 4, "task-seconds lost": 4, "makespan": 12, "waiting time": 6, "response time": 9, "bids per task": 2,
		"ideal waiting time": 2, "response ratio": 1.5, "tasks of web": 3,
	} {
		if got := r.Runs[0].Values[measure]; got != want {
			t.Errorf("%s: got %v, want %v", measure, got, want)
		}
	}
	if got := results.Replay(events).On("web", "n2"); got != 0 {
		t.Errorf("got %d tasks on n2, want none", got)
	}
	wantFile(t, dir, "tasks.csv", `run,case,job,task,type,submitted,started,ended,waited
1,,web,web.0,batch,1,2,11,5
1,,web,web.1,batch,1,2,6,1
1,,web,web.2,batch,1,13,13,12
`)
}

func TestLateSlowStepIsReported(t *testing.T) {
	for slowFromStart, want := range map[string]bool{"n1": false, "n2": true} {
		events := whole(lab(2, results.LabSlow, "n1"), lab(3, results.LabUnplug, "n1"))
		events[0].Slow = []string{slowFromStart}
		r, _ := resultOf(t, "", results.Run{Profile: "lan", Events: events})
		if got := strings.Join(r.Warnings(), "\n"); strings.Contains(got, "became slow") != want {
			t.Errorf("%s is slow from the start: got %q, want a warning: %v", slowFromStart, got, want)
		}
	}
}

// The directory is in the format of 0.6.0, whose code wrote it. With one fault and one service, the same
// events give the same values today.
func TestResultOfAnEarlierRelease(t *testing.T) {
	const dir = "testdata/0.6.0"
	old, err := results.Read(dir)
	testkit.Must(t, err)
	again := t.TempDir()
	testkit.Must(t, old.WriteReports(again))
	wantFile(t, again, "runs.csv", testkit.Read(t, filepath.Join(dir, "runs.csv")))

	current, _ := sample(t, old.File.Text, 1, 2)
	if got, want := len(results.Compare(old, current)), len(old.File.Measure); got != want {
		t.Errorf("got %d comparisons, want %d", got, want)
	}
	for _, a := range []*results.Result{old, current} {
		for _, b := range []*results.Result{old, current} {
			if got := strings.Join(results.Mismatches(a, b), "\n"); strings.Contains(got, "rules differ") != (a != b) {
				t.Errorf("rules %d and %d: got %q, want a warning only if they differ", a.Rules, b.Rules, got)
			}
		}
	}
}

func TestSlowStepWithoutDelayIsNotLate(t *testing.T) {
	slow := lab(2, results.LabSlow, "n1")
	slow.Text = "0s"
	r, _ := resultOf(t, "", results.Run{Profile: "lan", Events: whole(slow, lab(3, results.LabUnplug, "n1"))})
	if got := strings.Join(r.Warnings(), "\n"); strings.Contains(got, "became slow") {
		t.Errorf("got %q, want no warning about the link", got)
	}
}

func TestTimeoutAffectsOnlyWhatTheStepsMeasure(t *testing.T) {
	run := results.Run{Failed: "too slow", Events: whole(lab(2, results.LabKill, "n1"), lab(5, results.LabEnd))}
	r, dir := resultOf(t, "measure: [incomplete, merged, makespan]", run)
	wantFile(t, dir, "samples.csv", `run,case,measure,subject,at,value,note
1,,incomplete,,0,inf,the run did not finish
1,,merged,,0,,no cut was healed
1,,makespan,,0,,the run had no batch job
`)
	if got := results.ShowMeasure(r.Figures()[0].Median, "incomplete"); got != "∞" {
		t.Errorf("got incomplete %s, want ∞", got)
	}
}

func TestGlobalTaskOutlastsAFreeze(t *testing.T) {
	events := whole(lab(2, results.LabFreeze, "n2"), lab(3, results.LabThaw, "n2"), lab(4, results.LabEnd))
	events[1].JobType = api.GlobalJob
	if got := results.Tasks(events); len(got) != 3 || got[1].Waited != 1 {
		t.Errorf("got %+v, want three tasks that waited for a second", got)
	}
}
