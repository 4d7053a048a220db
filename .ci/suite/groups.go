package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

// A group is one call of go test, for packages that may share the cores and the engine.
type group struct {
	name, target, about string

	dirs    []string // of its packages, as patterns of the go command; nil means all packages that no other group owns
	repeats bool     // it runs tests of other groups in another way, and so owns no package
	tests   []string // if not nil, only these tests run
	leftOut []string // these tests do not run; -quick sets it
	flags   []string // for the tests

	docker dockertest.Flavor // the group gets an engine of this flavor in place of the host's own; "" keeps the host's

	short      bool // with -short, and without the integration tests; outside CI, go test may answer from its cache
	race       bool // under the race detector
	wide       bool // more packages run at once than there are cores, since many of them mostly wait
	background bool // it runs beside the other groups at the lowest priority, so its long tests must not depend on real time

	skips []string // the skips that CI allows in this group only, like expectedSkips
}

// groups are in the order in which they run.
var groups = []group{
	{
		name: "short", target: "test", about: "go test -short ./...",
		dirs: []string{"./..."}, repeats: true, short: true, wide: true, skips: shortSkips,
	},
	{
		name: "smoke", target: "test", about: "a short run of real nodes, with one container",
		dirs: []string{"scenarios/tests/smoke"},
	},
	{
		name: "packages", target: "test-all", about: "the long tests of most packages",
		wide: true,
	},
	{
		name: "clusters", target: "test-all", about: "whole nodes and commands in virtual time",
		dirs: virtualClusters, background: true,
	},
	{
		name: "scripts", target: "test-all", about: "the scripts of the simulator and of the operator's year",
		dirs: []string{"scenarios/tests/year", "scenarios/tests/sim"}, background: true,
	},
	{
		name: "programs", target: "test-all", about: "copies of real databases, and the proxy with real servers",
		dirs: []string{"peer/volumes/replicate", "peer/volumes/snapshot", "peer/network/httpproxy"},
	},
	{
		name: "nodes", target: "test-all", about: "real nodes that run processes",
		dirs: []string{"scenarios/tests/nodes/..."},
	},
	{
		name: "docker", target: "test-all", about: "real nodes with Docker engines, and whole machines",
		dirs: []string{"scenarios/tests/docker", "scenarios/experiment/live"}, docker: dockertest.DefaultFlavor(),
	},
	{
		name: "systemd", target: "test-all", about: "machines with systemd and sshd: packages, installing and upgrading",
		dirs:  []string{"scenarios/tests/systemd/..."},
		flags: []string{"-parallel=3"}, // each test keeps several machines busy
	},
	{
		name: "browser", target: "test-all", about: "the dashboard in Chromium, also with 30 real nodes and 1,000 lines a second",
		dirs: []string{"scenarios/tests/browser"}, flags: []string{"-page.full"},
	},
	{
		name: "drivers", target: "test-all", about: "the drivers on real engines, under the race detector",
		dirs: []string{"runtime", "runtime/docker"}, docker: dockertest.DefaultFlavor(), race: true, skips: []string{raceSkip},
	},
	{
		name: "race", target: "test-all", about: "the short tests of concurrent packages, under the race detector",
		dirs: concurrent, repeats: true, short: true, race: true, wide: true,
		skips: append([]string{raceSkip}, shortSkips...),
	},
	{
		name: "classic", target: "test-stores", about: "what differs on Docker's classic image store",
		dirs: []string{"runtime/docker"}, repeats: true, docker: dockertest.Classic,
		tests: []string{"TestDigest", "TestTidy", "TestImagesAreCopied", "TestStaleLoginOfTheNode", "TestPublicImageWithWrongLogin"},
	},
	{
		name: "oldest", target: "test-stores", about: "the calls that differ on the oldest supported Docker",
		dirs: []string{"runtime/docker", "scenarios/tests/docker"}, repeats: true, docker: dockertest.Oldest,
		tests: []string{"TestNetwork", "TestOptionsFromInside", "TestOutOfMemory", "TestInterrupted", "TestStoppedOnAFullDisk",
			"TestDockerHostsFail", "TestDockerCarry", "TestDockerImagePush"},
	},
	{
		name: "stores", target: "test-stores", about: "several image stores, a registry, and upgrades of Docker and from other releases",
		dirs: []string{"scenarios/tests/docker"}, repeats: true, docker: dockertest.DefaultFlavor(), flags: []string{"-stores"},
		tests: []string{"TestDockerImageStores", "TestDockerImageFromRegistry", "TestDockerNewestImage", "TestDockerDataKeepsItsImage",
			"TestDockerEngineUpgrade", "TestDockerUpgradeFromOtherReleases"},
	},
	{
		name: "unprivileged", target: "test-unprivileged", about: "the packages that create network namespaces, without the right to",
		dirs: createNetworks, repeats: true, wide: true,
		skips: []string{`: needs CAP_SYS_ADMIN, to create a network namespace: `},
	},
	{
		name: "vm", target: "test-vm", about: "the package on a real kernel, in QEMU",
		dirs: []string{"scenarios/tests/systemd/packages"}, repeats: true, tests: []string{"TestRealKernel"}, flags: []string{"-vm"},
	},
}

// shortSkips are the skips of a short run. The group that owns the package runs these tests.
var shortSkips = []string{`: ` + testkit.ShortSkip + `$`, `: integration test; `}

// raceSkip matches the tests in virtual time that skip themselves under the race detector. In the packages of the group drivers, only
// the group short runs such tests, so they must not call testkit.Long.
const raceSkip = `: ` + testkit.RaceSkip + `$`

// virtualClusters are the packages whose long tests run in virtual time, or only compute.
var virtualClusters = []string{
	"cmd/orch/commands", "peer", "peer/images/standby", "peer/images/survey", "peer/logs/logcopy", "peer/loop", "peer/monitor",
	"peer/requests",
}

// concurrent are the directories whose packages share the most between goroutines. TestNoDataRaces covers whole nodes.
var concurrent = []string{
	"api/attach", "api/rest", "bidding/auctions", "gossip/discover", "gossip/presence", "gossip/replica", "gossip/transport/...",
	"peer/images", "peer/network/...", "peer/state/...", "peer/volumes/...", "runtime/fence", "runtime/gateway", "runtime/process",
}

// createNetworks are the packages whose tests call testkit.EnterNetwork or testkit.NeedNetwork.
var createNetworks = []string{
	"gossip/discover", "gossip/transport/subnet", "peer/addresses/lan", "runtime/docker/internal/listens", "runtime/gateway",
	"runtime/internal/bridgefilter", "runtime/internal/snat",
}

// has reports whether the group runs the package in that directory.
func (g group) has(pkg string) bool {
	if g.dirs == nil {
		return !slices.ContainsFunc(groups, func(other group) bool { return other.dirs != nil && !other.repeats && other.has(pkg) })
	}

	return slices.ContainsFunc(g.dirs, func(pattern string) bool {
		parent, isTree := strings.CutSuffix(pattern, "...")
		return pattern == pkg || pattern == "./..." || isTree && strings.HasPrefix(pkg+"/", parent)
	})
}

// continuesShort reports whether the group can leave out the tests that the group short has finished. A group with another engine or the
// race detector cannot, because the same test may have another result there.
func (g group) continuesShort() bool { return !g.repeats && !g.race && g.docker == "" }

// expected returns the tests that must have a result, or nil if the group names none.
func (g group) expected() []string {
	return slices.DeleteFunc(slices.Clone(g.tests), func(test string) bool { return slices.Contains(g.leftOut, test) })
}

// choose returns the groups with one of the names, or of a target with one of the names.
func choose(names []string) (chosen []group, err error) {
	var known []string
	for _, g := range groups {
		known = append(known, g.name, g.target)
		if slices.Contains(names, g.name) || slices.Contains(names, g.target) {
			chosen = append(chosen, g)
		}
	}

	isUnknown := func(name string) bool { return !slices.Contains(known, name) }
	if len(names) == 0 || slices.ContainsFunc(names, isUnknown) {
		slices.Sort(known)
		return nil, fmt.Errorf("got %q, want some of these groups and targets: %s", names, strings.Join(slices.Compact(known), ", "))
	}
	return chosen, nil
}
