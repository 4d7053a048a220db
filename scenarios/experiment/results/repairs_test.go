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

// repairedIn returns a run whose fault is repaired after that many seconds. With 0, the fault hits an empty node.
func repairedIn(name string, took float64) results.Run {
	if took == 0 {
		return results.Run{Case: name, Events: whole(lab(2, results.LabJoined, "n4"), lab(3, results.LabKill, "n4"), lab(99, results.LabEnd))}
	}
	return results.Run{Case: name, Events: whole(lab(3, results.LabKill, "n1"), runs(3+took, 0, 2, "n2"), lab(99, results.LabEnd))}
}

// runsOf returns a run of the case for each repair time.
func runsOf(name string, times ...float64) (all []results.Run) {
	for _, took := range times {
		all = append(all, repairedIn(name, took))
	}
	return all
}

func TestComparisonNamesOtherWeights(t *testing.T) {
	usual, _ := resultOf(t, "measure: [repaired]", runsOf("", 1)...)
	other, _ := resultOf(t, "measure: [repaired]\nweights: fit=3", runsOf("", 1)...)

	if got, want := results.Mismatches(usual, other), "The weights differ: A has default, B has fit=3."; !slices.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := results.Mismatches(other, other); len(got) > 0 {
		t.Errorf("for the same weights: got %q, want no warning", got)
	}
}

func TestFaultsThatHitNothing(t *testing.T) {
	r, dir := resultOf(t, "measure: [repaired]", runsOf("", 0, 2, 0)...)
	if got := r.Figures()[0]; got.Median != 0 || got.Runs != 3 {
		t.Errorf("got %+v, want the median 0 of three runs, as in earlier releases", got)
	}
	wantFile(t, dir, "samples.csv", `run,case,measure,subject,at,value,note
1,,repaired,kill n4,3,0,the fault hit no task that needed a repair
2,,repaired,kill n1,3,2,
3,,repaired,kill n4,3,0,the fault hit no task that needed a repair
`)

	const headline = "The median time of the real repairs was 2 s"
	const count = "2 of 3 faults hit no task that needed a repair"
	for name, want := range map[string]string{
		"README.md": headline, "report.html": "<strong>" + headline, "table.tex": count, "figure.svg": count,
	} {
		if got := testkit.Read(t, filepath.Join(dir, name)); !strings.Contains(got, want) || strings.Contains(got, "is a lower bound") {
			t.Errorf("%s: got\n%s\nwant %q, and no lower bound", name, got, want)
		}
	}
	if got := testkit.Read(t, filepath.Join(dir, "report.html")); !strings.Contains(got, "The median run (run 2)") {
		t.Errorf("got\n%s\nwant the chart of the run with a repair", got)
	}
	if got := strings.Join(results.Mismatches(r, r), "\n"); !strings.Contains(got, "B: "+headline+"; "+count) {
		t.Errorf("got the warnings %q for a comparison, want the real repairs", got)
	}
}

func TestLossOfAFaultThatHitNothing(t *testing.T) {
	_, dir := resultOf(t, "measure: [task-seconds lost]", runsOf("", 0, 2)...)
	wantFile(t, dir, "samples.csv", `run,case,measure,subject,at,value,note
1,,task-seconds lost,,0,0,the run's faults hit no task that needed a repair
2,,task-seconds lost,,0,2,
`)
}

func TestHeadlineAndWarning(t *testing.T) {
	global := repairedIn("", 2)
	global.Events[1].JobType = api.GlobalJob
	restart := results.Run{Events: whole(lab(2, results.LabRestart, "n1"))}
	beforeJobs := results.Run{Events: []results.Event{lab(0, results.LabReady, "n1", "n2"), lab(1, results.LabKill, "n1")}}
	asked := results.Event{At: 1, What: results.LabAsked, Job: "web", Tasks: 3}
	duringStart := results.Run{Events: []results.Event{lab(0, results.LabReady, "n1", "n2"), asked, lab(1.1, results.LabKill, "n1")}}
	timedOut := repairedIn("", 0)
	timedOut.Failed = "too slow"

	const cases = "nodes: [3, 4]"
	const none = "No repair was measured: 1 of 1 faults"
	for name, tt := range map[string]struct {
		text     string
		runs     []results.Run
		headline string
		warns    bool
	}{
		"all hit":           {"", runsOf("", 1, 3), "The median repair time was 2 s.", false},
		"none hit":          {"", runsOf("", 0), none, true},
		"only global tasks": {"", []results.Run{global}, none, true},
		"a restart":         {"", []results.Run{restart}, none, false},
		"before any job":    {"", []results.Run{beforeJobs}, none, false},
		"during a start":    {"", []results.Run{duringStart}, none, false},
		"restart and hit":   {"", []results.Run{restart, repairedIn("", 2)}, "real repairs was 2 s", true},
		"a timeout":         {"", []results.Run{timedOut}, "real repairs was unbounded", true},
		"another measure":   {"measure: [moves]", runsOf("", 0), "The median number of moves was 0.", true},
		"cases": {cases, slices.Concat(runsOf("nodes=3", 2), runsOf("nodes=4", 0, 0, 3)),
			"real repairs ranged from 2 s (nodes=3) to 3 s (nodes=4); 2 of 4 faults", true},
		"a case without repairs": {cases, slices.Concat(runsOf("nodes=3", 2), runsOf("nodes=4", 0)),
			"No repair was measured with nodes=4.", true},
	} {
		r, _ := resultOf(t, tt.text, tt.runs...)
		warns := strings.Contains(strings.Join(r.Warnings(), "\n"), "faults hit no task")
		if got := r.Summary(); !strings.Contains(got, tt.headline) || warns != tt.warns {
			t.Errorf("%s: got %q and %q, want %q and a warning: %t", name, got, r.Warnings(), tt.headline, tt.warns)
		}
	}
}

func TestContrasts(t *testing.T) {
	fast := runsOf("nodes=3", 1, 2, 3, 4, 5, 6)
	for name, tt := range map[string]struct {
		other []float64
		want  string
	}{
		"one case": {nil, ""},
		"slower":   {[]float64{11, 12, 13, 14, 15, 16}, "Beyond the noise: real repairs, 3.5 s (nodes=3) against 13.5 s (nodes=4), p = 0.0022."},
		"alike":    {[]float64{2, 3, 4, 5, 6, 7}, "No difference beyond the noise in 1 of 1 comparisons between cases."},
		"few runs": {[]float64{11, 12}, "Too few runs to decide 1 of 1 comparisons between cases."},
		"only zeros would differ": {append(make([]float64, 40), 1, 2, 3, 4, 5, 6),
			"No difference beyond the noise in 1 of 1 comparisons between cases."},
	} {
		r, dir := resultOf(t, "nodes: [3, 4]\nmeasure: [repaired]", slices.Concat(fast, runsOf("nodes=4", tt.other...))...)
		if got := strings.Join(r.Contrasts(), "\n"); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
		for _, file := range []string{"README.md", "report.html"} {
			if got := testkit.Read(t, filepath.Join(dir, file)); !strings.Contains(got, tt.want) {
				t.Errorf("%s: got\n%s\nwant %q in %s", name, got, tt.want, file)
			}
		}
	}
}

func TestContrastsChangeOneSetting(t *testing.T) {
	r, _ := resultOf(t, "nodes: [3, 4]\nprofile: [fast, lan]\nmeasure: [repaired]", repairedIn("nodes=3 profile=fast", 1),
		repairedIn("nodes=3 profile=lan", 1), repairedIn("nodes=4 profile=fast", 1), repairedIn("nodes=4 profile=lan", 1))
	if got, want := strings.Join(r.Contrasts(), "\n"), "4 of 4 comparisons"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReadmeExplainsEachColumn(t *testing.T) {
	r, dir := resultOf(t, "measure: [moves]", repairedIn("", 1))
	for _, name := range []string{"runs.csv", "samples.csv", "tasks.csv"} {
		head, _, _ := strings.Cut(testkit.Read(t, filepath.Join(dir, name)), "\n")
		for column := range strings.SplitSeq(head, ",") {
			if column != "moves" && !strings.Contains(r.Readme(), "`"+column+"`") {
				t.Errorf("the README does not explain the column %s of %s", column, name)
			}
		}
	}
}
