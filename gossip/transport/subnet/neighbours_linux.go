package subnet

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/gossip/members"
)

// resolved has the states of a neighbour whose address the kernel has looked up. It excludes entries that an administrator has made.
const resolved = unix.NUD_REACHABLE | unix.NUD_STALE | unix.NUD_DELAY | unix.NUD_PROBE

// tunnels are the kinds of interface on which lookups also fail when a VPN or the network below is down.
var tunnels = []string{"tun", "vxlan", "geneve", "gretap", "ip6gretap"}

// repeatLookups deletes the cached result of a host's lookup, so that the next packet repeats it. That needs CAP_NET_ADMIN. It also has the
// routers on the host's subnet looked up.
func repeatLookups(ip netip.Addr) {
	for head, entry := range neighbours(ip) {
		if isResolved(head) {
			execute(unix.RTM_DELNEIGH, netlink.Acknowledge, entry)
		}

		routers, _ := defaultRouters(head.Ifindex)
		for _, router := range routers {
			askRouter(router, head.Ifindex)
		}
	}
}

func isResolved(head unix.NdMsg) bool {
	return head.State&resolved != 0 && head.Flags&unix.NTF_EXT_LEARNED == 0
}

// lookupFailed reports whether a dial has failed in the address lookup. Its error alone does not tell: the ICMP message of a router or a
// firewall causes the same, and so does the loss of this machine's own network.
func lookupFailed(ip netip.Addr, dialErr error, lostAt time.Time) (failed bool) {
	if !errors.Is(dialErr, unix.EHOSTUNREACH) {
		return false
	}
	for head := range neighbours(ip) {
		// The next packet has often begun another lookup already.
		if head.State&(unix.NUD_FAILED|unix.NUD_INCOMPLETE) == 0 {
			return false
		}

		routers, hasDefaultRoute := defaultRouters(head.Ifindex)
		answers := func(router netip.Addr) bool { return hasAnswered(router, head.Ifindex, lostAt) }
		lookup := members.FailedLookup{
			OnWorkingLAN:    isWorkingLAN(head.Ifindex),
			HasDefaultRoute: hasDefaultRoute,
			RouterAnswers:   slices.ContainsFunc(routers, answers),
		}
		if !lookup.ProvesMissing() {
			return false
		}
		failed = true
	}
	return failed
}

// neighbours returns the entries that the kernel's neighbour table has for an address, by their heads.
func neighbours(ip netip.Addr) map[unix.NdMsg][]byte {
	found := map[unix.NdMsg][]byte{}
	for _, entry := range execute(unix.RTM_GETNEIGH, netlink.Dump, make([]byte, unix.SizeofNdMsg)) {
		var head unix.NdMsg
		size, err := binary.Decode(entry.Data, binary.NativeEndian, &head)
		if err == nil && bytes.Equal(attribute(entry.Data[size:], unix.NDA_DST), ip.AsSlice()) {
			found[head] = entry.Data
		}
	}
	return found
}

// isWorkingLAN reports whether an interface has a carrier, and is no tunnel.
func isWorkingLAN(index int32) bool {
	request, _ := binary.Append(nil, binary.NativeEndian, unix.IfInfomsg{Index: index}) // cannot fail for this type
	links := execute(unix.RTM_GETLINK, 0, request)
	if len(links) == 0 {
		return false
	}

	var head unix.IfInfomsg
	size, err := binary.Decode(links[0].Data, binary.NativeEndian, &head)
	kind := attribute(attribute(links[0].Data[size:], unix.IFLA_LINKINFO), unix.IFLA_INFO_KIND)
	return err == nil && head.Flags&unix.IFF_RUNNING != 0 && !slices.Contains(tunnels, unix.ByteSliceToString(kind))
}

// attribute returns the value of one of the encoded attributes, or nil.
func attribute(encoded []byte, kind uint16) []byte {
	decoder, err := netlink.NewAttributeDecoder(encoded)
	for err == nil && decoder.Next() {
		if decoder.Type() == kind {
			return decoder.Bytes()
		}
	}
	return nil
}

// execute sends one request of rtnetlink(7), and returns the replies. After an error there are none, so no host counts as missing.
func execute(kind netlink.HeaderType, flags netlink.HeaderFlags, body []byte) []netlink.Message {
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, nil)
	if err != nil {
		return nil
	}
	defer conn.Close()

	replies, _ := conn.Execute(netlink.Message{Header: netlink.Header{Type: kind, Flags: netlink.Request | flags}, Data: body})
	return replies
}
