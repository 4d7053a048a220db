package results

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A fault that hits no task has the value 0 in the measure "repaired". This file keeps such values from passing for fast repairs.

// hitNothing describes such a fault in notes and warnings.
const hitNothing = "hit no task that needed a repair"

// faultCounts are the numbers of all faults, and of those whose samples have noRepair and missed.
type faultCounts struct{ all, noRepair, missed int }

func countFaults(runs []Run) (counts faultCounts) {
	for _, run := range runs {
		for _, s := range run.Samples {
			if s.Measure == "repaired" && s.Subject != "" {
				counts.all++
			}
			if s.noRepair {
				counts.noRepair++
			}
			if s.missed {
				counts.missed++
			}
		}
	}
	return counts
}

func (c faultCounts) String() string {
	return fmt.Sprintf("%d of %d faults %s", c.noRepair, c.all, hitNothing)
}

// realRepairs returns a copy of the result without the samples of faults that left nothing to repair.
func (r *Result) realRepairs() *Result {
	filtered := *r
	filtered.Runs = slices.Clone(r.Runs)
	for i, run := range filtered.Runs {
		run.Samples = slices.DeleteFunc(slices.Clone(run.Samples), func(s Sample) bool { return s.noRepair })
		run.Values = maps.Clone(run.Values)
		delete(run.Values, "repaired")
		if value, ok := valuesOf(run.Samples)["repaired"]; ok {
			run.Values["repaired"] = value
		}
		filtered.Runs[i] = run
	}
	return &filtered
}

// HitNothing reports whether the run had faults, and none of them left anything to repair.
func (r Run) HitNothing() bool {
	faults := countFaults([]Run{r})
	return faults.all > 0 && faults.noRepair == faults.all
}

// zerosNote returns a sentence for tables and figures whose repair times include faults that hit nothing, or "".
func (r *Result) zerosNote() string {
	faults := countFaults(r.Runs)
	if faults.noRepair == 0 || !slices.Contains(r.File.Measure, "repaired") {
		return ""
	}
	return faults.String() + ", and count as repaired in 0 s."
}

// missedWarning returns the warning about faults that hit nothing by chance, or whose zeros are mixed with real repair times, or "".
func (r *Result) missedWarning() string {
	faults := countFaults(r.Runs)
	if faults.missed == 0 {
		if faults.noRepair < faults.all {
			return r.zerosNote()
		}
		return ""
	}

	text := faults.String() + "."
	if slices.Contains(r.File.Measured(), "repaired") {
		text += " Tables, figures and expectations count them as repaired in 0 s."
	}
	return text + " To hit a task every time, select: the node with most tasks of JOB"
}

// repairSummary returns sentences about the real repairs, for a result with faults that hit nothing.
func (r *Result) repairSummary() string {
	filtered := r.realRepairs()
	faults := countFaults(r.Runs)

	var without []string // cases with faults, but without a real repair
	var hasRepairs bool
	for _, name := range r.Cases() {
		_, before := r.figure(name, "repaired")
		_, after := filtered.figure(name, "repaired")
		hasRepairs = hasRepairs || after
		if before && !after {
			without = append(without, name)
		}
	}
	if !hasRepairs {
		return fmt.Sprintf("No repair was measured: %s.", faults)
	}

	var text strings.Builder
	fmt.Fprintf(&text, "The median time of the real repairs %s; %s.", filtered.medians("repaired"), faults)
	for _, name := range without {
		fmt.Fprintf(&text, " No repair was measured with %s.", name)
	}
	return text.String()
}
