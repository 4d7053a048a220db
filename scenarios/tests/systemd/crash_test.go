package systemd_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// agentPID expands to the process of the agent on a machine with systemd.
const agentPID = "$(systemctl show orch -p MainPID --value)"

// outlives runs a line that ends the agent, whose process is $pid, and returns what orch status says once the next one is ready.
func outlives(t *testing.T, m *systemdtest.Machine, line string) string {
	t.Helper()
	pid := m.Must(t, "echo "+agentPID)
	m.Must(t, "pid="+pid+"; "+line)
	m.Await(t, "test "+agentPID+" != "+pid+" && systemctl is-active orch", "active")
	return m.Await(t, "orch status || test $? = 6", "attention")
}

// TestAgentComesBack ends an agent in all ways that nobody intends, under the unit of the fourth release and then under its own.
func TestAgentComesBack(t *testing.T) {
	rig.ParallelLong(t)
	program, err := rig.OrchBinary()
	must(t, err)
	m := systemdtest.New(t).Boot(t, "first")[0]
	must(t, tinyimage.Import(t.Context(), m.DockerHost(), "tiny", dockertest.Program(t)))
	m.Copy(t, releasetest.V04.Binary(t), "/usr/local/bin/orch")
	m.Must(t, "orch systemd >/etc/systemd/system/orch.service")
	m.Copy(t, program, "/usr/local/bin/orch")
	m.Write(t, "/etc/systemd/system/orch.service.d/core.conf", "[Service]\nLimitCORE=infinity\n")
	m.Must(t, "systemctl enable --now orch && orch run --name web tiny sleep")
	tasks := m.Must(t, taskProcesses)
	steps := inTurn{t}

	const trace = "/var/lib/orch/crash/trace"
	// Each request that is kept open takes memory, and the agent gets no more than it has.
	const starve = `prlimit --pid $pid --as=1 --data=1 && bash -c 'for i in $(seq 900); do
		exec {fd}<>/dev/tcp/127.0.0.1/7070 && printf "GET / HTTP/1.1\r\nX: %060000d" 0 >&$fd || break; done'; true`
	for _, c := range []struct{ name, line, alert, traced string }{
		{"SIGABRT", "kill -ABRT $pid", "the stack trace is in " + trace, "SIGABRT"},
		{"no memory", starve, "the stack trace is in " + trace, "runtime.throw"},
		{"SIGKILL", "kill -KILL $pid", "the agent of node first was killed", "runtime.throw"}, // the earlier trace stays
	} {
		steps.run(c.name, func(t *testing.T) {
			status := outlives(t, m, c.line)
			rig.Says(t, "orch status", status, c.alert)
			m.Must(t, "grep -q '"+c.traced+"' "+trace)
			for _, hint := range regexp.MustCompile(`(?m)^ {6}\S.*|orch status --dismiss \S+`).FindAllString(status, -1) {
				m.Must(t, hint)
			}
			m.Must(t, "orch status")
		})
	}
	steps.run("SIGHUP", func(t *testing.T) {
		rig.Says(t, "orch status", outlives(t, m, "kill -HUP $pid"), "Nothing needs attention")
	})
	steps.run("no core is dumped, and no task has stopped", func(t *testing.T) {
		ends := m.Must(t, "journalctl -u orch | grep -o 'Main process exited.*'")
		if got := strings.Count(ends, "code=killed, status=6/ABRT"); got != 2 {
			t.Errorf("got %d aborts without a core, want 2:\n%s", got, ends)
		}
		if got := m.Must(t, taskProcesses); got != tasks {
			t.Errorf("got the tasks %s, want %s", got, tasks)
		}
	})
	steps.run("a limit of memory that Docker drops has an alert", func(t *testing.T) {
		m.Must(t, "orch run --name small --memory 16m tiny sleep")
		if m.Must(t, "docker info --format '{{.MemoryLimit}}'") == "false" { // if the host has its controllers in cgroup v1
			m.Await(t, "orch status || true", "ignores the memory limit of small: add cgroup_enable=memory")
			m.Must(t, "orch rm small")
		}
		m.Await(t, "orch status", "Nothing needs attention")
	})

	m.Must(t, "orch systemd >/etc/systemd/system/orch.service")
	steps.run("no memory to start", func(t *testing.T) {
		m.Write(t, "/etc/systemd/system/orch.service.d/memory.conf", "[Service]\nLimitAS=200M\n")
		m.Must(t, "systemctl daemon-reload && ! systemctl restart orch")
		m.Await(t, "journalctl -u orch | grep 'Main process exited'", "code=exited, status=2/")
		m.Must(t, "rm /etc/systemd/system/orch.service.d/memory.conf && systemctl daemon-reload")
		m.Await(t, "orch status", "Nothing needs attention")
	})
	steps.run("a wrong flag is not tried again", func(t *testing.T) {
		m.Write(t, "/etc/orch/env", "ORCH_CPUS=many\n")
		m.Must(t, "! systemctl restart orch")
		m.Await(t, "systemctl is-failed orch", "failed")
	})
	steps.run("nobody reads the log", func(t *testing.T) {
		m.Write(t, "/etc/orch/env", "")
		m.Must(t, `mkfifo log && exec 3<>log 4>log 3<&- && { orch start >&4 2>&4 & }`)
		m.Await(t, "orch status", "Nothing needs attention")
	})
	steps.run("a machine that leaves keeps no trace", func(t *testing.T) {
		m.Must(t, "orch rm web && orch leave --force")
		m.Await(t, "test ! -e /var/lib/orch/crash", "")
	})
}
