package lab

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/network"
)

// uplinkTimeout is how long an agent has to create its Docker network.
const uplinkTimeout = 45 * time.Second

// CheckLocalEngine returns an error unless the Docker engine runs as root on this machine. Only such an engine is of use to nodes in
// network namespaces.
func CheckLocalEngine(ctx context.Context) error {
	engine, err := OpenEngine()
	if err != nil {
		return err
	}
	defer engine.Close()

	info, err := engine.Info(ctx)
	if err != nil {
		return err
	}
	hostname, err := os.Hostname()
	if err != nil {
		return err
	}

	local := strings.HasPrefix(engine.DaemonHost(), "unix://") && info.Name == hostname
	if !local || slices.Contains(info.SecurityOptions, "name=rootless") {
		return errors.New("the Docker engine is remote or rootless")
	}
	return nil
}

// UplinkAddr returns the IP address at which this machine reaches the node's ingress ports and domains, or "" without
// [Config.Uplinks].
func (n *Node) UplinkAddr() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.uplink
}

func (n *Node) wantsUplink() bool { return n.lab.cfg.Uplinks && n.ns != nil && n.lab.Engine() != nil }

// upstreamResolvers is the file in which systemd-resolved lists the DNS servers behind its stub.
const upstreamResolvers = "/run/systemd/resolve/resolv.conf"

// withResolvers wraps an agent's command line so that the agent bypasses the stub of systemd-resolved, if this machine uses it. The stub
// listens on the machine's loopback interface, which a network namespace cannot reach.
func (n *Node) withResolvers(args []string) []string {
	if !n.wantsUplink() {
		return args
	}

	current, _ := os.ReadFile("/etc/resolv.conf") // without the file, there is no stub to bypass
	if _, err := os.Stat(upstreamResolvers); err != nil || !strings.Contains(string(current), "nameserver 127.0.0.53") {
		return args
	}

	script := "mount --bind " + upstreamResolvers + ` /etc/resolv.conf && exec "$@"`
	return append([]string{"unshare", "--mount", "--propagation", "slave", "sh", "-c", script, "sh"}, args...)
}

// connectUplink attaches the node's network namespace to the bridge of its Docker network, as if it were a container. The agent needs
// that for health checks and outside DNS. Traffic between nodes still passes the lab's switch. The link disappears with the namespace.
func (n *Node) connectUplink(ctx context.Context) error {
	if !n.wantsUplink() || CheckLocalEngine(ctx) != nil {
		return nil
	}

	var tasks network.Summary
	waiting, cancel := context.WithTimeout(ctx, uplinkTimeout)
	defer cancel()
	err := n.await(waiting, n.Name+" has a Docker network", func() (err error) {
		tasks, err = n.dockerNetwork(waiting)
		return err
	})
	if err != nil && ctx.Err() == nil && n.Running() {
		// An engine has only about 30 address ranges. A node without one still runs containers.
		n.lab.logf("%s: no uplink: %v", n.Name, err)
		return nil
	}
	if err != nil {
		return err
	}

	addr, router, err := uplinkAddress(tasks.IPAM.Config)
	if err != nil {
		return fmt.Errorf("connect %s to Docker: %w", n.Name, err)
	}

	id := tasks.ID[:12]
	attach := fmt.Sprintf(`ip link add lab%[1]s type veth peer name uplink netns %[2]d
		ip link set lab%[1]s master br-%[1]s up`, id, n.ns.pid())
	err = runCommand(exec.CommandContext(ctx, "sh", "-ec", attach))
	if err == nil {
		err = n.ns.shell(ctx, fmt.Sprintf("ip addr add %s dev uplink; ip link set uplink up; ip route add default via %s", addr, router))
	}
	if err == nil && n.lab.network != nil {
		err = n.lab.network.AddStandbyRouter(ctx, n.ns.pid())
	}
	if err != nil {
		return fmt.Errorf("connect %s to Docker: %w", n.Name, err)
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	n.uplink = addr.Addr().String()
	return nil
}

// dockerNetwork returns the network that the node's agent has created for its tasks.
func (n *Node) dockerNetwork(ctx context.Context) (network.Summary, error) {
	all, err := networksIn(ctx, n.lab.Engine(), n.dir)
	if err != nil {
		return network.Summary{}, err
	}

	for _, found := range all {
		if !strings.HasSuffix(found.Name, "-probe") {
			return found, nil
		}
	}
	return network.Summary{}, errors.New("the agent has not created a Docker network")
}

// uplinkAddress returns a node's address in its Docker network, and that network's router. The address is at the end of the range for
// containers, since Docker allocates from the start.
func uplinkAddress(configs []network.IPAMConfig) (addr netip.Prefix, router string, err error) {
	for _, c := range configs {
		subnet, badSubnet := netip.ParsePrefix(c.Subnet)
		containers, badRange := netip.ParsePrefix(c.IPRange)
		if badSubnet != nil || badRange != nil || !containers.Addr().Is4() {
			continue
		}

		ip := containers.Addr().As4()
		size := uint32(1) << (32 - containers.Bits())
		binary.BigEndian.PutUint32(ip[:], binary.BigEndian.Uint32(ip[:])+size-2)
		return netip.PrefixFrom(netip.AddrFrom4(ip), subnet.Bits()), c.Gateway, nil
	}
	return netip.Prefix{}, "", errors.New("its network has no IPv4 range")
}
