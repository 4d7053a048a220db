package systemd_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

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
	rig.Parallel(t)
	program, err := rig.OrchBinary()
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
