package docker_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/compose"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

var (
	diffSeeds   = flag.Uint64("diff.seeds", 0, "TestSameAsDockerCompose: play the seeds from 1 to `N`")
	diffSeed    = flag.String("diff.seed", "", "TestSameAsDockerCompose: play these `SEEDS`, separated by commas")
	diffDefault = flag.Bool("diff.default", false, "TestSameAsDockerCompose: play a few seeds that together have every kind of step")
)

// TestSameAsDockerCompose runs generated projects and commands with orch compose on three machines, and with Docker Compose on a fourth.
// Package compose describes what it compares.
func TestSameAsDockerCompose(t *testing.T) {
	seeds := chosenDiffSeeds(t)
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 3*rig.Patience) // only for the setup
	net := rig.NewNetwork(t)
	busybox, plugins := needBusyboxAndCompose(t)

	reference, _ := rig.UnpluggedMachine(t, dockertest.Classic, "reference")
	reference.Must("mkdir $HOME/.docker && ln -s " + plugins + " $HOME/.docker/cli-plugins && docker compose version")

	// The agents keep the default profile. With the fast one, they take each other for dead when the cores are busy.
	first := net.Machine(compose.FirstNode, "203.0.113.1/24")
	first.Agent(ctx, "orch start --allow host-mounts --api 203.0.113.1:7070")
	nodes := []compose.Machine{forDiff(first, busybox)}
	for i, allowance := range []string{"host-mounts", "privileged"} {
		m := net.Machine(fmt.Sprint("m", i+2), fmt.Sprintf("203.0.113.%d/24", i+2))
		m.Agent(ctx, "orch join 203.0.113.1 --token-file - --allow "+allowance, first.Types(ctx, "orch token").Stdout)
		nodes = append(nodes, forDiff(m, busybox))
	}

	laptop := net.Machine("laptop", "203.0.113.9/24")
	token := strings.TrimSpace(first.Types(ctx, "orch token --api").Stdout)
	laptop.Env = append(laptop.Env, "ORCH_API=https://203.0.113.1:7070", "ORCH_TOKEN="+token)

	compose.Run(t, forDiff(reference, busybox), forDiff(laptop, busybox), nodes, seeds)
}

func chosenDiffSeeds(t *testing.T) []uint64 {
	t.Helper()
	var seeds []uint64
	for seed := range *diffSeeds {
		seeds = append(seeds, seed+1)
	}
	for text := range strings.FieldsFuncSeq(*diffSeed, func(r rune) bool { return r == ',' }) {
		seed, err := strconv.ParseUint(text, 10, 64)
		must(t, err)
		seeds = append(seeds, seed)
	}
	if *diffDefault {
		seeds = append(seeds, compose.DefaultSeeds...)
	}

	if len(seeds) == 0 {
		t.Skip("draws random steps; make test-random runs it")
	}
	return seeds
}

// needBusyboxAndCompose returns the program busybox, and the directory with the plugin of Docker Compose 2. Without them the test is
// skipped, or fails if the variable CI is true.
func needBusyboxAndCompose(t *testing.T) (busybox []byte, plugins string) {
	t.Helper()
	missing := t.Skip
	if os.Getenv("CI") == "true" {
		missing = t.Fatal
	}

	busybox, err := compose.FindBusybox()
	if err != nil {
		missing(err)
	}
	installation, err := dockertest.Find(dockertest.Current)
	if err != nil || installation.Dir == "" {
		missing("Docker Compose 2 is not installed: run sudo .ci/get-docker")
	}
	return busybox, filepath.Join(installation.Dir, "cli-plugins")
}

// forDiff imports the images of package compose, and returns the machine in the form that this package takes.
func forDiff(m *rig.Machine, busybox []byte) compose.Machine {
	m.T.Helper()
	converted := compose.Machine{Name: m.Name, Engine: m.Client(), Root: filepath.Join("/proc", m.PID(), "root"), Shell: m.Shell}
	must(m.T, converted.ImportImages(m.T.Context(), busybox))
	return converted
}
