package presence

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// udpMagic begins orch's own datagrams on the gossip port. Those of memberlist begin with the
	// byte 244, of its label.
	udpMagic         = "orch-udp"
	udpProbe         = 'q'
	udpAnswer        = 'a'
	udpProbeInterval = 150 * time.Millisecond // between retransmissions of a probe
	// maxBindTries is how many ports are tried if any will do. One that is free for TCP may be
	// taken for UDP.
	maxBindTries = 10
)

type udpNonce [16]byte

// udpProber is memberlist's transport on real sockets. It shields memberlist from senders without the key (see
// streamGate), and can check whether the gossip port of another node answers by UDP. memberlist's own ping does
// not serve for this, because it ignores answers that take longer than the profile's probe timeout. On a busy
// machine all answers do.
//
// A probe contains no name in clear text. Only the boot for which it is meant answers it, and only
// if the sender has the key. The answer is not longer than the probe, so a forged sender address
// cannot be used to flood another host.
type udpProber struct {
	*memberlist.NetTransport
	key        []byte
	name       string                  // Serf name of this boot
	packets    chan *memberlist.Packet // for memberlist
	gate       *streamGate
	lastPacket atomic.Int64 // when the last packet arrived, in Unix ns
	closing    chan struct{}
	closed     chan struct{}
	once       sync.Once

	mu     sync.Mutex // guards probes
	probes map[udpNonce]pendingProbe
}

// pendingProbe is a probe without an answer yet.
type pendingProbe struct {
	name     string        // Serf name of the boot that can answer
	answered chan struct{} // has room for one value
}

// newUDPProber binds the port of conf, or any free one if it is 0. The caller must run forward
// until Shutdown.
func newUDPProber(conf *memberlist.NetTransportConfig, key []byte, name string) (*udpProber, error) {
	gate, err := newStreamGate(key)
	if err != nil {
		return nil, err
	}
	t, err := memberlist.NewNetTransport(conf)
	for n := 1; err != nil && conf.BindPort == 0 && n < maxBindTries; n++ {
		t, err = memberlist.NewNetTransport(conf)
	}
	if err != nil {
		return nil, err
	}
	return &udpProber{NetTransport: t, key: key, name: name, packets: make(chan *memberlist.Packet), gate: gate,
		closing: make(chan struct{}), closed: make(chan struct{}), probes: map[udpNonce]pendingProbe{}}, nil
}

// PacketCh returns the packets for memberlist.
func (u *udpProber) PacketCh() <-chan *memberlist.Packet { return u.packets }

// StreamCh returns the streams that have passed the gate.
func (u *udpProber) StreamCh() <-chan net.Conn { return u.gate.passed }

// DialAddressTimeout opens a stream to another node.
func (u *udpProber) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	c, err := u.NetTransport.DialAddressTimeout(to, timeout)
	if err != nil {
		return nil, err
	}
	return &outgoingStream{Conn: c, key: u.gate.key}, nil
}

// Shutdown closes the port, and makes forward return.
func (u *udpProber) Shutdown() (err error) {
	u.once.Do(func() {
		close(u.closing)
		err = u.NetTransport.Shutdown() // waits for its readers, which still need forward
		close(u.closed)
	})
	return err
}

// forward passes incoming packets and streams on to memberlist.
func (u *udpProber) forward() {
	defer u.gate.close()
	for {
		select {
		case c := <-u.NetTransport.StreamCh():
			u.gate.accept(c)
		case p := <-u.NetTransport.PacketCh():
			u.lastPacket.Store(p.Timestamp.UnixNano())
			if u.handleOwn(p) {
				continue
			}
			select {
			case u.packets <- p:
			case <-u.closing: // memberlist may not read any more
			}
		case <-u.closed:
			return
		}
	}
}

// handleOwn handles p if it is one of orch's own datagrams. If not, it returns false.
func (u *udpProber) handleOwn(p *memberlist.Packet) bool {
	body, ours := bytes.CutPrefix(p.Buf, []byte(udpMagic))
	if !ours {
		return false
	}
	var nonce udpNonce
	if len(body) != 1+len(nonce)+sha256.Size {
		return true
	}
	copy(nonce[:], body[1:])
	is := func(kind byte, name string) bool { return hmac.Equal(p.Buf, u.datagram(kind, nonce, name)) }
	switch body[0] {
	case udpProbe:
		if is(udpProbe, u.name) {
			// If the answer is lost, the probe's next retransmission is answered.
			_, _ = u.WriteTo(u.datagram(udpAnswer, nonce, u.name), p.From.String())
		}
	case udpAnswer:
		u.mu.Lock()
		q, asked := u.probes[nonce]
		u.mu.Unlock()
		if asked && is(udpAnswer, q.name) {
			wakeUp(q.answered)
		}
	}
	return true
}

// datagram returns a probe of the boot with that name, or its answer.
func (u *udpProber) datagram(kind byte, nonce udpNonce, name string) []byte {
	b := append(append([]byte(udpMagic), kind), nonce[:]...)
	mac := hmac.New(sha256.New, u.key)
	mac.Write(b)
	mac.Write([]byte(name))
	return mac.Sum(b)
}

// probe reports whether the boot with that name answers at to before ctx ends. It retransmits one probe, and
// accepts an answer to any transmission, however late.
func (u *udpProber) probe(ctx context.Context, to netip.AddrPort, name string) bool {
	var nonce udpNonce
	_, _ = rand.Read(nonce[:]) // never fails
	q := pendingProbe{name: name, answered: make(chan struct{}, 1)}
	u.mu.Lock()
	u.probes[nonce] = q
	u.mu.Unlock()
	defer func() {
		u.mu.Lock()
		delete(u.probes, nonce)
		u.mu.Unlock()
	}()
	again := time.NewTicker(udpProbeInterval)
	defer again.Stop()
	for {
		// After an error, the next retransmission may still get through.
		_, _ = u.WriteTo(u.datagram(udpProbe, nonce, name), to.String())
		select {
		case <-q.answered:
			return true
		case <-ctx.Done():
			return false
		case <-again.C:
		}
	}
}
