package lab

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"sync"
)

// An Internet connects servers with public addresses and homes behind NAT, all of them network namespaces. It needs Linux and root,
// and does not touch this machine's own network.
//
// Public addresses are from 203.0.113.0/24, which is reserved for documentation. All packets pass one router, which counts those
// that servers send to private addresses. It sends no ICMP, so an address that nobody has is silent.
type Internet struct {
	sw *Switch // its namespace is also the router

	mu      sync.Mutex // guards what follows
	last    int        // the last byte of the public address that was handed out last
	routers []*Router
}

// gateway is the default route of everything that has a public address.
const gateway = "203.0.113.1"

// privateRanges are the addresses that no server may send to.
const privateRanges = "10.0.0.0/8,100.64.0.0/10,172.16.0.0/12,192.168.0.0/16"

// NewInternet makes an internet without hosts. It lasts until Close or the end of this program.
func NewInternet(ctx context.Context) (*Internet, error) {
	sw, err := NewSwitch()
	if err != nil {
		return nil, err
	}
	err = sw.ns.shell(ctx, `ip addr add `+gateway+`/24 dev switch
		echo 1 >/proc/sys/net/ipv4/ip_forward
		iptables --wait -A OUTPUT -p icmp -j DROP`)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("create the simulated internet: %w", err), sw.Close())
	}
	return &Internet{sw: sw, last: 1}, nil
}

// AddServer gives the network namespace of a process an interface eth0 with a public address, which it returns. The name must be
// unique, and has at most 10 letters.
func (in *Internet) AddServer(ctx context.Context, pid int, name string) (string, error) {
	public, err := in.connect(ctx, pid, name)
	if err != nil {
		return "", err
	}
	return public, in.ruleForPrivate(ctx, "-A", public)
}

// AddCloudServer is like [Internet.AddServer], but eth0 has only a private address. A router translates between that and the public
// one, for all ports and in both directions.
func (in *Internet) AddCloudServer(ctx context.Context, pid int, name string) (public, private string, err error) {
	r, err := in.addRouter(ctx, name, "10.0.0")
	if err != nil {
		return "", "", err
	}
	private, err = r.Connect(ctx, pid, name)
	if err != nil {
		return "", "", err
	}
	public = r.Addr()
	err = r.ns.shell(ctx, `iptables --wait -t nat -A PREROUTING -d `+public+` -j DNAT --to-destination `+private)
	if err != nil {
		return "", "", fmt.Errorf("connect %s: %w", name, err)
	}
	return public, private, in.ruleForPrivate(ctx, "-A", public)
}

// connect gives the network namespace of a process an interface eth0 with the next public address, and returns that.
func (in *Internet) connect(ctx context.Context, pid int, port string) (string, error) {
	addr, err := in.nextAddr()
	if err != nil {
		return "", err
	}
	if err := in.sw.Connect(ctx, pid, port, "eth0", addr+"/32"); err != nil {
		return "", err
	}
	return addr, runIn(ctx, pid, "", "sh", "-c", defaultRoute(gateway))
}

// defaultRoute returns the line of shell that sends everything through a router at eth0.
func defaultRoute(via string) string {
	return "ip route replace default via " + via + " dev eth0 onlink"
}

func (in *Internet) nextAddr() (string, error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.last == 254 {
		return "", errors.New("no public address is left")
	}
	in.last++
	return "203.0.113." + strconv.Itoa(in.last), nil
}

// ruleForPrivate adds (-A) or deletes (-D) the rule that counts and drops the packets from a public address to private ones.
func (in *Internet) ruleForPrivate(ctx context.Context, action, from string) error {
	return in.sw.ns.run(ctx, "", "iptables", "--wait", "-t", "raw", action, "PREROUTING", "-s", from, "-d", privateRanges, "-j", "DROP")
}

// counted matches a rule of ruleForPrivate that has seen packets, as iptables-save prints it.
var counted = regexp.MustCompile(`(?m)^\[([1-9]\d*):\d+\] -A PREROUTING -s (\S+)/32 `)

// PacketsToPrivate returns how many packets servers have sent to private addresses, by the public address of the server. Servers
// that have sent none are left out.
func (in *Internet) PacketsToPrivate(ctx context.Context) (map[string]int, error) {
	rules, err := inside(ctx, in.sw.ns.pid(), "iptables-save", "--counters", "-t", "raw").Output()
	if err != nil {
		return nil, fmt.Errorf("count the packets to private addresses: %w", err)
	}
	packets := map[string]int{}
	for _, m := range counted.FindAllStringSubmatch(string(rules), -1) {
		n, _ := strconv.Atoi(m[1]) // the pattern has only digits
		packets[m[2]] += n
	}
	return packets, nil
}

// ForgetPackets has [Internet.PacketsToPrivate] count from zero for the server with that public address.
func (in *Internet) ForgetPackets(ctx context.Context, public string) error {
	return errors.Join(in.ruleForPrivate(ctx, "-D", public), in.ruleForPrivate(ctx, "-A", public))
}

// Close removes the internet with its routers and all connections.
func (in *Internet) Close() error {
	in.mu.Lock()
	routers := in.routers
	in.routers = nil
	in.mu.Unlock()
	var errs []error
	for _, r := range routers {
		errs = append(errs, r.close())
	}
	return errors.Join(append(errs, in.sw.Close())...)
}
