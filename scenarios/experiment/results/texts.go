package results

import (
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/scenarios/experiment"
)

// inTeX and inMarkdown escape what users wrote, so that it is not taken for markup.
var (
	inTeX = strings.NewReplacer(`\`, `\textbackslash{}`, "{", `\{`, "}", `\}`, "$", `\$`, "&", `\&`, "#", `\#`, "%", `\%`, "_", `\_`,
		"^", `\textasciicircum{}`, "~", `\textasciitilde{}`, "∞", `$\infty$`, "<", `\textless{}`, ">", `\textgreater{}`)
	inMarkdown = strings.NewReplacer(`\`, `\\`, "`", "\\`", "*", `\*`, "_", `\_`, "[", `\[`,
		"]", `\]`, "<", "&lt;", ">", "&gt;", "&", "&amp;", "|", `\|`, "#", `\#`, "!", `\!`)
)

// TeX returns the figures as a table for LaTeX. It needs no package.
func (r *Result) TeX() string {
	var b strings.Builder
	question := inTeX.Replace(clean(r.File.Question + " " + r.Conditions() + " " + r.zerosNote()))
	fmt.Fprintf(&b, `%% \input{table} shows this table, and \ref{tab:%s} refers to it.
\begin{table}
\centering
\caption{%s Medians over runs with fresh clusters, with 95\%% confidence intervals.
The 90th percentile is over runs too; the maximum is over single faults, starts and tasks.}
\label{tab:%s}
\begin{tabular}{llrrlrr}
\hline
 & & runs & median & 95\%% interval & 90th percentile & maximum \\
\hline
`, label(r.Name), question, label(r.Name))
	last := ""
	for i, f := range r.Figures() {
		name := strings.ReplaceAll(f.Case, " ", ", ")
		if i > 0 && f.Case == last {
			name = ""
		}
		last = f.Case
		fmt.Fprintf(&b, "%s & %s & %d & %s & %s & %s & %s \\\\\n", inTeX.Replace(name), inTeX.Replace(f.Measure), f.Runs,
			inTeX.Replace(ShowMeasure(f.Median, f.Measure)), inTeX.Replace(f.Interval()), inTeX.Replace(ShowMeasure(f.P90, f.Measure)),
			inTeX.Replace(ShowMeasure(f.Max, f.Measure)))
	}
	b.WriteString("\\hline\n\\end{tabular}\n\\end{table}\n")
	return b.String()
}

// label is a name with the characters that every LaTeX takes in a label.
func label(name string) string {
	return strings.Map(func(r rune) rune {
		letter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
		digit := r >= '0' && r <= '9'
		if letter || digit {
			return r
		}
		return '-'
	}, name)
}

// Readme returns the README.md of a result's folder: the figures, the method, and how to repeat the experiment.
func (r *Result) Readme() string {
	var b strings.Builder
	p := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	p("# %s\n", inMarkdown.Replace(clean(r.File.Question)))
	p("%s\n\n%s\n", inMarkdown.Replace(r.Summary()), inMarkdown.Replace(r.Conditions()))
	p("|  | measure | runs | median | 95%% interval | 90th percentile | maximum |\n|---|---|--:|--:|---|--:|--:|")
	for _, f := range r.Figures() {
		p("| %s | %s | %d | %s | %s | %s | %s |", inMarkdown.Replace(strings.ReplaceAll(f.Case, " ", ", ")),
			f.Measure, f.Runs, ShowMeasure(f.Median, f.Measure), f.Interval(), ShowMeasure(f.P90, f.Measure), ShowMeasure(f.Max, f.Measure))
	}
	p("\n![The measures of all runs](figure.svg)\n")
	for _, v := range r.Verdicts() {
		p("- %s", inMarkdown.Replace(verdictText(v)))
	}
	for _, w := range r.Warnings() {
		p("- **Warning**: %s", inMarkdown.Replace(clean(w)))
	}
	if contrasts := r.Contrasts(); len(contrasts) > 0 {
		p("\n## Which cases differ\n")
		for _, sentence := range contrasts {
			p("- %s", inMarkdown.Replace(sentence))
		}
	}
	p("\n## Method\n")
	for _, line := range r.method() {
		p("%s\n", inMarkdown.Replace(line))
	}
	for _, name := range r.File.Measure {
		p("- **%s**: %s", name, experiment.MeasureNamed(name).About)
	}
	p("\nThe steps of each run, in `%s`:\n", ScenarioFile)
	p("    %s\n", strings.ReplaceAll(strings.TrimRight(r.File.Text, "\n"), "\n", "\n    "))
	p("## Repeat it\n\nThis took %s. In this folder, run\n\n    %s\n", spanText(r.Took), r.Command)
	p("| | |\n|---|---|")
	for _, row := range r.setting() {
		p("| %s | %s |", row[0], inMarkdown.Replace(row[1]))
	}
	p("\n## Files\n\n| | |\n|---|---|")
	for _, row := range [][2]string{
		{"runs.csv", "a row for each run; times in seconds, and inf for unfinished measures"},
		{"samples.csv", "a row for each measured fault, start or task, with the reason if a value is missing or infinite"},
		{"tasks.csv", "a row for each task: when it was submitted, started and completed, and how long it waited"},
		{eventsFile, "everything that was done and reported in each run"},
		{"table.tex", "the table above, for LaTeX"}, {"figure.svg", "the figure above"},
		{"report.html", "all of this on one page, with charts of single runs"},
		{ScenarioFile, "the scenario"}, {aboutFile, "metadata about the host and the runs"},
	} {
		p("| %s | %s |", row[0], row[1])
	}
	p("\nTo regenerate the reports from `%s`, `%s` and `%s`, run `orch scenario report .`", eventsFile, aboutFile, ScenarioFile)

	p("\n## Columns of the CSV files\n")
	p("Times are in seconds, and instants count from the first step. `inf` means that something never happened, and an empty cell " +
		"means no value.\n\n| file | column | meaning |\n|---|---|---|")
	for _, row := range columns {
		p("| %s | %s | %s |", row[0], row[1], row[2])
	}
	return b.String()
}

// method returns the paragraphs of the reports that say how the figures came about.
func (r *Result) method() []string {
	paragraphs := []string{
		"Each run started a new cluster on one host, with real nodes as processes, ran the steps, and removed the cluster. Runs of " +
			"different combinations were interleaved.",
		"Each run has one value for each measure: the median of its faults or starts, or the mean of its tasks. The value is infinite " +
			"if one of these times never ended. The table has the median over the runs, with a 95% confidence interval from order " +
			"statistics, which assumes nothing about the distribution. The 90th percentile is also over the runs' values, so it is " +
			"not the tail of single tasks. The maximum covers every fault, start and task, as listed in samples.csv. No run was left out.",
	}

	if r.zerosNote() != "" {
		paragraphs = append(paragraphs, "A fault that "+hitNothing+" counts as 0 s in the table and the figure. The summary and the "+
			"comparison of cases use only the real repairs.")
	}
	if len(r.Cases()) > 1 {
		paragraphs = append(paragraphs, "Cases that differ in one setting are compared by a two-sided Mann-Whitney U test of the runs' "+
			"values. Holm's correction keeps the chance of any false difference below 5%. A small difference can go undetected.")
	}

	usesIdeal := func(m string) bool { return strings.HasPrefix(m, experiment.Ideal) || m == experiment.ResponseRatio }
	if slices.ContainsFunc(r.File.Measured(), usesIdeal) {
		paragraphs = append(paragraphs, "The ideal central queue is computed from each run's arrivals and faults. Without any delay, it "+
			"starts the oldest task that fits, on the node with most free CPUs. A task that loses its node keeps its place in the queue, "+
			"and starts from the beginning.")
	}
	return paragraphs
}

// setting returns the rows of the reports that name the version, the machine, the system and the date.
func (r *Result) setting() [][2]string {
	version := r.Version
	if r.Commit != "" {
		version += ", commit " + r.Commit
	}
	m := r.Machine
	machine := fmt.Sprintf("%d cores", m.Cores)
	if m.CPU != "" {
		machine += " of " + m.CPU
	}
	if m.Memory > 0 {
		machine += fmt.Sprintf(", %.0f GB of memory", float64(m.Memory)/1e9)
	}
	return [][2]string{
		{"orch", version}, {"machine", machine}, {"system", strings.TrimSpace(m.OS + "/" + m.Arch + " " + m.Kernel)},
		{"began", r.Began.UTC().Format("2006-01-02 15:04 UTC")},
	}
}

func verdictText(v Verdict) string {
	word := "As expected"
	if !v.Held {
		word = "Not as expected"
	}
	if v.Case != "" {
		word += " with " + strings.ReplaceAll(v.Case, " ", ", ")
	}
	return fmt.Sprintf("%s: %s. Measured: %s.", word, clean(v.Text), clean(v.Measured()))
}
