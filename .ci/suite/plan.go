package main

import "slices"

// A call is one run of go test.
type call struct {
	packages []string
	run      []string // the names of the tests that it must run
	skip     []string // the names of those that it must not run
}

// plan returns calls that together run each wanted test once, and no other test. The tests of a
// package must be next to each other. Packages share a call, so that go test builds and runs them
// side by side, unless a name is wanted in one of them and not in another. That costs time,
// so give such tests different names.
func plan(tests []test, wanted func(test) bool) (calls []call) {
	var packages []call
	for i, t := range tests {
		if i == 0 || t.pkg != tests[i-1].pkg {
			packages = append(packages, call{packages: []string{t.pkg}})
		}
		if p := &packages[len(packages)-1]; wanted(t) {
			p.run = append(p.run, t.name)
		} else {
			p.skip = append(p.skip, t.name)
		}
	}
	for _, p := range packages {
		if len(p.run) == 0 {
			continue
		}
		i := slices.IndexFunc(calls, func(c call) bool { return !overlap(c.run, p.skip) && !overlap(c.skip, p.run) })
		if i < 0 {
			calls = append(calls, p)
			continue
		}
		c := &calls[i]
		c.packages = append(c.packages, p.packages...)
		c.run = append(c.run, p.run...)
		c.skip = append(c.skip, p.skip...)
	}
	return calls
}

// inOrder returns the packages in the order in which they are to start: first the slow ones.
func inOrder(packages []string) []string {
	first := slices.DeleteFunc(slices.Clone(slow), func(p string) bool { return !slices.Contains(packages, p) })
	return append(first, slices.DeleteFunc(slices.Clone(packages), func(p string) bool { return slices.Contains(slow, p) })...)
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}
