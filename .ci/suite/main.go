// Command suite runs go test for the make targets, in groups of directories, and ends with a count of what passed, failed and was
// skipped. If the variable CI is true, a test that is skipped for an unexpected reason counts as failed. Run it at the root of the
// module, with the names of targets or groups.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

var (
	changed = flag.String("changed", "", "only run the packages that differ from this `commit`, and repeat none in another way")
	count   = flag.Int("count", 1, "run each test so many times")
	busy    = flag.Bool("busy", false, "keep all cores busy meanwhile")
	only    = flag.String("run", "", "only run the tests whose names match this `regexp`")
	quick   = flag.Bool("quick", false, "leave out the weekly tests, as CI does")
	slowest = flag.Int("slowest", 8, "print this many of the slowest tests after each group")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	ok, err := run(ctx, flag.Args())
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "suite:", err)
	}
	if err != nil || !ok {
		os.Exit(1)
	}
}

// run runs the named targets and groups, and reports whether all is well. A failure does not keep later groups from running.
func run(ctx context.Context, names []string) (ok bool, err error) {
	if *count < 1 {
		return false, fmt.Errorf("the count is %d: it has to be 1 or more", *count)
	}
	chosen, err := choose(names)
	if err != nil {
		return false, err
	}
	packages, err := findPackages()
	if err != nil {
		return false, err
	}

	if *changed != "" {
		chosen = slices.DeleteFunc(chosen, func(g group) bool { return g.repeats })
		packages, err = changedPackages(packages, *changed)
		if err != nil {
			return false, err
		}
	}

	if *busy {
		for range runtime.NumCPU() {
			go spin(ctx)
		}
	}

	if *quick {
		for i, g := range chosen {
			chosen[i].leftOut = weekly[g.name]
		}
	}

	r := newReport(os.Stdout, os.Getenv("CI") == "true")
	inMemory := filesOfOrch(memory)
	runChosen(ctx, r, chosen, packages)
	if len(r.failures) == 0 {
		r.expectNothingLeft(strings.Join(names, " "), memory, inMemory)
	}

	fmt.Println("times:", cmp.Or(strings.Join(r.times, ", "), "no package with tests has changed"))
	return r.summarize(), nil
}

// runChosen runs the group short first, if it is chosen, and then the others without the tests that it has finished.
func runChosen(ctx context.Context, r *report, chosen []group, packages []string) {
	var short shortRun
	if len(chosen) > 0 && chosen[0].name == "short" {
		r.shortRun = shortRun{}
		runGroups(ctx, r, chosen[:1], packages, nil)
		chosen = chosen[1:]
		if len(r.failures) == 0 { // a panic keeps a package from listing all its tests
			short = r.shortRun
		}
		r.shortRun = nil
	}

	// Short tests may depend on real time, and no test would get a core beside the CPU load.
	mayStarve := short != nil && !*busy
	var foreground, background []group
	for _, g := range chosen {
		g.background = g.background && mayStarve
		if g.background {
			background = append(background, g)
		} else {
			foreground = append(foreground, g)
		}
	}

	wait := inBackground(r, func(own *report) { runGroups(ctx, own, background, packages, short) })
	runGroups(ctx, r, foreground, packages, short)
	wait()
}

// runGroups runs the groups one after another, each with its share of the packages.
func runGroups(ctx context.Context, r *report, chosen []group, packages []string, short shortRun) {
	for _, g := range chosen {
		own := slices.DeleteFunc(slices.Clone(packages), func(pkg string) bool { return !g.has(pkg) })
		if g.continuesShort() {
			own, g.tests = short.remaining(own)
		}
		if len(own) == 0 || ctx.Err() != nil {
			continue
		}

		began := time.Now()
		fmt.Fprintf(r.out, "== %s: %s\n", g.name, g.about)
		if g.leftOut != nil {
			fmt.Fprintf(r.out, "leaving out %d slow tests; make test-all runs them\n", len(g.leftOut))
		}
		runGroup(ctx, r, g, own)
		took := time.Since(began).Round(time.Second)
		fmt.Fprintf(r.out, "== %s took %s\n\n", g.name, took)
		r.times = append(r.times, fmt.Sprint(g.name, " ", took))

		if ctx.Err() != nil {
			r.fail("the group "+g.name, []string{"interrupted"})
			break
		}
	}
}

// runGroup runs the tests of the packages, checks that they have cleaned up, and prints the slowest.
func runGroup(ctx context.Context, r *report, g group, packages []string) {
	box, ok := sandboxFor(ctx, r, g)
	if !ok {
		return
	}
	defer func() {
		if err := box.close(); err != nil {
			r.fail("the group "+g.name, []string{err.Error()})
		}
	}()

	r.groupSkips = g.skips
	failed := len(r.failures)
	inMemory := filesOfOrch(box.path(memory))
	goTest(ctx, r, g, box, packages)

	// After a panic, it is no news that tests have not run or have not cleaned up.
	if ctx.Err() == nil && len(r.failures) == failed {
		if *only == "" {
			r.expect(packages, g.expected())
		}
		if box.daemon != nil { // groups share the host's directory, which is checked at the end
			r.expectNothingLeft(g.name, box.path(memory), inMemory)
		}
		if left, err := box.containers(ctx); err != nil || len(left) > 0 {
			r.fail("the group "+g.name, []string{fmt.Sprintf("containers left on the engine: %q, error: %v", left, err)})
		}
	}

	r.timings.printSlowest(r.out, *slowest)
	clear(r.timings)
	clear(r.ended)
}

// sandboxFor returns where the tests of a group run. It returns false, and adds the reason to r, if they cannot run at all.
func sandboxFor(ctx context.Context, r *report, g group) (sandbox, bool) {
	if g.docker == "" {
		return sandbox{}, true
	}

	box, err := openSandbox(ctx, g.docker)
	switch {
	case err == nil:
		return box, true
	case r.strict || !errors.Is(err, dockertest.ErrUnavailable):
		r.fail("the group "+g.name, []string{err.Error()})
		return sandbox{}, false
	case g.docker == dockertest.Oldest:
		r.skips[err.Error()] = append(r.skips[err.Error()], "the group "+g.name)
		return sandbox{}, false
	}

	fmt.Printf("using this host's own Docker, if it has one (%v)\n", err)
	return sandbox{}, true
}

// goTest runs go test once, and adds the results to r. When ctx ends, go test and all its
// tests are interrupted, so that they can clean up.
func goTest(ctx context.Context, r *report, g group, box sandbox, packages []string) {
	env := box.environment()
	if g.short {
		env = append(env, testkit.IntegrationVariable+"=")
	}
	if g.race {
		env = append(env, "CGO_ENABLED=1")
		env = append(env, "GORACE=atexit_sleep_ms=0 "+os.Getenv("GORACE")) // else each process waits a second before it ends
	}

	args := slices.Concat([]string{"test"}, goFlags(g, r.strict), box.flags())
	for _, pkg := range packages {
		args = append(args, "./"+pkg)
	}

	cmd := goCommand(ctx, g.background, slices.Concat(args, g.flags))
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.Env, cmd.Stderr = env, os.Stderr
	before := len(r.failures)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		err = errors.Join(r.read(out), cmd.Wait())
	}
	if err != nil && ctx.Err() == nil && len(r.failures) == before {
		r.fail("go test of the group "+g.name, []string{err.Error()})
	}
}

// goFlags returns the flags of go test for a group.
func goFlags(g group, strict bool) []string {
	minutes := 45 * *count
	if g.background {
		minutes *= 2
	}
	flags := []string{"-json", "-vet=off", fmt.Sprintf("-timeout=%dm", minutes)} // vet is a part of make check

	if g.short {
		flags = append(flags, "-short")
	}

	// The cache of results ignores capabilities, so it can replay the skips of an unprivileged run.
	mayUseCache := g.short && *count == 1 && !strict
	if !mayUseCache {
		flags = append(flags, fmt.Sprint("-count=", *count))
	}

	if g.race {
		flags = append(flags, "-race")
	}
	if g.wide {
		flags = append(flags, fmt.Sprint("-p=", runtime.GOMAXPROCS(0)+2))
	}

	switch {
	case *only != "":
		flags = append(flags, "-run="+*only)
	case g.tests != nil:
		flags = append(flags, "-run="+anyOf(g.tests))
	}
	if g.leftOut != nil {
		flags = append(flags, "-skip="+anyPath(g.leftOut))
	}
	return flags
}

// anyOf returns a pattern that matches exactly the named tests.
func anyOf(tests []string) string {
	return "^(" + strings.Join(tests, "|") + ")$"
}

// anyPath is like anyOf, but a name can also be that of a subtest, such as TestUpgrade/0.6.0.
func anyPath(tests []string) string {
	var patterns []string
	for _, name := range tests {
		patterns = append(patterns, "^"+strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^")+"$")
	}
	return strings.Join(patterns, "|")
}

// spin keeps a core busy until ctx ends.
func spin(ctx context.Context) {
	for ctx.Err() == nil {
		continue
	}
}
