package docker

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// probeCleanupTime limits how long a hung engine can delay an agent that stops during a probe.
const probeCleanupTime = 5 * time.Second

var _ runtime.BridgeGateway = (*networkGateway)(nil)

// probeContainerName returns the name of the container that tests a network.
func probeContainerName(network string) string { return network + "-selftest" }

// WithProbeContainer implements [runtime.BridgeGateway].
func (n *networkGateway) WithProbeContainer(ctx context.Context, probe func(netip.Addr)) error {
	address, err := n.driver.startProbeContainer(ctx)
	if err == nil {
		probe(address)
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeCleanupTime)
	defer cancel()
	return errors.Join(err, n.driver.removeProbeContainer(ctx, n.driver.cfg.Node))
}

// startProbeContainer starts an idle container in the node's network, and returns its address. The gateway's image is the only one that
// the engine is sure to have, so the container is a second gateway, with only a loopback address to serve and no agent.
func (d *Driver) startProbeContainer(ctx context.Context) (netip.Addr, error) {
	gateway, err := d.inspectGateway(ctx, d.cfg.Node)
	if err != nil {
		return netip.Addr{}, err
	}

	network := networkName(d.cfg.Cluster, d.cfg.Node)
	config := &container.Config{
		Image:      gateway.Image,
		Labels:     d.networkLabels(),
		Env:        gateway.Config.Env,
		Entrypoint: gateway.Config.Entrypoint,
		Cmd:        []string{"gateway", "/dev/shm/" + gatewaySocket, "127.1.0.0/24"},
	}
	host := &container.HostConfig{
		NetworkMode:    container.NetworkMode(network),
		ReadonlyRootfs: true,
		CapDrop:        []string{"ALL"},
		CapAdd:         []string{"NET_ADMIN"},
		SecurityOpt:    []string{"no-new-privileges"},
		LogConfig:      container.LogConfig{Type: "none"},
	}
	err = d.engine.Do(ctx, launchTime, func(ctx context.Context, conn *engine.Conn) error {
		created, err := conn.ContainerCreate(ctx, config, host, nil, nil, probeContainerName(network))
		if err != nil {
			return err
		}
		return conn.ContainerStart(ctx, created.ID, container.StartOptions{})
	})
	if err != nil {
		return netip.Addr{}, err
	}

	started, err := d.inspectRaw(ctx, engine.CallTime, probeContainerName(network))
	if err != nil {
		return netip.Addr{}, err
	}
	if !started.State.Running || started.NetworkSettings == nil {
		return netip.Addr{}, errors.New("the container exited immediately")
	}
	return addressIn(started.NetworkSettings.Networks, runtime.Labels{Cluster: d.cfg.Cluster, Node: d.cfg.Node}), nil
}

// removeProbeContainer removes the probe container of a node, if there is one. An agent that is killed during a probe leaves it behind.
func (d *Driver) removeProbeContainer(ctx context.Context, node api.NodeID) error {
	found, err := d.inspectRaw(ctx, engine.CallTime, probeContainerName(networkName(d.cfg.Cluster, node)))
	if err != nil || !d.networkOf(node, found.Config.Labels) {
		return unlessGone(err)
	}
	return d.remove(ctx, found.ID, true)
}
