package discover_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/discover"
)

// inNetwork runs the calling test again in a network namespace of its own, after a line of shell
// there. It returns true in that process, and false in this one after the other has ended. So no
// packet of a test reaches the network of this machine.
func inNetwork(t *testing.T, line string) bool {
	t.Helper()
	const inside = "ORCH_TEST_IN_NETWORK"
	if os.Getenv(inside) == t.Name() {
		return true
	}
	testkit.NeedNetwork(t)
	testkit.NeedPrograms(t, "ip", "nsenter")

	cmd := exec.CommandContext(t.Context(), "sh", "-ec", line+"\nexec \"$@\"", "sh", os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	cmd.Env = append(os.Environ(), inside+"="+t.Name())
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("in a network of its own: %v\n%s", err, out)
	}
	return false
}

// answer lets nodes answer until the test ends.
func answer(t *testing.T, key []byte, nodes ...discover.Node) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	for _, n := range nodes {
		go func() {
			ended <- discover.Answer(ctx, key, func() (discover.Node, bool) { return n, n.Name != "hidden" })
		}()
	}
	t.Cleanup(func() {
		cancel()
		for range nodes {
			if err := <-ended; err != nil {
				t.Errorf("answering ended with %v", err)
			}
		}
	})
}

func node(name, addr string) discover.Node {
	return discover.Node{Name: name, Addr: netip.MustParseAddrPort(addr)}
}

// listen accepts connections at addr until the test ends.
func listen(t *testing.T, addr string) {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	testkit.Must(t, err)
	t.Cleanup(func() { l.Close() })
}

// find repeats Find until it returns the wanted nodes, since those that answer have just been started.
func find(t *testing.T, key []byte, want string) {
	t.Helper()
	var got string
	for range 3 {
		began := time.Now()
		found, err := discover.Find(t.Context(), key)
		got = fmt.Sprint(found, err)
		if got == want {
			t.Logf("found %s in %s", got, time.Since(began).Round(time.Millisecond))
			return
		}
	}
	t.Errorf("found %s, want %s", got, want)
}

// On one machine without a network, nodes find each other over loopback.
func TestFindOnLoopback(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	if !inNetwork(t, "ip link set lo up") {
		return
	}
	listen(t, "127.0.0.1:7171")
	answer(t, key, node("closed", "127.0.0.1:7071"), node("open", "127.0.0.1:7171"), node("hidden", "127.0.0.1:7271"))
	find(t, key, "[{open 127.0.0.1:7171 true} {closed 127.0.0.1:7071 false}] <nil>")
	_, err := discover.Find(t.Context(), foreign)
	if !errors.Is(err, discover.ErrNobody) || !strings.Contains(err.Error(), "within 4s (queried on lo)") {
		t.Errorf("with another key: %v, want %v", err, discover.ErrNobody)
	}
}

func TestFindWithoutANetwork(t *testing.T) {
	t.Parallel()
	if !inNetwork(t, ":") {
		return
	}
	if _, err := discover.Find(t.Context(), key); err == nil || !strings.Contains(err.Error(), "no network interface") {
		t.Errorf("got %v, want an error about the interfaces", err)
	}
}

// Another program can keep the port for itself.
func TestPortIsTaken(t *testing.T) {
	t.Parallel()
	if !inNetwork(t, "ip link set lo up") {
		return
	}
	c, err := net.ListenPacket("udp4", ":5353")
	testkit.Must(t, err)
	defer c.Close()
	_, err = discover.Find(t.Context(), key)
	for what, err := range map[string]error{"find": err, "answer": discover.Answer(t.Context(), key, nil)} {
		if err == nil || !strings.Contains(err.Error(), "is another program using port 5353/udp exclusively?") {
			t.Errorf("%s: got %v", what, err)
		}
	}
}

// Nodes are found from other machines, but not through the networks of a container engine.
func TestFindFromOtherMachines(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	if os.Getenv("ORCH_TEST_FIND") != "" { // on the other machine
		found, err := discover.Find(t.Context(), key)
		fmt.Printf("found %v %v\n", found, err)
		return
	}
	if !inNetwork(t, "ip link set lo up; ip addr add 10.9.0.1/32 dev lo") {
		return
	}
	const nobody = "found [] no node responded to mDNS"
	var machines []*machine
	for _, c := range []struct{ link, addr, want string }{
		{"eth0", "10.0.0.%d/24", "found [{lan 10.0.0.1:7071 true} {vpn 10.0.0.1:7171 true} {six 10.0.0.1:7271 true}] <nil>"},
		{"wlan0", "fd00::%d/64 nodad", "found [{lan [fd00::1]:7071 true} {vpn [fd00::1]:7171 true} {six [fd00::1]:7271 true}] <nil>"},
		{"docker0", "172.17.0.%d/16", nobody},
		{"br-0123456789ab", "172.18.0.%d/16", nobody},
	} {
		machines = append(machines, connect(t, c.link, c.addr, c.want))
	}
	for _, port := range []string{"7071", "7171", "7271", "7371"} {
		listen(t, ":"+port)
	}
	// A machine that does not reach the address that a node tells takes the one in its own network.
	answer(t, key, node("lan", "10.0.0.1:7071"), node("vpn", "10.9.0.1:7171"), node("six", "[fd00::1]:7271"),
		node("local", "127.0.0.1:7371"))
	find(t, key, "[{lan 10.0.0.1:7071 true} {vpn 10.9.0.1:7171 true} {local 127.0.0.1:7371 true} {six [fd00::1]:7271 true}] <nil>")
	for _, m := range machines {
		fmt.Fprintln(m.ready)
	}
	for _, m := range machines {
		if err := m.cmd.Wait(); err != nil || !strings.Contains(m.out.String(), m.want) {
			t.Errorf("through %s: got %s (%v), want %s", m.link, m.out.String(), err, m.want)
		}
	}
}

// A machine is a process with a network of its own. It looks for nodes once something is written to
// ready.
type machine struct {
	link, want string
	cmd        *exec.Cmd
	ready      io.Writer
	out        bytes.Buffer
}

// connect starts a machine and connects it to the interface link of this one. The address is a
// format for the last part.
func connect(t *testing.T, link, addr, want string) *machine {
	t.Helper()
	m := &machine{link: link, want: want}
	m.cmd = exec.CommandContext(t.Context(), "sh", "-ec", "read ready\nexec \"$@\"", "sh", os.Args[0],
		"-test.run=^TestFindFromOtherMachines$")
	m.cmd.Env = append(os.Environ(), "ORCH_TEST_FIND=1")
	m.cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	m.cmd.Stdout, m.cmd.Stderr = &m.out, &m.out
	var err error
	m.ready, err = m.cmd.StdinPipe()
	if err == nil {
		err = m.cmd.Start()
	}
	testkit.Must(t, err)
	line := fmt.Sprintf(`ip link add %[1]s type veth peer name eth0 netns %[2]d
ip addr add %[3]s dev %[1]s
ip link set %[1]s addrgenmode none up
nsenter --target %[2]d --net sh -ec "ip link set lo up; ip addr add %[4]s dev eth0; ip link set eth0 addrgenmode none up"`,
		link, m.cmd.Process.Pid, fmt.Sprintf(addr, 1), fmt.Sprintf(addr, 2))
	if out, err := exec.CommandContext(t.Context(), "sh", "-ec", line).CombinedOutput(); err != nil {
		t.Fatalf("connect %s: %v: %s", link, err, out)
	}
	return m
}
