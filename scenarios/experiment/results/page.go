package results

import (
	_ "embed"
	"html/template"
	"io"
	"math"
	"slices"

	"github.com/exitae337/orchestergo/api/dashboard"
	"github.com/exitae337/orchestergo/scenarios/experiment"
)

//go:embed page.html
var pageText string

var page = template.Must(template.New("page").Funcs(template.FuncMap{
	"show":    ShowMeasure[Number],
	"verdict": verdictText,
	"about":   func(name string) string { return experiment.MeasureNamed(name).About },
}).Parse(pageText))

// A shownRun is a run that the HTML report shows with a chart.
type shownRun struct {
	Title string
	Run   Run
	Chart template.HTML
}

// WritePage writes the report as one HTML page, which needs no other file.
func (r *Result) WritePage(w io.Writer) error {
	return page.Execute(w, map[string]any{
		// it is ours
		"Style": template.CSS(dashboard.Style),
		// the drawing escapes its texts
		"R": r, "Figures": r.Figures(), "Figure": template.HTML(r.Figure()), "Verdicts": r.Verdicts(), "Warnings": r.Warnings(),
		"Contrasts": r.Contrasts(), "Runs": r.realRepairs().shown(), "Method": r.method(), "Setting": r.setting(), "Took": spanText(r.Took),
	})
}

// shown picks the runs to show of each combination: the median and the highest, by the measures of the summary.
func (r *Result) shown() []shownRun {
	order := slices.Concat(r.headlineMeasures(), []string{"repaired"}, r.File.Measure)
	var all []shownRun
	for _, name := range r.Cases() {
		runs := r.of(name)

		// The chart of a run without a repair says nothing about repairs.
		unrepaired := func(run Run) bool {
			_, repaired := run.Values["repaired"]
			return !repaired
		}
		if withRepairs := slices.DeleteFunc(slices.Clone(runs), unrepaired); len(withRepairs) > 0 && order[0] == "repaired" {
			runs = withRepairs
		}

		slices.SortStableFunc(runs, func(a, b Run) int {
			for _, m := range order {
				if d := a.Values[m] - b.Values[m]; d != 0 && !math.IsNaN(d) {
					return int(math.Copysign(1, d))
				}
			}
			return 0
		})
		add := func(title string, run Run) {
			if name != "" {
				title += " with " + name
			}
			all = append(all, shownRun{title, run, template.HTML(run.Chart())})
		}
		middle := (len(runs) - 1) / 2
		add("The median run", runs[middle])
		if last := len(runs) - 1; last > middle {
			add("The run with the highest value", runs[last])
		}
	}
	return all
}
