package nodes_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/nodes/soak"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// The flags of TestSoak, which make soak sets. Without -soak.over the test is skipped.
var (
	soakOver   = flag.Duration("soak.over", 0, "time in which faults happen; 0 skips the test")
	soakFaults = flag.Int("soak.faults", 10, "how many")
	soakNodes  = flag.Int("soak.nodes", 5, "nodes")
	soakJobs   = flag.Int("soak.jobs", 10, "jobs")
	soakRounds = flag.Int("soak.rounds", 1, "rounds; after each of them the cluster is repaired and checked")
	soakQuiet  = flag.Duration("soak.quiet", 5*time.Second, "time at the end in which nothing may happen")
	soakSeed   = flag.Uint64("soak.seed", 0, "seed of the faults and requests (default: from the clock)")
	soakOnly   = flag.String("soak.only", "", "only kinds of faults that begin with this")
	soakRaced  = flag.Bool("soak.raced", false, "the agents were built with the race detector")
	soakLogs   = flag.String("soak.logs", "", "directory for the logs of agents, which then say more")
)

// TestSoak breaks a cluster at random for a while; see package soak.
func TestSoak(t *testing.T) {
	if *soakOver == 0 {
		t.Skip("it takes as long as it is told to: make soak")
	}
	cfg := lab.Config{Resources: api.Resources{CPUs: 2400, Memory: 1536 << 20}}
	links, disks := true, true
	if lab.ProbeFirewall() != nil && os.Getenv("CI") != "true" { // the other faults need no privileges
		links, disks = false, false
	} else {
		rig.NeedNetwork(t)
	}
	if _, err := exec.LookPath("mkfs.ext4"); err != nil {
		disks = false
	}
	cfg.Network = links
	if *soakLogs != "" {
		cfg.Flags = func(string) []string { return []string{"--log-level", "debug"} }
	}
	if disks {
		cfg.Disk = 64 << 20
	}
	kinds := slices.DeleteFunc(soak.Kinds(links, disks), func(k soak.Kind) bool { return !strings.HasPrefix(string(k), *soakOnly) })
	_, lab := rig.NewLab(t, cfg)
	ctx := rig.Deadline(t, 3**soakOver+10*time.Minute)
	must(t, lab.Start(ctx, *soakNodes))
	seed := *soakSeed
	if seed == 0 {
		seed = uint64(time.Now().UnixMilli())
	}
	again := fmt.Sprintf("to repeat this: make soak SEED=%d MINUTES=%.4g FAULTS=%d NODES=%d JOBS=%d ROUNDS=%d",
		seed, soakOver.Minutes(), *soakFaults, *soakNodes, *soakJobs, *soakRounds)
	t.Log(again)
	report, err := soak.Run(ctx, soak.Config{
		Lab: lab, Seed: seed, Jobs: *soakJobs, Faults: *soakFaults, Over: *soakOver, Rounds: *soakRounds,
		Kinds: kinds, Settle: 2 * time.Minute, Quiet: *soakQuiet, Raced: *soakRaced, Log: t.Output(),
	})
	t.Logf("\n%s", report)
	if err != nil {
		t.Errorf("seed %d: %v\n%s", seed, err, again)
	}
	keepLogs(t, lab, *soakLogs)
}

// keepLogs copies the logs of agents, if there is a directory for them.
func keepLogs(t *testing.T, lab *lab.Lab, dir string) {
	if dir == "" {
		return
	}
	must(t, os.MkdirAll(dir, 0o700))
	for _, n := range lab.Nodes() {
		testkit.Write(t, filepath.Join(dir, n.Name+".log"), testkit.Read(t, n.LogFile()))
	}
}
