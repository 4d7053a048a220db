package nodes_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// These tests show that nodes tell the shutdown of a host from a restart of its agent. The tests of
// package peer check the timing in virtual time.

func TestSwitchedOffMachineGetsSpares(t *testing.T) {
	t.Parallel()
	ctx, l := startUnpluggable(t, 4, lab.Config{}) // one more than tasks, for the spare
	witness, victim := placeWeb(ctx, t, l)

	began := time.Now()
	must(t, l.Terminate(ctx, victim))
	must(t, l.UnplugHosts(ctx, func() {}, victim))
	rig.Eventually(ctx, t, "the task runs elsewhere", rig.Patience, func(ctx context.Context) error {
		if got := runningPIDs(ctx, t, witness, victim.ID()); len(got) != 3 {
			return fmt.Errorf("got the processes %v on the other nodes, want three", got)
		}
		return nil
	})
	t.Logf("the task runs elsewhere %s after SIGTERM", time.Since(began))

	node, err := witness.Service().Node(ctx, victim.Name)
	must(t, err)
	if node.Status != api.NodeRestarting {
		t.Errorf("got the status %s once the task had moved, want %s", node.Status, api.NodeRestarting)
	}
}
