package lan

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/gossip/discover"
	"github.com/exitae337/orchestergo/peer/core/addresses"
)

// An inventory is what the kernel says about the network of the machine.
type inventory struct {
	interfaces []net.Interface
	addresses  []ownAddress
	routers    []netip.Addr
	isWireless func(name string) bool
}

// An ownAddress is an IPv4 address of an interface.
type ownAddress struct {
	netip.Prefix
	index    int  // of the interface
	floating bool // it is as Assign makes them
}

// Find implements Machine.
func (This) Find(ip netip.Addr) (Link, error) {
	interfaces, errInterfaces := net.Interfaces()
	own, errAddresses := listAddresses()
	routers, errRouters := listRouters()
	if err := errors.Join(errInterfaces, errAddresses, errRouters); err != nil {
		return Link{}, fmt.Errorf("cannot read its interfaces: %w", err)
	}
	return inventory{interfaces, own, routers, isWireless}.find(ip)
}

func isWireless(name string) bool {
	_, err := os.Stat("/sys/class/net/" + name + "/phy80211")
	return err == nil
}

// find returns the link that has ip already, or else the first that can have it.
func (v inventory) find(ip netip.Addr) (Link, error) {
	var links []Link
	why := ErrOtherSubnet
	for _, a := range v.addresses {
		if a.floating || !a.Contains(ip) {
			continue
		}
		switch {
		case a.Addr() == ip:
			return Link{}, errors.New("already uses this address as its own")
		case slices.Contains(v.routers, ip):
			return Link{}, errors.New("uses this address as its router")
		case !a.Contains(ip.Prev()), !a.Contains(ip.Next()):
			return Link{}, fmt.Errorf("this is the network or broadcast address of %s", a.Masked())
		}
		l, err := v.link(a, ip)
		if err != nil {
			why = err
			continue
		}
		links = append(links, l)
	}
	if len(links) == 0 {
		return Link{}, why
	}
	assigned := slices.IndexFunc(links, func(l Link) bool { return l.Assigned })
	return links[max(assigned, 0)], nil
}

// link returns the interface of a, whose subnet has ip, or why that interface cannot have ip.
func (v inventory) link(a ownAddress, ip netip.Addr) (Link, error) {
	at := slices.IndexFunc(v.interfaces, func(i net.Interface) bool { return i.Index == a.index })
	if at < 0 {
		return Link{}, ErrOtherSubnet
	}
	i := v.interfaces[at]
	switch {
	case len(i.HardwareAddr) != macSize, i.Flags&net.FlagBroadcast == 0, discover.IsEngineInterface(i.Name):
		return Link{}, fmt.Errorf("%s is not a LAN interface", i.Name)
	case v.isWireless(i.Name):
		return Link{}, fmt.Errorf("%s is on Wi-Fi, which loses broadcasts", i.Name)
	case i.Flags&net.FlagRunning == 0:
		return Link{}, fmt.Errorf("%s has no carrier", i.Name)
	}
	l := Link{Name: i.Name, Index: i.Index, MAC: macOf(i.HardwareAddr)}
	l.Assigned = slices.Contains(v.addresses, ownAddress{netip.PrefixFrom(ip, 32), i.Index, true})
	for _, own := range v.interfaces {
		l.Own = append(l.Own, macOf(own.HardwareAddr))
	}
	if at := slices.IndexFunc(v.routers, a.Contains); at >= 0 {
		l.Router = v.routers[at]
	}
	return l, nil
}

func macOf(a net.HardwareAddr) addresses.MAC { return addresses.MAC(a.String()) }
