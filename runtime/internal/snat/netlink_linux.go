package snat

import (
	"encoding/binary"
	"os"
	"slices"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// request is a netlink message type of conntrack: what the kernel is to do with an entry.
type request uint16

const (
	newEntry request = iota
	getEntry
	deleteEntry
)

// netfilterHeader is the struct nfgenmsg that precedes the attributes of each message.
var netfilterHeader = [4]byte{unix.AF_INET, unix.NFNETLINK_V0}

// table is a netlink socket to conntrack, the kernel's table of connections. It is a plain socket, since the proxy opens one for each
// connection, and a [netlink.Conn] would double the CPU time of [Dialer.Dial].
type table int

func openTable() (table, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_NETFILTER)
	return table(fd), os.NewSyscallError("socket", err)
}

func (t table) close() { _ = unix.Close(int(t)) }

// ask sends a request to conntrack, and waits for the response. For getEntry it returns the attributes of the entry.
func (t table) ask(what request, about *netlink.AttributeEncoder) ([]byte, error) {
	message, err := encodeRequest(what, about)
	if err != nil {
		return nil, err
	}
	if err := unix.Sendto(int(t), message, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return nil, os.NewSyscallError("sendto", err)
	}

	reply := make([]byte, 4096)
	n, _, err := unix.Recvfrom(int(t), reply, 0)
	if err != nil {
		return nil, os.NewSyscallError("recvfrom", err)
	}
	return decodeReply(reply[:n])
}

// encodeRequest returns a message to which conntrack sends exactly one reply.
func encodeRequest(what request, about *netlink.AttributeEncoder) ([]byte, error) {
	attributes, err := about.Encode()
	if err != nil {
		return nil, err
	}
	body := slices.Concat(netfilterHeader[:], attributes)

	header := netlink.Header{
		Length: uint32(unix.SizeofNlMsghdr + len(body)),
		Type:   unix.NFNL_SUBSYS_CTNETLINK<<8 | netlink.HeaderType(what),
		Flags:  netlink.Request,
	}
	if what != getEntry { // getEntry has a reply of its own
		header.Flags |= netlink.Acknowledge
	}
	if what == newEntry {
		header.Flags |= netlink.Create | netlink.Excl
	}
	return netlink.Message{Header: header, Data: body}.MarshalBinary()
}

// decodeReply returns the attributes of a reply, or the error that it reports.
func decodeReply(b []byte) ([]byte, error) {
	var reply netlink.Message
	if err := reply.UnmarshalBinary(b); err != nil || len(reply.Data) < len(netfilterHeader) {
		return nil, os.NewSyscallError("recvfrom", unix.EBADMSG)
	}

	if reply.Header.Type == netlink.Error {
		if code := -int32(binary.NativeEndian.Uint32(reply.Data)); code != 0 {
			return nil, os.NewSyscallError("conntrack", unix.Errno(code))
		}
	}
	return reply.Data[len(netfilterHeader):], nil
}

// newAttributes returns an encoder for conntrack, whose numbers are in network byte order.
func newAttributes() *netlink.AttributeEncoder {
	encoder := netlink.NewAttributeEncoder()
	encoder.ByteOrder = binary.BigEndian
	return encoder
}

// nest adds the attributes of inner to outer, as one attribute of that kind.
func nest(outer *netlink.AttributeEncoder, kind uint16, inner *netlink.AttributeEncoder) {
	outer.Do(netlink.Nested|kind, inner.Encode)
}

// find returns the value of a nested netlink attribute, or nil if there is none. path has the kinds of the attributes from the outermost
// to the wanted one.
func find(attributes []byte, path ...uint16) []byte {
	if len(path) == 0 {
		return attributes
	}

	decoder, err := netlink.NewAttributeDecoder(attributes)
	if err != nil {
		return nil
	}
	for decoder.Next() {
		if decoder.Type() == path[0] {
			return find(decoder.Bytes(), path[1:]...)
		}
	}
	return nil
}
