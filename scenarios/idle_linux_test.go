package scenarios_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
)

// How idle nodes are measured, and what they may use.
const (
	idleNodes   = 30
	idleWindow  = 30 * time.Second
	idleAfter   = 25 * time.Second // pause between the last connection and the measurement
	maxResident = 40_000_000       // bytes of memory of a node
)

// BenchmarkIdle30 compares thirty idle nodes with thirty processes that run Serf and libp2p and
// nothing else (command bare), on the same machine in the same half minute.
func BenchmarkIdle30(b *testing.B) {
	_, l := newLab(b, lab.Config{Profile: "lan"})
	ctx := deadline(b, 5*time.Minute) // sixty processes start first
	bare := startBare(ctx, b)
	must(b, l.Start(ctx, idleNodes))
	var orch []int
	for _, n := range l.Nodes() {
		orch = append(orch, n.PID())
	}
	must(b, lab.Throughout(ctx, idleAfter, func() error { return nil })) // a node that has just connected is not idle yet
	for b.Loop() {
		orchBefore, bareBefore := usage(b, orch), usage(b, bare)
		must(b, lab.Throughout(ctx, idleWindow, func() error { return nil }))
		orchAfter, bareAfter := usage(b, orch), usage(b, bare)

		ours, theirs := orchAfter.CPU-orchBefore.CPU, bareAfter.CPU-bareBefore.CPU
		ratio := float64(ours) / float64(theirs)
		resident := orchAfter.Resident / idleNodes
		b.ReportMetric(ratio, "cpu-ratio")
		b.ReportMetric(100*ours.Seconds()/idleWindow.Seconds(), "orch-%cpu-all")
		b.ReportMetric(100*theirs.Seconds()/idleWindow.Seconds(), "bare-%cpu-all")
		b.ReportMetric(float64(resident)/1e6, "orch-MB")
		b.ReportMetric(float64(bareAfter.Resident)/idleNodes/1e6, "bare-MB")
		if resident > maxResident {
			b.Errorf("an idle node has %d bytes of memory, want at most %d", resident, maxResident)
		}
	}
}

// usage adds up the usage of processes.
func usage(b testing.TB, pids []int) (sum lab.Usage) {
	b.Helper()
	for _, pid := range pids {
		u, err := lab.UsageOf(pid)
		must(b, err)
		sum.CPU += u.CPU
		sum.Resident += u.Resident
	}
	return sum
}

// startBare starts the processes of command bare, and returns when each is connected to all others.
func startBare(ctx context.Context, b *testing.B) (pids []int) {
	b.Helper()
	binary, err := build("bare", "./tests/nodes/bare")
	must(b, err)
	dir := b.TempDir()
	seed := ""
	next := 20000 + os.Getpid()%500*10
	for i := range idleNodes {
		base, claim, err := lab.ClaimBlock(next)
		must(b, err)
		b.Cleanup(func() { claim.Close() })
		next = base + 10
		name := fmt.Sprintf("b%d", i+1)
		cmd := exec.Command(binary, "--name", name, "--gossip-port", strconv.Itoa(base+1), "--peer-port", strconv.Itoa(base+2),
			"--join", seed, "--expect", strconv.Itoa(idleNodes), "--ready", filepath.Join(dir, name))
		cmd.Stderr = b.Output()
		must(b, cmd.Start())
		b.Cleanup(func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		})
		pids = append(pids, cmd.Process.Pid)
		if i == 0 {
			seed = "127.0.0.1:" + strconv.Itoa(base+1)
			must(b, lab.Eventually(ctx, "the first bare node listens", func() error { return dialable(ctx, seed) }))
		}
	}
	must(b, lab.Eventually(ctx, "the bare nodes are connected", func() error {
		made, err := os.ReadDir(dir)
		if err == nil && len(made) != idleNodes {
			err = fmt.Errorf("%d of %d are", len(made), idleNodes)
		}
		return err
	}))
	return pids
}

func dialable(ctx context.Context, addr string) error {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	if err == nil {
		conn.Close()
	}
	return err
}
