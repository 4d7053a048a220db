package snat

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net/netip"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// The attributes of a conntrack entry, from linux/netfilter/nfnetlink_conntrack.h.
const (
	attrOriginal = 1 // the connection, as its first packet shows it
	attrReply    = 2 // the same, as the answers show it
	attrStatus   = 3
	attrInfo     = 4 // of the protocol
	attrSource   = 6 // what the server is to see as its client
	attrTimeout  = 7 // in seconds

	// Those inside of others have numbers of their own.
	attrTCP, attrState                     = 1, 1
	attrAddresses, attrProtocol            = 1, 2
	attrFrom, attrTo                       = 1, 2
	attrNumber, attrFromPort, attrToPort   = 1, 2, 3
	attrFirstAddress, attrLastAddress      = 1, 2
	attrPorts, attrFirstPort, attrLastPort = 3, 1, 2
)

const (
	stateTimeWait = 7
	stateClose    = 8

	statusAnswered = 2 // a bit
)

// firstPacket is how many seconds a new conntrack entry lasts without a packet. The first packet follows at once.
const firstPacket = 10

// add creates the conntrack entry for a connection from from to to that is about to begin, so that its server sees client as the source.
// If client has no port, the kernel chooses one. add fails with EEXIST if such a connection exists already.
func (t table) add(from, to, client netip.AddrPort) error {
	entry := entryKey(from, to)
	nest(entry, attrReply, tuple(to, from))
	nest(entry, attrSource, sourceRange(client))
	entry.Uint32(attrTimeout, firstPacket)

	_, err := t.ask(newEntry, entry)
	if errors.Is(err, unix.EEXIST) && t.dropEnded(from, to) {
		_, err = t.ask(newEntry, entry)
	}
	return err
}

// dropEnded deletes the conntrack entry of a connection if the connection has ended, and reports whether it has done so. The kernel
// would keep the entry for two minutes.
func (t table) dropEnded(from, to netip.AddrPort) bool {
	which := entryKey(from, to)
	entry, err := t.ask(getEntry, which)
	if err != nil {
		return false
	}
	state := find(entry, attrInfo, attrTCP, attrState)
	if len(state) != 1 || state[0] != stateTimeWait && state[0] != stateClose {
		return false
	}
	_, err = t.ask(deleteEntry, which)
	return err == nil
}

// check fails unless the server of a connection sees client. It fails with ErrUnchanged if the kernel has not
// used the entry, and with EEXIST if the entry was gone too early. That happens if the server takes the connection
// for an earlier one at first.
func (t table) check(from, to netip.AddrPort, client netip.Addr) error {
	entry, err := t.ask(getEntry, entryKey(from, to))
	if err != nil {
		return err
	}
	if status := find(entry, attrStatus); len(status) != 4 || binary.BigEndian.Uint32(status)&statusAnswered == 0 {
		return ErrUnchanged
	}
	if !bytes.Equal(find(entry, attrReply, attrAddresses, attrTo), client.AsSlice()) {
		return unix.EEXIST
	}
	return nil
}

// entryKey returns the attributes that identify the entry of a connection.
func entryKey(from, to netip.AddrPort) *netlink.AttributeEncoder {
	key := newAttributes()
	nest(key, attrOriginal, tuple(from, to))
	return key
}

// tuple returns the attributes of one direction of a TCP connection.
func tuple(from, to netip.AddrPort) *netlink.AttributeEncoder {
	addresses := newAttributes()
	addresses.Bytes(attrFrom, from.Addr().AsSlice())
	addresses.Bytes(attrTo, to.Addr().AsSlice())

	protocol := newAttributes()
	protocol.Uint8(attrNumber, unix.IPPROTO_TCP)
	protocol.Uint16(attrFromPort, from.Port())
	protocol.Uint16(attrToPort, to.Port())

	both := newAttributes()
	nest(both, attrAddresses, addresses)
	nest(both, attrProtocol, protocol)
	return both
}

// sourceRange returns the attributes of a NAT range that contains only client. Port 0 allows any port.
func sourceRange(client netip.AddrPort) *netlink.AttributeEncoder {
	source := newAttributes()
	source.Bytes(attrFirstAddress, client.Addr().AsSlice())
	source.Bytes(attrLastAddress, client.Addr().AsSlice())

	if client.Port() != 0 {
		ports := newAttributes()
		ports.Uint16(attrFirstPort, client.Port())
		ports.Uint16(attrLastPort, client.Port())
		nest(source, attrPorts, ports)
	}
	return source
}
