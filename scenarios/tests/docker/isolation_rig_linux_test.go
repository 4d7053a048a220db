package docker_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// probeTime is how long a probe waits for an answer. Those that have to pass are repeated.
const probeTime = time.Second

// A tenant is a running container, in whose network namespace the test opens sockets.
type tenant struct {
	job, id, namespace string
	address, resolver  string
}

// newTenant waits until a job has one running container on m.
func newTenant(m *rig.Machine, ctx context.Context, job string) tenant {
	m.T.Helper()
	return newTenantWith(m, ctx, job, "orch.job="+job)
}

// newTenantWith is like newTenant, but finds the container by a label, so that it need not be a task.
func newTenantWith(m *rig.Machine, ctx context.Context, job, label string) (c tenant) {
	m.T.Helper()
	rig.Eventually(ctx, m.T, job+" runs on "+m.Name, 2*rig.EngineTime, func(ctx context.Context) error {
		list, err := m.Client().ContainerList(ctx, container.ListOptions{Filters: filters.NewArgs(filters.Arg("label", label))})
		if err != nil || len(list) != 1 {
			return cmp.Or(err, fmt.Errorf("it has %d containers", len(list)))
		}
		in, err := m.Client().ContainerInspect(ctx, list[0].ID)
		if err != nil {
			return err
		}
		proc := fmt.Sprintf("/proc/%s/root/proc/%d", m.PID(), in.State.Pid)
		c = tenant{job: job, id: in.ID, namespace: proc + "/ns/net"}
		for _, n := range in.NetworkSettings.Networks {
			c.address = n.IPAddress
		}
		conf, err := dns.ClientConfigFromFile(proc + "/root/etc/resolv.conf")
		if err == nil {
			c.resolver = conf.Servers[0]
		}
		return err
	})
	return c
}

// lookUp returns the address that a name has for c.
func (c tenant) lookUp(name string) (address string, err error) {
	err = rig.InNamespace(c.namespace, func() error {
		m, _, err := (&dns.Client{Timeout: probeTime}).Exchange(new(dns.Msg).SetQuestion(name+".", dns.TypeA), c.resolver+":53")
		if err != nil || len(m.Answer) == 0 {
			return cmp.Or(err, errors.New(name+" has no address"))
		}
		address = m.Answer[0].(*dns.A).A.String()
		return nil
	})
	return address, err
}

// dial connects from c to a host and port.
func (c tenant) dial(network, to string) (conn net.Conn, err error) {
	host, port, _ := net.SplitHostPort(to)
	if !strings.Contains(host, ":") && net.ParseIP(host) == nil {
		host, err = c.lookUp(host)
		if err != nil {
			return nil, err
		}
	}
	err = rig.InNamespace(c.namespace, func() (err error) {
		conn, err = net.DialTimeout(network, net.JoinHostPort(host, port), probeTime)
		return err
	})
	return conn, err
}

// hold returns a TCP connection on which a server has echoed.
func (c tenant) hold(ctx context.Context, t *testing.T, to string) (conn net.Conn) {
	t.Helper()
	rig.Eventually(ctx, t, c.job+" connects to "+to, rig.EngineTime, func(context.Context) (err error) {
		conn, err = c.dial("tcp", to)
		if err != nil {
			return err
		}
		return bounce(conn, rig.EngineTime)
	})
	t.Cleanup(func() { conn.Close() })
	return conn
}

// linkLocal gives c the IPv6 address fe80::last, as newer engines do, and returns the zone by which c reaches others.
func (c tenant) linkLocal(m *rig.Machine, last string) (zone string) {
	inside := strings.TrimPrefix(c.namespace, "/proc/"+m.PID()+"/root")
	m.Must("nsenter --net=" + inside + " sh -c 'echo 0 >/proc/sys/net/ipv6/conf/eth0/disable_ipv6 && " +
		"ip address add fe80::" + last + "/64 dev eth0 nodad'")
	zone, _, _ = strings.Cut(m.Types(m.T.Context(), "nsenter --net="+inside+" ip link show eth0").Stdout, ":")
	return zone
}

// bounce returns nil if a byte comes back on c.
func bounce(c net.Conn, within time.Duration) error {
	b := []byte{1}
	if err := c.SetDeadline(time.Now().Add(within)); err != nil {
		return err
	}
	if _, err := c.Write(b); err != nil {
		return err
	}
	_, err := io.ReadFull(c, b)
	return err
}

// awaitCut fails the test unless the other side ends c.
func awaitCut(t *testing.T, c net.Conn) {
	t.Helper()
	must(t, c.SetDeadline(time.Now().Add(rig.EngineTime)))
	if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a forbidden connection: got %v, want its end", err)
	}
}

// A passage is one way from a container to something else.
type passage struct {
	name  string
	probe func() error
}

// over returns the passage from c to a server that echoes.
func (c tenant) over(network, to string) passage {
	return passage{fmt.Sprintf("%s to %s/%s", c.job, to, network), func() error {
		conn, err := c.dial(network, to)
		if err != nil {
			return err
		}
		defer conn.Close()
		return bounce(conn, probeTime)
	}}
}

// to returns the passages by TCP and UDP to port 7 of each host.
func (c tenant) to(hosts ...string) (all []passage) {
	for _, host := range hosts {
		all = append(all, c.over("tcp", net.JoinHostPort(host, "7")), c.over("udp", net.JoinHostPort(host, "7")))
	}
	return all
}

// toName returns the passage of a DNS query.
func (c tenant) toName(name string) passage {
	return passage{c.job + " to the name " + name, func() error {
		_, err := c.lookUp(name)
		return err
	}}
}

// byBroadcast returns the passage of a broadcast to port 7, which other answers.
func (c tenant) byBroadcast(other tenant) passage {
	return passage{c.job + " by broadcast to " + other.job, func() error {
		return rig.InNamespace(c.namespace, func() error {
			conn, err := net.ListenUDP("udp4", nil)
			if err != nil {
				return err
			}
			defer conn.Close()
			_, err = conn.WriteTo([]byte{1}, &net.UDPAddr{IP: net.IPv4bcast, Port: 7})
			err = errors.Join(err, conn.SetDeadline(time.Now().Add(probeTime)))
			for from := new(net.UDPAddr); err == nil && from.IP.String() != other.address; {
				_, from, err = conn.ReadFromUDP(make([]byte, 1))
			}
			return err
		})
	}}
}

// awaitOpen waits until each passage has been open.
func awaitOpen(ctx context.Context, t *testing.T, all ...passage) {
	t.Helper()
	for _, p := range all {
		rig.Eventually(ctx, t, p.name+" is open", rig.EngineTime, func(context.Context) error { return p.probe() })
	}
}

// wantClosed probes each passage once.
func wantClosed(t *testing.T, all ...passage) {
	t.Helper()
	open := make([]bool, len(all))
	var probes sync.WaitGroup
	for i, p := range all {
		probes.Go(func() { open[i] = p.probe() == nil })
	}
	probes.Wait()
	for i, p := range all {
		if open[i] {
			t.Errorf("%s: got an answer, want none", p.name)
		}
	}
}

// listenPacket opens a socket in the network of m, until the test ends.
func listenPacket(m *rig.Machine, network, address string) (c net.PacketConn) {
	must(m.T, inNetwork(m, func() (err error) {
		c, err = net.ListenPacket(network, address)
		return err
	}))
	m.T.Cleanup(func() { c.Close() })
	return c
}

// sibling returns m for one more agent.
func sibling(m *rig.Machine, name string, env ...string) *rig.Machine {
	return &rig.Machine{Second: m.Second, T: m.T, Name: name, Env: append(m.Env[:len(m.Env):len(m.Env)], env...)}
}
