package nodes_test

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
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// BenchmarkIdle30 compares thirty idle nodes with thirty processes that run Serf and libp2p and
// nothing else (command bare), on the same machine in the same half minute.
func BenchmarkIdle30(b *testing.B) {
	_, l := rig.NewLab(b, lab.Config{Profile: "lan"})
	ctx := rig.Deadline(b, 5*time.Minute) // sixty processes start first
	bare := startBare(ctx, b)
	must(b, l.Start(ctx, rig.IdleNodes))
	var orch []int
	for _, n := range l.Nodes() {
		orch = append(orch, n.PID())
	}
	must(b, lab.Throughout(ctx, rig.IdleAfter, func() error { return nil })) // a node that has just connected is not idle yet
	for b.Loop() {
		orchBefore, bareBefore := rig.Usage(b, orch), rig.Usage(b, bare)
		must(b, lab.Throughout(ctx, rig.IdleWindow, func() error { return nil }))
		orchAfter, bareAfter := rig.Usage(b, orch), rig.Usage(b, bare)

		ours, theirs := orchAfter.CPU-orchBefore.CPU, bareAfter.CPU-bareBefore.CPU
		ratio := float64(ours) / float64(theirs)
		resident := orchAfter.Resident / rig.IdleNodes
		b.ReportMetric(ratio, "cpu-ratio")
		b.ReportMetric(100*ours.Seconds()/rig.IdleWindow.Seconds(), "orch-%cpu-all")
		b.ReportMetric(100*theirs.Seconds()/rig.IdleWindow.Seconds(), "bare-%cpu-all")
		b.ReportMetric(float64(resident)/1e6, "orch-MB")
		b.ReportMetric(float64(bareAfter.Resident)/rig.IdleNodes/1e6, "bare-MB")
		if resident > rig.MaxResident {
			b.Errorf("an idle node has %d bytes of memory, want at most %d", resident, rig.MaxResident)
		}
	}
}

// startBare starts the processes of command bare, and returns when each is connected to all others.
func startBare(ctx context.Context, b *testing.B) (pids []int) {
	b.Helper()
	binary, err := rig.Build("bare", "./bare")
	must(b, err)
	dir := b.TempDir()
	seed := ""
	next := 20000 + os.Getpid()%500*10
	for i := range rig.IdleNodes {
		base, claim, err := lab.ClaimBlock(next)
		must(b, err)
		b.Cleanup(func() { claim.Close() })
		next = base + 10
		name := fmt.Sprintf("b%d", i+1)
		cmd := exec.Command(binary, "--name", name, "--gossip-port", strconv.Itoa(base+1), "--peer-port", strconv.Itoa(base+2),
			"--join", seed, "--expect", strconv.Itoa(rig.IdleNodes), "--ready", filepath.Join(dir, name))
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
		if err == nil && len(made) != rig.IdleNodes {
			err = fmt.Errorf("%d of %d are", len(made), rig.IdleNodes)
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
