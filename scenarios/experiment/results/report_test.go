package results_test

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

func TestReportsNameFaultAndProfile(t *testing.T) {
	fallback := lab(2, results.LabUnplug, "n1")
	fallback.Text = results.FrozenInstead

	for want, fault := range map[string]results.Event{
		"Fault: kill (crash":        lab(2, results.LabKill, "n1"),
		"Fault: unplug (power cut)": lab(2, results.LabUnplug, "n1"),
		"Fault: freeze instead of unplug (measures only the gossip": fallback,
	} {
		r, dir := sample(t, "question: x?\nsteps: [unplug: n1]\n")
		testkit.Must(t, r.Add(dir, results.Run{Number: 1, Profile: "lan", Events: whole(fault, lab(9, results.LabEnd))}))
		testkit.Must(t, r.WriteReports(dir))

		for _, name := range []string{"README.md", "report.html", "figure.svg", "table.tex"} {
			got := testkit.Read(t, filepath.Join(dir, name))
			if !strings.Contains(got, want) || !strings.Contains(got, "Profile: lan") {
				t.Errorf("%s: got\n%s\nwant %q and the profile", name, got, want)
			}
		}
	}
}

// The page starts with the result, shows task-seconds as such, and has each caption before its chart.
func TestPage(t *testing.T) {
	r, _ := sample(t, "question: x?\nsteps: [kill: n1]\n", 0.25)
	var page strings.Builder
	testkit.Must(t, r.WritePage(&page))

	rest := page.String()
	for _, want := range []string{
		"</h1>\n<p><strong>The median repair time was 250 ms.", ">0.25 task-s</td>",
		"</figcaption>\n<svg", "Tasks running", "Tasks on each node", "web.0 on n1", "</figure>",
	} {
		_, after, found := strings.Cut(rest, want)
		if !found {
			t.Fatalf("got\n%s\nwant %q next", rest, want)
		}
		rest = after
	}
}

func TestHeadlineBeginsWithTheFirstMeasure(t *testing.T) {
	events := whole(lab(20, results.LabEnd))
	events = append(events, results.RequestEvents("web", []results.Request{{Node: "n2", At: 3, Took: 4}}, events)...)
	results.Sort(events)

	for measures, want := range map[string]string{
		"moves, failed requests":           "The median number of moves was 0, and the median number of failed requests was 0.",
		"slowest request, failed requests": "The median time of the slowest request was 4 s, and the median number of failed requests was 0.",
		"makespan, failed requests, moves": "The median number of failed requests was 0.", // no run has a makespan
	} {
		r, dir := sample(t, "question: x?\nsteps: [run: {name: web}, visit: web]\nmeasure: ["+measures+"]\n")
		testkit.Must(t, r.Add(dir, results.Run{Number: 1, Events: events}))
		r, err := results.Read(dir)
		testkit.Must(t, err)

		if got := r.Summary(); got != want {
			t.Errorf("%s: got %q, want %q", measures, got, want)
		}
	}
}

func TestRequests(t *testing.T) {
	failure := errors.New("status 503")
	events := whole(lab(2, results.LabUnplug, "n1"), lab(20, results.LabEnd))
	events = append(events, results.RequestEvents("web", []results.Request{
		{Node: "n2", At: 3, Took: 4},
		{Node: "n1", At: 1.5, Took: 0.1, Err: failure},
		{Node: "n1", At: 1.9, Took: 15, Err: failure}, // its visitor went down with the node
		{Node: "n2", At: 1.9, Took: 1, Err: failure},
		{Node: "n3", At: 3.1, Took: 0.1},
	}, events)...)
	results.Sort(events)

	r, dir := sample(t, "question: x?\nsteps: [run: {name: web}, visit: web]\nexpect: {failed requests.max: = 0}\n")
	testkit.Must(t, r.Add(dir, results.Run{Number: 1, Events: events}))
	r, err := results.Read(dir)
	testkit.Must(t, err)

	want := "The median number of failed requests was 2, and the median time of the slowest request was 4 s."
	if got := r.Summary(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := r.Verdicts()[0]; got.Held || got.Got != 2 {
		t.Errorf("got the verdict %+v, want that it fails with 2", got)
	}
	if got := r.Runs[0].Chart(); !strings.Contains(got, "(2 of 4)") || !strings.Contains(got, "web: 4 s") {
		t.Errorf("got the chart\n%s\nwant timelines of the failed and the slowest requests", got)
	}
}
