package docker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"reflect"
	goruntime "runtime"
	"slices"
	"sync"

	"github.com/docker/docker/api/types/network"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/gateway"
	"github.com/exitae337/orchestergo/runtime/internal/bridgefilter"
)

// filter is the state of the driver's [runtime.Filterer].
type filter struct {
	mu       sync.Mutex
	gateway  runtime.Gateway    // the last one that was opened, or nil
	base     bridgefilter.Table // the table without containers
	obstacle error              // why the network cannot be filtered

	written *bridgefilter.Table // nil if this agent has none in force
	lifted  bool                // no restriction is left, not even of an earlier agent
	ports   map[containerRun]bridgefilter.Port
}

// A containerRun is a container from one start until it exits. Each has its own veth pair.
type containerRun struct {
	id  string
	pid int
}

// opened notes that the network n is open, with the gateway g.
func (f *filter) opened(n network.Inspect, subnet netip.Prefix, g runtime.Gateway) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.base = emptyTable(n.Name, subnet)
	f.gateway = g
	f.obstacle = findBridge(fmt.Sprintf("br-%.12s", n.ID))
}

// emptyTable returns the table of a task network without containers.
func emptyTable(name string, subnet netip.Prefix) bridgefilter.Table {
	mac, _ := net.ParseMAC(gatewayMAC(name)) // it is well-formed
	return bridgefilter.Table{Name: name, Gateway: mac, Subnets: []netip.Prefix{subnet, subnet6(name)}}
}

// findBridge returns an error unless this process sees the engine's bridge with that name.
func findBridge(name string) error {
	if _, err := net.InterfaceByName(name); err != nil {
		return errors.New("the agent must run in the network namespace of the docker engine")
	}
	return nil
}

// PredictFilter implements [runtime.FilterPredictor].
func (d *Driver) PredictFilter(ctx context.Context) error {
	var usual network.Inspect
	_ = d.engine.Do(ctx, engine.CallTime, func(ctx context.Context, conn *engine.Conn) (err error) { // a slow engine is no obstacle
		usual, err = defaultNetwork(ctx, conn)
		return err
	})

	if why := d.viewNetworks().noNetwork(goruntime.GOOS); why != "" && d.engine.Current() != nil {
		return errors.New(why)
	}

	// The tasks' bridge may not exist yet, so look for the default bridge.
	if name := usual.Options["com.docker.network.bridge.name"]; name != "" {
		if err := findBridge(name); err != nil {
			return err
		}
	}

	anySubnet := netip.MustParsePrefix("192.0.2.0/24") // no rule of a probe takes effect
	return emptyTable(networkName(d.cfg.Cluster, d.cfg.Node), anySubnet).Probe()
}

// notOpened notes an error of OpenNetwork.
func (f *filter) notOpened(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if errors.Is(err, runtime.ErrNoNetwork) || f.gateway == nil && errors.Is(err, runtime.ErrNoGateway) {
		f.obstacle = err
	}
}

// check returns why no table can be written now, or nil. The caller holds mu.
func (f *filter) check() error {
	switch {
	case f.obstacle != nil:
		return f.obstacle
	case f.gateway == nil:
		return runtime.ErrNetworkNotOpen
	case f.written == nil:
		return f.base.Probe()
	}
	return nil
}

// CanFilter implements [runtime.Filterer].
func (d *Driver) CanFilter() error {
	d.filter.mu.Lock()
	defer d.filter.mu.Unlock()
	return d.filter.check()
}

// SetFilter implements [runtime.Filterer], with an nftables table that has the name of the tasks' network.
func (d *Driver) SetFilter(ctx context.Context, want runtime.Filter) error {
	f := &d.filter
	f.mu.Lock()
	defer f.mu.Unlock()
	if !want.Isolated {
		return d.liftFilter(ctx)
	}
	if err := f.check(); err != nil {
		return err
	}
	f.lifted = false
	table := d.tableFor(want)
	if !reflect.DeepEqual(&table, f.written) || !bridgefilter.Exists(table.Name) {
		f.written = nil
		if err := table.Write(); err != nil {
			return err
		}
		f.written = &table
	}
	return d.limitForwarding(ctx, want)
}

// liftFilter ends all restrictions. The caller holds filter.mu.
func (d *Driver) liftFilter(ctx context.Context) error {
	f := &d.filter
	if f.lifted || f.gateway == nil {
		return nil
	}
	f.written = nil
	err := errors.Join(RemoveFilter(f.base.Name), d.limitForwarding(ctx, runtime.Filter{}))
	f.lifted = err == nil
	return err
}

// RemoveFilter deletes the nftables table of the tasks' network with that name, if there is one. A table that outlives its network would
// drop the packets of the next one that gets the subnet.
func RemoveFilter(network string) error { return bridgefilter.Remove(network) }

// tableFor returns the table that enforces want. The caller holds filter.mu.
func (d *Driver) tableFor(want runtime.Filter) bridgefilter.Table {
	table := d.filter.base
	table.LimitEgress = want.HasInternal
	ports := map[containerRun]bridgefilter.Port{}
	groups := map[string][]bridgefilter.Port{}
	for _, m := range want.Members {
		run := containerRun{m.ID, m.PID}
		port, err := d.filter.portOf(run)
		if err != nil {
			d.cfg.Log.WithError(err).WithField("task", m.Labels.Task()).Debug("a container has no bridge port, " +
				"so its traffic stays blocked")
			continue
		}
		ports[run] = port
		if m.Internal {
			table.Internal = append(table.Internal, port)
		} else {
			table.External = append(table.External, port)
		}
		for _, name := range m.Networks {
			groups[name] = append(groups[name], port)
		}
	}
	d.filter.ports = ports
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		table.Groups = append(table.Groups, groups[name])
	}
	return table
}

// portOf returns the port of a container on the bridge. The caller holds mu.
func (f *filter) portOf(run containerRun) (bridgefilter.Port, error) {
	if port, ok := f.ports[run]; ok {
		return port, nil
	}
	if !inContainer(run.pid, run.id) {
		return 0, errors.New("the container's process has exited")
	}
	return bridgefilter.PortOf(run.pid)
}

// limitForwarding tells the gateway whose DNS queries may leave the cluster while the agent is away. A gateway of an earlier release is
// replaced only if there is a limit, since that ends the connections through it. The caller holds filter.mu.
func (d *Driver) limitForwarding(ctx context.Context, want runtime.Filter) error {
	var external []netip.Addr
	for _, m := range want.Members {
		if !m.Internal {
			external = append(external, m.Address)
		}
	}
	err := d.filter.gateway.LimitForwarding(want.HasInternal, external)
	if !errors.Is(err, gateway.ErrOther) || !want.HasInternal {
		return nil // other errors mean that the gateway has ended, and the next one is told
	}
	select {
	case d.networking <- struct{}{}:
		defer func() { <-d.networking }()
	default:
		return nil // the gateway is being replaced or removed
	}
	d.cfg.Log.Warn("replacing the task network gateway, which is too old for internal networks")
	return d.removeGateway(ctx, d.cfg.Node)
}
