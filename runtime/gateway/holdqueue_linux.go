package gateway

import (
	"encoding/binary"
	"errors"
	"net/netip"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// These numbers are from linux/netfilter/nfnetlink_queue.h.
const (
	messageVerdict, messageConfig     = 1, 2
	configCommand, configParams       = 1, 2
	commandBind, copyPacket           = 1, 2
	attributePacket, attributePayload = 1, 10
	attributeVerdict, attributeMark   = 2, 3
)

// A verdict says what becomes of a queued packet.
type verdict uint32

const (
	verdictDrop   verdict = 0
	verdictPass   verdict = 1
	verdictRepeat verdict = 4 // the packet goes through its chain again
)

// A synQueue is a netfilter queue. It holds up to 1,024 SYNs. The kernel drops further ones, and their clients send them again.
type synQueue struct {
	*netlink.Conn
	number uint16
}

// A syn is the first packet of a connection.
type syn struct {
	flow
	id []byte // in its queue
}

// openQueue creates the queue with that number in a network namespace.
func openQueue(namespace int, number uint16) (synQueue, error) {
	conn, err := netlink.Dial(unix.NETLINK_NETFILTER, &netlink.Config{NetNS: namespace})
	if err != nil {
		return synQueue{}, err
	}

	const copiedBytes = 64 // the longest IP header, and both ports
	q := synQueue{conn, number}
	_, err = q.Execute(q.message(messageConfig, netlink.Acknowledge,
		netlink.Attribute{Type: configCommand, Data: []byte{commandBind, 0, 0, 0}},
		netlink.Attribute{Type: configParams, Data: []byte{0, 0, 0, copiedBytes, copyPacket}},
	))
	err = errors.Join(err, q.SetReadBuffer(1<<20))
	if err != nil {
		q.Close()
	}
	return q, err
}

// each calls handle for every SYN, until q is closed.
func (q synQueue) each(handle func(syn)) {
	for {
		// The kernel reports overflows and verdicts on flushed packets as errors, after which the queue still works.
		messages, err := q.Receive()
		if err != nil && !errors.Is(err, unix.ENOBUFS) && !errors.Is(err, unix.ENOENT) {
			q.Close() // so that SYNs bypass it
			return
		}
		for _, m := range messages {
			handle(parseSYN(m.Data[4:]))
		}
	}
}

// parseSYN parses the attributes of a queued packet. The rules have read its TCP flags, so it is long enough to have ports.
func parseSYN(data []byte) (s syn) {
	attributes, _ := netlink.UnmarshalAttributes(data) // the kernel's are valid
	for _, a := range attributes {
		switch a.Type {
		case attributePacket:
			s.id = a.Data[:4]
		case attributePayload:
			ip := a.Data
			tcp := ip[4*(ip[0]&0x0f):]
			s.from = netip.AddrPortFrom(netip.AddrFrom4([4]byte(ip[12:])), binary.BigEndian.Uint16(tcp))
			s.to = netip.AddrPortFrom(netip.AddrFrom4([4]byte(ip[16:])), binary.BigEndian.Uint16(tcp[2:]))
		}
	}
	return s
}

// release gives s a mark, and takes it out of the queue. If that fails, the client sends its SYN again.
func (q synQueue) release(s syn, v verdict, mark uint32) {
	_, _ = q.Send(q.message(messageVerdict, 0,
		netlink.Attribute{Type: attributeVerdict, Data: append(binary.BigEndian.AppendUint32(nil, uint32(v)), s.id...)},
		netlink.Attribute{Type: attributeMark, Data: binary.BigEndian.AppendUint32(nil, mark)},
	))
}

func (q synQueue) message(kind netlink.HeaderType, flags netlink.HeaderFlags, attributes ...netlink.Attribute) netlink.Message {
	head := binary.BigEndian.AppendUint16([]byte{unix.AF_UNSPEC, unix.NFNETLINK_V0}, q.number)
	body, _ := netlink.MarshalAttributes(attributes) // it fails only for oversized ones
	return netlink.Message{
		Header: netlink.Header{Type: unix.NFNL_SUBSYS_QUEUE<<8 | kind, Flags: netlink.Request | flags},
		Data:   append(head, body...),
	}
}
