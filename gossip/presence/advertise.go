package presence

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/gossip/discover"
)

// reasonFlag is the [Advertised.Reason] of an address that the user chose.
const reasonFlag = "--advertise"

var loopback = netip.MustParseAddr("127.0.0.1")

// Advertised is the address that a node tells the others to use. The node stores it, so that it
// keeps the address after a restart.
type Advertised struct {
	Addr      netip.Addr `json:"address"`
	Port      int        `json:"port,omitempty"`      // gossip port as the others reach it; 0 for the port that the node listens on
	Interface string     `json:"interface,omitempty"` // interface that had the address; "" if none had
	Peer      string     `json:"peer,omitempty"`      // address that the node was told to join when this one was chosen
	Reason    string     `json:"why,omitempty"`       // reason for the choice, for people
}

// isExternal reports whether the address belongs to something in front of this machine, such as a
// router with port forwarding. Only the user can know such an address.
func (a Advertised) isExternal() bool { return a.Interface == "" && a.Reason == reasonFlag }

// Choice is a chosen address, with an explanation.
type Choice struct {
	Advertised
	Note      string   // reason for the choice this time, for people
	Others    []string // addresses that were not chosen, as "192.0.2.7 (eth0)"
	Fixed     bool     // the address stays the same, whatever happens to the interfaces of this machine
	Temporary bool     // the stored address is missing at the moment, and this one is used until it is back
}

// AdvertiseConfig is the input for choosing an address.
type AdvertiseConfig struct {
	Flag   string     // IP address or interface name, with or without :PORT
	Bind   string     // address that the node listens on; "" or 0.0.0.0 for all
	Peer   string     // host[:port] of a member to join
	Stored Advertised // choice of an earlier run
}

// ChooseAdvertise chooses the address at which the other nodes reach this one. It takes the first
// of these that exists: Flag; Bind; Stored, unless it was chosen for joining another peer; the
// address from which the kernel reaches Peer; the address of the default route; the first address
// of this machine. ctx limits the lookup of Peer's name.
func ChooseAdvertise(ctx context.Context, cfg AdvertiseConfig) (Choice, error) {
	ifaces, err := netInterfaces()
	if err != nil {
		return Choice{}, err
	}
	if cfg.Peer == "" {
		return PickAdvertise(cfg, defaultRouteAddr(ctx), ifaces)
	}
	if name, ok, err := discover.ParseName(cfg.Peer); ok {
		if err != nil {
			return Choice{}, err
		}
		source := namedRouteAddr(ctx, name)
		if !source.IsValid() { // the DNS does not know another node yet
			cfg.Peer, source = "", defaultRouteAddr(ctx)
		}
		return PickAdvertise(cfg, source, ifaces)
	}
	toward, err := gossipTarget(cfg.Peer)
	if err != nil {
		return Choice{}, err
	}
	return PickAdvertise(cfg, routeAddr(ctx, toward), ifaces)
}

// PickAdvertise is ChooseAdvertise without I/O. source is the address from which the kernel reaches
// Peer, or without a Peer the default route. It is invalid if there is no route.
func PickAdvertise(cfg AdvertiseConfig, source netip.Addr, ifaces []NetInterface) (Choice, error) {
	c, err := chooseAddress(cfg, source, ifaces)
	if err != nil {
		return Choice{}, err
	}
	c.Peer, c.Interface = cmp.Or(cfg.Peer, cfg.Stored.Peer), interfaceOf(c.Addr, ifaces)
	if c.Interface != "" {
		c.Note = c.Interface + ", " + c.Note
	}
	if boundAddr(cfg.Bind).IsValid() {
		return c, nil // the node does not listen on other addresses
	}
	for _, i := range ifaces {
		for _, a := range i.Addrs {
			if a != c.Addr && !a.IsLoopback() && !discover.IsEngineInterface(i.Name) {
				c.Others = append(c.Others, fmt.Sprintf("%s (%s)", a, i.Name))
			}
		}
	}
	return c, nil
}

func chooseAddress(cfg AdvertiseConfig, source netip.Addr, ifaces []NetInterface) (Choice, error) {
	stored := cfg.Stored
	switch {
	case cfg.Flag != "":
		a, fixed, err := fromFlag(cfg.Flag, stored.Addr, ifaces)
		return Choice{Advertised: a, Note: a.Reason, Fixed: fixed}, err
	case boundAddr(cfg.Bind).IsValid():
		a := Advertised{Addr: boundAddr(cfg.Bind), Reason: "--bind"}
		return Choice{Advertised: a, Note: a.Reason, Fixed: true}, nil
	case !stored.Addr.IsValid() || cfg.Peer != "" && cfg.Peer != stored.Peer:
		a := fromNetwork(cfg.Peer, source, ifaces)
		return Choice{Advertised: a, Note: a.Reason}, nil
	}
	if a, note := fromStored(stored, ifaces); a.Addr.IsValid() {
		return Choice{Advertised: a, Note: note, Fixed: stored.isExternal()}, nil
	}
	missing := cmp.Or(stored.Interface, stored.Addr.String())
	a := fromNetwork(cfg.Peer, source, ifaces)
	if a.Addr.IsLoopback() {
		return Choice{Advertised: stored, Note: "as before, though " + missing + " is currently unavailable", Temporary: true}, nil
	}
	return Choice{Advertised: a, Note: a.Reason + ", until " + missing + " is available again", Temporary: true}, nil
}

// fromStored returns the address that an earlier run advertised if this machine still has it, or else the current
// address of the same interface. The result is invalid if there is neither.
func fromStored(stored Advertised, ifaces []NetInterface) (now Advertised, note string) {
	note = "as before"
	if stored.Reason != "" {
		note += ": " + stored.Reason
	}
	if stored.isExternal() || interfaceOf(stored.Addr, ifaces) != "" {
		return stored, note
	}
	was := stored.Addr
	stored.Addr = addressOfInterface(stored.Interface, was, ifaces)
	return stored, fmt.Sprintf("previously %s: %s", was, stored.Reason)
}

// fromNetwork chooses an address if neither the user nor an earlier run has.
func fromNetwork(peer string, source netip.Addr, ifaces []NetInterface) Advertised {
	switch {
	case peer != "" && source.IsValid():
		return Advertised{Addr: source, Reason: "the way to " + peer}
	case source.IsValid() && !source.IsLoopback() && !discover.IsEngineInterface(interfaceOf(source, ifaces)):
		return Advertised{Addr: source, Reason: "the default route"}
	}
	for _, i := range ifaces {
		if !discover.IsEngineInterface(i.Name) && len(i.Addrs) > 0 && !i.Addrs[0].IsLoopback() {
			return Advertised{Addr: i.Addrs[0], Reason: "the first address; there is no default route"}
		}
	}
	return Advertised{Addr: loopback, Reason: "no other address: reachable only from this host"}
}

// SplitAdvertise splits the value of --advertise into an address or interface name, and a port,
// which is 0 if it is missing.
func SplitAdvertise(flag string) (host string, port int, err error) {
	if _, err := netip.ParseAddr(flag); err == nil || !strings.Contains(flag, ":") {
		return flag, 0, nil
	}
	host, p, err := net.SplitHostPort(flag)
	n, perr := strconv.ParseUint(p, 10, 16)
	if err != nil || perr != nil || n == 0 || host == "" {
		return "", 0, fmt.Errorf("--advertise %q: expected an address or an interface, with an optional :PORT", flag)
	}
	return host, int(n), nil
}

// fromFlag returns the address that --advertise stands for. If it names an interface with several
// addresses, the one in use is preferred. fixed is true if it is an address.
func fromFlag(flag string, used netip.Addr, ifaces []NetInterface) (a Advertised, fixed bool, err error) {
	host, port, err := SplitAdvertise(flag)
	if err != nil {
		return a, false, err
	}
	if addr, err := netip.ParseAddr(host); err == nil {
		if addr.IsUnspecified() || addr.IsMulticast() {
			return a, false, fmt.Errorf("--advertise %s: no other node can reach that address", host)
		}
		return Advertised{Addr: addr.Unmap(), Port: port, Reason: reasonFlag}, true, nil
	}
	if addr := addressOfInterface(host, used, ifaces); addr.IsValid() {
		return Advertised{Addr: addr, Port: port, Reason: reasonFlag}, false, nil
	}
	names := make([]string, len(ifaces))
	for i, iface := range ifaces {
		names[i] = iface.Name
	}
	return a, false, fmt.Errorf("--advertise %q: expected an IP address or an interface that has an address (available: %s)",
		host, strings.Join(names, ", "))
}

// addressOfInterface returns the address of an interface: the one in use if the interface still has
// it, else the first of the same family, else the first. It is invalid if there is none.
func addressOfInterface(name string, used netip.Addr, ifaces []NetInterface) netip.Addr {
	for _, i := range ifaces {
		if i.Name != name || len(i.Addrs) == 0 {
			continue
		}
		if slices.Contains(i.Addrs, used) {
			return used
		}
		same := slices.IndexFunc(i.Addrs, func(a netip.Addr) bool { return a.BitLen() == used.BitLen() })
		return i.Addrs[max(same, 0)]
	}
	return netip.Addr{}
}

// boundAddr returns the only address that the node listens on. It is invalid if the node listens on
// all.
func boundAddr(bind string) netip.Addr {
	addr, err := netip.ParseAddr(bind)
	if err != nil || addr.IsUnspecified() {
		return netip.Addr{}
	}
	return addr.Unmap()
}
