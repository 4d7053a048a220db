package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// ownDisk is the size of a node's disk in these tests.
const ownDisk = 32 << 20

// needDisks skips a test unless nodes can have disks of their own.
func needDisks(t *testing.T) {
	t.Helper()
	needNetwork(t)
	if _, err := exec.LookPath("mkfs.ext4"); err != nil {
		t.Skip(err)
	}
}

// diskLab starts nodes that have small disks of their own.
func diskLab(t *testing.T, nodes int) (context.Context, *lab.Lab) {
	t.Helper()
	needDisks(t)
	return startLab(t, nodes, lab.Config{Disk: ownDisk})
}

// TestDiskFails has the kernel make the disk of a node read-only. The agent reports that and stops
// its tasks, which the other nodes run. No agent starts on such a disk. On a sound disk the node
// takes part again.
func TestDiskFails(t *testing.T) {
	parallel(t)
	const words = "read-only file system"
	ctx, lab := diskLab(t, 3)
	place(ctx, t, lab, lab.Nodes()[0], sleeper("web", 6), patience)
	victim := fullest(ctx, t, lab, "web")
	must(t, lab.FailDisk(victim))

	other := others(lab, victim)[0]
	during := large("large", 1)
	_, err := other.Service().Submit(ctx, during, api.WriteOptions{})
	must(t, err)
	serves(ctx, t, lab, "web", 6, others(lab, victim))
	settle(ctx, t, lab, "web", 6, patience)
	says(t, "the node", onlookerAt(t, other).follows(ctx, api.AlertEngineDown, 0, "disk of node "+victim.Name), "rejects writes")

	must(t, lab.KillHost(ctx, victim))
	wants(ctx, t, lab, []string{victim.DataDir, words}, "start", "--data-dir", victim.DataDir, "--ports", strconv.Itoa(victim.Base))

	must(t, lab.MendDisk(ctx, victim))
	bringBack(ctx, t, lab, victim)
	for _, job := range []string{during.Name, submit(ctx, t, victim, sleeper("later", 1)).Name} {
		settle(ctx, t, lab, job, 1, patience)
	}
	settle(ctx, t, lab, "web", 6, patience)
}

// TestDiskIsFull fills the disk of one node of three, and then lets its table outgrow the reserve. The node keeps its tasks,
// takes no new ones, counts for no write, and stops a task that is removed, also after a restart. All nodes say why.
func TestDiskIsFull(t *testing.T) {
	parallel(t)
	ctx, lab := diskLab(t, 3)
	full, other := lab.Nodes()[0], lab.Nodes()[1]
	types := typist(ctx, t, lab, other)
	for _, name := range []string{"db", "doomed"} {
		place(ctx, t, lab, other, onlyOn(full, sleeper(name, 1)), patience)
	}
	db := tasksOf(ctx, t, other, "db")[0]

	must(t, lab.FillDisk(full, 0))
	allSay(ctx, t, lab, full, "0B of")
	says(t, "orch nodes", types(0, "nodes").Stdout, "DISK FREE", "ready (disk full)")
	says(t, "orch ps", types(0, "ps").Stderr, "the disk of node n1 is full")
	says(t, "orch check", types(6, "check", "--wait", "2s").Stdout, "disk_full")
	if w, err := other.Service().Submit(ctx, onlyOn(full, sleeper("new", 1)), api.WriteOptions{}); err != nil ||
		w.Disks != 2 || w.Durable() {
		t.Errorf("a write is on %d of %d disks, %v; want 2 of 3", w.Disks, w.Wanted, err)
	}
	eventually(ctx, t, "the new task says why it waits", patience, func(ctx context.Context) error {
		if task := tasksOf(ctx, t, other, "new")[0]; task.State != api.Pending || !strings.Contains(task.Reason, "full disk") {
			return fmt.Errorf("it is %s: %s", task.State, task.Reason)
		}
		return nil
	})
	says(t, "orch explain", types(0, "explain", "new.0").Stdout, "has a full disk")

	outgrow(ctx, t, other, full)
	allSay(ctx, t, lab, full, "only in memory")
	if w, err := full.Service().Submit(ctx, sleeper("through", 1), api.WriteOptions{}); err != nil || w.Disks != 2 {
		t.Errorf("a write to the full node is on %d disks, %v; want those of the 2 others", w.Disks, err)
	}
	must(t, lab.Terminate(ctx, full))
	bringBack(ctx, t, lab, full)
	allSay(ctx, t, lab, full, "only in memory")
	remove(ctx, t, other, "doomed")
	hasNone(ctx, t, full, "doomed")

	must(t, lab.FreeDisk(full))
	allSay(ctx, t, lab, full, "")
	for _, job := range []string{"db", "new", "through"} {
		settle(ctx, t, lab, job, 1, patience)
	}
	if now := tasksOf(ctx, t, other, "db")[0]; now.Attempt != db.Attempt || now.PID != db.PID {
		t.Errorf("db runs as %s with process %d, want %s with %d", now.Attempt, now.PID, db.Attempt, db.PID)
	}
	submit(ctx, t, other, sleeper("last", 1))
	says(t, "orch events", typist(ctx, t, lab, full)(0, "events", "--since", "1h").Stdout,
		"the disk of node n1 is full", "has free space again")
}

// TestTaskFillsAllDisks runs a task on each node that takes whatever becomes free on its disk. Removing the job stops them and
// gives the room back, also if no table can be written any more.
func TestTaskFillsAllDisks(t *testing.T) {
	parallel(t)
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
			filler := sleeper("filler", tt.nodes)
			filler.MaxPerNode, filler.Command = 1, []string{"sh", "-c", "while :; do cat /dev/zero >>data; sleep 0.05; done"}
			submit(ctx, t, first, filler)
			for _, n := range lab.Nodes() {
				allSay(ctx, t, lab, n, "is full")
			}
			if tt.outgrown {
				outgrow(ctx, t, first, lab.Nodes()...)
			}
			w, err := first.Service().Remove(ctx, "filler", api.WriteOptions{})
			if tt.disks > 0 {
				must(t, err)
			}
			if isNotStored := api.CodeOf(err) == api.NotStored; w.Disks != tt.disks || isNotStored != (tt.disks == 0) {
				t.Fatalf("the removal is on %d disks, %v; want %d, and an error if that is none", w.Disks, err, tt.disks)
			}
			for _, n := range lab.Nodes() {
				hasNone(ctx, t, n, "filler")
				allSay(ctx, t, lab, n, "")
			}
			for _, n := range lab.Nodes() {
				must(t, lab.Kill(ctx, n))
			}
			bringBack(ctx, t, lab, lab.Nodes()...)
			if _, err := first.Service().Job(ctx, "filler"); api.CodeOf(err) != api.JobNotFound {
				t.Errorf("the removed job after a restart: %v, want that it is not found", err)
			}
			place(ctx, t, lab, first, sleeper("next", 1), patience)
		})
	}
}

// TestNoInodesLeft uses up the inodes of the only node. It says so, starts again, knows how a task has ended, and removes it.
func TestNoInodesLeft(t *testing.T) {
	parallel(t)
	ctx, lab := diskLab(t, 1)
	n, gate := lab.Nodes()[0], filepath.Join(t.TempDir(), "gate")
	batch := sleeper("batch", 1)
	batch.Type, batch.Command = api.BatchJob, []string{"sh", "-c", "until test -e " + gate + "; do sleep 0.1; done"}
	submit(ctx, t, n, batch)
	place(ctx, t, lab, n, sleeper("web", 1), patience)
	is := func(state api.TaskState) {
		t.Helper()
		eventually(ctx, t, "batch is "+string(state), patience, func(ctx context.Context) error {
			if task := tasksOf(ctx, t, n, "batch")[0]; task.State != state {
				return fmt.Errorf("it is %s: %s", task.State, task.Reason)
			}
			return nil
		})
	}
	is(api.Running)

	must(t, lab.FillInodes(n))
	allSay(ctx, t, lab, n, "no inodes left")
	must(t, os.WriteFile(gate, nil, 0o600))
	is(api.Complete)
	must(t, lab.Kill(ctx, n))
	bringBack(ctx, t, lab, n)
	settle(ctx, t, lab, "web", 1, patience)
	remove(ctx, t, n, "web")
	hasNone(ctx, t, n, "web")

	must(t, lab.FreeDisk(n))
	allSay(ctx, t, lab, n, "")
	place(ctx, t, lab, n, sleeper("next", 1), patience)
}

// onlyOn returns a job that runs only on that node.
func onlyOn(n *lab.Node, j api.Job) api.Job {
	j.Constraints = []string{"node.name==" + n.Name}
	return j
}

// large returns a job that takes 120 KiB of the table.
func large(name string, replicas int) api.Job {
	job := sleeper(name, replicas)
	for _, name := range []string{"A", "B", "C", "D"} {
		job.Env[name] = strings.Repeat("x", 30<<10)
	}
	return job
}

// outgrow submits large jobs through a node until the tables of the full nodes have used up their reserves.
func outgrow(ctx context.Context, t *testing.T, through *lab.Node, full ...*lab.Node) {
	t.Helper()
	count := 0
	grow := func() {
		count++
		_, err := through.Service().Submit(ctx, large(fmt.Sprintf("large-%d", count), 0), api.WriteOptions{})
		if api.CodeOf(err) != api.NotStored {
			must(t, err)
		}
	}
	for _, n := range full {
		eventually(ctx, t, "the table of "+n.Name+" outgrows its reserve", patience, func(ctx context.Context) error {
			if diskAlarm(ctx, n, n, "only in memory") == nil {
				return nil
			}
			grow()
			return errors.New("it has room")
		})
	}
	for range 16 { // as much as the whole reserve, since the first write that failed may yet fit into pages that became free
		grow()
	}
}

// allSay waits until all nodes have an alarm with these words about the disk of a node, or none if words is "".
func allSay(ctx context.Context, t *testing.T, lab *lab.Lab, about *lab.Node, words string) {
	t.Helper()
	for _, n := range lab.Nodes() {
		eventually(ctx, t, fmt.Sprintf("%s says %q of the disk of %s", n.Name, words, about.Name),
			patience, func(ctx context.Context) error {
				return diskAlarm(ctx, n, about, words)
			})
	}
}

// diskAlarm returns an error unless the asked node sees another one as ready, with the alarm that allSay describes.
func diskAlarm(ctx context.Context, asked, about *lab.Node, words string) error {
	node, err := asked.Service().Node(ctx, about.Name)
	if err != nil {
		return err
	}
	said := slices.ContainsFunc(node.Alarms, func(a api.Alarm) bool {
		return a.Code == api.AlarmDiskFull && strings.Contains(a.Detail, words)
	})
	if want := words != ""; node.Status != api.NodeReady || node.Disk == nil || node.Disk.Full != want || said != want {
		return fmt.Errorf("it is %s, with the disk %+v and the alarms %v", node.Status, node.Disk, node.Alarms)
	}
	return nil
}

// hasNone waits until a node has removed all processes of a job, with their files.
func hasNone(ctx context.Context, t *testing.T, n *lab.Node, job string) {
	t.Helper()
	eventually(ctx, t, n.Name+" removes "+job, patience, func(ctx context.Context) error {
		all, err := n.Service().NodeContainers(ctx, n.Name)
		if i := slices.IndexFunc(all, func(c api.Container) bool { return c.Job == job }); i >= 0 {
			return fmt.Errorf("%s is %s", all[i].Attempt, all[i].State)
		}
		return err
	})
}
