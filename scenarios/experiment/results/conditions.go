package results

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// fallbackFault names an unplug that could only freeze its nodes.
const fallbackFault = "freeze instead of unplug"

// glosses explain faults and profiles to readers who have only a report.
var glosses = map[string]string{
	"kill":        "crash of the agent and its tasks",
	"unplug":      "power cut",
	"freeze":      "suspended processes",
	"restart":     "of the agent",
	"cut":         "network partition",
	"slow":        "network delay",
	fallbackFault: "measures only the gossip timeout",
	"fast":        "shorter timeouts than real nodes",
	"lan":         "the timing of real nodes",
}

// conditions are the faults and gossip profiles of some runs, each sorted. Repair times differ a hundredfold between them.
type conditions struct{ faults, profiles []string }

// conditionsOf reads the conditions from what was recorded, so it also works for results of earlier releases.
func conditionsOf(runs ...Run) conditions {
	faults, profiles := map[string]bool{}, map[string]bool{}
	for _, run := range runs {
		profiles[run.Profile] = true
		for _, e := range run.Events {
			switch {
			case e.What == LabUnplug && e.Text == FrozenInstead:
				faults[fallbackFault] = true
			case e.IsFault() || e.What == LabSlow:
				faults[strings.TrimPrefix(e.What, "lab.")] = true
			}
		}
	}
	return conditions{slices.Sorted(maps.Keys(faults)), slices.Sorted(maps.Keys(profiles))}
}

func (c conditions) fault() string { return cmp.Or(strings.Join(c.faults, "+"), "none") }

func (c conditions) profile() string { return strings.Join(c.profiles, "+") }

func (c conditions) String() string {
	return fmt.Sprintf("Fault: %s. Profile: %s.", explain(c.faults), explain(c.profiles))
}

// explain lists faults or profiles with their glosses.
func explain(names []string) string {
	var parts []string
	for _, name := range names {
		if gloss := glosses[name]; gloss != "" {
			name += " (" + gloss + ")"
		}
		parts = append(parts, name)
	}
	return cmp.Or(strings.Join(parts, ", "), "none")
}

// Conditions returns a line that says which faults and profiles the result has measured.
func (r *Result) Conditions() string { return conditionsOf(r.Runs...).String() }

// Mismatches returns the warnings for a comparison of two results: if their faults, profiles, weights or rules differ, if runs lack
// values, and if faults hit nothing.
func Mismatches(a, b *Result) []string {
	first, second := conditionsOf(a.Runs...), conditionsOf(b.Runs...)

	var warnings []string
	if !slices.Equal(first.faults, second.faults) {
		warnings = append(warnings, fmt.Sprintf("The faults differ: A has %s, B has %s.", explain(first.faults), explain(second.faults)))
	}
	if !slices.Equal(first.profiles, second.profiles) {
		warnings = append(warnings, fmt.Sprintf("The profiles differ: A has %s, B has %s.", explain(first.profiles), explain(second.profiles)))
	}
	switch {
	case a.Rules == b.Rules:
	case a.Rules == 0:
		warnings = append(warnings, "The measuring rules differ: A was "+oldRules+". To compare times, run it again.")
	case b.Rules == 0:
		warnings = append(warnings, "The measuring rules differ: B was "+oldRules+". To compare times, run it again.")
	default:
		warnings = append(warnings, fmt.Sprintf("The measuring rules differ: A is from orch %s, B from orch %s.", a.Version, b.Version))
	}

	if inA, inB := a.weights(), b.weights(); inA != inB {
		warnings = append(warnings, fmt.Sprintf("The weights differ: A has %s, B has %s.", inA, inB))
	}

	for _, sentence := range a.caveats() {
		warnings = append(warnings, "A: "+sentence)
	}
	for _, sentence := range b.caveats() {
		warnings = append(warnings, "B: "+sentence)
	}
	return warnings
}

// weights lists the weights of the score in the result's cases.
func (r *Result) weights() string {
	all := map[string]bool{}
	for _, c := range r.File.Cases() {
		terms := slices.Sorted(strings.SplitSeq(c.Weights, ","))
		all[cmp.Or(strings.Join(terms, ","), "default")] = true
	}
	return cmp.Or(strings.Join(slices.Sorted(maps.Keys(all)), " and "), "default")
}

// caveats returns the sentences about one result that the reader of a comparison needs.
func (r *Result) caveats() []string {
	sentences := r.gaps()
	if r.zerosNote() != "" {
		return append(sentences, r.repairSummary()+" The table counts such faults as repaired in 0 s.")
	}
	if text := r.missedWarning(); text != "" {
		return append(sentences, text)
	}
	return sentences
}
