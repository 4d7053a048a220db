package nodes_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestPortForwardProcess forwards the port of a process through another node. When the process's
// node dies, a new connection waits for the task that replaces it.
func TestPortForwardProcess(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartLab(t, 3, lab.Config{})
	asked, owner, port := l.Nodes()[0], l.Nodes()[2], testkit.FreePort(t)
	job := rig.Sleeper("db", 1)
	job.Command, job.Ports = []string{rig.TinyProgram(t), "repeat", fmt.Sprint("127.0.0.1:", port)}, []api.Port{{Published: port}}
	job.Constraints = []string{"node.hostname==" + owner.Name}
	rig.Place(ctx, t, l, asked, job, rig.Patience)
	rig.ForwardFails(ctx, t, asked, "", "nosuch", "nosuch")
	rig.ForwardFails(ctx, t, asked, "", "db.1", "has no task 1")

	f := rig.StartForward(ctx, t, asked, "", "db", fmt.Sprint(":", port), ":"+strings.Split(owner.APIAddr(), ":")[1])
	rig.RepeatsAtOnce(t, f.At[0], 20)
	if got, err := rig.AskOnce(f.At[1], "GET /healthz HTTP/1.0\r\n\r\n"); err == nil {
		t.Errorf("a port of the node that the job does not publish answers %q, want a reset", got)
	}
	f.Says("only the ports that its job publishes")

	job.Constraints = []string{"node.hostname==nowhere"}
	job.Update.Order = api.StopFirst
	must(t, l.KillHost(ctx, owner))
	_, err := asked.Service().Put(ctx, job, api.WriteOptions{})
	must(t, err)
	rig.AwaitTask(ctx, t, asked, "db.0", rig.Patience, func(now api.Task) bool { return !now.Runs() })
	var waiting errgroup.Group
	waiting.Go(func() error { return repeats(f.At[0], "meanwhile") })
	job.Constraints = []string{"node.hostname==n2"}
	_, err = asked.Service().Put(ctx, job, api.WriteOptions{})
	must(t, err)
	must(t, waiting.Wait())

	_, err = asked.Service().Stop(ctx, "db", api.WriteOptions{})
	must(t, err)
	rig.Eventually(ctx, t, "db has no task", rig.Patience, func(ctx context.Context) error {
		if left := rig.TasksOf(ctx, t, asked, "db"); len(left) > 0 {
			return errors.New(lab.Brief(left))
		}
		return nil
	})
	rig.ForwardFails(ctx, t, asked, "", "db", "job db has no running tasks")
	f.Ends()
}

// repeats checks that the step repeat of tiny answers at an address. Without a newline it does so only after the end of the text.
func repeats(at, text string) error {
	if got, err := rig.AskOnce(at, text); err != nil || got != text+"\n" {
		return fmt.Errorf("%s answers %q, %w; want %q", at, got, err, text)
	}
	return nil
}
