package rig

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// Shows repeats a command line on a machine until its output matches a pattern.
func (m *Machine) Shows(ctx context.Context, line, pattern string) {
	m.T.Helper()
	PollCommand(ctx, m.T, pattern, 2*EngineTime, func(ctx context.Context) error {
		if out := m.Types(ctx, line); !regexp.MustCompile(pattern).MatchString(out.Stdout) {
			return fmt.Errorf("%s says:\n%s%s", line, out.Stdout, out.Stderr)
		}
		return nil
	})
}

// A machine is like a new rented server: it has a name, addresses and a docker engine of its own,
// and orch is installed. It is made of namespaces. Commands on it do not reach this machine's
// network, /var/lib or docker engine.
type Machine struct {
	*dockertest.Second
	T    testing.TB
	Name string
	Env  []string
	Log  Buffer     // standard error of its agent
	Out  Buffer     // standard output of its agent
	Cmd  *exec.Cmd  // its agent; nil while there is none
	Done chan error // gets the agent's error when it ends
}

// A network connects machines and hosts.
type Network struct {
	t testing.TB
	*lab.Switch
}

// NewNetwork makes a network that ends with the test.
func NewNetwork(t testing.TB) *Network {
	t.Helper()
	NeedNetwork(t)
	sw, err := lab.NewSwitch()
	must(t, err)
	t.Cleanup(func() { must(t, sw.Close()) })
	return &Network{t, sw}
}

// NeedNetwork skips the test if this system has no network namespaces or we may not make them. If
// the variable CI is true, the test fails instead.
func NeedNetwork(t testing.TB) {
	t.Helper()
	missing := lab.ProbeFirewall()
	if missing != nil && os.Getenv("CI") == "true" {
		t.Fatalf("CI must have a network between machines, which requires %v", missing)
	}
	testkit.Need(t, "a network between machines", missing)
}

// Machine makes a machine and connects it to the network. The interface eth0 has the first address
// and the default route, and tailscale0 has the second address, if there is one.
func (n *Network) Machine(name string, addrs ...string) *Machine {
	n.t.Helper()
	return n.MachineWith(dockertest.DefaultFlavor(), name, addrs...)
}

// MachineWith is like [Network.Machine], but with the given Docker version instead of the default one.
func (n *Network) MachineWith(docker dockertest.Flavor, name string, addrs ...string) *Machine {
	n.t.Helper()
	m, pid := UnpluggedMachine(n.t, docker, name)
	for i, addr := range addrs {
		link := []string{"eth0", "tailscale0"}[i]
		must(n.t, n.Connect(n.t.Context(), pid, name+"-"+link[:1], link, addr))
	}
	m.Must("ip route add default dev eth0")
	must(n.t, n.AddStandbyRouter(n.t.Context(), pid))
	return m
}

// UnpluggedMachine makes a machine without a network, and returns it with a process in its network namespace.
func UnpluggedMachine(t testing.TB, docker dockertest.Flavor, name string) (m *Machine, pid int) {
	t.Helper()
	testkit.Integration(t)
	binary, err := OrchBinary()
	must(t, err)

	m = &Machine{Second: dockertest.NewSecond(t, dockertest.SecondConfig{Flavor: docker, Machine: name}), T: t, Name: name}
	t.Cleanup(m.Off)
	m.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ORCH_") })
	m.Env = append(m.Env, "PATH="+filepath.Dir(binary)+":"+m.Path(), "DOCKER_HOST="+m.Host(), "HOME=/var/lib")
	m.Env = append(m.Env, "ORCH_JOIN_TIMEOUT=1m") // several new engines keep the cores busy

	pid, err = strconv.Atoi(m.PID())
	must(t, err)
	return m, pid
}

// Shell returns a command that runs a line of shell on the machine.
func (m *Machine) Shell(ctx context.Context, line string) *exec.Cmd {
	cmd := m.Inside(ctx, "sh", "-c", line)
	cmd.Env = m.Env
	return cmd
}

// Outcome is the result of a command line.
type Outcome struct {
	Stdout, Stderr string
	Code           int
}

// Types runs a command line on the machine. The transcript bypasses t.Log, so that a failed test's first message is its error.
func (m *Machine) Types(ctx context.Context, line string, stdin ...string) Outcome {
	m.T.Helper()
	cmd := m.Shell(ctx, line)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(strings.Join(stdin, "")), &out, &errs
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		m.T.Fatalf("%s$ %s: %v", m.Name, line, err)
	}
	fmt.Fprintf(m.T.Output(), "%s$ %s\n%s%s[%d]\n", m.Name, line, out.String(), errs.String(), cmd.ProcessState.ExitCode())
	return Outcome{out.String(), errs.String(), cmd.ProcessState.ExitCode()}
}

// Must runs a command line that has to succeed.
func (m *Machine) Must(line string, stdin ...string) {
	m.T.Helper()
	if s := m.Types(m.T.Context(), line, stdin...); s.Code != 0 {
		m.T.Fatalf("%s$ %s: exit code %d\n%s%s", m.Name, line, s.Code, s.Stdout, s.Stderr)
	}
}

// Begin starts the machine's agent with a command line.
func (m *Machine) Begin(ctx context.Context, line string, stdin ...string) {
	m.T.Helper()
	m.Log, m.Out = Buffer{}, Buffer{}
	m.Cmd, m.Done = m.Shell(context.WithoutCancel(ctx), "echo $$ >/run/agent; exec "+line), make(chan error, 1)
	m.Cmd.Stdin, m.Cmd.Stdout, m.Cmd.Stderr = strings.NewReader(strings.Join(stdin, "")), &m.Out, &m.Log
	must(m.T, m.Cmd.Start())
	go func() { m.Done <- m.Cmd.Wait() }()
}

// Agent is [Machine.Begin], and returns when the node is ready and has its gateway. A busy engine may need longer for that than a task
// waits, and an engine may not start on a snapshot with a network that is half made.
func (m *Machine) Agent(ctx context.Context, line string, stdin ...string) {
	m.T.Helper()
	m.Begin(ctx, line, stdin...)
	m.AwaitAgent(ctx, line)
}

// AwaitAgent waits until the agent that line has started is ready and has its gateway.
func (m *Machine) AwaitAgent(ctx context.Context, line string) {
	m.T.Helper()
	PollCommand(ctx, m.T, m.Name+" is ready", EngineTime, func(ctx context.Context) error {
		select {
		case err := <-m.Done:
			m.Done <- err
			m.T.Fatalf("%s$ %s: %v\n%s", m.Name, line, err, m.Log.String())
		default:
		}
		s := m.Types(ctx, "orch nodes --filter status=ready")
		if !strings.Contains(s.Stdout, m.Name+" *") {
			return fmt.Errorf("not ready: %s%s", s.Stdout, s.Stderr)
		}
		return nil
	})
	m.Shows(ctx, "docker ps --filter label=orch.network.node --format '{{.Names}}'", `orch-`)
}

// Off kills the agent if it still runs.
func (m *Machine) Off() {
	if m.Cmd == nil {
		return
	}
	m.Types(context.Background(), "kill -KILL $(cat /run/agent)") // it may have ended
	select {
	case <-m.Done:
		m.Cmd = nil
	case <-time.After(EngineTime):
		m.T.Errorf("the agent of %s does not end", m.Name)
	}
	if m.T.Failed() {
		m.T.Logf("the agent of %s said:\n%s%s", m.Name, m.Out.String(), m.Log.String())
	}
}
