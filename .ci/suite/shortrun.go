package main

import (
	"maps"
	"slices"
	"strings"
)

// A test that passes under -short does the same without it, because testkit.Long and testkit.Integration can only skip. So after the
// group short, other groups run only the tests that it has skipped.

// A shortRun has the top-level tests of the group short. The value says whether the test and all its subtests have run.
type shortRun map[id]bool

func (s shortRun) add(test id, skipped bool) {
	test.test, _, _ = strings.Cut(test.test, "/")
	isWhole, isKnown := s[test]
	s[test] = !skipped && (isWhole || !isKnown)
}

// remaining returns the packages in which the short run has skipped tests, and the sorted names of those tests. If the short run has no
// result for one of the packages, remaining returns all packages and no names, which means that all tests must run.
func (s shortRun) remaining(packages []string) (unfinished, tests []string) {
	hasResult, hasRest, names := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for test, isWhole := range s {
		hasResult[test.pkg] = true
		if !isWhole && slices.Contains(packages, test.pkg) {
			hasRest[test.pkg] = true
			names[test.test] = true
		}
	}

	for _, pkg := range packages {
		if !hasResult[pkg] {
			return packages, nil
		}
		if hasRest[pkg] {
			unfinished = append(unfinished, pkg)
		}
	}
	return unfinished, slices.Sorted(maps.Keys(names))
}
