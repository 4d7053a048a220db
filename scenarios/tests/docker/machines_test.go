package docker_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// useRelease has the command orch on m run a release, until the returned function is called.
func useRelease(m *rig.Machine, release releasetest.Release) (useThisBuild func()) {
	m.T.Helper()
	dir := m.T.TempDir()
	must(m.T, os.Symlink(release.Binary(m.T), filepath.Join(dir, "orch")))

	before := m.Env
	m.Env = append(slices.Clone(before), "PATH="+dir+":"+m.Path())
	return func() { m.Env = before }
}

// useDNSServer gives the machine a resolv.conf of its own, in place of the host's.
func useDNSServer(m *rig.Machine, addr string) {
	m.T.Helper()
	m.Must("echo nameserver " + addr + " >/run/resolv.conf && mount --bind /run/resolv.conf /etc/resolv.conf")
}

// startAgents is agent for several machines. It starts all before it waits for any, as after a stop of the whole cluster.
func startAgents(ctx context.Context, line string, machines ...*rig.Machine) {
	for _, m := range machines {
		m.Begin(ctx, line)
	}
	for _, m := range machines {
		m.AwaitAgent(ctx, line)
	}
}

// ends waits for the agent's end and returns its exit code.
func ends(m *rig.Machine, within time.Duration) int {
	m.T.Helper()
	select {
	case <-m.Done:
		code := m.Cmd.ProcessState.ExitCode()
		m.Cmd = nil
		return code
	case <-time.After(within):
		m.T.Fatalf("the agent of %s does not end:\n%s", m.Name, m.Log.String())
	}
	return -1
}

// shutdown ends the agent and the docker engine, as a reboot does, and returns the agent's exit
// code.
func shutdown(m *rig.Machine) int {
	m.T.Helper()
	m.Must("kill -TERM $(cat /run/agent)")
	code := ends(m, rig.EngineTime)
	m.Stop()
	return code
}

// eventually repeats a command line until ok accepts its result.
func eventually(m *rig.Machine, ctx context.Context, line string, ok func(rig.Outcome) error) {
	m.T.Helper()
	rig.PollCommand(ctx, m.T, m.Name+"$ "+line, rig.EngineTime, func(ctx context.Context) error { return ok(m.Types(ctx, line)) })
}

// prints repeats a command line until exactly want lines of its output contain the text.
func prints(m *rig.Machine, ctx context.Context, line string, want int, text string) {
	m.T.Helper()
	eventually(m, ctx, line, func(s rig.Outcome) error { return rig.Lines(s.Stdout, want, text) })
}
