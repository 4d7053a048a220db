package lab

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// A Switch connects network namespaces. It needs what [ProbeNetwork] checks, and does not touch this
// machine's own network.
type Switch struct {
	ns *namespace

	mu     sync.Mutex        // guards delays
	delays map[string]*delay // by port
}

// createSwitch is the shell command that turns a network namespace into a switch.
const createSwitch = "ip link add switch type bridge && ip link set switch up"

// NewSwitch makes a switch without connections. It lasts until Close or the end of this
// program.
func NewSwitch() (*Switch, error) {
	ns, err := newNamespace(createSwitch)
	if err != nil {
		return nil, fmt.Errorf("create a switch: %w", err)
	}
	return &Switch{ns: ns, delays: map[string]*delay{}}, nil
}

// Connect makes an interface called link, with an address such as 10.0.0.1/24, in the network
// namespace of a process, and connects it to the switch. The port is the name of the interface
// at the switch's end: it must be unique there, and has at most 15 letters.
func (s *Switch) Connect(ctx context.Context, pid int, port, link, addr string) error {
	err := s.ns.run(ctx, "", "ip", "link", "add", "name", port, "type", "veth", "peer", "name", link, "netns", strconv.Itoa(pid))
	if err == nil {
		err = s.ns.run(ctx, "", "ip", "link", "set", "dev", port, "master", "switch", "up")
	}
	if err == nil {
		err = runIn(ctx, pid, "", "sh", "-c", "ip link set lo up && ip addr add "+addr+" dev "+link+" && ip link set "+link+" up")
	}
	if err != nil {
		return fmt.Errorf("connect %s: %w", port, err)
	}
	return nil
}

// standbyRouter is the address of the switch itself. It is reserved for benchmarks.
const standbyRouter = "198.18.0.1"

// AddStandbyRouter gives eth0 in the network namespace of a process a default route of the lowest priority, which carries no traffic. Its
// router is the switch. A node with a default route tells a power cut from its own isolation only if such a router answers.
func (s *Switch) AddStandbyRouter(ctx context.Context, pid int) error {
	err := s.ns.shell(ctx, "ip addr replace "+standbyRouter+"/32 dev switch; ip route replace default dev switch")
	if err != nil {
		return err
	}

	routes := fmt.Sprintf("ip route add %[1]s dev eth0; ip route add default via %[1]s metric 9999", standbyRouter)
	return runIn(ctx, pid, "", "sh", "-ec", routes)
}

// Close removes the switch and all its connections.
func (s *Switch) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for _, d := range s.delays {
		errs = append(errs, d.close())
	}
	clear(s.delays)
	return errors.Join(append(errs, s.ns.close())...)
}

// A namespace is a network namespace. It exists as long as a process is in it, so a holder process does nothing but stay there.
type namespace struct {
	holder *exec.Cmd
	stdin  io.Closer // the holder's standard input; closing it ends the holder
}

// newNamespace creates a network namespace, and runs the shell command line in it to set it up.
func newNamespace(line string) (*namespace, error) {
	holder := exec.Command("unshare", "--net", "sh", "-c", line+" && echo up && exec cat")
	holder.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C must not end it before this program has cleaned up
	var words bytes.Buffer
	holder.Stderr = &words
	stdin, err := holder.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := holder.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := holder.Start(); err != nil {
		return nil, err
	}
	if _, err := io.ReadFull(out, make([]byte, len("up\n"))); err != nil {
		stdin.Close()
		err = cmp.Or(holder.Wait(), err) // its standard error says why
		return nil, fmt.Errorf("%w: %s", err, bytes.TrimSpace(words.Bytes()))
	}
	return &namespace{holder, stdin}, nil
}

func (s *namespace) pid() int { return s.holder.Process.Pid }

// run runs a program in the namespace and waits for its end.
func (s *namespace) run(ctx context.Context, stdin string, args ...string) error {
	return runIn(ctx, s.pid(), stdin, args...)
}

// shell runs lines of shell in the namespace, up to the first that fails.
func (s *namespace) shell(ctx context.Context, script string) error {
	return s.run(ctx, "", "sh", "-ec", script)
}

func (s *namespace) close() error {
	s.stdin.Close()
	return s.holder.Wait()
}

// inside returns a command that runs a program in the network namespace of a process. The
// program has the process ID of the command, since nsenter replaces itself with it.
func inside(ctx context.Context, pid int, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "nsenter", append([]string{"--target", strconv.Itoa(pid), "--net", "--"}, args...)...)
}

func runIn(ctx context.Context, pid int, stdin string, args ...string) error {
	cmd := inside(ctx, pid, args...)
	cmd.Stdin = strings.NewReader(stdin)
	return runCommand(cmd)
}

// runCommand runs a program. If it fails, its output is in the error.
func runCommand(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(cmd.Args, " "), err, bytes.TrimSpace(out))
	}
	return nil
}
