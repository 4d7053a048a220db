package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/network"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// hostBindingOption is the driver option of a network with the address of published ports that name none. Despite its name, the address
// can be one of IPv6.
const hostBindingOption = "com.docker.network.bridge.host_binding_ipv4"

var _ runtime.PortDriver = (*Driver)(nil)

// DefaultHostIP implements runtime.PortDriver. An engine has two settings: "ip" for its default network, and "default-network-opts" for
// new networks, such as those of Docker Compose. Either one restricts the ports of all tasks.
func (d *Driver) DefaultHostIP(ctx context.Context) (ip netip.Addr, err error) {
	err = d.engine.Do(ctx, launchTime, func(ctx context.Context, conn *engine.Conn) error {
		usual, err := defaultNetwork(ctx, conn)
		if err != nil {
			return err
		}
		options, err := d.optionsOfNewNetworks(ctx, conn)
		ip = stricterHostIP(options[hostBindingOption], usual.Options[hostBindingOption], conn.OnThisMachine)
		return err
	})
	if err != nil {
		return netip.Addr{}, fmt.Errorf("cannot read the docker engine's default address for published ports: %w", err)
	}
	return ip, nil
}

// optionsOfNewNetworks returns the driver options that the engine gives to a new bridge network. Its API shows them only on a network, so
// this creates one that consists of its configuration alone, and needs neither a bridge nor a subnet.
func (d *Driver) optionsOfNewNetworks(ctx context.Context, conn *engine.Conn) (map[string]string, error) {
	ofTasks := networkName(d.cfg.Cluster, d.cfg.Node)
	name := ofTasks + "-defaults"
	_ = conn.NetworkRemove(ctx, name) // a killed agent may have left it; if it stays, the next call fails

	_, err := conn.NetworkCreate(ctx, name, network.CreateOptions{Driver: "bridge", ConfigOnly: true, Labels: d.networkLabels()})
	if cerrdefs.IsPermissionDenied(err) || cerrdefs.IsNotImplemented(err) {
		return nil, nil // an engine that allows no new networks applies no options to them
	}
	if err != nil {
		// A full disk must not keep the agent from starting. The tasks' network has the options of the time when it was created.
		if n, inspectErr := conn.NetworkInspect(ctx, ofTasks, network.InspectOptions{}); inspectErr == nil {
			return n.Options, nil
		}
		return nil, err
	}

	n, err := conn.NetworkInspect(ctx, name, network.InspectOptions{})
	return n.Options, errors.Join(err, conn.NetworkRemove(ctx, name))
}

// stricterHostIP chooses between the engine's default addresses for new networks and for its default network. Loopback wins. Any other
// address counts only for an engine on this machine, because the node would refuse tasks for an address that it does not have.
func stricterHostIP(ofNewNetworks, ofDefaultNetwork string, isLocal bool) (chosen netip.Addr) {
	for _, text := range []string{ofNewNetworks, ofDefaultNetwork} {
		ip, _ := netip.ParseAddr(text) // zero if the option is not set
		ip = ip.Unmap()
		if ip.IsLoopback() {
			return ip
		}
		if isLocal && ip != netip.IPv4Unspecified() { // here 0.0.0.0 includes IPv6, while :: excludes IPv4
			chosen = cmp.Or(chosen, ip)
		}
	}
	return chosen
}
