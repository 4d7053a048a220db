package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios"
)

// ownDisk is the size of a node's disk in these tests.
const ownDisk = 32 << 20

// TestDiskFails fills the disk of a node, and later has the kernel make the disk of a node
// read-only. Each time the agent ends and says why, and so does one that is started on such
// a disk. The other nodes run everything. On a sound disk the node takes part again.
func TestDiskFails(t *testing.T) {
	parallel(t)
	needNetwork(t)
	if _, err := exec.LookPath("mkfs.ext4"); err != nil {
		t.Skip(err)
	}
	ctx, lab := startLab(t, 3, scenarios.LabConfig{Disk: ownDisk})
	submit(ctx, t, lab.Nodes()[0], sleeper("web", 6))
	for _, tt := range []struct {
		name, words string
		fail, mend  func(*scenarios.Node) error
	}{
		{
			"full", "no space left on device",
			func(n *scenarios.Node) error { return lab.FillDisk(n, 0) },
			lab.FreeDisk,
		},
		{
			"read-only", "read-only file system",
			lab.FailDisk,
			func(n *scenarios.Node) error { return errors.Join(lab.KillHost(ctx, n), lab.MendDisk(ctx, n)) },
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			settle(ctx, t, lab, "web", 6, 30*time.Second)
			victim := fullest(ctx, t, lab, "web")
			must(t, tt.fail(victim))

			jobs := writeUntilEnd(ctx, t, tt.name, victim, others(lab, victim)[0])
			says(t, "the agent that has ended", victim.LastWords(), "error: ", victim.DataDir, tt.words)
			serves(ctx, t, lab, "web", 6, others(lab, victim))
			wants(ctx, t, lab, []string{victim.DataDir, tt.words}, "start", "--data-dir", victim.DataDir, "--ports", strconv.Itoa(victim.Base))

			must(t, tt.mend(victim))
			bringBack(ctx, t, lab, victim)
			jobs = append(jobs, submit(ctx, t, victim, sleeper(tt.name, 1)).Name)
			for _, job := range jobs {
				settle(ctx, t, lab, job, 1, 30*time.Second)
			}
		})
	}
	settle(ctx, t, lab, "web", 6, 30*time.Second)
}

// writeUntilEnd submits large jobs to another node until the victim's agent has ended, and
// returns the names of those that were acknowledged.
func writeUntilEnd(ctx context.Context, t *testing.T, name string, victim, other *scenarios.Node) (jobs []string) {
	t.Helper()
	eventually(ctx, t, "the agent of "+victim.Name+" ends", 30*time.Second, func(ctx context.Context) error {
		if !victim.Running() {
			return nil
		}
		job := sleeper(fmt.Sprintf("%s-%d", name, len(jobs)), 1)
		for _, name := range []string{"A", "B", "C", "D"} {
			job.Env[name] = strings.Repeat("x", 30<<10)
		}
		if _, err := other.Service().Submit(ctx, job, api.WriteOptions{}); err != nil {
			return err
		}
		jobs = append(jobs, job.Name)
		return errors.New("it runs")
	})
	return jobs
}
