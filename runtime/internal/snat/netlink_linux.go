package snat

import (
	"encoding/binary"
	"errors"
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

// table is a netlink socket to conntrack, the kernel's table of connections.
type table struct{ conn *netlink.Conn }

func openTable() (table, error) {
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, nil)
	return table{conn}, err
}

func (t table) close() { _ = t.conn.Close() }

// ask sends a request to conntrack, and waits for the response. For getEntry it returns the attributes of the entry.
func (t table) ask(what request, about *netlink.AttributeEncoder) ([]byte, error) {
	attributes, err := about.Encode()
	if err != nil {
		return nil, err
	}

	header := netlink.Header{Type: unix.NFNL_SUBSYS_CTNETLINK<<8 | netlink.HeaderType(what), Flags: netlink.Request | netlink.Acknowledge}
	if what == newEntry {
		header.Flags |= netlink.Create | netlink.Excl
	}
	if _, err := t.conn.Send(netlink.Message{Header: header, Data: slices.Concat(netfilterHeader[:], attributes)}); err != nil {
		return nil, err
	}

	entry, err := t.receive()
	if errno, ok := errors.AsType[unix.Errno](err); ok {
		return nil, os.NewSyscallError("conntrack", errno)
	}
	return entry, err
}

// receive reads up to the acknowledgement of a request, and returns the attributes of the entry before it, if any. Even getEntry needs an
// acknowledgement: conntrack flags its reply as multipart, but sends no final part.
func (t table) receive() (entry []byte, err error) {
	for {
		replies, err := t.conn.Receive()
		if err != nil {
			return nil, err
		}

		for _, reply := range replies {
			if reply.Header.Type == netlink.Error { // with the code 0, or Receive would have failed
				return entry, nil
			}
			if len(reply.Data) < len(netfilterHeader) {
				return nil, unix.EBADMSG
			}
			entry = reply.Data[len(netfilterHeader):]
		}
	}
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
