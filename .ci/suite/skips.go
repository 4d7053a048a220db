package main

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

// expectedSkips are the skips that CI allows. Each pattern is matched against
// "PACKAGE TEST: REASON".
var expectedSkips = []string{
	// Functions that other tests run in a child process.
	`: only run by other tests$`,
	`: this is a part of other tests$`,

	`; make test-(random|stores|vm) runs it$`,
	`^scenarios/tests/nodes TestSoak: .* make soak$`,
	`^peer TestHeapOfRemovedJobs: needs -removed.jobs$`, // a measurement of make bench

	// CI makes an image only of Postgres.
	`^peer/volumes/replicate TestPrograms/(mariadb|redis|sqlite-wal|sqlite-rollback|mmap): this machine has no image `,

	// What a machine of CI may lack, even for root.
	`^api/rest \S+: no IPv6 on loopback`,
	`^cmd/orch/commands/agent \S+: no systemd here$`,
	`^runtime/process \S+: only who has CAP_SYS_(RESOURCE|NICE) `,
}

// expectedSkip reports whether CI allows that a test, named "PACKAGE TEST", is skipped for that reason. The patterns of the
// test's group count too.
func expectedSkip(name, reason string, ofGroup []string) bool {
	if strings.HasPrefix(reason, "the history of this checkout does not reach back") {
		return shallow() // .ci/run has tried to fetch the history
	}
	return slices.ContainsFunc(slices.Concat(expectedSkips, ofGroup), func(pattern string) bool {
		return regexp.MustCompile(pattern).MatchString(name + ": " + reason)
	})
}

// shallow reports whether the checkout is a clone without the whole history.
func shallow() bool {
	out, err := exec.Command("git", "rev-parse", "--is-shallow-repository").Output()
	return err == nil && strings.TrimSpace(string(out)) == "true"
}
