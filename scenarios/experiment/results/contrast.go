package results

import (
	"fmt"
	"slices"
	"strings"
)

// Contrasts returns sentences that say which cases of the result differ beyond the noise, by the test of [Compare]. It returns nil if
// there is nothing to compare. Only real repairs count.
func (r *Result) Contrasts() []string {
	all := r.realRepairs().compareCases()
	if len(all) == 0 {
		return nil
	}

	var sentences []string
	undecided := 0
	for _, d := range all {
		switch {
		case d.Differs:
			sentences = append(sentences, d.contrast())
		case d.TooFew || smallestP(d.RunsA, d.RunsB) > (1-confidence)/float64(len(all)):
			undecided++
		}
	}

	if alike := len(all) - len(sentences) - undecided; alike > 0 {
		sentences = append(sentences, fmt.Sprintf("No difference beyond the noise in %d of %d comparisons between cases.", alike, len(all)))
	}
	if undecided > 0 {
		sentences = append(sentences, fmt.Sprintf("Too few runs to decide %d of %d comparisons between cases.", undecided, len(all)))
	}
	return sentences
}

// compareCases tests each measure between the cases that differ in one setting. Other pairs would not show which setting matters, and
// each further test makes Holm's method stricter.
func (r *Result) compareCases() (all []Difference) {
	figures := r.Figures()
	for _, measure := range r.File.Measure {
		ofMeasure := slices.DeleteFunc(slices.Clone(figures), func(f Figure) bool { return f.Measure != measure })
		for i, a := range ofMeasure {
			for _, b := range ofMeasure[i+1:] {
				if differInOneSetting(a.Case, b.Case) {
					all = append(all, differenceOf(a, b))
				}
			}
		}
	}
	markDifferences(all)
	return all
}

// differInOneSetting reports whether the names of two cases of a result differ in exactly one word.
func differInOneSetting(a, b string) bool {
	others := strings.Fields(b)
	count := 0
	for i, setting := range strings.Fields(a) {
		if i >= len(others) || setting != others[i] {
			count++
		}
	}
	return count == 1
}

// smallestP returns the p-value of two groups of runs that do not overlap at all.
func smallestP(runsA, runsB int) float64 {
	p := 2.0
	for i := 1; i <= runsA; i++ {
		p *= float64(i) / float64(runsB+i)
	}
	return p
}

// contrast describes a difference between two cases.
func (d Difference) contrast() string {
	measure := d.Measure
	if measure == "repaired" {
		measure = "real repairs"
	}
	return fmt.Sprintf("Beyond the noise: %s, %s (%s) against %s (%s), p = %.2g.",
		measure, ShowMeasure(d.A, d.Measure), d.Case, ShowMeasure(d.B, d.Measure), d.caseB, d.P)
}
