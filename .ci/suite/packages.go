package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const module = "github.com/exitae337/orchestergo/"

// slow are the packages that start first, so that none of them runs alone at the end.
var slow = []string{"cmd/orch/commands", "peer", "peer/loop", "peer/requests", "peer/monitor", "cmd/orch/compose/deploy"}

// findPackages returns the directories of the packages that have tests, in the order in which they are to start.
func findPackages() ([]string, error) {
	checkers, err := filepath.Glob(".ci/*/*_test.go") // ./... leaves out hidden directories
	if err != nil {
		return nil, err
	}

	args := []string{"list", "-f", "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}", "./..."}
	for _, file := range checkers {
		if _, err := os.Stat(path.Dir(file) + "/go.mod"); err != nil { // else it is another module
			args = append(args, "./"+path.Dir(file))
		}
	}
	out, err := output("go", args...)
	if err != nil {
		return nil, err
	}

	all := strings.Fields(strings.ReplaceAll(string(out), module, ""))
	others := slices.DeleteFunc(all, func(pkg string) bool { return slices.Contains(slow, pkg) })
	return slices.Concat(slow, others), nil
}

// changedPackages returns those of the packages that have a file which differs from a commit, or is untracked.
func changedPackages(packages []string, commit string) ([]string, error) {
	if exec.Command("git", "rev-parse", "--git-dir").Run() != nil {
		return nil, errors.New("this is not a git checkout, so the changed files are unknown")
	}

	differ, err := output("git", "diff", "--name-only", "--no-renames", commit, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := output("git", "ls-files", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}

	changed := map[string]bool{}
	for file := range strings.FieldsSeq(string(differ) + string(untracked)) {
		dir, _, _ := strings.Cut(path.Dir(file), "/testdata")
		changed[dir] = true
	}
	return slices.DeleteFunc(packages, func(pkg string) bool { return !changed[pkg] }), nil
}

// output runs a program and returns its standard output.
func output(program string, args ...string) ([]byte, error) {
	cmd := exec.Command(program, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", program, args[0], err)
	}
	return out, nil
}
