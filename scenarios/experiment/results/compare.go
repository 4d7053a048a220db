package results

import (
	"cmp"
	"slices"
)

// A Difference compares a measure in two results.
type Difference struct {
	Case    string  `json:"case"`
	Measure string  `json:"measure"`
	Unit    string  `json:"unit"`
	A       Number  `json:"a"` // the medians in the two results
	B       Number  `json:"b"`
	RunsA   int     `json:"runs_a"`
	RunsB   int     `json:"runs_b"`
	P       float64 `json:"p"`       // how likely it is that chance alone makes the runs differ so much
	Differs bool    `json:"differs"` // the difference is more than noise
	TooFew  bool    `json:"too_few"` // there are too few runs to find any difference

	caseB string // the case of B, which differs from Case if two cases of one result are compared
}

// Compare compares the combinations and measures that both results have, with the Mann-Whitney U test. Among
// many comparisons some would seem to differ by chance, so each needs a smaller p-value (Holm's method).
func Compare(a, b *Result) []Difference {
	var all []Difference
	for _, name := range a.Cases() {
		if !slices.Contains(b.Cases(), name) {
			continue
		}
		for _, m := range a.File.Measure {
			fa, ok := a.figure(name, m)
			fb, also := b.figure(name, m)
			if !ok || !also || !slices.Contains(b.File.Measure, m) {
				continue
			}
			all = append(all, differenceOf(fa, fb))
		}
	}
	markDifferences(all)
	return all
}

// differenceOf tests two figures of one measure against each other. It leaves Differs to [markDifferences].
func differenceOf(a, b Figure) Difference {
	return Difference{Case: a.Case, Measure: a.Measure, Unit: a.Unit, A: a.Median, B: b.Median, RunsA: a.Runs, RunsB: b.Runs,
		P: pValue(a.values, b.values), TooFew: min(a.Runs, b.Runs) < fewRuns, caseB: b.Case}
}

// markDifferences sets Differs by Holm's method.
func markDifferences(all []Difference) {
	order := make([]*Difference, len(all))
	for i := range all {
		order[i] = &all[i]
	}
	slices.SortStableFunc(order, func(x, y *Difference) int { return cmp.Compare(x.P, y.P) })
	for i, d := range order {
		if d.P > (1-confidence)/float64(len(order)-i) {
			break
		}
		d.Differs = !d.TooFew
	}
}
