package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// A report prints the results of go test as they come, and counts them. Subtests count too.
type report struct {
	out    io.Writer
	strict bool // an unexpected skip is a failure

	groupSkips []string // the further skips that the current group expects

	output   map[id][]string // the lines of the tests and packages that have not ended
	broken   map[string]bool // the packages that are running and have a failed test
	ended    map[id]bool     // the tests of this group that have a result
	timings  timings         // of this group
	shortRun shortRun        // collects the results while the group short runs; otherwise nil
	times    []string        // the name and duration of each group that has ended
	passed   int
	failures []failure
	skips    map[string][]string // the names of the skipped tests, by reason
}

// An id names a test, or its package if test is "".
type id struct{ pkg, test string }

func (i id) String() string { return strings.TrimSpace(i.pkg + " " + i.test) }

type failure struct {
	name  string
	lines []string
}

// An event is a line of go test -json; see go doc test2json.
type event struct {
	Action, Package, Test, Output string
	FailedBuild, ImportPath       string
	Key, Value                    string  // of an attribute
	Elapsed                       float64 // seconds
}

func newReport(out io.Writer, strict bool) *report {
	return &report{out: out, strict: strict, output: map[id][]string{},
		broken: map[string]bool{}, ended: map[id]bool{}, timings: timings{}, skips: map[string][]string{}}
}

// read adds the output of go test -json.
func (r *report) read(from io.Reader) error {
	for in := bufio.NewReader(from); ; {
		line, err := in.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) == nil {
			r.add(e)
		} else {
			fmt.Fprintf(r.out, "%s", line)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// framing matches the lines that go test puts around the output of a test.
var framing = regexp.MustCompile(`^\s*(=== (RUN|PAUSE|CONT|NAME|ATTR) |--- (PASS|FAIL|SKIP): )`)

func (r *report) add(e event) {
	of := id{strings.TrimPrefix(e.Package, module), e.Test}
	r.timings.add(of, e)

	switch e.Action {
	case "build-output":
		build := id{pkg: e.ImportPath}
		r.output[build] = append(r.output[build], strings.TrimRight(e.Output, "\n"))
	case "run":
		r.output[of] = nil
	case "output":
		if _, running := r.output[of]; !running { // late output of a test that has ended
			of.test = ""
		}
		if !framing.MatchString(e.Output) {
			r.output[of] = append(r.output[of], strings.TrimRight(e.Output, "\n"))
		}
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.endPackage(of, e)
		} else {
			r.endTest(of, e.Action)
		}
	}
}

// place matches the file and the line that the package testing puts before a message.
var place = regexp.MustCompile(`^\s+\S+\.go:\d+: `)

func (r *report) endTest(of id, action string) {
	lines := r.output[of]
	delete(r.output, of)
	r.ended[of] = true
	if r.shortRun != nil {
		r.shortRun.add(of, action == "skip")
	}

	switch action {
	case "pass":
		r.passed++
	case "fail":
		r.broken[of.pkg] = true
		r.fail(of.String(), lines)
	case "skip":
		reason := "no reason given"
		for _, line := range lines { // the reason is the last message
			if place.MatchString(line) {
				reason = cmp.Or(place.ReplaceAllString(line, ""), reason)
			}
		}
		if r.strict && !expectedSkip(of.String(), reason, r.groupSkips) {
			r.fail(of.String(), []string{"skipped: " + reason, "In CI, only the skips in .ci/suite/skips.go are allowed."})
			return
		}
		r.skips[reason] = append(r.skips[reason], of.String())
	}
}

func (r *report) endPackage(of id, e event) {
	failed := e.Action == "fail"
	for _, t := range slices.SortedFunc(maps.Keys(r.output), func(a, b id) int { return strings.Compare(a.test, b.test) }) {
		if t.pkg == of.pkg && t.test != "" { // it was running at a panic or a timeout
			if failed && len(r.output[t]) > 0 {
				r.output[t] = append(r.output[t], "The test did not end.")
				r.endTest(t, "fail")
			}
			delete(r.output, t)
		}
	}
	lines := slices.Concat(r.output[id{pkg: e.FailedBuild}], r.output[of])
	switch {
	case failed && !r.broken[of.pkg]:
		r.fail(of.String(), lines)
	case failed:
		fmt.Fprintln(r.out, strings.Join(lines, "\n"))
	case len(lines) > 0:
		fmt.Fprintln(r.out, strings.Replace(lines[len(lines)-1], module, "", 1))
	}
	delete(r.output, of)
	delete(r.broken, of.pkg)
}

// expect counts a failure for each of the named tests that has no result. Without names, it does so for each package in which no test has.
func (r *report) expect(packages, names []string) {
	hasResult := map[string]bool{}
	for test := range r.ended {
		hasResult[test.pkg] = true
		hasResult[test.test] = true
	}

	if names == nil {
		names = packages
	}
	for _, name := range names {
		if !hasResult[name] {
			r.fail(name, []string{
				"did not run",
				"TestMain must call m.Run, and GOFLAGS must have no -run or -skip. To leave a test out, call t.Skip with a reason.",
			})
		}
	}
}

// fail counts a failure, and prints all its lines.
func (r *report) fail(name string, lines []string) {
	r.failures = append(r.failures, failure{name, lines})
	fmt.Fprintf(r.out, "--- FAIL: %s\n", name)
	for _, line := range lines {
		fmt.Fprintln(r.out, line)
	}
}

// summarize prints the skips with their reasons, the failures with their first lines, and last
// the count. It reports whether nothing has failed.
func (r *report) summarize() bool {
	skipped := 0
	for _, reason := range slices.Sorted(maps.Keys(r.skips)) {
		names := r.skips[reason]
		skipped += len(names)
		fmt.Fprintf(r.out, "skipped %d: %.160s\n    %s", len(names), reason, strings.Join(names[:min(3, len(names))], ", "))
		if len(names) > 3 {
			fmt.Fprintf(r.out, " and %d more", len(names)-3)
		}
		fmt.Fprintln(r.out)
	}
	for _, f := range r.failures {
		fmt.Fprintf(r.out, "failed: %s\n", f.name)
		// What a test writes to t.Output, as a lab does, comes before its first message.
		lines := f.lines[max(0, slices.IndexFunc(f.lines, telling.MatchString)):]
		for _, line := range lines[:min(5, len(lines))] {
			fmt.Fprintf(r.out, "    %.200s\n", strings.TrimSpace(line))
		}
	}
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped\n", r.passed, len(r.failures), skipped)
	return len(r.failures) == 0
}

// telling matches a line at which the report of a failure may begin.
var telling = regexp.MustCompile(place.String() + `|^panic: |^fatal error: |DATA RACE`)
