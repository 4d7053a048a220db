package docker

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	goruntime "runtime"
	"slices"
	"strings"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// The labels of a network of tasks and of its gateway. Tasks have others, so that the gateway is not taken for
// one.
const (
	labelNetworkCluster = "orch.network.cluster"
	labelNetworkNode    = "orch.network.node"
	labelNetworkFolder  = "orch.network.folder" // the gateway's folder, in the data directory of the node
)

const (
	networkBits = 20 // the prefix length of a network, if the engine has room: 2048 addresses each for containers and the gateway
	networkTry  = 5  // how often to try to create the network, since somebody else may take the chosen subnet meanwhile
)

// bridgeOptions names the driver options that the tasks' network copies from the engine's default network, if that has them.
var bridgeOptions = []string{"com.docker.network.driver.mtu", masqueradeOption}

// masqueradeOption is the driver option of a network that is "false" if the machine is not to translate the network's addresses.
const masqueradeOption = "com.docker.network.bridge.enable_ip_masquerade"

var _ runtime.NetworkDriver = (*Driver)(nil)

// networkName returns the name of a node's network. Several agents can share an engine.
func networkName(cluster string, node api.NodeID) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", cluster, node))
	return "orch-" + hex.EncodeToString(sum[:5])
}

// networkLabels returns the labels of the node's network, and of its gateway.
func (d *Driver) networkLabels() map[string]string {
	return map[string]string{labelNetworkCluster: d.cfg.Cluster, labelNetworkNode: string(d.cfg.Node), labelNetworkFolder: d.cfg.Gateway}
}

// networkOf reports whether a network or a gateway with these labels is that of a node in this cluster.
func (d *Driver) networkOf(node api.NodeID, labels map[string]string) bool {
	return labels[labelNetworkCluster] == d.cfg.Cluster && labels[labelNetworkNode] == string(node)
}

// OpenNetwork creates the tasks' network and its gateway container, unless they exist, and connects to the gateway. It replaces a
// gateway that does not answer, or that is of a release with another protocol.
func (d *Driver) OpenNetwork(ctx context.Context) (runtime.Gateway, error) {
	select {
	case d.networking <- struct{}{}:
		defer func() { <-d.networking }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	g, err := d.openNetwork(ctx)
	if err != nil {
		d.filter.notOpened(err)
		return nil, fmt.Errorf("cannot open the task network: %w", err)
	}
	return g, nil
}

func (d *Driver) openNetwork(ctx context.Context) (runtime.Gateway, error) {
	if err := d.engine.Ping(ctx); err != nil {
		return nil, err
	}
	why := d.viewNetworks().noNetwork(goruntime.GOOS)
	switch {
	case d.cfg.Gateway == "":
		why = "the agent has no gateway directory"
	case strings.Contains(d.cfg.Gateway, ":"):
		why = "the agent's data path contains a colon: " + d.cfg.Gateway
	}
	if why != "" {
		return nil, fmt.Errorf("%w: %s", runtime.ErrNoNetwork, why)
	}
	d.dropEarlierNetworks(ctx)
	if err := d.removeProbeContainer(ctx, d.cfg.Node); err != nil {
		d.cfg.Log.WithError(err).Warn("failed to remove the container that tested the task network")
	}
	n, err := d.makeNetwork(ctx, d.followIPv6(ctx))
	if err != nil {
		return nil, err
	}
	subnet, err := subnetOf(n)
	if err != nil {
		return nil, err
	}
	d.masquerade(ctx, n)
	_, addresses := halves(subnet)
	g, err := d.openGateway(ctx, addresses)
	if err != nil {
		return nil, err
	}
	d.filter.opened(n, subnet, g)
	return d.newNetworkGateway(ctx, g, subnet), nil
}

// noNetwork says why the tasks cannot have a network with a gateway on this node, or returns "" if they can. The agent and the gateway
// need a folder in common, and the agent has to see on which ports tasks listen.
func (v *networkView) noNetwork(goos string) string {
	switch {
	case goos != "linux":
		return "the agent is not running on Linux"
	case v.rootless:
		return "the docker engine is rootless"
	case !v.here:
		return "the docker engine is not on the agent's host, or has a different hostname"
	}
	return ""
}

// halves returns the lower half of a subnet, which is for containers, and the upper one, for the gateway.
func halves(subnet netip.Prefix) (lower, upper netip.Prefix) {
	b, bits := subnet.Masked().Addr().As4(), subnet.Bits()
	lower = netip.PrefixFrom(netip.AddrFrom4(b), bits+1)
	b[bits/8] |= 0x80 >> (bits % 8)
	return lower, netip.PrefixFrom(netip.AddrFrom4(b), bits+1)
}

// makeNetwork returns the tasks' network of this node, and creates it if there is none. If subnet is valid, a new network tries that
// first.
func (d *Driver) makeNetwork(ctx context.Context, subnet netip.Prefix) (n network.Inspect, err error) {
	name := networkName(d.cfg.Cluster, d.cfg.Node)
	err = d.engine.Do(ctx, launchTime, func(ctx context.Context, conn *engine.Conn) (err error) {
		for try := 1; ; try++ {
			n, err = conn.NetworkInspect(ctx, name, network.InspectOptions{})
			switch {
			case err == nil && !d.networkOf(d.cfg.Node, n.Labels):
				return fmt.Errorf("the network name %s is in use by a network not managed by orch; remove that network", name)
			case !cerrdefs.IsNotFound(err):
				return err
			}
			if try > 1 || !subnet.IsValid() {
				subnet, err = freeSubnet(ctx, conn, name+"-probe", d.networkLabels())
				if err != nil {
					return err
				}
			}
			usual, err := defaultNetwork(ctx, conn)
			if err != nil {
				return err
			}
			err = createNetwork(ctx, conn, name, subnet, usual, d.networkLabels())
			if err != nil && try == networkTry && usual.EnableIPv6 { // services need no IPv6
				d.cfg.Log.WithError(err).Warn("failed to create the task network with IPv6; using IPv4 only")
				usual.EnableIPv6 = false
				err = createNetwork(ctx, conn, name, subnet, usual, d.networkLabels())
			}
			if err != nil && try == networkTry {
				return err
			}
		}
	})
	return n, err
}

// freeSubnet returns a free IPv4 subnet, with a prefix of at least networkBits. The engine chooses one that no route of the machine and
// no other network has, from the ranges in its configuration, but only for a network that is created without a subnet. So freeSubnet
// creates a network named probe, and removes it again.
func freeSubnet(ctx context.Context, conn *engine.Conn, probe string, labels map[string]string) (netip.Prefix, error) {
	if err := conn.NetworkRemove(ctx, probe); err != nil && !cerrdefs.IsNotFound(err) { // a killed agent may have left it
		return netip.Prefix{}, err
	}
	if _, err := conn.NetworkCreate(ctx, probe, network.CreateOptions{Labels: labels}); err != nil {
		if strings.Contains(err.Error(), "non-overlapping") || strings.Contains(err.Error(), "fully subnetted") {
			err = fmt.Errorf("%w: the docker engine has no free address ranges; "+
				"remove networks that you no longer need (docker network rm) or add ranges (default-address-pools), "+
				"then restart the agent, and the jobs that run on this node (orch restart JOB)",
				runtime.ErrNoNetwork)
		}
		return netip.Prefix{}, err
	}
	n, err := conn.NetworkInspect(ctx, probe, network.InspectOptions{})
	if err := errors.Join(err, conn.NetworkRemove(ctx, probe)); err != nil {
		return netip.Prefix{}, err
	}
	subnet, err := subnetOf(n)
	return netip.PrefixFrom(subnet.Addr(), max(subnet.Bits(), networkBits)), err
}

// subnetOf returns the subnet of a network.
func subnetOf(n network.Inspect) (netip.Prefix, error) {
	for _, c := range n.IPAM.Config {
		if p, err := netip.ParsePrefix(c.Subnet); err == nil && p.Addr().Is4() {
			return p.Masked(), nil
		}
	}
	return netip.Prefix{}, fmt.Errorf("network %s has no IPv4 addresses", n.Name)
}

// defaultNetwork returns the network that docker run uses, or the zero value if the engine has none.
func defaultNetwork(ctx context.Context, conn *engine.Conn) (network.Inspect, error) {
	usual, err := conn.NetworkInspect(ctx, network.NetworkBridge, network.InspectOptions{})
	if cerrdefs.IsNotFound(err) {
		return network.Inspect{}, nil
	}
	return usual, err
}

// createNetwork creates a network whose containers get addresses of the lower half of the subnet. It has the bridgeOptions
// of the network usual, and IPv6 if that has it.
func createNetwork(
	ctx context.Context, conn *engine.Conn, name string, subnet netip.Prefix, usual network.Inspect, labels map[string]string,
) error {
	options := maps.Clone(usual.Options)
	maps.DeleteFunc(options, func(name, _ string) bool { return !slices.Contains(bridgeOptions, name) })
	lower, _ := halves(subnet)
	o := network.CreateOptions{
		Driver: "bridge", Labels: labels, Options: options,
		IPAM: &network.IPAM{
			Config: []network.IPAMConfig{{Subnet: subnet.String(), IPRange: lower.String(), Gateway: subnet.Addr().Next().String()}},
		},
	}
	if usual.EnableIPv6 {
		own := subnet6(name)
		o.EnableIPv6 = &usual.EnableIPv6
		o.IPAM.Config = append(o.IPAM.Config, network.IPAMConfig{Subnet: own.String(), Gateway: own.Addr().Next().String()})
	}
	_, err := conn.NetworkCreate(ctx, name, o)
	return err
}

// RemoveNetwork removes the tasks' network of this node, with the gateway's container, image and folder. It fails if tasks use the
// network.
func (d *Driver) RemoveNetwork(ctx context.Context) error {
	select {
	case d.networking <- struct{}{}:
		defer func() { <-d.networking }()
	case <-ctx.Done():
		return ctx.Err()
	}

	d.dropEarlierNetworks(ctx) // the node may never have opened a network in this cluster
	err := d.removeNetwork(ctx, d.cfg.Node)
	if err == nil && d.cfg.Gateway != "" {
		err = os.RemoveAll(d.cfg.Gateway)
	}
	if err != nil {
		return fmt.Errorf("cannot remove the task network: %w", err)
	}
	return nil
}

// removeNetwork removes the gateway and the network of a node. It fails if tasks use the network.
func (d *Driver) removeNetwork(ctx context.Context, node api.NodeID) error {
	if err := d.removeProbeContainer(ctx, node); err != nil {
		return err
	}

	name := networkName(d.cfg.Cluster, node)
	var n network.Inspect
	err := d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) (err error) {
		n, err = conn.NetworkInspect(ctx, name, network.InspectOptions{})
		return err
	})
	if err != nil && !cerrdefs.IsNotFound(err) {
		return err
	}
	exists := err == nil && d.networkOf(node, n.Labels)
	var users []string
	for _, c := range n.Containers {
		if c.Name != gatewayName(name) {
			users = append(users, c.Name)
		}
	}
	if exists && len(users) > 0 {
		slices.Sort(users)
		return fmt.Errorf("in use by containers: %s", strings.Join(users, ", "))
	}
	if err := RemoveFilter(name); err != nil {
		return err
	}
	if err := d.removeGateway(ctx, node); err != nil || !exists {
		return err
	}
	err = d.engine.Do(ctx, engine.RemoveTime, func(ctx context.Context, conn *engine.Conn) error { return conn.NetworkRemove(ctx, n.ID) })
	if err = unlessGone(err); err == nil {
		unmasquerade(ctx, n)
	}
	return err
}

// dropEarlierNetworks removes the networks that this node had in other clusters, with their gateways. Joining another cluster leaves
// them behind. A failure is only logged, because these networks do not affect the current cluster.
func (d *Driver) dropEarlierNetworks(ctx context.Context) {
	err := d.engine.Do(ctx, engine.RemoveTime, func(ctx context.Context, conn *engine.Conn) error {
		ours := filters.NewArgs(filters.Arg("label", labelNetworkNode+"="+string(d.cfg.Node)),
			filters.Arg("label", labelNetworkFolder+"="+d.cfg.Gateway))
		all, err := conn.NetworkList(ctx, network.ListOptions{Filters: ours})
		for _, n := range all {
			if n.Labels[labelNetworkCluster] == d.cfg.Cluster {
				continue
			}
			gone := conn.ContainerRemove(ctx, gatewayName(n.Name), container.RemoveOptions{Force: true})
			if unlessGone(gone) == nil {
				gone = conn.ContainerRemove(ctx, probeContainerName(n.Name), container.RemoveOptions{Force: true})
			}
			if gone == nil || cerrdefs.IsNotFound(gone) {
				gone = conn.NetworkRemove(ctx, n.ID)
			}
			if gone == nil {
				unmasquerade(ctx, n)
				gone = RemoveFilter(n.Name)
			}
			err = errors.Join(err, gone)
		}
		return err
	})
	if err != nil {
		d.cfg.Log.WithError(err).Warn("failed to remove a network from this node's previous cluster")
	}
}

// addressIn returns the address that a container with these labels has in the network of its node, if it is there.
func addressIn(networks map[string]*network.EndpointSettings, l runtime.Labels) netip.Addr {
	if e := networks[networkName(l.Cluster, l.Node)]; e != nil {
		a, _ := netip.ParseAddr(e.IPAddress) // none while it does not run
		return a
	}
	return netip.Addr{}
}
