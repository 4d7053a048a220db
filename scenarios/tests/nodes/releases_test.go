package nodes_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	protocol "github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// anyRelease replaces version.go in gossip/wire. The program takes the versions of the protocol from
// its own file name, so that one build can act as any other release.
const anyRelease = `package wire

import (
	"fmt"
	"os"
	"path/filepath"
)

var MinVersion, MaxVersion = versions()

func versions() (oldest, newest int) {
	if _, err := fmt.Sscanf(filepath.Base(os.Args[0]), "orch-%d-%d", &oldest, &newest); err != nil {
		panic(err)
	}
	return oldest, newest
}
`

// releases returns programs of orch that speak other versions of the protocol, from an oldest to a
// newest version each.
func releases(t *testing.T, wires ...[2]int) []string {
	t.Helper()
	testkit.Integration(t)
	file, err := filepath.Abs("../../../gossip/wire/version.go")
	must(t, err)
	_, err = os.Stat(file) // if it were missing, the build would add a file instead of replacing it
	must(t, err)
	instead := filepath.Join(t.TempDir(), "version.go")
	testkit.Write(t, instead, anyRelease)
	b, err := json.Marshal(map[string]any{"Replace": map[string]string{file: instead}})
	must(t, err)
	list := filepath.Join(t.TempDir(), "overlay.json")
	must(t, os.WriteFile(list, b, 0o600))
	built, err := rig.Build("orch-any", "../../../cmd/orch", "-overlay", list)
	must(t, err)
	var programs []string
	for _, wire := range wires {
		program := filepath.Join(t.TempDir(), fmt.Sprintf("orch-%d-%d", wire[0], wire[1]))
		must(t, os.Link(built, program))
		programs = append(programs, program)
	}
	return programs
}

// TestReleasesThatFollowEachOther has two nodes of this release and one of the next, which also
// speaks a newer version of the protocol. They share the tasks and replace each other's. A release
// without a common version cannot join, and its error says why.
func TestReleasesThatFollowEachOther(t *testing.T) {
	rig.ParallelLong(t)
	wire := [2]int{protocol.MinVersion, protocol.MaxVersion}
	nextWire, farWire := [2]int{wire[0], wire[1] + 1}, [2]int{wire[1] + 2, wire[1] + 2}
	programs := releases(t, nextWire, farWire)
	next, far := programs[0], programs[1]
	binaryOf := func(node string) string {
		if node == "n3" {
			return next
		}
		return ""
	}
	ctx, l := rig.StartLab(t, 3, lab.Config{BinaryOf: binaryOf})
	old, newer := l.Nodes()[0], l.Nodes()[2]
	for node, want := range map[*lab.Node][2]int{old: wire, newer: nextWire} {
		if v, err := node.Service().Version(ctx); err != nil || v.Wire != want {
			t.Fatalf("%s speaks %v, %v, want %v", node.Name, v.Wire, err, want)
		}
	}
	var jobs []string
	by := map[bool]bool{} // whether a job was auctioned by the newer node, and whether one was by an older one
	for i := 0; len(by) < 2 && i < 40; i++ {
		j := rig.Submit(ctx, t, old, rig.Sleeper(fmt.Sprintf("web%d", i), 3))
		rig.Settle(ctx, t, l, j.Name, 3, rig.Patience)
		jobs = append(jobs, j.Name)
		j, err := old.Service().Job(ctx, j.Name)
		must(t, err)
		by[j.Coordinator == newer.ID()] = true
		here := 0
		for _, task := range rig.TasksOf(ctx, t, old, j.Name) {
			if task.Node == newer.ID() {
				here++
			}
		}
		if here == 0 || here == 3 {
			t.Errorf("%s, which %s auctions, has %d of its 3 tasks on the newer node, want some on each release",
				j.Name, j.Coordinator.Short(), here)
		}
	}
	if len(by) < 2 {
		t.Fatalf("of %d jobs none is auctioned by a newer and by an older node", len(jobs))
	}
	for _, victim := range []*lab.Node{newer, old} {
		must(t, l.KillHost(ctx, victim))
		for _, job := range jobs {
			rig.Settle(ctx, t, l, job, 3, rig.Patience)
		}
		rig.BringBack(ctx, t, l, victim)
	}
	for _, job := range jobs {
		rig.Settle(ctx, t, l, job, 3, rig.Patience)
	}
	tooFar(ctx, t, l, far, wire, farWire)
}

// tooFar has a node of a release without a common version try to join, twice.
func tooFar(ctx context.Context, t *testing.T, lab *lab.Lab, far string, wire, farWire [2]int) {
	t.Helper()
	token, err := lab.TokenFile(ctx)
	must(t, err)
	old := lab.Nodes()[0]
	for range 2 {
		cmd := exec.CommandContext(ctx, far, "join", old.GossipAddr(),
			"--token-file", token, "--data-dir", filepath.Join(t.TempDir(), "data"),
			"--name", "far", "--ports", freeBlock(t), "--bind", "127.0.0.1",
			"--advertise", "127.0.0.1", "--drivers", "process", "--profile", "fast")
		cmd.WaitDelay = time.Second
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() < 1 {
			t.Errorf("a join of a release too far off ended with %v, want a refusal", err)
		}
		rig.Says(t, "the refusal", string(out), "the versions of orch are too far apart", "upgrade orch on node "+old.GossipAddr(),
			fmt.Sprintf("supports protocol versions %d to %d", wire[0], wire[1]), fmt.Sprintf(" supports %d to %d: ", farWire[0], farWire[1]))
	}
	rig.Eventually(ctx, t, "the old node raises an alarm", rig.Patience, func(ctx context.Context) error {
		c, err := old.Service().Cluster(ctx)
		if err != nil {
			return err
		}
		for _, a := range c.Alarms {
			if a.Code == "versions" && strings.Contains(a.Detail, fmt.Sprintf("%d to %d", farWire[0], farWire[1])) {
				return nil
			}
		}
		return fmt.Errorf("there are %v", c.Alarms)
	})
	if nodes, err := old.Service().Nodes(ctx); err != nil || len(nodes) != 3 {
		t.Errorf("it knows %d nodes, %v, want 3: one was kept out", len(nodes), err)
	}
	if got := strings.Count(testkit.Read(t, old.LogFile()), "the versions of orch are too far apart"); got != 2 {
		t.Errorf("the log says so %d times, want once for each node that came", got)
	}
	if got := lab.Fallen(); len(got) > 0 {
		t.Error(strings.Join(got, "\n"))
	}
}
