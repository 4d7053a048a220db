package nodes_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// A host is a machine without a docker engine, made of namespaces: it has a name, processes and
// network interfaces of its own, and runs tasks as processes. It ends with the test.
type host struct {
	t     testing.TB
	name  string
	pid   int // of its first process
	env   []string
	log   bytes.Buffer // output of its agent, to be read once that has ended
	agent *exec.Cmd    // nil while there is none
}

// firstProcess is the script of a host's first process; $0 is the name of the host. It prints its
// process ID outside of the namespaces, and ends when its input does.
const firstProcess = `read -r pid rest </proc/self/stat && mount -t proc proc /proc && ip link set lo up &&
echo "$0" >/proc/sys/kernel/hostname && echo "$pid" && exec 3<&0 && { cat <&3 & wait; }`

// newHost makes a host without a network.
func newHost(t testing.TB, name string) *host {
	t.Helper()
	rig.NeedNetwork(t)
	binary, err := rig.OrchBinary()
	must(t, err)
	dir := t.TempDir() // it is removed after the agent has ended
	holder := exec.Command("unshare", "--net", "--mount", "--pid", "--uts", "--fork", "sh", "-c", firstProcess, name)
	holder.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	hold, err := holder.StdinPipe()
	must(t, err)
	out, err := holder.StdoutPipe()
	must(t, err)
	must(t, holder.Start())
	h := &host{t: t, name: name}
	t.Cleanup(func() {
		hold.Close()
		_ = holder.Wait() // the agents were killed with the first process
		if h.agent != nil {
			_ = h.agent.Wait()
		}
		if t.Failed() {
			t.Logf("the agent of %s said:\n%s", name, h.log.String())
		}
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	h.pid, err = strconv.Atoi(strings.TrimSpace(line))
	must(t, err)
	h.env = []string{"ORCH_DATA_DIR=" + dir, "ORCH_DRIVERS=process", "PATH=" + filepath.Dir(binary) + ":/usr/sbin:/usr/bin:/sbin:/bin"}
	return h
}

// plug connects the host to a network through a new interface.
func (h *host) plug(n *rig.Network, link, addr string) {
	h.t.Helper()
	must(h.t, n.Connect(h.t.Context(), h.pid, h.name+"-"+link, link, addr))
}

func (h *host) shell(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "nsenter", "--target", strconv.Itoa(h.pid), "--net", "--mount", "--pid", "--uts", "sh", "-c", line)
	cmd.Env = h.env
	return cmd
}

// types runs a command line on the host and returns its output.
func (h *host) types(line string) (string, error) {
	out, err := h.shell(h.t.Context(), line).CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("%s$ %s: %w: %s", h.name, line, err, out)
	}
	return string(out), nil
}

func (h *host) must(line string) string {
	h.t.Helper()
	out, err := h.types(line)
	must(h.t, err)
	return out
}

// runs starts the agent with a command line.
func (h *host) runs(line, stdin string) {
	h.t.Helper()
	h.agent = h.shell(context.WithoutCancel(h.t.Context()), "exec "+line)
	h.agent.Stdin, h.agent.Stdout, h.agent.Stderr = strings.NewReader(stdin), &h.log, &h.log
	must(h.t, h.agent.Start())
}

// reboot ends the agents of hosts, and starts them again as the systemd unit does.
func reboot(hosts ...*host) {
	for _, h := range hosts {
		h.must("kill $(pidof orch)")
	}
	for _, h := range hosts {
		if err := h.agent.Wait(); err != nil {
			h.t.Errorf("the agent of %s ended with %v", h.name, err)
		}
		h.runs("orch start", "")
	}
}

// allList waits until every host lists exactly these nodes, "NAME ADDRESS", as ready.
func allList(t testing.TB, hosts []*host, want ...string) {
	t.Helper()
	for _, h := range hosts {
		rig.Eventually(t.Context(), t, fmt.Sprintf("%s sees %q", h.name, want), rig.Patience, func(context.Context) error {
			out, err := h.types("orch nodes --filter status=ready --format '{{.Name}} {{.Address}}'")
			if got := strings.Join(strings.Fields(out), " "); err == nil && got != strings.Join(want, " ") {
				err = errors.New(got)
			}
			return err
		})
	}
}

// TestAddressOfAVPN connects three machines that are in different networks and share a VPN. The
// first one cannot know when it starts that the others will use the VPN. All keep their names and
// addresses when they start again. One of them gets another address, and keeps its tasks.
func TestAddressOfAVPN(t *testing.T) {
	rig.Parallel(t)
	vpn := rig.NewNetwork(t)
	var hosts []*host
	for i, name := range []string{"h1", "h2", "h3"} {
		h := newHost(t, name)
		h.plug(rig.NewNetwork(t), "eth0", fmt.Sprintf("192.168.%d.9/24", i))
		h.must("ip route add default dev eth0")
		h.plug(vpn, "wg0", fmt.Sprintf("100.64.0.%d/24", i+1))
		hosts = append(hosts, h)
	}
	first, second := hosts[0], hosts[1]
	first.runs("orch start --name n1", "")
	allList(t, hosts[:1], "n1 192.168.0.9:7071")
	token := first.must("orch token --data-dir $ORCH_DATA_DIR")
	second.runs("orch join 100.64.0.1 --name n2 --token-file -", token)
	hosts[2].runs("orch join 100.64.0.1 --name n3 --token-file -", token)
	allList(t, hosts, "n1 100.64.0.1:7071", "n2 100.64.0.2:7071", "n3 100.64.0.3:7071")

	reboot(hosts...)
	allList(t, hosts, "n1 100.64.0.1:7071", "n2 100.64.0.2:7071", "n3 100.64.0.3:7071")

	first.must("orch run --name web --replicas 3 --driver process -- sleep 100000")
	task := second.must("pidof sleep")
	second.must("ip addr flush dev wg0 && ip addr add 100.64.0.77/24 dev wg0")
	allList(t, hosts, "n1 100.64.0.1:7071", "n2 100.64.0.77:7071", "n3 100.64.0.3:7071")
	if now := second.must("pidof sleep"); now != task {
		t.Errorf("the task on n2 was process %s, and is %s", task, now)
	}

	reboot(second)
	allList(t, hosts, "n1 100.64.0.1:7071", "n2 100.64.0.77:7071", "n3 100.64.0.3:7071")
}

// TestJoinByIPv6 connects two machines that reach each other only by IPv6, although both have
// IPv4 addresses too.
func TestJoinByIPv6(t *testing.T) {
	rig.Parallel(t)
	net := rig.NewNetwork(t)
	var hosts []*host
	for i, name := range []string{"v1", "v2"} {
		h := newHost(t, name)
		h.plug(rig.NewNetwork(t), "eth0", fmt.Sprintf("192.168.%d.9/24", i))
		h.plug(net, "eth1", fmt.Sprintf("2001:db8::%d/64 nodad", i+1))
		hosts = append(hosts, h)
	}
	hosts[0].runs("orch start --advertise eth1", "")
	allList(t, hosts[:1], "v1 [2001:db8::1]:7071")
	hosts[1].runs("orch join '[2001:db8::1]:7071' --token-file -", hosts[0].must("orch token --data-dir $ORCH_DATA_DIR"))
	allList(t, hosts, "v1 [2001:db8::1]:7071", "v2 [2001:db8::2]:7071")
	reboot(hosts...)
	allList(t, hosts, "v1 [2001:db8::1]:7071", "v2 [2001:db8::2]:7071")
}
