package docker_test

import (
	"context"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerCopies runs a database whose volume has a copy on the other node. It moves there with what has changed since, and its
// earlier node gets the copy. Then the node with the volume is lost, and the task has to go on with the copy when a person says so.
// It counts its starts in a file of the volume.
func TestDockerCopies(t *testing.T) {
	rig.ParallelLong(t)
	ctx, lab, _ := startWithSecond(t, 2)
	db, name := counter(t, lab)
	db.Copies, db.CopyEvery, db.FailoverAfter = 1, api.Duration(10*time.Second), api.Duration(time.Minute)
	rig.Submit(ctx, t, lab.Nodes()[0], db)
	runsFor(ctx, t, lab, 1)
	primary := rig.NodeOf(ctx, t, lab, "db.0")
	other := rig.Others(lab, primary)[0]
	shows := func(what, pattern string, args ...string) {
		t.Helper()
		rig.Eventually(ctx, t, what, 2*rig.EngineTime, func(ctx context.Context) error {
			out, err := lab.Orch(ctx, append(args, "--api", other.APIAddr())...)
			if err == nil && !regexp.MustCompile(pattern).MatchString(out.Stdout) {
				err = fmt.Errorf("orch %s says:\n%s", args[0], out.Stdout)
			}
			return err
		})
	}
	shows("a copy", name+` +`+other.Name+` .*copy, \d+s old`, "volume", "ls")
	rig.AwaitSeries(ctx, t, primary, other.Name, `orch_volume_copy_age_seconds{volume="`+name+`"}`, 0.001)

	types := rig.Typist(ctx, t, lab, other)
	shows("its history", `(?m)^20\S+ +\d+s +`+other.Name+`$`, "volume", "history", name)
	types(0, "volume", "restore", name, "--as", name+"-old")
	old := rig.Boxes(t, "old", 1, "count", "/data/runs", "sleep")
	old.Volumes = []api.Volume{{Type: "volume", Source: name + "-old", Target: "/data"}}
	rig.Submit(ctx, t, lab.Nodes()[0], old)
	shows("the data of the copy", `run 2\n$`, "logs", "--tail", "1", "old.0")
	types(0, "rm", "--volumes", "old")

	types(0, "move", "db.0", other.Name)
	runsFor(ctx, t, lab, 2)
	shows("a copy where it was", name+` +`+primary.Name+` .*copy, \d+s old`, "volume", "ls")
	types(0, "update", "db", "--copies", "0")
	shows("no copy", `(?s)^[^\n]+\n`+name+` +`+other.Name+` [^\n]+\n$`, "volume", "ls")
	types(0, "update", "db", "--copies", "1")
	shows("another copy", name+` +`+primary.Name+` .*copy, \d+s old`, "volume", "ls")

	primary, other = other, primary
	must(t, lab.Kill(ctx, primary))
	shows("a way out", `to start from this copy, run: orch move db.0 `+other.Name, "ps")
	moved := rig.Typist(ctx, t, lab, other)(0, "move", "db.0", other.Name)
	rig.Says(t, "the move", moved.Stderr, "db.0: starts from the snapshot of ", "in the copy on "+other.Name)
	shows("its data", `run 3\n$`, "logs", "--tail", "1", "db.0")
	must(t, lab.Restart(ctx, primary))
	rig.Settle(ctx, t, lab, "db", 1, rig.EngineTime)
	shows("a copy on the node that is back", name+` +`+primary.Name+` .*copy, \d+s old`, "volume", "ls")
	types(0, "rm", "--volumes", "db")
	rig.AwaitNoVolume(ctx, t, lab.Engine(), name)
}

// TestDockerCarry runs a database with a named volume, and counts its starts in a file there. The count has to go on when the
// task moves to another node, back, and away from a node that drains.
func TestDockerCarry(t *testing.T) {
	rig.Parallel(t)
	ctx, lab, _ := startWithSecond(t, 2)
	types := rig.Typist(ctx, t, lab, lab.Nodes()[0])
	db, name := counter(t, lab)
	rig.Submit(ctx, t, lab.Nodes()[0], db)
	runsFor(ctx, t, lab, 1)
	primary := rig.NodeOf(ctx, t, lab, "db.0")
	other := rig.Others(lab, primary)[0]

	moved := types(0, "move", "db.0", other.Name)
	rig.Says(t, "the move", moved.Stderr, "db.0: copies its data to "+other.Name)
	runsFor(ctx, t, lab, 2)
	isOn(ctx, t, lab, "db.0", other)
	types(0, "move", "db.0", primary.Name)
	runsFor(ctx, t, lab, 3)
	types(0, "node", "drain", primary.Name, "--timeout", "1m")
	runsFor(ctx, t, lab, 4)
	isOn(ctx, t, lab, "db.0", other)
	types(0, "rm", "--volumes", "db")
	rig.AwaitNoVolume(ctx, t, lab.Engine(), name)
}
