package nodes_test

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

func TestNATCloneAtTheSameAddress(t *testing.T) {
	cloneInAnotherHome(t, lab.Public, lab.Home1, lab.Home2)
}

func TestNATCloneAtAnotherAddress(t *testing.T) {
	cloneInAnotherHome(t, lab.Public, lab.Home1, lab.Home1, lab.Home2)
}

// cloneInAnotherHome starts a copy of the data directory of the last machine but one in the last place, where it cannot reach the original.
// The copy finds out that it is a clone, and the original goes on.
func cloneInAnotherHome(t *testing.T, places ...lab.Place) {
	t.Helper()
	idle := rig.ParallelLong(t)
	ctx, l := newNATLab(t, rig.SlowUplink, lab.Config{Places: places})
	must(t, l.Start(ctx, len(places)-1))
	server, original := l.Nodes()[0], l.Nodes()[len(places)-2]
	job, clone := greeter(ctx, t, l, original), addStopped(ctx, t, l)
	must(t, l.Terminate(ctx, original))
	if out, err := exec.Command("cp", "-aT", original.DataDir, clone.DataDir).CombinedOutput(); err != nil {
		t.Fatalf("cp: %v: %s", err, out)
	}
	must(t, exec.Command("rm", "-r", clone.DataDir+"/tasks").Run()) // in a lab, it would find the processes of the original there
	must(t, original.Run(ctx, "start"))
	must(t, original.AwaitReady(ctx))
	awaitTraffic(ctx, t, l, server, job)
	before := copiesOf(t, l, job)
	idle()

	must(t, clone.Run(ctx, "start"))
	rig.Eventually(ctx, t, "the copy knows that it is a clone", rig.Patience, func(ctx context.Context) error {
		if err := clone.Service().Ready(ctx); err == nil || !strings.Contains(err.Error(), "is a clone") {
			return errors.Join(errors.New("it does not say so"), err)
		}
		return nil
	})
	awaitTraffic(ctx, t, l, server, job)
	must(t, original.Service().Ready(ctx))
	// A clone at the original's address may have started the task before it knew, and then has to stop it.
	rig.Eventually(ctx, t, "only the original runs the task", rig.Patience, func(context.Context) error { return unmoved(t, l, job, before) })

	// Serf cannot probe the clone, and gives it up within seconds.
	wantAlarm := func(want bool) error {
		node, err := server.Service().Node(ctx, string(original.ID()))
		if got := slices.ContainsFunc(node.Alarms, func(a api.Alarm) bool { return a.Code == api.AlarmClone }); got != want {
			return errors.Join(fmt.Errorf("the server reports a clone: got %t, want %t", got, want), err)
		}
		return err
	}
	rig.Eventually(ctx, t, "the server reports the clone", rig.Patience, func(context.Context) error { return wantAlarm(true) })
	must(t, lab.Throughout(ctx, 20*time.Second, func() error { return wantAlarm(true) }))
	must(t, l.Terminate(ctx, clone))
	rig.Eventually(ctx, t, "the alarm clears", rig.Patience, func(context.Context) error { return wantAlarm(false) })
}

// TestNATServerWaitsForACall follows the advice that a server gets when it tries to join a cluster at home.
func TestNATServerWaitsForACall(t *testing.T) {
	rig.Parallel(t)
	ctx, l := newNATLab(t, rig.SlowUplink, lab.Config{Places: []lab.Place{lab.Home1, lab.Public}})
	must(t, l.Start(ctx, 1))
	home, server := l.Nodes()[0], addStopped(ctx, t, l)
	rig.Says(t, "the error", failsToJoin(ctx, t, l, server, home), "--join-timeout 5m", "orch join "+server.PublicAddr())
	token, err := l.TokenFile(ctx)
	must(t, err)
	must(t, server.Run(ctx, "join", home.GossipAddr(), "--token-file", token, "--join-timeout", "5m"))
	rig.Typist(ctx, t, l, home)(0, "join", server.PublicAddr(), "--token-file", token)
	must(t, l.AwaitReady(ctx))
	job := greeter(ctx, t, l, home)
	must(t, reaches(ctx, l, server, job))
	must(t, lab.Throughout(ctx, 4*time.Second, func() error { return reaches(ctx, l, server, job) })) // the last dial of the join ends
	must(t, l.Internet().ForgetPackets(ctx, server.PublicAddr()))                                     // the user has named the private address
	must(t, l.Home(lab.Home1).ChangeAddr(ctx))
	awaitTraffic(ctx, t, l, server, job)
}
