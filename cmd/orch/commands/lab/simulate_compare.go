package lab

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/scenarios/trace"
)

// The default and the limit of orch simulate --repeat.
const (
	defaultSimulations = 10
	maxSimulations     = 1000
)

// A comparison holds the flags --weights and --repeat of orch simulate.
type comparison struct {
	texts   []string
	weights []bidding.Weights // parsed from texts
	runs    int               // 0 if neither flag is given
}

// parse checks the flags, and warns about those that cannot have the intended effect.
func (c *comparison) parse(cmd *cobra.Command, report output.Reporter) error {
	switch {
	case !cmd.Flags().Changed("repeat"):
		if len(c.texts) > 0 {
			c.runs = defaultSimulations
		}
	case c.runs < 1 || c.runs > maxSimulations:
		return exit.Usagef("--repeat must be from 1 to %d", maxSimulations)
	case c.runs < quickRuns:
		report.Warnf("confidence intervals need --repeat %d or more", quickRuns)
	}

	for _, text := range c.texts {
		weights, err := trace.ParseWeights(text)
		if err != nil {
			return exit.Usagef("--weights %.80q: %v", text, err)
		}
		c.weights = append(c.weights, weights)

		for _, term := range slices.Sorted(maps.Keys(weights)) {
			if !slices.Contains(trace.VaryingTerms, term) {
				report.Warnf("--weights: changing %s has no effect, because all simulated nodes score the same on it", term)
			}
		}
	}
	return nil
}

// run simulates the default weights, the user's weights, and the other rules. It returns nil if neither flag is given.
func (c *comparison) run(ctx context.Context, nodes []trace.Node, tasks []trace.Task, cfg trace.Config) ([]trace.Summary, error) {
	if c.runs == 0 {
		return nil, nil
	}

	rows := []trace.Summary{{Rule: trace.Orch}}
	for _, weights := range c.weights {
		rows = append(rows, trace.Summary{Rule: trace.Orch, Weights: weights})
	}
	for _, rule := range otherRules(cfg) {
		rows = append(rows, trace.Summary{Rule: rule})
	}

	for i, row := range rows {
		cfg.Weights = row.Weights
		summary, err := trace.Repeat(ctx, nodes, tasks, row.Rule, cfg, c.runs)
		if err != nil {
			return nil, err
		}
		rows[i] = summary
	}
	return rows, nil
}

func printComparison(w io.Writer, rows []trace.Summary) error {
	share := func(e trace.Estimate) string { return estimateText(e, "%.1f", 100) }

	t := &output.Table{}
	t.Add("RULE", "CPU % AT FIRST REFUSAL", "CPU % WHEN FULL", "MEMORY % AT FIRST REFUSAL", "MEMORY % WHEN FULL", "SERVICES LOST")
	for _, row := range rows {
		cpus, memory := row.Allocated["cpu"], row.Allocated["memory"]
		t.Add(ruleText(row), share(cpus.FirstRefusal), share(cpus.Saturated), share(memory.FirstRefusal), share(memory.Saturated),
			estimateText(row.ServicesLost, "%g", 1))
	}

	intervals := "are in parentheses"
	if rows[0].ServicesLost.Low == nil {
		intervals = "need more runs"
	}
	_, err := fmt.Fprintf(w, "%s\n\nMedians of %s with shuffled rows; 95%% confidence intervals %s.\n",
		strings.Join(t.Lines(), "\n"), output.Count(rows[0].Runs, "run"), intervals)
	return err
}

// ruleText names a row by its weights, or else by its rule.
func ruleText(row trace.Summary) string {
	var pairs []string
	for _, term := range bidding.DefaultTerms() {
		if weight, ok := row.Weights[term.Name]; ok {
			pairs = append(pairs, fmt.Sprintf("%s=%g", term.Name, weight))
		}
	}
	return cmp.Or(strings.Join(pairs, ","), row.Rule)
}

// estimateText formats a median and its interval, each multiplied by scale.
func estimateText(e trace.Estimate, format string, scale float64) string {
	show := func(v float64) string { return fmt.Sprintf(format, scale*v) }
	if e.Low == nil {
		return show(e.Median)
	}
	return fmt.Sprintf("%s (%s-%s)", show(e.Median), show(*e.Low), show(*e.High))
}
