package docker

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"runtime"
	"slices"
	"strconv"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"

	"github.com/exitae337/orchestergo/api"
)

// networkView says how this node can reach the containers of its engine. Containers have addresses on a bridge of the engine. If that is
// not a bridge of this machine, as with an engine that is rootless, remote or in a virtual machine, only published ports can be reached.
type networkView struct {
	host     string         // the host on which the engine publishes ports; "" if that is not known
	rootless bool           // the engine's networks are not those of its machine
	here     bool           // the engine runs on this machine
	own      []netip.Addr   // the addresses of this machine
	subnets  []netip.Prefix // the networks of these addresses
}

// viewNetworks returns how this node can reach the containers of its engine now. It does not call the engine.
func (d *Driver) viewNetworks() *networkView {
	v := &networkView{host: "localhost"}
	if conn := d.engine.Current(); conn != nil {
		v.rootless, v.here = conn.Rootless, conn.OnThisMachine
		if !v.here && runtime.GOOS == "linux" && conn.System.Name != "docker-desktop" {
			v.host = "" // its socket is forwarded from another machine, and its ports are not
		}
	}
	if u, err := url.Parse(d.engine.Host()); err == nil && u.Hostname() != "" {
		v.host = u.Hostname()
	}
	all, _ := net.InterfaceAddrs() // without them, the published ports are used
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			v.own = append(v.own, prefix.Addr().Unmap())
			v.subnets = append(v.subnets, prefix.Masked())
		}
	}
	return v
}

// reach returns the address at which this node reaches a port of a container.
func (v *networkView) reach(s container.Summary, published []api.Port, port int) (string, error) {
	target := strconv.Itoa(port)
	if s.HostConfig.NetworkMode == "host" {
		if v.rootless || v.host == "" || v.host == "localhost" && !v.here {
			return "", errors.New("the docker engine does not share this node's host network; use --health-cmd")
		}
		return net.JoinHostPort(v.host, target), nil
	}
	if s.NetworkSettings != nil && v.host == "localhost" && v.here && !v.rootless {
		for _, n := range s.NetworkSettings.Networks {
			if n.IPAddress != "" && v.attachedTo(n) {
				return net.JoinHostPort(n.IPAddress, target), nil
			}
		}
	}
	return v.reachPublished(published, port)
}

// attachedTo reports whether this node has an interface in a container's network: the bridge itself or, in a lab, a port of the bridge.
func (v *networkView) attachedTo(n *network.EndpointSettings) bool {
	gateway, err := netip.ParseAddr(n.Gateway)
	if err != nil {
		return false
	}

	subnet := netip.PrefixFrom(gateway, n.IPPrefixLen).Masked()
	return slices.Contains(v.own, gateway) || slices.Contains(v.subnets, subnet)
}

// reachPublished returns the address at which this node reaches a port of a container through a published one.
func (v *networkView) reachPublished(published []api.Port, port int) (string, error) {
	for _, p := range published {
		if p.Target != port || cmp.Or(p.Protocol, "tcp") != "tcp" {
			continue
		}
		host := v.host
		if ip, err := netip.ParseAddr(p.HostIP); err == nil && ip.IsLoopback() && host != "localhost" {
			continue
		} else if err == nil && !ip.IsUnspecified() {
			host = p.HostIP
		}
		if host != "" {
			return net.JoinHostPort(host, strconv.Itoa(p.Published)), nil
		}
	}
	return "", errors.New("this node cannot reach the networks of its docker engine; publish port " + strconv.Itoa(port) +
		" with -p, or use --health-cmd")
}
