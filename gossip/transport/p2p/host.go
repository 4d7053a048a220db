package p2p

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/pnet"
	"github.com/libp2p/go-libp2p/core/sec"
	"github.com/libp2p/go-libp2p/core/transport"
	basichost "github.com/libp2p/go-libp2p/p2p/host/basic"
	"github.com/libp2p/go-libp2p/p2p/host/eventbus"
	"github.com/libp2p/go-libp2p/p2p/host/peerstore/pstoremem"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/net/upgrader"
	"github.com/libp2p/go-libp2p/p2p/security/insecure"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	ma "github.com/multiformats/go-multiaddr"
)

// Config configures a host. No field is required.
type Config struct {
	Listen    string                  // address to listen on, such as /ip4/127.0.0.1/tcp/0; "" for all of this machine
	Port      int                     // TCP port to listen on if Listen is ""; 0 for any free one
	DialOnly  bool                    // do not listen at all
	Key       crypto.PrivKey          // identity of the host; nil for a new one
	Network   pnet.PSK                // key of a private network: without it, no peer gets as far as a handshake; nil for none
	Limits    network.ResourceManager // limits for all connections together; closed with the host; nil for none
	Conns     connmgr.ConnManager     // closes connections if there are too many; closed with the host; nil for none
	UserAgent string                  // name of the program, as told to other hosts
	Circuits  *Circuits               // for connections through relays; nil for none
	Filter    *Filter                 // addresses that are not dialled; nil for none
	Pulses    *Pulses                 // gets the connections of this host; nil for none
	Dialer    tcp.ContextDialer       // opens the sockets of TCP; nil for a net.Dialer

	// OnlyGivenAddrs keeps the host from dialling the other addresses that its peers report.
	OnlyGivenAddrs bool

	// DialTimeout is how long a dial may take, with its handshake. Default: libp2p's 5 s for private addresses, and 15 s for others.
	DialTimeout time.Duration

	// Transport replaces TCP and its encryption by Noise in tests: connections are not encrypted
	// then. Default: nil.
	Transport func(transport.Upgrader, network.ResourceManager) transport.Transport
}

// Open returns a host that listens, unless cfg.DialOnly is set. The caller must close it. If Open fails, it closes cfg.Limits
// and cfg.Conns.
func Open(cfg Config) (host.Host, error) {
	if cfg.Limits == nil {
		cfg.Limits = &network.NullResourceManager{}
	}
	if cfg.Conns == nil {
		cfg.Conns = &connmgr.NullConnMgr{}
	}
	h, err := cfg.newHost()
	if err != nil {
		return nil, fmt.Errorf("cannot open libp2p: %w", errors.Join(err, cfg.Conns.Close(), cfg.Limits.Close()))
	}
	switch {
	case cfg.DialOnly:
	case cfg.Listen == "":
		err = listenOnAll(h.Network().(*swarm.Swarm), cfg.Port)
	default:
		err = listenOn(h.Network(), cfg.Listen)
	}
	if err == nil && cfg.Circuits != nil && !cfg.DialOnly {
		err = h.Network().Listen(circuitAddr)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot open libp2p: %w", errors.Join(err, h.Close()))
	}
	h.Start()
	return h, nil
}

// newHost assembles a host from libp2p's parts. It does not listen yet.
//
// libp2p.New also includes what nodes on the open internet need, such as QUIC, WebRTC and hole punching.
// That would be a quarter of the size of the program.
func (cfg *Config) newHost() (*basichost.BasicHost, error) {
	id, book, err := cfg.identity()
	if err != nil {
		return nil, err
	}
	bus := eventbus.NewBus()
	// By default, libp2p stops to dial a whole family of addresses after a number of failures. Here
	// these counters are off, since hosts that are down prove nothing about the others.
	options := []swarm.Option{
		swarm.WithResourceManager(cfg.Limits), swarm.WithUDPBlackHoleSuccessCounter(nil),
		swarm.WithIPv6BlackHoleSuccessCounter(nil),
	}
	if cfg.DialTimeout > 0 {
		options = append(options, swarm.WithDialTimeout(cfg.DialTimeout), swarm.WithDialTimeoutLocal(cfg.DialTimeout))
	}
	s, err := swarm.NewSwarm(id, book, bus, options...)
	if err != nil {
		return nil, errors.Join(err, book.Close())
	}
	if err := cfg.addTransport(s); err != nil {
		return nil, errors.Join(err, s.Close(), book.Close())
	}
	h, err := basichost.NewHost(s, &basichost.HostOpts{EventBus: bus, ConnManager: cfg.Conns, UserAgent: cfg.UserAgent})
	if err != nil {
		return nil, errors.Join(err, s.Close(), book.Close())
	}
	return h, nil
}

// identity returns the ID of the host, and a peerstore that contains its key.
func (cfg *Config) identity() (peer.ID, peerstore.Peerstore, error) {
	if cfg.Key == nil {
		var err error
		cfg.Key, _, err = crypto.GenerateEd25519Key(rand.Reader)
		if err != nil {
			return "", nil, err
		}
	}
	id, err := peer.IDFromPrivateKey(cfg.Key)
	if err != nil {
		return "", nil, err
	}
	book, err := pstoremem.NewPeerstore()
	if err != nil {
		return "", nil, err
	}
	if err := errors.Join(book.AddPrivKey(id, cfg.Key), book.AddPubKey(id, cfg.Key.GetPublic())); err != nil {
		return "", nil, errors.Join(err, book.Close())
	}
	if cfg.OnlyGivenAddrs {
		return id, givenAddrs{book}, nil
	}
	return id, book, nil
}

// addTransport adds TCP to the swarm, and circuits if there are any.
func (cfg *Config) addTransport(s *swarm.Swarm) error {
	muxer := newMuxer(func() int { return len(s.Peers()) })
	if cfg.Transport != nil {
		muxers := []upgrader.StreamMuxer{{ID: yamux.ID, Muxer: muxer}}
		plain := plaintext{insecure.NewWithIdentity(insecure.ID, s.LocalPeer(), cfg.Key)}
		up, err := upgrader.New([]sec.SecureTransport{plain}, muxers, cfg.Network, cfg.Limits, nil)
		if err != nil {
			return err
		}
		return s.AddTransport(cfg.Transport(up, cfg.Limits))
	}

	muxers := []upgrader.StreamMuxer{{ID: noiseOnly, Muxer: muxer}}
	security, err := noise.New(noise.ID, cfg.Key, muxers)
	if err != nil {
		return err
	}
	sockets := &sockets{open: map[string]*socket{}}
	if cfg.Pulses != nil {
		cfg.Pulses.add(sockets)
	}
	handshake := handshaker{security, sockets, cfg.Network}
	sockets.Upgrader, err = upgrader.New([]sec.SecureTransport{handshake}, muxers, cfg.Network, cfg.Limits, nil)
	if err != nil {
		return err
	}
	// With SO_REUSEPORT, two programs could listen on the same port without an error.
	options := []tcp.Option{tcp.DisableReuseport()}
	if cfg.Dialer != nil {
		options = append(options, tcp.WithDialerForAddr(func(ma.Multiaddr) (tcp.ContextDialer, error) { return cfg.Dialer, nil }))
	}
	t, err := tcp.NewTCPTransport(sockets, cfg.Limits, nil, options...)
	if err != nil {
		return err
	}
	if err := s.AddTransport(filteredTCP{t, cfg.Filter}); err != nil || cfg.Circuits == nil {
		return err
	}
	return s.AddTransport(circuitTransport{circuits: cfg.Circuits, upgrader: sockets, limits: cfg.Limits, bulk: IsData(s.LocalPeer())})
}

// Redial opens a connection to a peer if there is none. It ignores libp2p's own backoff, which refuses to dial for 5 s after a failure:
// the callers know better when a node is back. It does not use network.WithForceDirectDial, with which a dial in progress makes the process
// panic while the host closes.
func Redial(ctx context.Context, h host.Host, to peer.AddrInfo) error {
	if s, ok := h.Network().(*swarm.Swarm); ok {
		s.Backoff().Clear(to.ID)
	}
	return h.Connect(ctx, to)
}

// HasDirect reports whether h has a connection with a peer that is not relayed.
func HasDirect(h host.Host, id peer.ID) bool {
	return slices.ContainsFunc(h.Network().ConnsToPeer(id), func(c network.Conn) bool { return RelayOf(c) == "" && !c.IsClosed() })
}
