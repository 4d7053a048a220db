package presence

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
)

// A probe checks whether the gossip port of another node answers by UDP. memberlist's own ping does not serve for this, because it ignores
// answers that take longer than the profile's probe timeout. On a busy machine all answers do.
//
// A probe contains no name in clear text. Only the boot for which it is meant answers it, and only if the sender has the key. The answer
// is not longer than the probe, so a forged sender address cannot be used to flood another host.

const (
	// udpMagic begins orch's own datagrams on the gossip port. Those of memberlist begin with the
	// byte 244, of its label.
	udpMagic            = "orch-udp"
	udpProbe            = 'q'
	udpProxy            = 'p' // a probe of a boot behind NAT, sent to a node that has a connection with it
	udpAnswer           = 'a'
	udpProbeInterval    = 150 * time.Millisecond // between retransmissions of a probe
	maxUDPProbeInterval = 500 * time.Millisecond
	maxProxied          = 8 // probes that a node passes on at once
)

type udpNonce [16]byte

// pendingProbe is a probe without an answer yet.
type pendingProbe struct {
	name     string        // Serf name of the boot that can answer
	answered chan struct{} // has room for one value
}

// handleOwn handles p if it is one of orch's own datagrams. If not, it returns false.
func (t *transport) handleOwn(p *memberlist.Packet) bool {
	body, ours := bytes.CutPrefix(p.Buf, []byte(udpMagic))
	if !ours {
		return false
	}
	var nonce udpNonce
	if len(body) != 1+len(nonce)+sha256.Size {
		return true
	}
	copy(nonce[:], body[1:])
	is := func(kind byte, name string) bool { return hmac.Equal(p.Buf, t.datagram(kind, nonce, name)) }
	switch body[0] {
	case udpProbe:
		if is(udpProbe, t.name) {
			// If the answer is lost, the probe's next retransmission is answered.
			_, _ = t.WriteTo(t.datagram(udpAnswer, nonce, t.name), p.From.String())
		}
	case udpProxy:
		for _, name := range t.carried() {
			if is(udpProxy, name) {
				t.answerFor(name, nonce, p.From)
			}
		}
	case udpAnswer:
		t.mu.Lock()
		q, asked := t.probes[nonce]
		t.mu.Unlock()
		if asked && is(udpAnswer, q.name) {
			wakeUp(q.answered)
		}
	}
	return true
}

// carried returns the Serf names of the boots with which gossip goes over a connection.
func (t *transport) carried() (names []string) {
	for id, boot := range t.router.Carried() {
		names = append(names, serfName(id, boot))
	}
	return names
}

// answerFor pings a boot over its connection, and answers a probe in its place if it is alive. It does not wait, and ignores the probe if
// too many are under way.
func (t *transport) answerFor(name string, nonce udpNonce, to net.Addr) {
	select {
	case t.proxying <- struct{}{}:
	default:
		return
	}
	go func() {
		defer func() { <-t.proxying }()
		if t.pingFor(name, netip.AddrPortFrom(loopback, 0)) { // without its connection, the ping goes nowhere
			_, _ = t.WriteTo(t.datagram(udpAnswer, nonce, name), to.String())
		}
	}()
}

// datagram returns a probe of the boot with that name, or its answer.
func (t *transport) datagram(kind byte, nonce udpNonce, name string) []byte {
	b := append(append([]byte(udpMagic), kind), nonce[:]...)
	mac := hmac.New(sha256.New, t.key)
	mac.Write(b)
	mac.Write([]byte(name))
	return mac.Sum(b)
}

// probe reports whether the boot with that name answers at to before ctx ends. It retransmits one probe, and
// accepts an answer to any transmission, however late.
func (t *transport) probe(ctx context.Context, to netip.AddrPort, name string) bool {
	return t.ask(ctx, udpProbe, to, name)
}

// ask is like probe, for a datagram of the kind udpProbe or udpProxy.
func (t *transport) ask(ctx context.Context, kind byte, to netip.AddrPort, name string) bool {
	var nonce udpNonce
	_, _ = rand.Read(nonce[:]) // never fails
	q := pendingProbe{name: name, answered: make(chan struct{}, 1)}
	t.mu.Lock()
	t.probes[nonce] = q
	t.mu.Unlock()
	defer func() {
		t.mu.Lock()
		delete(t.probes, nonce)
		t.mu.Unlock()
	}()
	for wait := udpProbeInterval; ; wait = min(wait*3/2, maxUDPProbeInterval) { // a node that is too busy to answer must not get more to do
		// After an error, the next retransmission may still get through.
		_, _ = t.WriteTo(t.datagram(kind, nonce, name), to.String())
		select {
		case <-q.answered:
			return true
		case <-ctx.Done():
			return false
		case <-time.After(wait):
		}
	}
}
