package mesh

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/fairlimit"
	"github.com/exitae337/orchestergo/peer/reload"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// The range of loopback ports at which programs without a container reach services. Systems do not use it for
// outgoing connections.
const (
	firstLocal = 20000
	lastLocal  = 29999
)

const (
	minBackoff    = 100 * time.Millisecond // first pause between retries, as for opening the gateway
	maxBackoff    = 10 * time.Second       // longest pause between tries to open the gateway
	retryInterval = 3 * time.Second        // how often to try again what could not be opened
)

// Config says what a [Mesh] works with. All fields are needed, unless their comment says otherwise.
type Config struct {
	Node api.NodeID // this node
	File string     // where the addresses are kept
	// PublishOn is the address of the node for the ports of domains, and for ingress ports that name none. The zero value, 0.0.0.0 and ::
	// stand for all addresses.
	PublishOn netip.Addr
	// DefaultHostIP, if set, is the address of those ingress ports while PublishOn is the zero value.
	DefaultHostIP netip.Addr
	// Listen, if set, replaces net.Listen for the ports that the mesh serves on the node itself.
	Listen func(network, address string) (net.Listener, error)
	// OpenGateway is runtime.NetworkDriver.OpenNetwork. It is called again whenever the gateway has
	// ended. If it is nil, containers of this node reach no services.
	OpenGateway func(context.Context) (runtime.Gateway, error)
	// ReportNetwork, if set, gets the error for which tasks start without a network, or nil when a gateway has opened.
	ReportNetwork func(missing error)
	// Resolvers is runtime.NetworkDriver.Resolvers. It is needed with OpenGateway.
	Resolvers func() []string
	// Dial connects a client to a TCP port of a task ("db.0@2") on this node or another. After an error
	// other than ErrClosed, it is called again. If there are too many connections, that of the user with most of
	// them may be refused or end.
	Dial func(ctx context.Context, c Client, node api.NodeID, task string, port uint16) (Conn, error)
	// DialSession opens a UDP session with a port of a task on this node or another.
	DialSession func(ctx context.Context, node api.NodeID, task string, port uint16) (Session, error)
	// RoundTrip, if set, returns the round-trip time to another node, or 0 if that is unknown. It must not block.
	RoundTrip func(api.NodeID) time.Duration
	// Join copies between a and b until both directions have ended, and closes both. It returns how
	// many bytes went to b and to a. When ctx ends, it resets both. It tells fromA and fromB what comes from each,
	// as a balancer.Stream needs it.
	Join func(ctx context.Context, a, b Conn, fromA, fromB func(error)) (toB, toA int64)
	// Domains takes over a connection to a port that [Mesh.SetDomainPorts] has named. It is needed only with that.
	Domains func(c net.Conn, port int)
	Log     logrus.FieldLogger
}

// Mesh is the DNS server and proxy through which the tasks of this node reach the services of the cluster. Its
// methods are safe for concurrent use.
type Mesh struct {
	cfg         Config
	ctx         context.Context // ends with Run
	stop        context.CancelFunc
	wake        chan struct{}
	updating    sync.Mutex            // held by Update, which must not wait for mu while the disk hangs
	table       atomic.Pointer[table] // the last one from Update
	plan        atomic.Pointer[plan]  // the last one that was applied; never nil
	tasks       atomic.Pointer[tasks] // the last ones from SetTasks; never nil
	serving     sync.WaitGroup        // goroutines that serve listeners and connections
	traffic     traffic
	backends    backends
	admission   *admission
	strangers   *fairlimit.Limit                   // connections and queries that wait until their task is known
	connections *fairlimit.Limit                   // connections to services, with those that wait for a task to answer
	unlisted    *fairlimit.Limit                   // dials to ports that their tasks do not list
	sessions    *fairlimit.Limit                   // UDP sessions
	sockets     chan struct{}                      // semaphore for calls of DialPacket that use the gateway
	queries     *fairlimit.Limit                   // DNS queries that wait, as for servers outside the cluster
	clients     *fairlimit.Limit                   // connections of DNS clients
	gateway     atomic.Pointer[gateway]            // nil while there is none; changed with mu held
	unsaved     atomic.Bool                        // the address book has changed since it was stored; see flush
	unopened    atomic.Pointer[listenErrorsByName] // what the last call of listen could not open; never nil

	domainPorts    atomic.Pointer[map[int]string]      // the last ones from SetDomainPorts; never nil
	traits         atomic.Pointer[func(string) Traits] // the last one from SetTraits; never nil
	inheritedAt    atomic.Pointer[time.Time]           // when a socket was last inherited from the gateway, or nil
	openedAt       time.Time                           // when Open was called
	forwardTimeout time.Duration                       // for how long a query waits for servers outside the cluster

	mu           sync.Mutex // guards the fields below
	book         *addressBook
	saving       chan error // gets the result of a write of the book that save has stopped waiting for
	saveFailed   bool       // the last write of the book has failed
	gatewayErr   error      // why there is no gateway
	phase        phase
	handed       reload.Listeners // from TakeOver, until the first plan
	unassigned   int              // owners without an address
	opened       map[endpoint]io.Closer
	listenErrors map[endpoint]string // why an endpoint is not open
}

// Open reads the addresses that this node has handed out before. If the file cannot be read, Open logs
// that and starts afresh: containers that run already may have to be restarted then.
func Open(cfg Config) *Mesh {
	if cfg.Listen == nil {
		cfg.Listen = net.Listen
	}
	if cfg.PublishOn.IsUnspecified() {
		cfg.PublishOn, cfg.DefaultHostIP = netip.Addr{}, netip.Addr{}
	}
	cfg.DefaultHostIP = cmp.Or(cfg.PublishOn, cfg.DefaultHostIP)

	m := &Mesh{
		cfg: cfg, wake: make(chan struct{}, 1), book: newAddressBook(), opened: map[endpoint]io.Closer{},
		listenErrors: map[endpoint]string{},
	}
	m.traffic.services, m.connections = map[string]*Stats{}, fairlimit.New(MaxConnections())
	m.sessions = fairlimit.NewRolling(maxSessions(fileLimit()))
	m.sockets = make(chan struct{}, 16)
	m.queries, m.clients = fairlimit.New(maxQueries(fileLimit())), fairlimit.New(maxQueries(fileLimit()))
	m.admission = newAdmission()
	m.strangers = fairlimit.New(maxStrangers)
	m.unlisted = fairlimit.New(maxUnlistedDials)
	m.forwardTimeout = forwardTimeout
	m.ctx, m.stop = context.WithCancel(context.Background())
	m.backends.all = map[backendKey]*backend{}
	m.backends.roundTrip = cfg.RoundTrip
	m.SetTraits(func(string) Traits { return Traits{} })
	m.SetTasks(nil)
	m.SetDomainPorts(nil)
	m.openedAt = time.Now()
	m.unopened.Store(&listenErrorsByName{})
	m.plan.Store(newPlan(&table{}, m.book, cfg.DefaultHostIP, time.Time{}))
	m.gatewayErr = errors.New("this node's task gateway is not running yet")
	if cfg.OpenGateway == nil {
		m.gatewayErr = runtime.ErrNoNetwork
	}
	m.load()
	return m
}

// load reads the addresses from disk, if they can be read. The caller holds mu, or is Open.
func (m *Mesh) load() {
	b, err := os.ReadFile(m.cfg.File)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	kept := new(addressBook)
	if err == nil {
		err = json.Unmarshal(b, kept)
	}
	if err == nil {
		err = kept.check()
	}
	if err != nil {
		m.cfg.Log.WithError(err).WithField("file", m.cfg.File).
			Warn("failed to read the service addresses, assigning new addresses; restart this node's tasks if they cannot reach services")
		return
	}
	if kept.Tasks == nil {
		kept.Tasks = m.book.Tasks
	}
	m.book = kept
}

// Local returns where a program that runs on this node without a container reaches a service of its
// project, or of another one as "shop-db". The service need not exist yet. The port stays the same as
// long as the project has tasks on this node, unless another program takes it while no agent runs.
// Update must have been called before.
func (m *Mesh) Local(project, service string) (netip.AddrPort, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.ctx.Err() != nil:
		return netip.AddrPort{}, errors.New("the agent is stopping")
	case m.table.Load() == nil:
		return netip.AddrPort{}, errNoTable
	}
	need := nameKey{projectOf(project), service}
	e := touch(m.book.Locals, need.String(), time.Now())
	m.apply()
	defer m.save()
	if at := netip.AddrPortFrom(loopback, e.Port); m.opened[endpoint{localPort, at}] != nil {
		return at, nil
	}
	for port := uint16(firstLocal); port <= lastLocal; port++ {
		at := netip.AddrPortFrom(loopback, port)
		if l, err := m.cfg.Listen("tcp4", at.String()); err == nil {
			m.opened[endpoint{localPort, at}] = l
			m.serve(m.ctx, endpoint{localPort, at}, l)
			e.Port = port
			m.unsaved.Store(true)
			m.apply()
			return at, nil
		}
	}
	return netip.AddrPort{}, fmt.Errorf("project %s needs a local port to reach service %s, but no port from %d to %d is free on this node",
		need.project, service, firstLocal, lastLocal)
}

// Run maintains the gateway, the DNS servers and the listeners until ctx ends, and then ends all proxied
// connections. The sockets inside the gateway stay open for the next agent.
func (m *Mesh) Run(ctx context.Context) {
	var gateway sync.WaitGroup
	if m.cfg.OpenGateway != nil {
		gateway.Go(func() { m.superviseGateway(ctx) })
	}
	tick := timing.NewTicker(retryInterval)
	defer tick.Stop()
	for ctx.Err() == nil {
		store := true
		select {
		case <-ctx.Done():
		case <-m.wake:
			store = false // see flush
		case <-tick.C():
		}
		m.mu.Lock()
		m.apply()
		if store {
			m.save()
		}
		m.mu.Unlock()
	}
	gateway.Wait()
	m.mu.Lock()
	m.stop()
	m.closeEndpoints(func(endpoint) bool { return true })
	m.handed.Close()
	m.mu.Unlock()
	m.serving.Wait()
}

// Update takes the services that have changed, by job and with nil for a removed one. It also takes
// all projects with tasks on this node. It does not wait until that has taken effect. The caller
// must not change the services or the roster afterwards.
func (m *Mesh) Update(changed map[string]*api.NamedService, projects []string, roster Roster) {
	m.updating.Lock()
	defer m.updating.Unlock()

	last := cmp.Or(m.table.Load(), &table{})
	next := last.with(changed, projects, time.Now())
	next.roster = roster
	m.table.Store(next)
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// SetDomainPorts says which ports of the node are for domains, each with a job in whose name a failure to open it is told. It takes
// effect with the next call of Update. The caller must not change ports afterwards.
func (m *Mesh) SetDomainPorts(ports map[int]string) { m.domainPorts.Store(&ports) }

// Prepare makes the names of all services known to the tasks of a project, and returns the address of
// their DNS server. It waits for the gateway and for the first call of Update as long as ctx allows. If
// this node has no network for tasks, the error wraps runtime.ErrNoNetwork.
func (m *Mesh) Prepare(ctx context.Context, project string) (netip.Addr, error) {
	for {
		address, err := m.prepare(projectOf(project))
		if err == nil || errors.Is(err, runtime.ErrNoNetwork) || errors.Is(err, errFull) {
			return address, err
		}
		if !timing.Sleep(ctx, minBackoff) {
			return address, fmt.Errorf("tasks of the project %s cannot reach services yet: %w", projectOf(project), err)
		}
	}
}

var errFull = errors.New("this node has run out of IP addresses for services and projects: remove some jobs")

func (m *Mesh) prepare(project string) (netip.Addr, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case !m.gateway.Load().runs():
		return netip.Addr{}, m.gatewayErr
	case m.table.Load() == nil:
		return netip.Addr{}, errNoTable
	}
	e := touch(m.book.Projects, project, time.Now())
	if !e.Unused.IsZero() {
		m.unsaved.Store(true)
	}
	m.apply()
	m.save()
	at := dnsAt(e.Address)
	switch {
	case !e.Address.IsValid():
		return netip.Addr{}, errFull
	case m.opened[at] == nil:
		return netip.Addr{}, errors.New(cmp.Or(m.listenErrors[at], "this node's task gateway is stopping"))
	}
	return e.Address, nil
}

var errNoTable = errors.New("this node does not know the services yet")

// apply brings addresses, DNS servers and listeners in line with the last table. The caller holds mu.
func (m *Mesh) apply() {
	t := m.table.Load()
	if t == nil || m.ctx.Err() != nil || m.phase == retired {
		return // the listeners of the last agent keep connections waiting until the services are known
	}
	now := time.Now()
	changed := m.book.markLocals(t.projects, now)
	if g := m.gateway.Load(); g != nil {
		jobs, slots := t.existingOwners(m.book)
		changed = mark(m.book.Tasks, slots, now) || changed
		changed = mark(m.book.Services, jobs, now) || changed
		changed = mark(m.book.Projects, t.projects, now) || changed
		without, assigned := m.book.assign(g.Addresses(), now)
		changed = changed || assigned
		if without > m.unassigned {
			m.cfg.Log.WithField("without", without).
				Error("address pool exhausted: some services or their tasks have no address, so tasks on this node cannot reach them")
		}
		m.unassigned = without
	}
	if changed {
		m.unsaved.Store(true)
	}
	p := newPlan(t, m.book, m.cfg.DefaultHostIP, now)
	p.addDomainPorts(*m.domainPorts.Load(), m.cfg.PublishOn)
	m.plan.Store(p)
	m.traffic.forget(p.jobs, now)
	m.backends.forget(p.jobs)
	m.listen(p)
}

// flush returns when all assigned addresses are on disk. It is called before a DNS answer reveals one. They are
// not stored as soon as a new job gets its address, since the disk is busy with the job itself then.
func (m *Mesh) flush() {
	if !m.unsaved.Load() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.save()
}

// saveTimeout limits the wait for the disk, so that a node whose disk hangs keeps its routes current.
const saveTimeout = 5 * time.Second

// save writes the addresses to disk if they have changed. The caller holds mu.
func (m *Mesh) save() {
	if !m.unsaved.Load() || m.phase == retired {
		return
	}
	if m.saving != nil && len(m.saving) == 0 {
		return // the previous write still hangs
	}

	b, err := json.MarshalIndent(m.book, "", "  ")
	if err == nil {
		result := make(chan error, 1)
		go func() { result <- atomicfile.Save(m.cfg.File, append(b, '\n')) }()
		select {
		case err = <-result:
		case <-time.After(saveTimeout):
			m.saving = result
			err = errors.New("the disk is not responding")
		}
	}
	if err != nil && !m.saveFailed {
		m.cfg.Log.WithError(err).Error("failed to store the service addresses; tasks may not reach services after the agent restarts")
	}
	m.saveFailed = err != nil
	m.unsaved.Store(m.saveFailed)
}
