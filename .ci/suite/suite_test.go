package main

import (
	"encoding/json"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
)

// The targets test and test-all together must run the whole tests of each package once.
func TestEachPackageHasOneOwner(t *testing.T) {
	t.Chdir("../..")
	packages, err := findPackages()
	if err != nil {
		t.Fatal(err)
	}
	inCI, err := choose([]string{"test", "test-all"})
	if err != nil {
		t.Fatal(err)
	}

	for _, pkg := range packages {
		var owners []string
		for _, g := range inCI {
			if !g.repeats && g.has(pkg) && g.tests == nil && !g.short {
				owners = append(owners, g.name)
			}
		}
		if len(owners) != 1 {
			t.Errorf("%s: got the groups %q, want one", pkg, owners)
		}
	}

	for _, g := range groups {
		for _, dir := range g.dirs {
			if !slices.ContainsFunc(packages, group{dirs: []string{dir}}.has) {
				t.Errorf("the group %s: got no tests in %s, want some", g.name, dir)
			}
		}
	}
}

// A renamed test would silently return to CI.
func TestWeeklyTestsExist(t *testing.T) {
	t.Chdir("../..")
	packages, err := findPackages()
	testkit.Must(t, err)

	for name, tests := range weekly {
		chosen, err := choose([]string{name})
		testkit.Must(t, err)

		var source strings.Builder
		for _, pkg := range packages {
			if !chosen[0].has(pkg) {
				continue
			}
			files, err := filepath.Glob(pkg + "/*_test.go")
			testkit.Must(t, err)
			for _, file := range files {
				source.WriteString(testkit.Read(t, file))
			}
		}

		for _, test := range tests {
			test, _, _ = strings.Cut(test, "/")
			if got := strings.Count(source.String(), "\nfunc "+test+"("); got != 1 {
				t.Errorf("the group %s: got %d tests named %s, want 1", name, got, test)
			}
		}
	}
}

func TestCIBuildsAReleaseOfEachFormat(t *testing.T) {
	built := map[int]bool{}
	for _, release := range releasetest.All {
		built[release.Format] = built[release.Format] || !slices.Contains(weeklyReleases, release)
	}
	for format := api.FormatOne; format <= releasetest.Latest.Format; format++ {
		if !built[format] {
			t.Errorf("got no release of format %d in CI, want one", format)
		}
	}
}

func TestRestOfShortRun(t *testing.T) {
	r := newReport(io.Discard, false)
	r.shortRun = shortRun{}
	for _, e := range []event{
		{Package: "done", Action: "pass", Test: "TestQuick"},
		{Package: "long", Action: "pass", Test: "TestQuick"},
		{Package: "long", Action: "skip", Test: "TestLong"},
		{Package: "long", Action: "skip", Test: "TestTable/long"},
		{Package: "long", Action: "pass", Test: "TestTable/quick"},
		{Package: "long", Action: "pass", Test: "TestTable"},
		{Package: "other", Action: "skip", Test: "TestOfAnotherGroup"},
	} {
		r.add(e)
	}

	for _, tt := range []struct{ packages, wantPackages, wantTests string }{
		{"done long", "long", "TestLong TestTable"},
		{"done", "", ""},
		{"done long unknown", "done long unknown", ""},
	} {
		packages, tests := r.shortRun.remaining(strings.Fields(tt.packages))
		if strings.Join(packages, " ") != tt.wantPackages || strings.Join(tests, " ") != tt.wantTests {
			t.Errorf("%s: got %q and %q, want %q and %q", tt.packages, packages, tests, tt.wantPackages, tt.wantTests)
		}
	}
}

func TestSubtestsCanBeLeftOut(t *testing.T) {
	got := anyPath([]string{"TestA", "TestUpgrade/0.6.0"})
	if want := `^TestA$|^TestUpgrade$/^0\.6\.0$`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestUnknownNameIsRefused(t *testing.T) {
	for _, names := range [][]string{nil, {"tset"}, {"test", "tset"}} {
		if _, err := choose(names); err == nil {
			t.Errorf("%q: got no error, want one", names)
		}
	}
}

func TestSkipsWithoutCapabilities(t *testing.T) {
	chosen, err := choose([]string{"unprivileged"})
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

func TestCachedResults(t *testing.T) {
	for _, test := range []struct {
		short, strict bool
		wantCached    bool
	}{
		{short: true, strict: false, wantCached: true},
		{short: true, strict: true, wantCached: false},
		{short: false, strict: false, wantCached: false},
	} {
		flags := goFlags(group{short: test.short}, test.strict)
		if got := !slices.Contains(flags, "-count=1"); got != test.wantCached {
			t.Errorf("%+v: got the flags %q, want cached results: %t", test, flags, test.wantCached)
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
	for want, names := range map[string][]string{"b": nil, "TestLeftOut": {"TestRan", "TestLeftOut"}} {
		r := newReport(io.Discard, false)
		r.add(event{Action: "pass", Package: module + "a", Test: "TestRan"})
		r.expect([]string{"a", "b"}, names)
		if len(r.failures) != 1 || r.failures[0].name != want {
			t.Errorf("with the names %q: got %q, want one failure of %s", names, r.failures, want)
		}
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
