package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// queuedAttribute is the attribute in which a test reports how long it waited in a queue of its own package.
const queuedAttribute = "queued"

// timings has the time that each test of a group took, without the time for which it was queued.
type timings map[id]time.Duration

func (t timings) add(test id, e event) {
	switch {
	case e.Action == "attr" && e.Key == queuedAttribute:
		queued, _ := time.ParseDuration(e.Value) // a malformed value counts as zero
		t[test] -= queued
	case e.Test != "" && (e.Action == "pass" || e.Action == "fail"):
		t[test] += time.Duration(e.Elapsed * float64(time.Second))
	}
}

// byTopLevelTest returns the time of each top-level test. Since go test does not count parallel subtests in the time of their parent,
// a test takes at least as long as its slowest subtest.
func (t timings) byTopLevelTest() timings {
	top := timings{}
	for test, took := range t {
		test.test, _, _ = strings.Cut(test.test, "/")
		top[test] = max(top[test], took)
	}
	return top
}

// printSlowest prints up to n tests that took a second or more, the slowest first.
func (t timings) printSlowest(out io.Writer, n int) {
	top := t.byTopLevelTest()
	maps.DeleteFunc(top, func(_ id, took time.Duration) bool { return took < time.Second })
	slowest := slices.SortedFunc(maps.Keys(top), func(a, b id) int {
		return cmp.Or(cmp.Compare(top[b], top[a]), strings.Compare(a.String(), b.String()))
	})

	for _, test := range slowest[:min(n, len(slowest))] {
		fmt.Fprintf(out, "slow  %6.1fs  %s\n", top[test].Seconds(), test)
	}
}
