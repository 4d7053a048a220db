// Command suite runs the tests for make quick, make test, make test-all, make preflight and make stress. It
// runs them in groups, and ends with a count of what passed, failed and was
// skipped. If the variable CI is true, a test that is skipped for an unexpected reason counts as
// failed. Run it at the root of the module, with the name of a target or of a group.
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

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

var (
	after   = flag.String("after", "", "leave out the groups of this `target`, which has just been run")
	changed = flag.String("changed", "", "only run packages that differ from this `commit`, and repeat none in another way")
	since   = flag.String("since", "", "only run the tests that a change since this `commit` is most likely to break")
	edited  = flag.String("edited", "", "only run the tests whose functions differ from this `commit`")
	virtual = flag.Bool("virtual", false, "only run the tests in virtual time")
	limit   = flag.Duration("limit", 0, "run tests less often than -count if that would take longer than this")
	count   = flag.Int("count", 1, "run each test so many times")
	busy    = flag.Bool("busy", false, "keep all cores busy meanwhile")
	list    = flag.Bool("list", false, "print the group of each test, and run none")
	only    = flag.String("run", "", "only run the tests whose names match this `regexp`")
	slowest = flag.Int("slowest", 8, "print this many of the slowest tests after each group")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	ok, err := run(ctx, flag.Arg(0))
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "suite:", err)
	}
	if err != nil || !ok {
		os.Exit(1)
	}
}

// run runs the groups of a target, or one group, and reports whether all is well. A failure does
// not keep later groups from running.
func run(ctx context.Context, name string) (ok bool, err error) {
	if *count < 1 {
		return false, fmt.Errorf("the count is %d: it has to be 1 or more", *count)
	}
	chosen, err := choose(name, *after)
	if err != nil {
		return false, err
	}
	tests, err := findTests()
	if err != nil {
		return false, err
	}
	if err := applyFilters(tests); err != nil {
		return false, err
	}

	if *busy {
		for range runtime.NumCPU() {
			go spin(ctx)
		}
	}

	r := newReport(os.Stdout, os.Getenv("CI") == "true")
	if *limit > 0 && !*list {
		repeatWithin(ctx, r, chosen, tests, *count, *limit)
		return r.summarize(), ctx.Err()
	}

	if *list {
		runGroups(ctx, r, chosen, tests)
		return true, nil
	}

	var foreground, background []group
	for _, g := range chosen {
		g.background = g.background && len(chosen) > 1 && !*busy // it would starve beside the CPU load
		if g.background {
			background = append(background, g)
		} else {
			foreground = append(foreground, g)
		}
	}

	inMemory := filesOfOrch(memory)
	wait := inBackground(r, func(own *report) { runGroups(ctx, own, background, tests) })
	runGroups(ctx, r, foreground, tests)
	wait()
	if len(r.failures) == 0 {
		r.expectNothingLeft(name, memory, inMemory)
	}

	fmt.Println("times:", cmp.Or(strings.Join(r.times, ", "), "no test was chosen"))
	return r.summarize(), nil
}

// runGroups runs the groups one after another, or lists their tests.
func runGroups(ctx context.Context, r *report, chosen []group, tests []test) {
	repeat := *changed == "" && *since == ""
	for _, g := range chosen {
		wanted := func(t test) bool {
			return !t.excluded && (t.group == g.name || repeat && g.repeats != nil && g.repeats(t))
		}
		if *list {
			for _, t := range filter(tests, wanted) {
				fmt.Println(g.name, t.pkg, t.name)
			}
			continue
		}
		if !slices.ContainsFunc(tests, wanted) {
			continue
		}

		began := time.Now()
		fmt.Fprintf(r.out, "== %s: %s\n", g.name, g.about)
		runGroup(ctx, r, g, tests, wanted, *count)
		took := time.Since(began).Round(time.Second)
		fmt.Fprintf(r.out, "== %s took %s\n\n", g.name, took)
		r.times = append(r.times, fmt.Sprint(g.name, " ", took))

		if ctx.Err() != nil {
			r.fail("the group "+g.name, []string{"interrupted"})
			break
		}
	}
}

// applyFilters excludes the tests that the flags leave out.
func applyFilters(tests []test) error {
	pattern, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	keepOnly(tests, func(t test) bool { return pattern.MatchString(t.name) })
	if !slices.ContainsFunc(tests, func(t test) bool { return !t.excluded }) {
		return fmt.Errorf("no test matches %q", *only)
	}

	if *changed != "" {
		files, err := changedFiles(*changed)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(tests, func(t test) bool { return inChangedPackage(t, files) }) {
			return fmt.Errorf("no package with tests differs from %s: name an earlier commit, as in make stress BASE=HEAD~3", *changed)
		}
		keepOnly(tests, func(t test) bool { return inChangedPackage(t, files) })
	}

	if *virtual {
		keepOnly(tests, isVirtual)
	}

	if *edited != "" {
		files, err := changedFiles(*edited)
		if err != nil {
			return err
		}
		keepOnly(tests, func(t test) bool { return slices.Contains(files, t.file) && isEdited(t, *edited) })
	}

	if *since != "" {
		files, err := changedFiles(*since)
		if err != nil {
			return err
		}
		fmt.Printf("%d files have changed since %s\n", len(files), *since)
		keepOnly(tests, func(t test) bool { return affected(t, files) })
	}
	return nil
}

// runGroup runs the wanted tests count times, checks that they have cleaned up, and prints the slowest.
func runGroup(ctx context.Context, r *report, g group, tests []test, wanted func(test) bool, count int) {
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
	for _, c := range plan(tests, wanted) {
		if ctx.Err() == nil {
			goTest(ctx, r, g, box, c, count)
		}
	}

	// After a panic, it is no news that tests have not run or have not cleaned up.
	if ctx.Err() == nil && len(r.failures) == failed {
		r.expect(filter(tests, wanted))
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
func goTest(ctx context.Context, r *report, g group, box sandbox, c call, count int) {
	minutes := 30 * count
	if g.background {
		minutes *= 2
	}

	args := []string{"test", "-json", "-vet=off", fmt.Sprintf("-timeout=%dm", minutes)} // vet is a part of make check
	args = append(args, box.flags()...)
	if !g.cached || count != 1 {
		args = append(args, fmt.Sprint("-count=", count))
	}
	if g.wide {
		args = append(args, fmt.Sprint("-p=", runtime.GOMAXPROCS(0)+2))
	}
	if len(c.skip) > 0 {
		args = append(args, "-skip=^("+strings.Join(c.skip, "|")+")$")
	}
	env := box.environment()
	if g.race {
		args, env = append(args, "-race"), append(env, "CGO_ENABLED=1")
		env = append(env, "GORACE=atexit_sleep_ms=0 "+os.Getenv("GORACE")) // else each process waits a second before it ends
	}
	for _, pkg := range inOrder(c.packages) {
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

// spin keeps a core busy until ctx ends.
func spin(ctx context.Context) {
	for ctx.Err() == nil {
		continue
	}
}
