package commands_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestOneOffCommandWithTwoOfThreeMachines(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch("run --name web --replicas 2 v1", exit.Done)
		off := o.node
		o.orch("deploy -p shop "+clitest.Save(t, `
services:
  bills: {image: v1, command: send, restart: "no", x-orch-schedule: "* * * * *"}
`), exit.Done)
		o.node = o.Nodes[1]
		o.Crash(off)
		o.runs("web", "v1 v1")

		began := o.Now()
		o.orch("run -d --name invoices --like web send", exit.Done)
		o.orch("wait --for complete --timeout 30s invoices", exit.Done)
		o.Pass(2 * time.Minute)
		o.WantStarts(began, 3, "the one-off command, and two runs without the node that took the deploy")
	})
}

func TestAtMostOnceScheduleWithoutAMajority(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		off := o.node
		o.orch("deploy -p shop "+clitest.Save(t, `
services:
  bills: {image: v1, command: send, restart: "no", x-orch-schedule: "* * * * *"}
`), exit.Done)
		o.node = o.Nodes[1]
		o.Crash(off, o.Nodes[2])
		o.NoStarts(3*time.Minute, "on one of three nodes")

		got := o.orch("status -o json", exit.Failed).Out
		for _, want := range []string{"is waiting for unreachable node " + off.Name, "no other node can start the runs of job shop-bills"} {
			if !strings.Contains(got, want) {
				t.Errorf("got\n%swant an alert with %q", got, want)
			}
		}
		o.Nodes[2].Start()
		o.orch("wait --for complete --timeout 1m shop-bills", exit.Done)
	})
}

func TestTimeLimit(t *testing.T) {
	asOperator(t, func(t *testing.T, o *operator) {
		o.orch("run --time-limit 5s v1", exit.Usage, "only a batch job")
		began := o.Now()
		o.orch("run --type batch --name hangs --time-limit 5s v1", exit.Failed, "time limit of 5s", "orch restart hangs")
		o.Pass(10 * time.Second)
		o.WantStarts(began, 1, "a task that has passed its limit")
		if got := o.orch("inspect hangs.0 --format {{.ReasonCode}}", exit.Done).Out; got != "time_limit\n" {
			t.Errorf("got the reason code %q, want time_limit", got)
		}
		o.orch("restart hangs", exit.Failed, "time limit of 5s")
		o.WantStarts(began, 2, "the same task after orch restart")
		o.orch("rm hangs", exit.Done)

		o.orch("deploy -p shop "+clitest.Save(t, `
services:
  report: {image: v1, x-orch-schedule: "* * * * *", x-orch-time-limit: 30s}
`), exit.Done)
		o.runs("shop-report", "v1")
		began = o.Now()
		o.Pass(15 * time.Second)
		o.Restart(o.OwnerOf("shop-report.0"))
		o.Pass(time.Until(began.Add(35 * time.Second)))
		o.orch("ps shop-report --format {{.State}}", exit.Done).WantOut(t, "failed\n")
		if got := o.orch("status", exit.Failed).Out; !strings.Contains(got, "exceeded its time limit and was stopped") {
			t.Errorf("got\n%swant an alert that names the limit", got)
		}
		o.runs("shop-report", "v1")
		o.WantStarts(began, 1, "the next run")
	})
}
