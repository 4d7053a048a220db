package results_test

import (
	"encoding/csv"
	"encoding/xml"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

// sample is a result with a run for each of the times that a repair took.
func sample(t *testing.T, text string, repairs ...float64) (*results.Result, string) {
	t.Helper()
	f, err := experiment.Parse("test", text)
	testkit.Must(t, err)
	r := &results.Result{File: f, Name: "a_b", Nodes: f.Nodes, Planned: len(repairs)}
	dir := filepath.Join(t.TempDir(), "result")
	testkit.Must(t, r.Create(dir))
	for i, took := range repairs {
		events := whole(lab(2, results.LabKill, "n1"), lab(2.5, "node.failed", "n1"))
		if took < 100 {
			events = append(events, runs(2+took, 0, 2, "n2"))
		}
		testkit.Must(t, r.Add(dir, results.Run{Number: i + 1, Events: append(events, lab(200, results.LabEnd))}))
	}
	return r, dir
}

const hostile = `question: "<script>alert(1)</script> 50% of $x_1 & a|b \\input{x} ]]> ?"` +
	"\nsteps:\n  - kill: n1\nexpect: {repaired.p90: < 5s}\n"

func TestReports(t *testing.T) {
	r, dir := sample(t, hostile, 1, 2, 3, 4, 5, 1000)
	testkit.Must(t, r.WriteReports(dir))
	read := func(name string) string {
		return testkit.Read(t, filepath.Join(dir, name))
	}
	before := map[string]string{}
	for name, want := range map[string]string{
		"runs.csv":    "6,0,,,0.5,inf,",
		"table.tex":   `50\% of \$x\_1 \& a|b \textbackslash{}input\{x\}`,
		"README.md":   `50% of $x\_1 &amp; a\|b`,
		"report.html": "Not as expected: repaired.p90 &lt; 5s. Measured: never.",
		"figure.svg":  "never</text>",
	} {
		before[name] = read(name)
		if got := before[name]; !strings.Contains(got, want) ||
			strings.Contains(got, "<script>") && name != "table.tex" && name != "README.md" {
			t.Errorf("%s: want %q and no script in\n%s", name, want, got)
		}
	}
	if rows, err := csv.NewReader(strings.NewReader(before["runs.csv"])).ReadAll(); err != nil || len(rows) != 7 {
		t.Errorf("runs.csv has %d rows (%v), want a head and six runs", len(rows), err)
	}
	for name, svg := range map[string]string{"figure.svg": before["figure.svg"], "a run": r.Runs[0].Chart()} {
		dec := xml.NewDecoder(strings.NewReader(svg))
		for {
			if _, err := dec.Token(); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Errorf("%s is not XML: %v", name, err)
				break
			}
		}
	}

	again, err := results.Read(dir)
	testkit.Must(t, err)
	testkit.Must(t, again.WriteReports(dir))
	for name, want := range before {
		if got := read(name); got != want {
			t.Errorf("%s differs after it was made again:\n%s\nwant\n%s", name, got, want)
		}
	}
}

func TestReadRefuses(t *testing.T) {
	if _, err := results.Read(t.TempDir()); err == nil || !strings.Contains(err.Error(), "is not a results directory") {
		t.Errorf("an empty folder: got %v", err)
	}
	_, dir := sample(t, hostile, 1)
	testkit.Write(t, filepath.Join(dir, "events.jsonl"), "{")
	if _, err := results.Read(dir); err == nil || !strings.Contains(err.Error(), "events.jsonl") {
		t.Errorf("broken events: got %v, want an error with the name of the file", err)
	}
}

func TestFigures(t *testing.T) {
	r, _ := sample(t, "question: x?\nsteps: [kill: n1]\nmeasure: [repaired]\n", 5, 1, 4, 2, 3, 6, 7, 8, 9, 1000)
	f := r.Figures()[0]
	if f.Runs != 10 || f.Median != 5.5 || f.P90 != 9 || f.Low != 2 || f.High != 9 || f.Max != results.Number(results.Never) {
		t.Errorf("got %+v, want the median 5.5 from 2 to 9, and an endless maximum", f)
	}
	few, _ := sample(t, "question: x?\nsteps: [kill: n1]\nmeasure: [repaired]\n", 5, 1)
	if got := few.Figures()[0].Interval(); got != "-" {
		t.Errorf("two runs have the interval %q, want none", got)
	}
	if w := strings.Join(few.Warnings(), "\n"); !strings.Contains(w, "Too few runs: a combination has only 2.") {
		t.Errorf("two runs have the warnings %q, want one that they are too few", w)
	}
}

// A run that ended early does not make the figures better.
func TestFailedRun(t *testing.T) {
	r, dir := sample(t, "question: x?\nsteps: [kill: n1]\nmeasure: [noticed, repaired, task-seconds lost, moves]\n")
	r.Planned = 1
	testkit.Must(t, r.Add(dir, results.Run{Number: 1, Failed: "too slow", Events: whole(lab(2, results.LabEnd))}))
	for _, f := range r.Figures() {
		if want := f.Measure != "moves"; (f.Median == results.Number(results.Never)) != want {
			t.Errorf("%s is %v, want that it is endless: %v", f.Measure, f.Median, want)
		}
	}
}

func TestCompare(t *testing.T) {
	text := "question: x?\nsteps: [kill: n1]\nmeasure: [repaired, noticed]\n"
	a, _ := sample(t, text, 1, 2, 3, 4, 5, 6, 7)
	slower, _ := sample(t, text, 11, 12, 13, 14, 15, 16, 1000)
	few, _ := sample(t, text, 11, 12, 13)
	for name, tt := range map[string]struct {
		other   *results.Result
		differs bool
	}{"itself": {a, false}, "slower": {slower, true}, "too few": {few, false}} {
		got := results.Compare(a, tt.other)
		if len(got) != 2 || got[0].Differs != tt.differs || got[1].Differs {
			t.Errorf("%s: got %+v, want that repaired differs: %v, and that noticed does not", name, got, tt.differs)
		}
	}
}
