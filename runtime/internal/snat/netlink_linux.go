package snat

import (
	"encoding/binary"
	"os"

	"golang.org/x/sys/unix"
)

// request is a netlink message type of conntrack: what the kernel is to do with an entry.
type request uint16

const (
	newEntry request = iota
	getEntry
	deleteEntry
)

// table is a netlink socket to conntrack, the kernel's table of connections.
type table int

func openTable() (table, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_NETFILTER)
	return table(fd), os.NewSyscallError("socket", err)
}

func (t table) close() { _ = unix.Close(int(t)) }

// ask sends a request with the attributes about to conntrack, and waits for the response. For getEntry it returns the attributes of the
// entry.
func (t table) ask(what request, about []byte) ([]byte, error) {
	const head = unix.SizeofNlMsghdr + 4 // with the family and the version
	flags := uint16(unix.NLM_F_REQUEST)
	if what != getEntry { // getEntry has a response of its own
		flags |= unix.NLM_F_ACK
	}
	if what == newEntry {
		flags |= unix.NLM_F_CREATE | unix.NLM_F_EXCL
	}
	b := binary.NativeEndian.AppendUint32(nil, uint32(head+len(about)))
	b = binary.NativeEndian.AppendUint16(b, unix.NFNL_SUBSYS_CTNETLINK<<8|uint16(what))
	b = binary.NativeEndian.AppendUint16(b, flags)
	b = append(b, 0, 0, 0, 0, 0, 0, 0, 0) // no numbers, since there is one request at a time
	b = append(b, unix.AF_INET, 0, 0, 0)  // the version is 0
	if err := unix.Sendto(int(t), append(b, about...), 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return nil, os.NewSyscallError("sendto", err)
	}
	answer := make([]byte, 4096)
	n, _, err := unix.Recvfrom(int(t), answer, 0)
	if err == nil && n < head {
		err = unix.EBADMSG
	}
	if err != nil {
		return nil, os.NewSyscallError("recvfrom", err)
	}
	if binary.NativeEndian.Uint16(answer[4:]) == unix.NLMSG_ERROR {
		if code := -int32(binary.NativeEndian.Uint32(answer[unix.SizeofNlMsghdr:])); code != 0 {
			return nil, os.NewSyscallError("conntrack", unix.Errno(code))
		}
	}
	return answer[head:n], nil
}

// attribute encodes a netlink attribute of that kind, whose value is the concatenation of parts. The parts may be nested attributes.
func attribute(kind uint16, parts ...[]byte) []byte {
	b := make([]byte, 4)
	for _, p := range parts {
		b = append(b, p...)
	}
	binary.NativeEndian.PutUint16(b, uint16(len(b)))
	binary.NativeEndian.PutUint16(b[2:], kind)
	return append(b, make([]byte, -len(b)&3)...)
}

// find returns the value of a nested netlink attribute, or nil if there is none. path has the kinds of the attributes from the outermost
// to the wanted one.
func find(attributes []byte, path ...uint16) []byte {
	if len(path) == 0 {
		return attributes
	}
	for b := attributes; len(b) >= 4; {
		size := int(binary.NativeEndian.Uint16(b))
		if size < 4 || size > len(b) {
			return nil
		}
		if binary.NativeEndian.Uint16(b[2:])&^unix.NLA_F_NESTED == path[0] {
			return find(b[4:size], path[1:]...)
		}
		b = b[min((size+3)&^3, len(b)):]
	}
	return nil
}

func number16(n uint16) []byte { return binary.BigEndian.AppendUint16(nil, n) }
func number32(n uint32) []byte { return binary.BigEndian.AppendUint32(nil, n) }
