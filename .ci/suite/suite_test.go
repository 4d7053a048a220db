package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestTestsOf(t *testing.T) {
	f, err := parser.ParseFile(token.NewFileSet(), "", `package p
		var rigs = map[string]func(){"docker": open}
		func open() { dockertest.Client(t); open() }
		func (c *cluster) run() { synctest.Test(t, nil) }
		func TestMain(m *testing.M) {}
		func Testify() {}
		func TestByVariable(t *testing.T) { _ = rigs }
		func TestByMethod(t *testing.T) { newCluster().run() }
		func TestNodes(t *testing.T) { peertest.Test(t, o, nil) }
		func FuzzPlain(f *testing.F) { run := 1; _ = run }`, 0)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, found := range testsOf("runtime", traits{concurrent: true}, map[string]*ast.File{"runtime/p_test.go": f}) {
		got = append(got, fmt.Sprint(found.name, " ", found.group, " ", raceable(found)))
	}
	want := []string{"FuzzPlain parts true", "TestByMethod parts false", "TestByVariable driver true", "TestNodes parts false"}
	if !slices.Equal(got, want) {
		t.Errorf("tests = %q, want %q", got, want)
	}
}

// TestPlan has two packages with a test of the same name, of which only one is wanted.
func TestPlan(t *testing.T) {
	tests := []test{{pkg: "a", name: "X"}, {pkg: "a", name: "Y"}, {pkg: "b", name: "Y"}, {pkg: "c", name: "Z"}, {pkg: "d", name: "X"}}
	calls := plan(tests, func(t test) bool { return !t.is("a", "Y") && !t.in("d") })
	if got, want := fmt.Sprint(calls), "[{[a c] [X Z] [Y]} {[b] [Y] []}]"; got != want {
		t.Errorf("calls = %s, want %s", got, want)
	}
}

func TestInOrder(t *testing.T) {
	got := inOrder([]string{"api", slow[1], "bidding", slow[0]})
	if want := []string{slow[0], slow[1], "api", "bidding"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTargetsLeaveNoGroupOut(t *testing.T) {
	names := func(target, after string) (all []string) {
		chosen, err := choose(target, after)
		if err != nil {
			t.Fatal(err)
		}
		for _, g := range chosen {
			all = append(all, g.name)
		}
		return all
	}
	got, want := append(names("test", ""), names("test-all", "test")...), names("test-all", "")
	if !slices.Equal(got, want) || len(want)+len(names("test-stores", "")) != len(groups)-2 {
		t.Errorf("make test and the rest run %q, and make test-all runs %q, want all but test-stores, unprivileged and vm in both",
			got, want)
	}
	if _, err := choose("tset", ""); err == nil {
		t.Error("a target that does not exist is no error")
	}
}

func TestSkipsWithoutCapabilities(t *testing.T) {
	chosen, err := choose("unprivileged", "")
	if err != nil {
		t.Fatal(err)
	}

	const noCapability = "needs CAP_SYS_ADMIN, to create a network namespace: operation not permitted"
	for _, c := range []struct {
		reason  string
		ofGroup []string
		want    bool
	}{
		{noCapability, chosen[0].skips, true},
		{noCapability, nil, false},
		{"needs the program ip: not found", chosen[0].skips, false},
	} {
		if got := expectedSkip("gossip/discover TestPortIsTaken", c.reason, c.ofGroup); got != c.want {
			t.Errorf("%q with the patterns %q: got %t, want %t", c.reason, c.ofGroup, got, c.want)
		}
	}
}

func TestIsConcurrent(t *testing.T) {
	for source, want := range map[string]bool{
		`import "strings"; func f() { strings.Fields("") }`: false,
		`func f() { go f() }`:                               true,
		`import "sync"`:                                     true,
		`import "golang.org/x/sync/errgroup"`:               true,
		`func f() { time.AfterFunc(0, f) }`:                 true,
	} {
		f, err := parser.ParseFile(token.NewFileSet(), "", "package p; "+source, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := isConcurrent(f); got != want {
			t.Errorf("%s: got %t, want %t", source, got, want)
		}
	}
}

func TestAffected(t *testing.T) {
	carry := test{pkg: "scenarios", name: "TestDockerCarry", file: "scenarios/docker_replicas_test.go"}
	page := test{pkg: "scenarios/tests/browser", name: "TestShell", file: "scenarios/tests/browser/shell_test.go"}
	for _, c := range []struct {
		test    test
		changed string
		want    bool
	}{
		{carry, "scenarios/docker_replicas_test.go", true},
		{carry, "peer/volumes/migrate/send.go", true},
		{carry, "peer/volumes/migrate/send_test.go", false},
		{carry, "scenarios/nat_linux_test.go", false},
		{carry, "bidding/auction.go", false},
		{page, "scenarios/tests/browser/testdata/page.golden", true},
	} {
		if got := affected(c.test, []string{c.changed}); got != c.want {
			t.Errorf("%s after a change of %s: got %t, want %t", c.test.name, c.changed, got, c.want)
		}
	}
}

// TestAreasAreCurrent fails when a directory or a test that an area names is renamed.
func TestAreasAreCurrent(t *testing.T) {
	t.Chdir("../..")
	tests, err := findTests()
	if err != nil {
		t.Fatal(err)
	}

	for _, a := range areas {
		for _, prefix := range a.prefixes {
			if _, err := os.Stat(prefix); err != nil {
				t.Errorf("an area names a path that does not exist: %v", err)
			}
		}
		for _, name := range a.tests {
			exists := slices.ContainsFunc(tests, func(found test) bool { return found.name == name })
			if !exists && runtime.GOOS == "linux" { // other systems lack some tests
				t.Errorf("an area names %s, which does not exist", name)
			}
		}
	}
}

func TestSlowestTests(t *testing.T) {
	r := newReport(io.Discard, false)
	for _, e := range []event{
		{Action: "attr", Test: "TestQueued", Key: queuedAttribute, Value: "58s"},
		{Action: "pass", Test: "TestQueued", Elapsed: 60},
		{Action: "pass", Test: "TestParent/parallel", Elapsed: 7},
		{Action: "pass", Test: "TestParent"},
		{Action: "fail", Test: "TestFails", Elapsed: 3},
		{Action: "pass", Test: "TestQuick", Elapsed: 0.5},
		{Action: "pass", Elapsed: 100},
	} {
		e.Package = module + "p"
		r.add(e)
	}

	var out strings.Builder
	r.timings.printSlowest(&out, 8)
	const want = "slow     7.0s  p TestParent\nslow     3.0s  p TestFails\nslow     2.0s  p TestQueued\n"
	if got := out.String(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestReport(t *testing.T) {
	// ran returns the events of a test, or those of its package if name is "".
	ran := func(name, result string, lines ...string) []event {
		events := []event{{Action: "start", Package: module + "p"}}
		if name != "" {
			events = []event{{Action: "run", Package: module + "p", Test: name}}
			lines = append([]string{"=== RUN   " + name}, lines...)
		}
		for _, line := range lines {
			events = append(events, event{Action: "output", Package: module + "p", Test: name, Output: line + "\n"})
		}
		return append(events, event{Action: result, Package: module + "p", Test: name})
	}
	skips := slices.Concat(ran("TestA", "pass"), ran("TestB", "skip", "    b_test.go:1: hello", "    b_test.go:2: no browser"),
		ran("TestC", "skip", "    c_test.go:3: only run by other tests"), ran("", "pass", "ok"))
	for _, tt := range []struct {
		name   string
		strict bool
		events []event
		want   string
	}{
		{"skips", false, skips,
			"skipped 1: no browser\n    p TestB\nskipped 1: only run by other tests\n    p TestC\n1 passed, 0 failed, 2 skipped\n"},
		{"skips in CI", true, skips, "skipped 1: only run by other tests\n    p TestC\nfailed: p TestB\n    skipped: no browser\n" +
			"    In CI, only the skips in .ci/suite/skips.go are allowed.\n1 passed, 1 failed, 1 skipped\n"},
		{"failure", false, slices.Concat(ran("TestA", "fail", "    n1 starts", "    a_test.go:1: got 1, want 2"), ran("", "fail", "FAIL")),
			"failed: p TestA\n    a_test.go:1: got 1, want 2\n0 passed, 1 failed, 0 skipped\n"},
		{"timeout", false, slices.Concat(ran("TestA", "pause", "panic: test timed out"), ran("", "fail", "FAIL")),
			"failed: p TestA\n    panic: test timed out\n    The test did not end.\n0 passed, 1 failed, 0 skipped\n"},
		{"TestMain fails", false, slices.Concat(ran("TestA", "pass"), ran("", "fail", "a lab is left")),
			"failed: p\n    a lab is left\n1 passed, 1 failed, 0 skipped\n"},
		{"does not compile", false, []event{{Action: "build-output", ImportPath: "p.test", Output: "undefined: x\n"},
			{Action: "fail", Package: "p", FailedBuild: "p.test"}},
			"failed: p\n    undefined: x\n0 passed, 1 failed, 0 skipped\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var in, out strings.Builder
			for _, e := range tt.events {
				if err := json.NewEncoder(&in).Encode(e); err != nil {
					t.Fatal(err)
				}
			}
			r := newReport(&out, tt.strict)
			if err := r.read(strings.NewReader(in.String())); err != nil {
				t.Fatal(err)
			}
			out.Reset()
			if ok := r.summarize(); out.String() != tt.want || ok != strings.Contains(tt.want, " 0 failed") {
				t.Errorf("summarize = %t, and prints\n%s\nwant\n%s", ok, out.String(), tt.want)
			}
		})
	}
}

// TestPropertyTestsHaveASeed checks that tests which use rapid import testkit, which sets its seed.
func TestPropertyTestsHaveASeed(t *testing.T) {
	t.Chdir("../..")
	// The cache of go test knows only the directories that this process reads, and not those that go list does.
	for _, dir := range []string{"api", "bidding", "cmd", "gossip", "peer", "runtime", "scenarios"} {
		if err := filepath.WalkDir(dir, func(_ string, _ fs.DirEntry, err error) error { return err }); err != nil {
			t.Fatal(err)
		}
	}
	out, err := output("go", "list", "-f", "{{.ImportPath}} {{.TestImports}} {{.XTestImports}}", "./...")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		if pkg, imports, _ := strings.Cut(line, " "); strings.Contains(imports, "pgregory.net/rapid") &&
			!strings.Contains(imports, "api/testkit") {
			t.Errorf("the tests of %s draw other values in each run: import api/testkit", pkg)
		}
	}
}

func TestTestWithoutAResultFails(t *testing.T) {
	var out strings.Builder
	r := newReport(&out, false)
	r.add(event{Action: "pass", Package: module + "a", Test: "TestRan"})
	r.expect([]test{{pkg: "a", name: "TestRan"}, {pkg: "a", name: "Example"}, {pkg: "b", name: "TestLeftOut"}})
	if ok := r.summarize(); ok || !strings.Contains(out.String(), "did not run: TestLeftOut\n") || len(r.failures) != 1 {
		t.Errorf("the report is good: %t, and says\n%s\nwant one failure, that TestLeftOut did not run", ok, &out)
	}
}

func TestFilesLeftInMemoryFail(t *testing.T) {
	dir := t.TempDir()
	leave := func(name string) {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	leave("orch-earlier")
	before := filesOfOrch(dir)
	r := newReport(io.Discard, false)
	leave("of-another-program")
	r.expectNothingLeft("clean", dir, before)
	leave("orch-test-1")
	r.expectNothingLeft("untidy", dir, before)
	want := []string{filepath.Join(dir, "orch-test-1")}
	if len(r.failures) != 1 || !slices.Equal(r.failures[0].lines[1:], want) {
		t.Errorf("got %q, want one failure that names %q", r.failures, want)
	}
}

func TestNextRound(t *testing.T) {
	for _, c := range []struct {
		done int
		took time.Duration
		want int
	}{
		{1, time.Second, 49},
		{1, 10 * time.Second, 5},
		{6, 55 * time.Second, 0},
		{1, 3 * time.Minute, 0},
		{50, time.Second, 0},
	} {
		if got := nextRound(50, c.done, c.took, time.Minute); got != c.want {
			t.Errorf("after %d runs in %s: got %d more within a minute, want %d", c.done, c.took, got, c.want)
		}
	}
}

func TestBackgroundResultsCount(t *testing.T) {
	var out strings.Builder
	r := newReport(&out, false)
	wait := inBackground(r, func(own *report) {
		own.add(event{Action: "pass", Package: module + "p", Test: "TestA"})
		own.add(event{Action: "fail", Package: module + "p", Test: "TestB"})
	})
	wait()

	const want = "--- FAIL: p TestB\nfailed: p TestB\n1 passed, 1 failed, 0 skipped\n"
	if ok := r.summarize(); ok || out.String() != want {
		t.Errorf("got success %t and\n%swant a failure and\n%s", ok, &out, want)
	}
}
