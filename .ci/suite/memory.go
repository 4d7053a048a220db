package main

import (
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// memory is where tests and their agents keep files in memory. What they leave there stays until the next boot.
const memory = "/dev/shm"

// filesOfOrch returns the paths of what tests and agents have in dir. It leaves out what this user cannot open,
// and so no test can remove: the Docker engine makes its folders for secrets as root.
func filesOfOrch(dir string) []string {
	paths, _ := filepath.Glob(filepath.Join(dir, "orch-*")) // the pattern is valid
	return slices.DeleteFunc(paths, func(path string) bool { return unix.Access(path, unix.R_OK) != nil })
}

// expectNothingLeft counts a failure if dir has files of orch that it did not have before a group ran.
func (r *report) expectNothingLeft(group, dir string, before []string) {
	left := slices.DeleteFunc(filesOfOrch(dir), func(path string) bool { return slices.Contains(before, path) })
	if len(left) > 0 {
		const what = "Its tests have left these, unless other tests or agents run on this machine:"
		r.fail("the group "+group, append([]string{what}, left...))
	}
}
