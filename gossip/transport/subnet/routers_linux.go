package subnet

import (
	"encoding/binary"
	"iter"
	"net"
	"net/netip"
	"strconv"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

const (
	discardPort = 9
	clockTick   = 10 * time.Millisecond // the unit of the times in the neighbour table
)

// defaultRouters returns the gateways of the default routes on an interface, and whether this machine may have any default route. It
// reads all routing tables, for IPv4 and IPv6.
func defaultRouters(index int32) (routers []netip.Addr, hasDefaultRoute bool) {
	routes := execute(unix.RTM_GETROUTE, netlink.Dump, make([]byte, unix.SizeofRtMsg))
	for _, route := range routes {
		var head unix.RtMsg
		size, err := binary.Decode(route.Data, binary.NativeEndian, &head)
		if err != nil || head.Dst_len != 0 || head.Type != unix.RTN_UNICAST {
			continue
		}
		hasDefaultRoute = true

		for hop, attributes := range nextHops(route.Data[size:]) {
			if router, ok := netip.AddrFromSlice(attribute(attributes, unix.RTA_GATEWAY)); ok && hop.Ifindex == index {
				routers = append(routers, router)
			}
		}
	}
	return routers, hasDefaultRoute || len(routes) == 0 // only an error leaves no route at all
}

// nextHops yields the interface and the attributes of each path of a route.
func nextHops(route []byte) iter.Seq2[unix.RtNexthop, []byte] {
	return func(yield func(unix.RtNexthop, []byte) bool) {
		var hop unix.RtNexthop
		if _, err := binary.Decode(attribute(route, unix.RTA_OIF), binary.NativeEndian, &hop.Ifindex); err == nil {
			yield(hop, route)
			return
		}

		for paths := attribute(route, unix.RTA_MULTIPATH); ; paths = paths[hop.Len:] {
			size, err := binary.Decode(paths, binary.NativeEndian, &hop)
			if err != nil || !yield(hop, paths[size:hop.Len]) {
				return
			}
		}
	}
}

// askRouter has the kernel look up a router's address again. The cached address stays in use, so that no traffic waits for the answer.
func askRouter(router netip.Addr, index int32) {
	for head, entry := range neighbours(router) {
		if head.Ifindex == index && isResolved(head) {
			head.State = unix.NUD_PROBE
			_, _ = binary.Encode(entry, binary.NativeEndian, head) // the head was decoded from there
			execute(unix.RTM_NEWNEIGH, netlink.Acknowledge|netlink.Replace, entry)
		}
	}

	// A packet begins the lookup if no address is cached. Without CAP_NET_ADMIN, it does so once the cached one has expired.
	target := netip.AddrPortFrom(router.WithZone(strconv.Itoa(int(index))), discardPort)
	if conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(target)); err == nil {
		_, _ = conn.Write(nil) // after an error, the router has not answered
		_ = conn.Close()
	}
}

// hasAnswered reports whether a router has answered since the given time, and no lookup of its address has failed afterwards.
func hasAnswered(router netip.Addr, index int32, since time.Time) bool {
	for head, entry := range neighbours(router) {
		var confirmedAgo uint32 // the first field of struct nda_cacheinfo
		_, err := binary.Decode(attribute(entry[unix.SizeofNdMsg:], unix.NDA_CACHEINFO), binary.NativeEndian, &confirmedAgo)
		isRecent := err == nil && time.Duration(confirmedAgo)*clockTick <= time.Since(since)+clockTick
		if head.Ifindex == index && isResolved(head) && isRecent {
			return true
		}
	}
	return false
}
