package gateway

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/google/nftables/xt"
	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/runtime"
)

// holdAddress is where a holder listens, in the gateway's network namespace.
var holdAddress = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// markFor returns the mark that sends a SYN to the holder with that port. Its first bytes are the port, as tproxy reads it. So an agent
// can still accept its clients after its successor has replaced the rules.
func markFor(port uint16) uint32 {
	return binary.NativeEndian.Uint32([]byte{byte(port >> 8), byte(port), 0, 0})
}

// writeHoldRules sends the SYNs for those ports of the addresses that have no listener to a queue. It replaces the rules of earlier agents.
//
// The rules need neither renewal nor removal. SYNs bypass the queue once its agent has exited. If the agent is frozen, the first
// retransmission after [runtime.HoldTime] bypasses it.
func writeHoldRules(namespace int, addresses netip.Prefix, queue uint16) error {
	c, err := nftables.New(nftables.WithNetNSFd(namespace))
	if err != nil {
		return err
	}
	table := c.AddTable(&nftables.Table{Name: "orch-hold", Family: nftables.TableFamilyIPv4})
	chain := c.AddChain(&nftables.Chain{
		Table: table, Name: "hold", Type: nftables.ChainTypeFilter,
		Hooknum: nftables.ChainHookPrerouting, Priority: nftables.ChainPriorityRaw,
	})
	c.FlushChain(chain) // deleting it would drop the SYNs that the previous agent holds
	rule := func(clauses ...clause) {
		c.AddRule(&nftables.Rule{Table: table, Chain: chain, Exprs: slices.Concat(clauses...)})
	}
	accept := clause{&expr.Verdict{Kind: expr.VerdictAccept}}

	// Only SYNs for the addresses get past these rules.
	const synFlag, rstFlag, ackFlag = 0x02, 0x04, 0x10
	flags := masked(field(expr.PayloadBaseTransportHeader, 13, 1), synFlag|rstFlag|ackFlag)
	network := masked(field(expr.PayloadBaseNetworkHeader, 16, 4), net.CIDRMask(addresses.Bits(), 32)...)
	rule(clause{&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1}}, isNot(unix.IPPROTO_TCP), accept)
	rule(flags, isNot(synFlag), accept)
	rule(network, isNot(addresses.Masked().Addr().AsSlice()...), accept)

	// A holder has accepted the client, or the port has an ordinary listener.
	isMarked := slices.Concat(clause{&expr.Meta{Key: expr.MetaKeyMARK, Register: 1}}, isNot(0, 0, 0, 0))
	rule(isMarked, clause{
		&expr.Immediate{Register: 2, Data: holdAddress.AsSlice()},
		&expr.TProxy{Family: unix.NFPROTO_IPV4, RegAddr: 2, RegPort: 1},
	})
	rule(isMarked, accept)
	rule(clause{&expr.Socket{Key: expr.SocketKeyTransparent, Register: 1}}, isNot(1), accept)

	// A SYN is overdue if it has been seen, but is no longer fresh. Its ports and sequence number identify it.
	identity := field(expr.PayloadBaseTransportHeader, 0, 8)
	keyType := nftables.TypeInteger
	keyType.Bytes = 8
	for i, name := range []string{"seen", "fresh"} {
		set := &nftables.Set{Table: table, ID: uint32(i + 1), Name: name, KeyType: keyType, Dynamic: true, HasTimeout: true, Size: 1 << 14}
		err = errors.Join(err, c.AddSet(set, nil))
	}
	rule(identity, clause{
		&expr.Lookup{SourceRegister: 1, SetName: "seen"},
		&expr.Lookup{SourceRegister: 1, SetName: "fresh", Invert: true},
	}, accept)
	rule(identity, clause{
		&expr.Dynset{SrcRegKey: 1, SetName: "fresh", Timeout: runtime.HoldTime},
		&expr.Dynset{SrcRegKey: 1, SetName: "seen", Timeout: 4 * runtime.HoldTime},
	})

	// Some kernels lack the queue statement of nftables, so this uses the target of iptables. A truncated packet has no flags, and is left
	// to the kernel.
	const queues, bypass = 1, 1
	options, _ := binary.Append(nil, binary.NativeEndian, []uint16{queue, queues, bypass, 0}) // it cannot fail for this type
	rule(flags, clause{&expr.Target{Name: "NFQUEUE", Rev: 3, Info: new(xt.Unknown(options))}})
	return errors.Join(err, c.Flush())
}

// A clause is a part of a rule. Clauses pass their value on in register 1.
type clause []expr.Any

func field(header expr.PayloadBase, offset, length uint32) clause {
	return clause{&expr.Payload{Base: header, Offset: offset, Len: length, DestRegister: 1}}
}

func masked(value clause, mask ...byte) clause {
	return append(value, &expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: uint32(len(mask)), Mask: mask, Xor: make([]byte, len(mask))})
}

func isNot(value ...byte) clause {
	return clause{&expr.Cmp{Op: expr.CmpOpNeq, Register: 1, Data: value}}
}
