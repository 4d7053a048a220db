package scenarios_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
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
	eventually(ctx, t, "the task runs elsewhere", patience, func(ctx context.Context) error {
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

// endlessShutdown is a unit that holds up a shutdown once the agent has stopped, so that the
// machine keeps answering.
const endlessShutdown = `[Unit]
Before=orch.service
[Service]
RemainAfterExit=yes
ExecStart=/bin/true
ExecStop=/bin/sleep infinity
TimeoutStopSec=infinity
`

func TestRebootIsAnnounced(t *testing.T) {
	parallel(t)
	program, err := orchBinary()
	must(t, err)
	machines := systemdtest.New(t).Boot(t, "first", "second")
	first, second := machines[0], machines[1]
	for _, m := range machines {
		m.Copy(t, program, "/usr/local/bin/orch")
		m.Write(t, "/etc/orch/env", "ORCH_DRIVERS=process\nORCH_ADVERTISE="+m.Addr+"\n")
		m.Must(t, "orch systemd >/etc/systemd/system/orch.service")
	}
	first.Must(t, "systemctl start orch")
	second.Write(t, "/etc/orch/token", first.Must(t, "orch token"))
	second.Write(t, "/etc/systemd/system/endless.service", endlessShutdown)
	second.Must(t, "chmod 600 /etc/orch/token && printf 'ORCH_TOKEN_FILE=/etc/orch/token\\nORCH_JOIN="+first.Addr+"\\n' >>/etc/orch/env")
	second.Must(t, "systemctl start endless orch")

	const statuses = "orch nodes --format '{{.Status}}'"
	const places = "orch ps --filter state=running --format '{{.NodeName}} {{.Attempt}}' | sort"
	first.Await(t, statuses, `^ready\nready\n$`)

	// A spare needs a node without a task of its job, so both tasks start on second.
	first.Must(t, "orch node cordon first")
	first.Must(t, "orch run --name web --replicas 2 --driver process -- sleep 1d")

	second.Must(t, "systemctl restart orch")
	second.Await(t, statuses, `^ready\nready\n$`)
	first.Await(t, statuses+"; "+places, `^ready\nready\nsecond web..@1\nsecond web..@1\n$`)

	first.Must(t, "orch node resume first")
	began := time.Now()
	second.Must(t, "systemctl --no-block --no-wall reboot")
	first.Await(t, statuses+"; "+places, `^ready\nrestarting\nfirst .*\n(second .*\n)?$`)
	t.Logf("the task runs elsewhere %s after the command", time.Since(began))
}
