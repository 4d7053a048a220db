package commands_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestLossOfANodeIsForetold(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		prints := func(line, want string) {
			t.Helper()
			if got := o.orch(line, exit.Done).Out; !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
				t.Errorf("orch %s: got\n%swant %q", line, got, want)
			}
		}
		o.orch("run --name shop --reserve-cpu 4 v1", exit.Done)
		node := o.OwnerOf("shop.0").Name
		if got := o.orch("status", exit.Done).Out; strings.Contains(got, "--without") {
			t.Errorf("got\n%swant no line about a loss, since there is room", got)
		}
		o.orch("run --name work --reserve-cpu 2 -n 10 v1", exit.Done)
		prints("status", "If "+node+" failed, tasks of shop, work would not fit")
		prints("explain --without "+node, "shop.0 down room")

		began := o.Now()
		o.orch("update shop --priority 10", exit.Done)
		o.WantStarts(began, 0, "a change of the priority")
		prints("explain --without "+node, "shop.0 moves - lower-priority tasks are preempted")
		prints("explain --without "+node, "preempted room likely to be preempted")
		o.orch("rollback shop", exit.Done)
		prints("explain --without "+node, "shop.0 down room")

		o.orch("explain shop --without "+node, exit.Usage, "one node")
		o.orch("explain --without nowhere", exit.NotFound, "nowhere")
	})
}

func TestPriorityWithoutAReservation(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch("run --name web --priority 1001 v1", exit.Usage, "1000")
		o.orch("run --name web --priority -1 v1", exit.Done, "web has a priority but no memory reservation", "orch update web --reserve-memory")
		got := o.orch("deploy -p shop "+clitest.Save(t, `
services:
  app: {image: v1, x-orch-priority: 5}
  db: {image: v1, x-orch-priority: 9, mem_reservation: 100m}
`), exit.Done, "shop-app has a priority but no memory reservation", "mem_reservation")
		if strings.Contains(got.Err, "shop-db has a priority") {
			t.Errorf("got\n%swant no warning of a service with a reservation", got.Err)
		}
		o.orch("inspect shop-db --format {{.Priority}}", exit.Done).WantOut(t, "9\n")
	})
}
