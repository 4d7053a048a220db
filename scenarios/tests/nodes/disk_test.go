package nodes_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// diskLab starts nodes that have small disks of their own.
func diskLab(t *testing.T, nodes int) (context.Context, *lab.Lab) {
	t.Helper()
	rig.NeedDisks(t)
	return rig.StartLab(t, nodes, lab.Config{Disk: rig.OwnDisk})
}

// TestDiskFails has the kernel make the disk of a node read-only. The agent reports that and stops
// its tasks, which the other nodes run. No agent starts on such a disk. On a sound disk the node
// takes part again.
func TestDiskFails(t *testing.T) {
	rig.Parallel(t)
	const words = "read-only file system"
	ctx, lab := diskLab(t, 3)
	rig.Place(ctx, t, lab, lab.Nodes()[0], rig.Sleeper("web", 6), rig.Patience)
	victim := rig.Fullest(ctx, t, lab, "web")
	must(t, lab.FailDisk(victim))

	other := rig.Others(lab, victim)[0]
	during := rig.Large("large", 1)
	_, err := other.Service().Submit(ctx, during, api.WriteOptions{})
	must(t, err)
	serves(ctx, t, lab, "web", 6, rig.Others(lab, victim))
	rig.Settle(ctx, t, lab, "web", 6, rig.Patience)
	rig.Says(t, "the node", onlookerAt(t, other).Follows(ctx, api.AlertEngineDown, 0, "disk of node "+victim.Name), "rejects writes")

	must(t, lab.KillHost(ctx, victim))
	wants(ctx, t, lab, []string{victim.DataDir, words}, "start", "--data-dir", victim.DataDir, "--ports", strconv.Itoa(victim.Base))

	must(t, lab.MendDisk(ctx, victim))
	rig.BringBack(ctx, t, lab, victim)
	for _, job := range []string{during.Name, rig.Submit(ctx, t, victim, rig.Sleeper("later", 1)).Name} {
		rig.Settle(ctx, t, lab, job, 1, rig.Patience)
	}
	rig.Settle(ctx, t, lab, "web", 6, rig.Patience)
}

// TestDiskIsFull fills the disk of one node of three, and then lets its table outgrow the reserve. The node keeps its tasks,
// takes no new ones, counts for no write, and stops a task that is removed, also after a restart. All nodes say why.
func TestDiskIsFull(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := diskLab(t, 3)
	full, other := lab.Nodes()[0], lab.Nodes()[1]
	types := rig.Typist(ctx, t, lab, other)
	for _, name := range []string{"db", "doomed"} {
		rig.Place(ctx, t, lab, other, onlyOn(full, rig.Sleeper(name, 1)), rig.Patience)
	}
	db := rig.TasksOf(ctx, t, other, "db")[0]

	must(t, lab.FillDisk(full, 0))
	rig.AllSay(ctx, t, lab, full, "0B of")
	rig.Says(t, "orch nodes", types(0, "nodes").Stdout, "DISK FREE", "ready (disk full)")
	rig.Says(t, "orch ps", types(0, "ps").Stderr, "the disk of node n1 is full")
	rig.Says(t, "orch check", types(6, "check", "--wait", "2s").Stdout, "disk_full")
	if w, err := other.Service().Submit(ctx, onlyOn(full, rig.Sleeper("new", 1)), api.WriteOptions{}); err != nil ||
		w.Disks != 2 || w.Durable() {
		t.Errorf("a write is on %d of %d disks, %v; want 2 of 3", w.Disks, w.Wanted, err)
	}
	rig.Eventually(ctx, t, "the new task says why it waits", rig.Patience, func(ctx context.Context) error {
		if task := rig.TasksOf(ctx, t, other, "new")[0]; task.State != api.Pending || !strings.Contains(task.Reason, "full disk") {
			return fmt.Errorf("it is %s: %s", task.State, task.Reason)
		}
		return nil
	})
	rig.Says(t, "orch explain", types(0, "explain", "new.0").Stdout, "has a full disk")

	rig.Outgrow(ctx, t, other, full)
	rig.AllSay(ctx, t, lab, full, "only in memory")
	if w, err := full.Service().Submit(ctx, rig.Sleeper("through", 1), api.WriteOptions{}); err != nil || w.Disks != 2 {
		t.Errorf("a write to the full node is on %d disks, %v; want those of the 2 others", w.Disks, err)
	}
	must(t, lab.Terminate(ctx, full))
	rig.BringBack(ctx, t, lab, full)
	rig.AllSay(ctx, t, lab, full, "only in memory")
	rig.Remove(ctx, t, other, "doomed")
	rig.HasNone(ctx, t, full, "doomed")

	must(t, lab.FreeDisk(full))
	rig.AllSay(ctx, t, lab, full, "")
	for _, job := range []string{"db", "new", "through"} {
		rig.Settle(ctx, t, lab, job, 1, rig.Patience)
	}
	if now := rig.TasksOf(ctx, t, other, "db")[0]; now.Attempt != db.Attempt || now.PID != db.PID {
		t.Errorf("db runs as %s with process %d, want %s with %d", now.Attempt, now.PID, db.Attempt, db.PID)
	}
	rig.Submit(ctx, t, other, rig.Sleeper("last", 1))
	rig.Says(t, "orch events", rig.Typist(ctx, t, lab, full)(0, "events", "--since", "1h").Stdout,
		"the disk of node n1 is full", "has free space again")
}

// TestTaskFillsAllDisks runs a task on each node that takes whatever becomes free on its disk. Removing the job stops them and
// gives the room back, also if no table can be written any more.
func TestTaskFillsAllDisks(t *testing.T) {
	rig.Parallel(t)
	for _, tt := range []struct {
		name         string
		nodes, disks int // the latter have the removal
		outgrown     bool
	}{
		{"one node with its reserve", 1, 1, false},
		{"one node without", 1, 0, true},
		{"three nodes without", 3, 0, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ctx, lab := diskLab(t, tt.nodes)
			first := lab.Nodes()[0]
			filler := rig.Sleeper("filler", tt.nodes)
			filler.MaxPerNode, filler.Command = 1, []string{"sh", "-c", "while :; do cat /dev/zero >>data; sleep 0.05; done"}
			rig.Submit(ctx, t, first, filler)
			for _, n := range lab.Nodes() {
				rig.AllSay(ctx, t, lab, n, "is full")
			}
			if tt.outgrown {
				rig.Outgrow(ctx, t, first, lab.Nodes()...)
			}
			w, err := first.Service().Remove(ctx, "filler", api.WriteOptions{})
			if tt.disks > 0 {
				must(t, err)
			}
			if isNotStored := api.CodeOf(err) == api.NotStored; w.Disks != tt.disks || isNotStored != (tt.disks == 0) {
				t.Fatalf("the removal is on %d disks, %v; want %d, and an error if that is none", w.Disks, err, tt.disks)
			}
			for _, n := range lab.Nodes() {
				rig.HasNone(ctx, t, n, "filler")
				rig.AllSay(ctx, t, lab, n, "")
			}
			for _, n := range lab.Nodes() {
				must(t, lab.Kill(ctx, n))
			}
			rig.BringBack(ctx, t, lab, lab.Nodes()...)
			if _, err := first.Service().Job(ctx, "filler"); api.CodeOf(err) != api.JobNotFound {
				t.Errorf("the removed job after a restart: %v, want that it is not found", err)
			}
			rig.Place(ctx, t, lab, first, rig.Sleeper("next", 1), rig.Patience)
		})
	}
}

// TestNoInodesLeft uses up the inodes of the only node. It says so, starts again, knows how a task has ended, and removes it.
func TestNoInodesLeft(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := diskLab(t, 1)
	n, gate := lab.Nodes()[0], filepath.Join(t.TempDir(), "gate")
	batch := rig.Sleeper("batch", 1)
	batch.Type, batch.Command = api.BatchJob, []string{"sh", "-c", "until test -e " + gate + "; do sleep 0.1; done"}
	rig.Submit(ctx, t, n, batch)
	rig.Place(ctx, t, lab, n, rig.Sleeper("web", 1), rig.Patience)
	is := func(state api.TaskState) {
		t.Helper()
		rig.Eventually(ctx, t, "batch is "+string(state), rig.Patience, func(ctx context.Context) error {
			if task := rig.TasksOf(ctx, t, n, "batch")[0]; task.State != state {
				return fmt.Errorf("it is %s: %s", task.State, task.Reason)
			}
			return nil
		})
	}
	is(api.Running)

	must(t, lab.FillInodes(n))
	rig.AllSay(ctx, t, lab, n, "no inodes left")
	must(t, os.WriteFile(gate, nil, 0o600))
	is(api.Complete)
	must(t, lab.Kill(ctx, n))
	rig.BringBack(ctx, t, lab, n)
	rig.Settle(ctx, t, lab, "web", 1, rig.Patience)
	rig.Remove(ctx, t, n, "web")
	rig.HasNone(ctx, t, n, "web")

	must(t, lab.FreeDisk(n))
	rig.AllSay(ctx, t, lab, n, "")
	rig.Place(ctx, t, lab, n, rig.Sleeper("next", 1), rig.Patience)
}

// onlyOn returns a job that runs only on that node.
func onlyOn(n *lab.Node, j api.Job) api.Job {
	j.Constraints = []string{"node.name==" + n.Name}
	return j
}
