package scenarios_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
)

// A machine is like a new rented server: it has a name, addresses and a docker engine of its own,
// and orch is installed. It is made of namespaces. Commands on it do not reach this machine's
// network, /var/lib or docker engine.
type machine struct {
	*dockertest.Second
	t    testing.TB
	name string
	env  []string
	log  buffer     // standard error of its agent
	out  buffer     // standard output of its agent
	cmd  *exec.Cmd  // its agent; nil while there is none
	done chan error // gets the agent's error when it ends
}

// A network connects machines and hosts.
type network struct {
	t testing.TB
	*lab.Switch
}

// newNetwork makes a network that ends with the test.
func newNetwork(t testing.TB) *network {
	t.Helper()
	needNetwork(t)
	sw, err := lab.NewSwitch()
	must(t, err)
	t.Cleanup(func() { must(t, sw.Close()) })
	return &network{t, sw}
}

// needNetwork skips the test if this system has no network namespaces or we may not make them. If
// the variable CI is true, the test fails instead.
func needNetwork(t testing.TB) {
	t.Helper()
	missing := lab.ProbeFirewall()
	if missing != nil && os.Getenv("CI") == "true" {
		t.Fatalf("CI must have a network between machines, which requires %v", missing)
	}
	testkit.Need(t, "a network between machines", missing)
}

// machine makes a machine and connects it to the network. The interface eth0 has the first address
// and the default route, and tailscale0 has the second address, if there is one.
func (n *network) machine(name string, addrs ...string) *machine {
	n.t.Helper()
	return n.machineWith(dockertest.DefaultFlavor(), name, addrs...)
}

// machineWith is like machine, but with the given Docker version instead of the default one.
func (n *network) machineWith(docker dockertest.Flavor, name string, addrs ...string) *machine {
	n.t.Helper()
	m, pid := unpluggedMachine(n.t, docker, name)
	for i, addr := range addrs {
		link := []string{"eth0", "tailscale0"}[i]
		must(n.t, n.Connect(n.t.Context(), pid, name+"-"+link[:1], link, addr))
	}
	m.must("ip route add default dev eth0")
	return m
}

// unpluggedMachine makes a machine without a network, and returns it with a process in its network namespace.
func unpluggedMachine(t testing.TB, docker dockertest.Flavor, name string) (m *machine, pid int) {
	t.Helper()
	testkit.Integration(t)
	binary, err := orchBinary()
	must(t, err)

	m = &machine{Second: dockertest.NewSecond(t, dockertest.SecondConfig{Flavor: docker, Machine: name}), t: t, name: name}
	t.Cleanup(m.off)
	m.env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ORCH_") })
	m.env = append(m.env, "PATH="+filepath.Dir(binary)+":"+m.Path(), "DOCKER_HOST="+m.Host(), "HOME=/var/lib")
	m.env = append(m.env, "ORCH_JOIN_TIMEOUT=1m") // several new engines keep the cores busy

	pid, err = strconv.Atoi(m.PID())
	must(t, err)
	return m, pid
}

// useRelease has the command orch on m run a release, until the returned function is called.
func (m *machine) useRelease(release releasetest.Release) (useThisBuild func()) {
	m.t.Helper()
	dir := m.t.TempDir()
	must(m.t, os.Symlink(release.Binary(m.t), filepath.Join(dir, "orch")))

	before := m.env
	m.env = append(slices.Clone(before), "PATH="+dir+":"+m.Path())
	return func() { m.env = before }
}

// shell returns a command that runs a line of shell on the machine.
func (m *machine) shell(ctx context.Context, line string) *exec.Cmd {
	cmd := m.Inside(ctx, "sh", "-c", line)
	cmd.Env = m.env
	return cmd
}

// said is the result of a command line.
type said struct {
	stdout, stderr string
	code           int
}

// types runs a command line on the machine. The transcript bypasses t.Log, so that a failed test's first message is its error.
func (m *machine) types(ctx context.Context, line string, stdin ...string) said {
	m.t.Helper()
	cmd := m.shell(ctx, line)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(strings.Join(stdin, "")), &out, &errs
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		m.t.Fatalf("%s$ %s: %v", m.name, line, err)
	}
	fmt.Fprintf(m.t.Output(), "%s$ %s\n%s%s[%d]\n", m.name, line, out.String(), errs.String(), cmd.ProcessState.ExitCode())
	return said{out.String(), errs.String(), cmd.ProcessState.ExitCode()}
}

// must runs a command line that has to succeed.
func (m *machine) must(line string, stdin ...string) {
	m.t.Helper()
	if s := m.types(m.t.Context(), line, stdin...); s.code != 0 {
		m.t.Fatalf("%s$ %s: exit code %d\n%s%s", m.name, line, s.code, s.stdout, s.stderr)
	}
}

// useDNSServer gives the machine a resolv.conf of its own, in place of the host's.
func (m *machine) useDNSServer(addr string) {
	m.t.Helper()
	m.must("echo nameserver " + addr + " >/run/resolv.conf && mount --bind /run/resolv.conf /etc/resolv.conf")
}

// begin starts the machine's agent with a command line.
func (m *machine) begin(ctx context.Context, line string, stdin ...string) {
	m.t.Helper()
	m.log, m.out = buffer{}, buffer{}
	m.cmd, m.done = m.shell(context.WithoutCancel(ctx), "echo $$ >/run/agent; exec "+line), make(chan error, 1)
	m.cmd.Stdin, m.cmd.Stdout, m.cmd.Stderr = strings.NewReader(strings.Join(stdin, "")), &m.out, &m.log
	must(m.t, m.cmd.Start())
	go func() { m.done <- m.cmd.Wait() }()
}

// agent is begin, and returns when the node is ready and has its gateway. A busy engine may need longer for that than a task
// waits, and an engine may not start on a snapshot with a network that is half made.
func (m *machine) agent(ctx context.Context, line string, stdin ...string) {
	m.t.Helper()
	m.begin(ctx, line, stdin...)
	m.awaitAgent(ctx, line)
}

// startAgents is agent for several machines. It starts all before it waits for any, as after a stop of the whole cluster.
func startAgents(ctx context.Context, line string, machines ...*machine) {
	for _, m := range machines {
		m.begin(ctx, line)
	}
	for _, m := range machines {
		m.awaitAgent(ctx, line)
	}
}

// awaitAgent waits until the agent that line has started is ready and has its gateway.
func (m *machine) awaitAgent(ctx context.Context, line string) {
	m.t.Helper()
	pollCommand(ctx, m.t, m.name+" is ready", engineTime, func(ctx context.Context) error {
		select {
		case err := <-m.done:
			m.done <- err
			m.t.Fatalf("%s$ %s: %v\n%s", m.name, line, err, m.log.String())
		default:
		}
		s := m.types(ctx, "orch nodes --filter status=ready")
		if !strings.Contains(s.stdout, m.name+" *") {
			return fmt.Errorf("not ready: %s%s", s.stdout, s.stderr)
		}
		return nil
	})
	m.shows(ctx, "docker ps --filter label=orch.network.node --format '{{.Names}}'", `orch-`)
}

// ends waits for the agent's end and returns its exit code.
func (m *machine) ends(within time.Duration) int {
	m.t.Helper()
	select {
	case <-m.done:
		code := m.cmd.ProcessState.ExitCode()
		m.cmd = nil
		return code
	case <-time.After(within):
		m.t.Fatalf("the agent of %s does not end:\n%s", m.name, m.log.String())
	}
	return -1
}

// shutdown ends the agent and the docker engine, as a reboot does, and returns the agent's exit
// code.
func (m *machine) shutdown() int {
	m.t.Helper()
	m.must("kill -TERM $(cat /run/agent)")
	code := m.ends(engineTime)
	m.Stop()
	return code
}

// off kills the agent if it still runs.
func (m *machine) off() {
	if m.cmd == nil {
		return
	}
	m.types(context.Background(), "kill -KILL $(cat /run/agent)") // it may have ended
	select {
	case <-m.done:
		m.cmd = nil
	case <-time.After(engineTime):
		m.t.Errorf("the agent of %s does not end", m.name)
	}
	if m.t.Failed() {
		m.t.Logf("the agent of %s said:\n%s%s", m.name, m.out.String(), m.log.String())
	}
}

// eventually repeats a command line until ok accepts its result.
func (m *machine) eventually(ctx context.Context, line string, ok func(said) error) {
	m.t.Helper()
	pollCommand(ctx, m.t, m.name+"$ "+line, engineTime, func(ctx context.Context) error { return ok(m.types(ctx, line)) })
}

// prints repeats a command line until exactly want lines of its output contain the text.
func (m *machine) prints(ctx context.Context, line string, want int, text string) {
	m.t.Helper()
	m.eventually(ctx, line, func(s said) error { return lines(s.stdout, want, text) })
}
