package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

// targets are those of the Makefile. Each runs its own groups and those of the targets before it. The further target
// test-stores runs only its own.
var targets = []string{"quick", "test", "test-all"}

// A group is a set of tests that may share the cores and the engine.
type group struct {
	name, target, about string

	owns    func(test) bool // nil is none; a test belongs to the last group that owns it
	repeats func(test) bool // tests of other groups that it runs again, in another way; nil is none

	docker dockertest.Flavor // the group gets an engine of this flavor in place of the host's own; "" keeps the host's

	race   bool     // under the race detector
	cached bool     // go test may answer from its cache, since the tests start no node
	wide   bool     // more packages run at once than there are cores, since many of them mostly wait
	flags  []string // for the tests

	skips []string // the skips that CI allows in this group only, like expectedSkips

	background bool // it runs beside the other groups at the lowest priority, so its tests must not depend on real time
}

// groups are in the order in which they run. The first one owns every test, so a new test is
// never left out.
var groups = []group{
	{
		name: "units", target: "quick", about: "cores, codecs and commands", cached: true, wide: true,
		owns: func(test) bool { return true },
	},
	{
		name: "parts", target: "test", cached: true, wide: true,
		about: "virtual clusters, and what links libp2p or uses real files, sockets and processes",
		owns:  func(t test) bool { return t.in(slow...) || t.uses["peertest.Test"] || slowToLink(t) },
	},
	{
		name: "smoke", target: "test", about: "a short run of real nodes, with one container",
		owns: smoke,
	},
	{
		name: "cli", target: "test-all", cached: true, wide: true,
		about: "the packages of the command line that link libp2p",
		owns:  func(t test) bool { return strings.HasPrefix(t.pkg, "cmd/orch/internal/") && slowToLink(t) },
	},
	{
		name: "promises", target: "test-all", about: "what earlier releases offered",
		owns: func(t test) bool { return t.in(".ci/promises") },
	},
	{
		name: "clusters", target: "test-all", cached: true, background: true,
		about: "commands and data on virtual clusters, and the simulator's scripts",
		owns: func(t test) bool {
			return t.in("scenarios/tests/sim", "scenarios/tests/year") || t.in("cmd/orch/commands") && t.uses["peertest.Test"]
		},
	},
	{
		name: "long", target: "test-all", cached: true, background: true,
		about: "the simulator's seeds, planted bugs, and large or long-lived virtual clusters",
		owns:  runsLong,
	},
	{
		name: "nodes", target: "test-all", about: "real nodes that run processes",
		owns: func(t test) bool { return t.in("scenarios", "scenarios/experiment/live") && !smoke(t) },
	},
	{
		name: "engines", target: "test-all", about: "real nodes with Docker engines, and whole machines", docker: dockertest.DefaultFlavor(),
		owns: func(t test) bool {
			return t.in("scenarios", "scenarios/experiment/live") && needsEngine(t) && !smoke(t)
		},
	},
	{
		name: "systemd", target: "test-all", about: "machines with systemd and sshd: packages, installing and upgrading",
		flags: []string{"-parallel=3"}, // each test keeps several machines busy
		owns: func(t test) bool {
			return t.uses["systemdtest.New"] || t.in("scenarios/tests/systemd/systemdtest") || needsPostgres(t)
		},
	},
	{
		name: "databases", target: "test-all", about: "copies of real databases, and snapshots of a killed process",
		owns: func(t test) bool {
			return t.is("peer/volumes/replicate", "TestPrograms") || t.is("peer/volumes/snapshot", "TestKilled", "TestKilledAtEachStep")
		},
	},
	{
		name: "servers", target: "test-all", about: "the proxy of domains with uWSGI, gunicorn and nginx",
		owns: func(t test) bool { return t.in("peer/network/httpproxy") && t.uses["startServer"] },
	},
	{
		name: "page", target: "test-all",
		about: "the dashboard in Chromium, also with 30 real nodes, and with 1,000 lines a second for a minute",
		owns:  func(t test) bool { return t.in("scenarios/tests/browser") },
		flags: []string{"-page.full"},
	},
	{
		name: "driver", target: "test-all", about: "the Docker driver on real engines, under the race detector", race: true,
		docker: dockertest.DefaultFlavor(),
		owns:   func(t test) bool { return t.in("runtime", "runtime/docker") && needsEngine(t) },
	},
	{
		name: "classic", target: "test-stores", about: "the tests of images again, on Docker's classic image store", docker: dockertest.Classic,
		repeats: onClassicStore,
	},
	{
		name: "oldest", target: "test-stores", about: "a short run on the oldest supported Docker", docker: dockertest.Oldest,
		repeats: onOldestDocker,
	},
	{
		name: "race", target: "test-all", race: true, cached: true, wide: true,
		about: "the tests of one process again, under the race detector",
		repeats: func(t test) bool {
			return slices.Contains([]string{"units", "parts", "cli", "clusters"}, t.group) && raceable(t)
		},
	},
	{
		name: "stores", target: "test-stores", about: "clusters of several image stores, a registry, and an upgrade of Docker",
		docker: dockertest.DefaultFlavor(),
		owns: func(t test) bool {
			return t.is("scenarios", "TestDockerImageStores", "TestDockerImageFromRegistry", "TestDockerNewestImage",
				"TestDockerDataKeepsItsImage", "TestDockerEngineUpgrade")
		},
	},
	{
		name: "releases", target: "test-stores", about: "the upgrades of volumes again, from other releases",
		owns: func(t test) bool { return t.is("scenarios", "TestDockerUpgradeFromOtherReleases") },
	},
	{
		// In no target: make test-unprivileged drops the capabilities, and then runs it.
		name: "unprivileged", about: "the packages that create network namespaces again, without the right to", wide: true,
		repeats: func(t test) bool { return t.in(createNetworks...) },
		skips:   []string{`^(` + strings.Join(createNetworks, "|") + `) \S+: needs CAP_SYS_ADMIN, to create a network namespace: `},
	},
	{
		name: "vm", about: "the package on a real kernel, in QEMU", // in no target: only make test-vm runs it
		owns:  func(t test) bool { return t.uses["systemdtest.BootVM"] },
		flags: []string{"-vm"},
	},
}

// slow are the packages that take too long for make quick, in the order in which they start. The
// longest come first, so that none runs alone at the end. Those that mostly wait come next, so that
// they do it while the cores have other work.
var slow = []string{
	"scenarios/tests/year", "peer", "peer/loop", "peer/requests", "peer/monitor", "peer/network",
	"runtime/fence", "peer/volumes/replicate", "runtime/process", "gossip/replica", "gossip/presence", "runtime/docker", "gossip/discover",
	"gossip/transport/routes", "peer/volumes/snapshot", "scenarios/tests/sim",
	"peer/volumes/migrate", "peer/volumes/internal/dirsync", "gossip/transport/tunnel", "peer/network/mesh", "peer/images", "runtime",
}

// createNetworks are the packages whose tests call testkit.EnterNetwork or testkit.NeedNetwork.
var createNetworks = []string{
	"gossip/discover", "gossip/transport/subnet", "peer/addresses/lan", "runtime/docker/internal/listens", "runtime/gateway",
	"runtime/internal/bridgefilter", "runtime/internal/snat",
}

// smoke reports whether t is among the few tests of real nodes that make test runs.
func smoke(t test) bool {
	return t.is("scenarios", "TestAgentsRestart", "TestHostsDie", "TestExecProcess", "TestExecDocker")
}

// runsLong reports whether t is among the tests that would take the most of make test's time.
func runsLong(t test) bool {
	return t.is("scenarios/tests/sim", "TestBugsAreCaught", "TestShrink", "TestPromises") ||
		t.is("scenarios/tests/year", "TestReceiverIsToldOfHalfAnHourOfShortOutages") ||
		t.is("peer", "TestClusterThirty", "TestClusterJoinWhilePlacing", "TestClusterBadLinks") ||
		t.is("peer/loop", "TestClusterQuietHour", "TestClusterSchedule")
}

// slowToLink reports whether make quick leaves t out because of the linker, which takes most of its time. Package commands stays, since
// its tests run every command.
func slowToLink(t test) bool { return t.linksLibp2p && !t.in("cmd/orch/commands") }

// onClassicStore reports whether t also runs with the classic image store. These tests cover what differs between the stores.
func onClassicStore(t test) bool {
	return t.is("runtime/docker", "TestDigest", "TestTidy", "TestImagesAreCopied", "TestStaleLoginOfTheNode",
		"TestPublicImageWithWrongLogin")
}

// onOldestDocker reports whether t also runs on Docker 20.10. These tests cover the calls that differ between the API versions.
func onOldestDocker(t test) bool {
	return t.is("runtime/docker", "TestNetwork", "TestOptionsFromInside", "TestOutOfMemory", "TestInterrupted", "TestStoppedOnAFullDisk") ||
		t.is("scenarios", "TestDockerHostsFail", "TestDockerCarry", "TestDockerImagePush")
}

func needsEngine(t test) bool { return t.uses["dockertest.Client"] || t.uses["dockertest.NewSecond"] }

// needsPostgres reports whether t is a test of real nodes that takes the image of Postgres from the host's own engine.
func needsPostgres(t test) bool { return t.in("scenarios") && t.uses["volumetest.Postgres"] }

// unraced are packages whose tests take long under the race detector, and share nothing between goroutines.
var unraced = []string{"gossip", "peer/core", "scenarios/tests/sim"}

// raceable reports whether the race detector should see t. It may crash when timers of a synctest
// bubble fire on several threads (go.dev/issue/78156); TestNoDataRaces in scenarios has it see
// whole nodes instead.
func raceable(t test) bool {
	switch {
	case !t.concurrent:
		return false
	case t.is("gossip/replica", "TestAMillionTinyRecords", "TestSlowOwnerHoldsPushesBack", "TestNonsenseInASync"):
		return false // they would run into the time limit of a stream
	case t.is("peer/volumes/snapshot", "TestManyNames", "TestKilled", "TestErrorKeepsHistory",
		"TestViewStandsStill", "TestVerifyAtEachStep"):
		return false // they take long, and use the store from one goroutine
	case t.is("cmd/orch/commands", "TestFlagsOfAllCommandsInAnyPlace", "TestCommandsOfTheManual", "TestBadCommandLines"),
		t.is("api/rest", "TestContractErrors"), t.is("cmd/orch/compose", "TestVariablesHaveALimit"):
		return false // they take long, and do one thing at a time
	}
	return !isVirtual(t) && !t.in(unraced...) && !strings.HasPrefix(t.pkg, "peer/core/") && !strings.HasPrefix(t.pkg, ".ci/")
}

// owner returns the name of the group to which t belongs.
func owner(t test) (name string) {
	for _, g := range groups {
		if g.owns != nil && g.owns(t) {
			name = g.name
		}
	}
	return name
}

// choose returns the groups of a target without those of the target after, or the group of that name.
func choose(name, after string) (chosen []group, err error) {
	if after != "" && !slices.Contains(targets, after) {
		return nil, fmt.Errorf("there is no target %q, only %s", after, strings.Join(targets, ", "))
	}
	var names []string
	for _, g := range groups {
		at := slices.Index(targets, g.target)
		isNamed := g.name == name || g.target == name && name == "test-stores"
		if isNamed || slices.Index(targets, after) < at && at <= slices.Index(targets, name) {
			chosen = append(chosen, g)
		}
		names = append(names, g.name)
	}
	if len(chosen) == 0 {
		return nil, fmt.Errorf("%q has no tests to run: the targets are %s, and the groups %s", name, strings.Join(targets, ", "), strings.Join(names, ", "))
	}
	return chosen, nil
}
