package nodes_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

const floatingIP = "192.168.7.50"

// A floatingLAN is three nodes with a service at the domain web.test, and a router with a switch. The router is the client. It never
// asks again for a MAC address that it knows, so only announcements make it follow.
type floatingLAN struct {
	t      testing.TB
	router *host
	nodes  []*host
}

func newFloatingLAN(t testing.TB) *floatingLAN {
	l := &floatingLAN{t: t, router: newHost(t, "router")}
	l.router.must(`ip link add lan address 02:00:00:00:00:fe type bridge && ip addr add 192.168.7.254/24 dev lan && ip link set lan up &&
		cd /proc/sys/net/ipv4/neigh/lan && echo 3600000 >base_reachable_time_ms && echo 3600 >delay_first_probe_time`)
	l.router.must("echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore") // or it would answer at a port that is taken out of the switch
	tiny, err := rig.TinyBinary()
	must(t, err)
	for i := 1; i <= 3; i++ {
		h := newHost(t, fmt.Sprint("n", i))
		h.env = append(h.env, "ORCH_ADVERTISE=eth0", "NOTIFY_SOCKET="+notifySocket(t, h))
		l.plug(h, "eth0", fmt.Sprintf("192.168.7.%d/24", i))
		h.must("ip route add default via 192.168.7.254")
		l.nodes = append(l.nodes, h)
	}
	first := l.nodes[0]
	first.runs("orch start", "")
	allList(t, l.nodes[:1], "n1 192.168.7.1:7071")
	token := first.must("orch token --data-dir $ORCH_DATA_DIR")
	for _, h := range l.nodes[1:] {
		h.runs("orch join 192.168.7.1 --token-file -", token)
	}
	allList(t, l.nodes, "n1 192.168.7.1:7071", "n2 192.168.7.2:7071", "n3 192.168.7.3:7071")
	first.must("orch run --name web --type global --driver process --domain web.test:9000,http -- " + tiny + " serve 9000")
	return l
}

// notifySocket opens a socket on h that stands for systemd's, without which an agent cannot be reloaded, and returns its name.
func notifySocket(t testing.TB, h *host) string {
	const name = "@notify"
	var socket *net.UnixConn
	must(t, rig.InNamespace("/proc/"+strconv.Itoa(h.pid)+"/ns/net", func() (err error) {
		socket, err = net.ListenUnixgram("unixgram", &net.UnixAddr{Name: name})
		return err
	}))
	t.Cleanup(func() { _ = socket.Close() })
	go func() { _, _ = io.Copy(io.Discard, socket) }()
	return name
}

// plug connects a new interface of h to the switch.
func (l *floatingLAN) plug(h *host, link, address string) {
	port := h.name + "-" + link
	out, err := exec.Command("nsenter", "--target", strconv.Itoa(l.router.pid), "--net",
		"ip", "link", "add", port, "type", "veth", "peer", "name", link, "netns", strconv.Itoa(h.pid)).CombinedOutput()
	if err != nil {
		l.t.Fatalf("plug %s in: %v: %s", port, err, out)
	}
	l.router.must("ip link set " + port + " master lan up")
	h.must("ip addr add " + address + " dev " + link + " && ip link set " + link + " up")
}

// setPort changes the port of the switch at which eth0 of h is.
func (l *floatingLAN) setPort(h *host, how string) {
	l.router.must("ip link set " + h.name + "-eth0 " + how)
}

func hasFloatingIP(h *host) bool { return strings.Contains(h.must("ip -4 addr"), floatingIP+"/32") }

// holder waits until one of the nodes has the address, and the client reaches the service there. It ignores those that are apart.
func (l *floatingLAN) holder(apart ...*host) (holder *host) {
	l.t.Helper()
	rig.Eventually(l.t.Context(), l.t, "the client reaches one holder", rig.Patience, func(context.Context) error {
		all := slices.DeleteFunc(slices.Clone(l.nodes), func(h *host) bool { return slices.Contains(apart, h) || !hasFloatingIP(h) })
		if len(all) != 1 {
			return fmt.Errorf("%d nodes have the address", len(all))
		}
		holder = all[0]
		return l.request()
	})
	return holder
}

// settled waits until each node lists one holder and two standbys, and returns the holder.
func (l *floatingLAN) settled() *host {
	l.t.Helper()
	for _, h := range l.nodes {
		l.awaitOutput(h, "orch address ls --format '{{.State}}'", "holds standby standby")
	}
	return l.holder()
}

// awaitOutput waits until the output of a command has these words.
func (l *floatingLAN) awaitOutput(h *host, line, want string) {
	l.t.Helper()
	rig.Eventually(l.t.Context(), l.t, line+" prints "+want, rig.Patience, func(context.Context) error {
		out, _ := h.types(line) // the output has the error
		if !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			return fmt.Errorf("got %q", out)
		}
		return nil
	})
}

func (l *floatingLAN) dial(limit time.Duration) (c net.Conn, err error) {
	err = rig.InNamespace("/proc/"+strconv.Itoa(l.router.pid)+"/ns/net", func() (err error) {
		c, err = net.DialTimeout("tcp", floatingIP+":80", limit)
		return err
	})
	return c, err
}

// request has the client get an answer of the service.
func (l *floatingLAN) request() error {
	c, err := l.dial(time.Second)
	if err != nil {
		return err
	}
	defer c.Close()
	must(l.t, c.SetDeadline(time.Now().Add(2*time.Second)))
	if _, err := io.WriteString(c, "GET /202 HTTP/1.0\r\nHost: web.test\r\n\r\n"); err != nil {
		return err
	}
	got, err := io.ReadAll(c)
	if err == nil && !strings.Contains(string(got), "202 Accepted") {
		return fmt.Errorf("got %q, want the status 202", got)
	}
	return err
}

// gap returns the longest time during do in which the client could not connect.
func (l *floatingLAN) gap(do func()) (longest time.Duration) {
	const every = 20 * time.Millisecond
	ctx, cancel := context.WithCancel(l.t.Context())
	defer cancel()
	var client sync.WaitGroup
	client.Go(func() {
		last := time.Now()
		for lab.Pause(ctx, every) == nil {
			c, err := l.dial(every)
			longest = max(longest, time.Since(last))
			if err == nil {
				last = time.Now()
				_ = c.Close()
			}
		}
	})
	do()
	cancel()
	client.Wait()
	return longest
}

// reload starts a successor for the agent of h as orch reload does, and returns when the old agent has ended.
func (l *floatingLAN) reload(h *host) {
	old := h.agent
	h.agent = h.shell(context.WithoutCancel(l.t.Context()), "RELOAD_PREDECESSOR=$(pidof orch) exec orch start 3>/dev/null")
	must(l.t, h.agent.Start())
	must(l.t, old.Wait())
}

// A floatingFault takes the address from its holder.
type floatingFault struct {
	name       string
	begin, end func(holder *host)
}

func (l *floatingLAN) faults() []floatingFault {
	types := func(line string) func(*host) { return func(h *host) { h.must(line) } }
	port := func(how string) func(*host) { return func(h *host) { l.setPort(h, how) } }
	restart := func(h *host) {
		_ = h.agent.Wait() // it may have been killed
		h.runs("orch start", "")
	}
	const self = " $(uname -n)"
	return []floatingFault{
		{"drain", types("orch node drain -d" + self), types("orch node resume" + self)},
		{"stop", types("kill $(pidof orch)"), restart},
		{"plug", port("down"), port("up")},
		{"split", port("nomaster"), port("master lan")},
		{"kill", types("kill -KILL $(pidof orch)"), restart},
	}
}
