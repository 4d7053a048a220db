package sim

import "slices"

// Shrink removes steps from a plan as long as it still breaks the same promise. It makes at most as
// many runs as tries says.
//
// Shrink keeps the steps that a check depends on, because a correct cluster would fail without them
// too. A check that is a step expects the outcome of all steps before it, so its plan stays
// whole. Other checks may rely on any scripted step, such as one that repairs a job.
func Shrink(r Result, tries int) Result {
	if r.foundByStep {
		return r
	}

	for size := len(r.Plan.Steps) / 2; size > 0; size /= 2 {
		for at := 0; at+size <= len(r.Plan.Steps) && tries > 0; {
			p := r.Plan
			if slices.ContainsFunc(p.Steps[at:at+size], p.isScripted) {
				at += size
				continue
			}

			tries--
			p.Steps = slices.Delete(slices.Clone(p.Steps), at, at+size)
			smaller := Run(p, nil)
			sameRule := smaller.Violation != nil && smaller.Violation.Rule == r.Violation.Rule
			if sameRule && !smaller.foundByStep {
				r = smaller
			} else {
				at += size
			}
		}
	}
	return r
}

// isScripted reports whether a step is a check, or of a kind that only the plan's script has.
func (p Plan) isScripted(st Step) bool {
	return st.Do == "inventory" || p.Script.steps[st.Do] != nil
}
