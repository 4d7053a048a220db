package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"
)

// A Router connects a private network to an [Internet], and masquerades its hosts behind one public address.
type Router struct {
	in     *Internet
	name   string     // also that of its port at the internet's switch
	subnet string     // the first three bytes of the private addresses
	ns     *namespace // eth0 leads to the internet
	lan    *Switch

	mu        sync.Mutex // guards what follows
	addr      string     // the public one
	taken     []string   // the private addresses of hosts
	strangers []*namespace
}

// firstHost is the last byte of the address of the first host behind each router.
const firstHost = 10

// AddHome adds the router of a home, which lets in nothing but answers. All homes use 192.168.1.0/24. A strict router picks random
// ports, forgets a connection after 30 idle seconds and a UDP session after 10, and drops the packets of connections that it does
// not know. The name must be unique, and has at most 10 letters.
func (in *Internet) AddHome(ctx context.Context, name string, strict bool) (*Router, error) {
	r, err := in.addRouter(ctx, name, "192.168.1")
	if err != nil {
		return nil, err
	}
	script := `iptables --wait -A INPUT -i eth0 -j DROP
		iptables --wait -A FORWARD -i eth0 -m conntrack --ctstate NEW -j DROP`
	if strict {
		script += `
			iptables --wait -t nat -R POSTROUTING 1 -o eth0 -j MASQUERADE --random-fully
			cd /proc/sys/net/netfilter
			echo 0 >nf_conntrack_tcp_loose
			echo 30 >nf_conntrack_tcp_timeout_established
			echo 10 >nf_conntrack_udp_timeout
			echo 10 >nf_conntrack_udp_timeout_stream`
	}
	if err := r.ns.shell(ctx, script); err != nil {
		return nil, fmt.Errorf("create the router %s: %w", name, err)
	}
	return r, nil
}

// addRouter adds a router that masquerades and has no firewall. Its chains "uplink" and "cuts" are for [Router.SetUplink] and
// [Lab.Cut].
func (in *Internet) addRouter(ctx context.Context, name, subnet string) (_ *Router, err error) {
	r := &Router{in: in, name: name, subnet: subnet}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("create the router %s: %w", name, err), r.close())
		}
	}()
	// Linux forwards invalid packets with their private source, unless a rule drops them.
	r.ns, err = newNamespace(`echo 1 >/proc/sys/net/ipv4/ip_forward &&
		iptables --wait -t nat -A POSTROUTING -o eth0 -j MASQUERADE &&
		iptables --wait -N uplink && iptables --wait -A FORWARD -j uplink &&
		iptables --wait -N cuts && iptables --wait -A FORWARD -j cuts &&
		iptables --wait -A FORWARD -m conntrack --ctstate INVALID -j DROP`)
	if err != nil {
		return nil, err
	}
	r.lan, err = NewSwitch()
	if err != nil {
		return nil, err
	}
	if err := r.lan.Connect(ctx, r.ns.pid(), "router", "lan", subnet+".1/24"); err != nil {
		return nil, err
	}
	r.addr, err = in.connect(ctx, r.ns.pid(), name)
	if err != nil {
		return nil, err
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.routers = append(in.routers, r)
	return r, nil
}

// Addr returns the router's public address.
func (r *Router) Addr() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.addr
}

// Connect gives the network namespace of a process an interface eth0 behind the router, and returns its address: the first free
// one from .10 on. The name must be unique there, and has at most 10 letters.
func (r *Router) Connect(ctx context.Context, pid int, name string) (string, error) {
	r.mu.Lock()
	addr := ""
	for i := firstHost; addr == "" || slices.Contains(r.taken, addr); i++ {
		addr = r.subnet + "." + strconv.Itoa(i)
	}
	r.taken = append(r.taken, addr)
	r.mu.Unlock()
	return addr, r.connectAt(ctx, pid, name, addr)
}

func (r *Router) connectAt(ctx context.Context, pid int, name, addr string) error {
	if err := r.lan.Connect(ctx, pid, name, "eth0", addr+"/24"); err != nil {
		return err
	}
	return runIn(ctx, pid, "", "sh", "-c", defaultRoute(r.subnet+".1"))
}

// AddStranger puts a host without open ports at a free address behind the router. Like a printer, it refuses all connections.
func (r *Router) AddStranger(ctx context.Context, addr string) error {
	ns, err := newNamespace("true")
	if err != nil {
		return fmt.Errorf("create an unrelated host: %w", err)
	}
	r.mu.Lock()
	r.strangers, r.taken = append(r.strangers, ns), append(r.taken, addr)
	name := "stranger" + strconv.Itoa(len(r.strangers))
	r.mu.Unlock()
	return r.connectAt(ctx, ns.pid(), name, addr)
}

// ChangeAddr gives the router another public address, as many providers do each night. It forgets all connections, and tells
// neither end.
func (r *Router) ChangeAddr(ctx context.Context) error {
	addr, err := r.in.nextAddr()
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.ns.shell(ctx, "ip -4 addr flush dev eth0; ip addr add "+addr+"/32 dev eth0; "+defaultRoute(gateway)); err != nil {
		return fmt.Errorf("change the address of %s: %w", r.name, err)
	}
	r.addr = addr
	return nil
}

// DropAbove has the router drop packets of more than mtu bytes in both directions, and tell nobody. With 1500, all pass again.
func (r *Router) DropAbove(ctx context.Context, mtu int) error {
	// A rule about lengths would not do, since the kernel forwards several segments as one packet.
	script := fmt.Sprintf(`iptables --wait -A OUTPUT -p icmp --icmp-type fragmentation-needed -j DROP
		ip link set eth0 mtu %[1]d
		ip link set lan mtu %[1]d`, mtu)
	if err := r.ns.shell(ctx, script); err != nil {
		return fmt.Errorf("the MTU of %s: %w", r.name, err)
	}
	return nil
}

// An Uplink describes the link between a router and the internet. The zero value is a perfect one.
type Uplink struct {
	RoundTrip time.Duration // is added to each round trip
	Loss      float64       // the share of packets that is lost in each direction, such as 0.01
	Rate      int           // bits that the router can send in a second; 0 is no limit
	Queue     time.Duration // how long packets may wait for Rate before further ones are dropped
	NoUDP     bool          // the router drops all UDP
}

// SetUplink changes the router's link to the internet. Packets that are on their way may be lost.
func (r *Router) SetUplink(ctx context.Context, u Uplink) error {
	script := "iptables --wait -F uplink\n"
	if u.Loss > 0 {
		script += fmt.Sprintf("iptables --wait -A uplink -m statistic --mode random --probability %f -j DROP\n", u.Loss)
	}
	if u.NoUDP {
		script += "iptables --wait -A uplink -p udp -j DROP\n"
	}
	script += "if tc qdisc show dev eth0 | grep -q tbf; then tc qdisc del dev eth0 root; fi\n"
	if u.Rate > 0 {
		script += fmt.Sprintf("tc qdisc add dev eth0 root tbf rate %dbit burst 16k latency %dms\n", u.Rate, max(1, u.Queue.Milliseconds()))
	}
	if err := errors.Join(r.ns.shell(ctx, script), r.in.sw.slow(ctx, r.name, u.RoundTrip)); err != nil {
		return fmt.Errorf("the uplink of %s: %w", r.name, err)
	}
	return nil
}

// close removes the router and its network, also if they are half made.
func (r *Router) close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	var errs []error
	for _, ns := range r.strangers {
		errs = append(errs, ns.close())
	}
	if r.lan != nil {
		errs = append(errs, r.lan.Close())
	}
	if r.ns != nil {
		errs = append(errs, r.ns.close())
	}
	return errors.Join(errs...)
}
