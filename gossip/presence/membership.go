package presence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip/discover"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/pathmtu"
	"github.com/exitae337/orchestergo/gossip/transport/relay"
	"github.com/exitae337/orchestergo/gossip/transport/routes"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// gossipLabel is the same for all clusters. The key separates them: with a wrong key a node can
// report a wrong token, but with a wrong label it could not tell another cluster from another
// program.
const gossipLabel = "orch"

// forgetAfter is how long Serf lists a boot that has failed or left. Every start of a node adds a
// boot, so this limits the list.
const forgetAfter = 30 * time.Minute

// refreshInterval is how often the members are read from Serf even if there was no event.
const refreshInterval = 10 * time.Second

// After it has read the members, a node pauses for refreshShare times as long as that took, but maxRefreshPause at most.
const (
	refreshShare    = 50
	maxRefreshPause = 250 * time.Millisecond
)

// Limits of the requests between members, which are small and have streams of their own.
const (
	maxRequests        = 128
	maxRequestsPerPeer = 32 // a peer may ask about many nodes at once, for example after a switch has failed
	requestTimeout     = 8 * time.Second
)

var frameLimits = wire.Limits{Bytes: 4 << 10, Elements: 1 << 10}

var errNotOpen = errors.New("membership is not open")

// DialFunc opens a connection, like net.Dialer.DialContext.
type DialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

// Config configures a Membership.
type Config struct {
	ID      string    // libp2p peer ID of this node
	Boot    string    // random, new with each start; lower-case letters and digits
	Started time.Time // when this boot started

	Bind          string     // IP address to listen on; "" for all
	Advertise     netip.Addr // where the other nodes reach this one; default Bind, or loopback
	Port          int        // gossip port, TCP and UDP; 0 for any free one
	AdvertisePort int        // gossip port as the other nodes reach it; 0 for the same
	PeerPort      int        // libp2p port (TCP) as the other nodes reach it

	Key     []byte // 32 bytes, the same on all nodes of the cluster
	Profile Profile
	Tags    map[string]string // the first tags; see SetTags

	BookPath string   // file of the peer book; "" for none
	Seeds    []string // addresses to dial besides those in the peer book, as long as no living member is known there

	// Outdated reports whether a node with these tags is of version 0.1.0, which is kept out of
	// the cluster although it speaks the same version of the protocol. Nil for none.
	Outdated func(tags map[string]string) bool

	// HasLeft reports whether a node has really left, after Serf said so: in Serf, any member can
	// say that another one has left. If HasLeft is nil, Serf is believed.
	HasLeft func(id string) bool

	// Standing says at first whether this boot is the real node or may be a clone; see SetStanding. The default is
	// members.Original.
	Standing members.Standing

	// Recorded returns the gossip address in a node's member record, or "". It is used to detect clones, and may
	// be nil.
	Recorded func(id string) string

	// OnTags is called in place of OnChange if nothing but the tags of one member has changed. It must not block, nor change the maps. The
	// default calls OnChange.
	OnTags func(before, after map[string]string)

	// Pulse finds the pulses of the connections of Host. If it is nil, no member is ever silent. Otherwise KnowsSilence has to report
	// whether a node with these tags runs a release that takes part.
	Pulse        PulseFunc
	KnowsSilence func(tags map[string]string) bool

	OnChange  func()               // called after a change of Members or Dead; must not block
	Transport memberlist.Transport // nil for real sockets
	Dial      DialFunc             // nil for Paths, or else net.Dialer
	Resolver  *net.Resolver        // for seeds that are names; nil for net.DefaultResolver
	Host      host.Host            // the node's libp2p host; nil for gossip alone, without connections and fast detection
	Circuits  *p2p.Circuits        // of Host; nil if all members have to be dialable, as with a Transport
	Filter    *p2p.Filter          // of Host; nil for none
	Paths     *pathmtu.Dialer      // of Host; nil if no path is to be probed
	Log       logrus.FieldLogger
}

// Membership tracks which nodes belong to the cluster and which of them are alive. The package
// documentation describes its parts.
//
// Open binds the ports. Run does the work until its context ends; the other nodes then see this
// boot fail. To be seen as left instead, a node calls Leave before.
type Membership struct {
	cfg       Config
	wire      wire.Versions // protocol versions of this build
	log       logrus.FieldLogger
	serf      *serf.Serf // set by Open
	transport *transport // set by Open; nil if cfg.Transport is set

	// Open sets router and relay, unless cfg.Circuits is nil.
	router        *routes.Router
	relay         *relay.Relay
	relayDetached atomic.Bool                    // Close leaves relay open
	isolates      atomic.Bool                    // this node does not announce the versions that enforce no networks
	raisedMin     atomic.Bool                    // this node does not announce the versions that cannot reach members behind NAT
	joinedAt      atomic.Pointer[netip.AddrPort] // where Serf has last been joined
	probeTimeout  time.Duration                  // of Serf

	dialUnfiltered DialFunc // cfg.Dial without cfg.Filter, for addresses that a user has named

	firstTags map[string]string // the tags with which Open has started Serf

	serfUpdated chan []serf.Member // members of which Serf has reported new tags

	serfChanged    chan struct{} // all members have to be read from Serf
	tagsChanged    chan struct{}
	redialNow      chan struct{} // wakes redialLoop
	resolveNow     chan struct{} // wakes resolveLoop
	tasks          sync.WaitGroup
	overload       members.OverloadMonitor
	silences       members.Silences
	closeCtx       context.Context // ends with Close
	closeCancel    context.CancelFunc
	sawOtherSecret atomic.Bool // the latest redial met a node with another cluster secret

	// exitSlot is held while Serf leaves or shuts down, because it panics if it does both at once.
	// This takes seconds. It is a channel, not a mutex, since the virtual time of tests stands
	// still while a goroutine waits for a mutex.
	exitSlot chan struct{}

	// detector, connector and server are nil if cfg.Host is.
	detector  *failureDetector
	connector *connector
	server    *p2p.Server

	refreshMu sync.Mutex // held while the members are read from Serf and stored

	// names has the names of the nodes by their IDs. It needs no lock, since much is logged with
	// one held.
	names atomic.Pointer[map[string]string]

	mu           sync.Mutex // guards the fields below
	tags         map[string]string
	members      map[string]members.Member // by Serf name
	cached       *roster                   // made of members; nil after a change
	version      int                       // increases with every change of members, except those that updateTags makes
	revisions    uint64                    // the greatest Revision of a member so far
	leaving      bool
	standing     members.Standing
	incompatible map[string]members.VersionConflict // by the IDs of both nodes

	bookMu   sync.Mutex // guards the fields below
	book     *peerBook
	seeds    []string                           // addresses to dial besides those in the peer book
	resolved map[discover.Name][]netip.AddrPort // last answers of the DNS, for the names in seeds
}

// New checks cfg. It does not bind a port or start a goroutine.
func New(cfg Config) (*Membership, error) {
	if err := checkConfig(cfg); err != nil {
		return nil, fmt.Errorf("membership: %w", err)
	}
	if cfg.Dial == nil && cfg.Paths != nil {
		cfg.Dial = cfg.Paths.DialContext
	}
	if cfg.Dial == nil {
		cfg.Dial = (&net.Dialer{}).DialContext
	}
	if cfg.Resolver == nil {
		cfg.Resolver = net.DefaultResolver
	}
	if cfg.OnChange == nil {
		cfg.OnChange = func() {}
	}
	if cfg.OnTags == nil {
		cfg.OnTags = func(_, _ map[string]string) { cfg.OnChange() }
	}
	m := &Membership{
		cfg: cfg, wire: wire.SupportedVersions(), log: cfg.Log, probeTimeout: cfg.Profile.memberlist().ProbeTimeout,
		serfUpdated:  make(chan []serf.Member, 64),
		serfChanged:  make(chan struct{}, 1),
		tagsChanged:  make(chan struct{}, 1),
		redialNow:    make(chan struct{}, 1),
		resolveNow:   make(chan struct{}, 1),
		exitSlot:     make(chan struct{}, 1),
		tags:         maps.Clone(cfg.Tags),
		standing:     cmp.Or(cfg.Standing, members.Original),
		members:      map[string]members.Member{},
		incompatible: map[string]members.VersionConflict{},
		book:         &peerBook{peers: map[string]bookPeer{}},
		seeds:        slices.Clone(cfg.Seeds),
		resolved:     map[discover.Name][]netip.AddrPort{},
	}
	m.dialUnfiltered, m.cfg.Dial = cfg.Dial, filtered(cfg.Dial, cfg.Filter)
	m.names.Store(&map[string]string{})
	m.closeCtx, m.closeCancel = context.WithCancel(context.Background())
	if cfg.Host != nil {
		m.detector = newFailureDetector(m)
		m.connector = newConnector(cfg.Host, cfg.Log, m.toConnect, func(id string) bool {
			dead, _, _ := m.Dead(id)
			return dead
		})
	}
	return m, nil
}

func checkConfig(cfg Config) error {
	switch {
	case !wire.ValidID(cfg.ID):
		return fmt.Errorf("node ID %q: want 1 to 80 letters and digits", cfg.ID)
	case !validBoot(cfg.Boot):
		return fmt.Errorf("boot %q: want 1 to 32 lower-case letters and digits", cfg.Boot)
	case cfg.Started.IsZero():
		return errors.New("the time of the start is missing")
	case len(cfg.Key) != 32:
		return fmt.Errorf("the gossip key has %d bytes, want 32", len(cfg.Key))
	case cfg.Log == nil:
		return errors.New("the log is missing")
	case cfg.Host != nil && cfg.Host.ID().String() != cfg.ID:
		return fmt.Errorf("the libp2p host is %s, the node %s", cfg.Host.ID(), cfg.ID)
	case cfg.Bind != "" && net.ParseIP(cfg.Bind) == nil:
		return fmt.Errorf("bind address %q is not an IP address", cfg.Bind)
	}
	for what, port := range map[string]int{"gossip": cfg.Port, "advertised gossip": cfg.AdvertisePort, "peer": cfg.PeerPort} {
		if port < 0 || port > 65535 {
			return fmt.Errorf("%s port %d is out of range", what, port)
		}
	}
	if err := checkTags(cfg.Tags); err != nil {
		return err
	}
	return cfg.Profile.Check()
}

// Open binds the gossip port, but does not join a cluster yet. Run or Close release what it takes.
func (m *Membership) Open(ctx context.Context) error {
	book, movedTo, err := openBook(m.cfg.BookPath)
	if err != nil {
		return err
	}
	if movedTo != "" {
		m.log.WithField("file", movedTo).Error("the peer book was damaged and has been moved aside: run orch join if this node stays alone")
	}
	m.book = book
	logger := serfLogger(m.log, m.NameOf)
	transport, err := m.listen(ctx)
	if err != nil {
		return err
	}
	events := make(chan serf.Event, 1024)
	conf := m.serfConfig(transport)
	conf.EventCh = events
	conf.Logger, conf.MemberlistConfig.Logger = logger, logger
	m.serf, err = serf.Create(conf)
	if err != nil {
		err = errors.Join(fmt.Errorf("start gossip: %w", err), transport.Shutdown())
		m.closeRoutes()
		return err
	}
	timing.AnchorGrid() // Serf has just started its timers
	m.tasks.Go(func() { m.drainEvents(events) })
	m.refresh()
	if m.cfg.Host != nil {
		m.connector.router = m.router
		m.server = p2p.NewServer(m.cfg.Host, m.log)
		limit := p2p.NewStreamLimit(maxRequests, maxRequestsPerPeer)
		m.server.Handle(probeProtocol, p2p.Handler{Streams: limit, Limits: frameLimits, Timeout: requestTimeout, Serve: m.detector.serve})
		m.server.Handle(silenceProtocol, p2p.Handler{
			Streams: limit, Limits: frameLimits, Timeout: requestTimeout + time.Second, Serve: m.serveSilence,
		})
		m.server.Handle(dialbackProtocol, p2p.Handler{
			Streams: limit, Limits: frameLimits, Timeout: requestTimeout, Serve: m.serveDialback,
		})
	}
	return nil
}

// listen returns cfg.Transport, or binds the gossip port if there is none.
func (m *Membership) listen(ctx context.Context) (memberlist.Transport, error) {
	if m.cfg.Transport != nil {
		return m.cfg.Transport, nil
	}
	t, err := newTransport(m.cfg.Bind, m.cfg.Port, m.cfg.Key, serfName(m.cfg.ID, m.cfg.Boot))
	if err != nil {
		return nil, m.bindError(ctx, err)
	}
	m.transport = t
	if m.cfg.Paths != nil {
		t.dial = m.cfg.Paths.DialContext
	}
	if m.cfg.Circuits != nil {
		m.openRoutes(t)
	}
	m.tasks.Go(t.forward)
	m.cfg.Port = t.port()
	return t, nil
}

func (m *Membership) serfConfig(transport memberlist.Transport) *serf.Config {
	p := m.cfg.Profile
	list := p.memberlist()
	list.Transport = transport
	list.Merge, list.Alive = versionFilter{m}, versionFilter{m}
	list.BindPort = m.cfg.Port
	list.AdvertisePort = cmp.Or(m.cfg.AdvertisePort, m.cfg.Port)
	list.AdvertiseAddr = cmp.Or(m.cfg.Advertise.Unmap(), boundAddr(m.cfg.Bind), loopback).String()
	list.SecretKey = m.cfg.Key
	list.LogOutput = nil

	conf := serf.DefaultConfig()
	conf.MemberlistConfig = list
	conf.NodeName = serfName(m.cfg.ID, m.cfg.Boot)
	m.mu.Lock()
	m.firstTags = m.ownTags()
	m.mu.Unlock()
	conf.Tags = padTags(m.firstTags, rand.IntN(maxPadding))
	conf.BroadcastTimeout = p.broadcastTimeout()
	conf.LeavePropagateDelay = p.broadcastTimeout() / 2
	conf.ReconnectInterval = p.reconnectInterval()
	conf.ReconnectTimeout = forgetAfter
	conf.TombstoneTimeout = forgetAfter
	conf.DisableCoordinates = true
	conf.ValidateNodeNames = true
	// Names are unique because they contain the boot. Serf's conflict resolution would only shut
	// down nodes whose address has changed.
	conf.EnableNameConflictResolution = false
	return conf
}

// drainEvents receives Serf's events. Serf sends them with its own lock held, and stands still if
// nobody receives them. New tags go to refreshLoop as they are, if it keeps up. Any other event makes it read all members from Serf.
func (m *Membership) drainEvents(events <-chan serf.Event) {
	for {
		select {
		case event := <-events:
			if e, ok := event.(serf.MemberEvent); ok && e.Type == serf.EventMemberUpdate && len(m.serfUpdated) < cap(m.serfUpdated) {
				m.serfUpdated <- e.Members // nobody else sends
			} else {
				wakeUp(m.serfChanged)
			}
		case <-m.serf.ShutdownCh():
			return // the buffer of events has room for those still being sent
		}
	}
}

// Run does the work of the membership until ctx ends, and then calls Close. It returns an error if
// Serf stops by itself. It must be called only once.
func (m *Membership) Run(ctx context.Context) error {
	if m.serf == nil {
		return errNotOpen
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m.tasks.Go(func() { m.measureLateness(ctx, m.cfg.Profile.memberlist().ProbeInterval/2) })
	m.tasks.Go(func() { m.refreshLoop(ctx) })
	m.tasks.Go(func() { m.publishTags(ctx) })
	m.tasks.Go(func() { m.redialLoop(ctx) })
	m.tasks.Go(func() { m.resolveLoop(ctx) })
	if m.cfg.Paths != nil {
		m.tasks.Go(func() { m.watchPaths(ctx) })
	}
	if m.cfg.Host != nil {
		gate := &network.NotifyBundle{ConnectedF: m.refuseIfExcluded}
		m.cfg.Host.Network().Notify(gate)
		defer m.cfg.Host.Network().StopNotify(gate)
		m.tasks.Go(func() { m.detector.run(ctx) })
		m.tasks.Go(func() { m.connector.run(ctx) })
	}
	var err error
	select {
	case <-ctx.Done():
	case <-m.serf.ShutdownCh():
		err = errors.New("gossip stopped by itself")
	}
	cancel()
	return errors.Join(err, m.Close())
}

// Close releases what Open took. It waits for a Leave in progress, but does not leave by itself.
// Run calls it; otherwise the caller of Open must. It can be called several times.
func (m *Membership) Close() error {
	m.closeCancel()
	if m.serf == nil {
		return nil
	}
	m.exitSlot <- struct{}{}
	err := m.serf.Shutdown()
	<-m.exitSlot
	m.closeRoutes()
	if m.server != nil {
		m.server.Close()
	}
	m.tasks.Wait()
	m.bookMu.Lock()
	defer m.bookMu.Unlock()
	return errors.Join(err, m.book.save())
}

// Leave tells the other nodes that this one leaves, so that they do not take it for failed. This
// takes 1 to 10 s. If ctx ends earlier, it continues in the background, and Close waits for it. The
// caller stops Run afterwards.
func (m *Membership) Leave(ctx context.Context) error {
	if m.serf == nil {
		return errNotOpen
	}
	m.mu.Lock()
	m.leaving = true
	m.mu.Unlock()
	select {
	case m.exitSlot <- struct{}{}:
	default:
		return errors.New("leave: the node is leaving or shutting down already")
	}
	done := make(chan error, 1)
	m.tasks.Go(func() {
		err := m.serf.Leave()
		m.tellLeft()
		<-m.exitSlot
		done <- err
	})
	select {
	case err := <-done:
		if err != nil {
			return fmt.Errorf("leave: %w", err)
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("leave: %w", ctx.Err())
	}
}
