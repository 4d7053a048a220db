package rig

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// OwnDisk is the size of a node's disk in these tests.
const OwnDisk = 32 << 20

// NeedDisks skips a test unless nodes can have disks of their own.
func NeedDisks(t *testing.T) {
	t.Helper()
	NeedNetwork(t)
	if _, err := exec.LookPath("mkfs.ext4"); err != nil {
		t.Skip(err)
	}
}

// Large returns a job that takes 120 KiB of the table.
func Large(name string, replicas int) api.Job {
	job := Sleeper(name, replicas)
	for _, name := range []string{"A", "B", "C", "D"} {
		job.Env[name] = strings.Repeat("x", 30<<10)
	}
	return job
}

// Outgrow submits large jobs through a node until the tables of the full nodes have used up their reserves.
func Outgrow(ctx context.Context, t *testing.T, through *lab.Node, full ...*lab.Node) {
	t.Helper()
	count := 0
	grow := func() {
		count++
		_, err := through.Service().Submit(ctx, Large(fmt.Sprintf("large-%d", count), 0), api.WriteOptions{})
		if api.CodeOf(err) != api.NotStored {
			must(t, err)
		}
	}
	for _, n := range full {
		Eventually(ctx, t, "the table of "+n.Name+" outgrows its reserve", Patience, func(ctx context.Context) error {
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

// AllSay waits until all nodes have an alarm with these words about the disk of a node, or none if words is "".
func AllSay(ctx context.Context, t *testing.T, lab *lab.Lab, about *lab.Node, words string) {
	t.Helper()
	for _, n := range lab.Nodes() {
		Eventually(ctx, t, fmt.Sprintf("%s says %q of the disk of %s", n.Name, words, about.Name),
			Patience, func(ctx context.Context) error {
				return diskAlarm(ctx, n, about, words)
			})
	}
}

// diskAlarm returns an error unless the asked node sees another one as ready, with the alarm that AllSay describes.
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

// HasNone waits until a node has removed all processes of a job, with their files.
func HasNone(ctx context.Context, t *testing.T, n *lab.Node, job string) {
	t.Helper()
	Eventually(ctx, t, n.Name+" removes "+job, Patience, func(ctx context.Context) error {
		all, err := n.Service().NodeContainers(ctx, n.Name)
		if i := slices.IndexFunc(all, func(c api.Container) bool { return c.Job == job }); i >= 0 {
			return fmt.Errorf("%s is %s", all[i].Attempt, all[i].State)
		}
		return err
	})
}
