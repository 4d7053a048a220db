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
	"github.com/exitae337/orchestergo/gossip/fairlimit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/atomicfile"
)

// Programs on the node itself get these ports for services. Systems do not use them for outgoing
// connections.
const (
	firstLocal = 20000
	lastLocal  = 29999
)

const (
	reopenEvery = 100 * time.Millisecond // between the first tries to get the gateway
	reopenMost  = 10 * time.Second       // between later ones
	lookEvery   = 3 * time.Second        // how often to try again what could not be opened
)

// Config says what a [Names] works with. All fields but OpenGateway and PublishOn are needed.
type Config struct {
	Node api.NodeID // this node
	File string     // where the addresses are kept
	// PublishOn is the address of the node on which ingress ports are opened. The zero value stands
	// for all.
	PublishOn netip.Addr
	// OpenGateway is runtime.NetworkDriver.OpenNetwork. It is called again whenever the gateway has
	// ended. If it is nil, containers of this node reach no services.
	OpenGateway func(context.Context) (runtime.Gateway, error)
	// Resolvers is runtime.NetworkDriver.Resolvers. It is needed with OpenGateway.
	Resolvers func() []string
	// Dial connects a client to a TCP port of a task ("db.0@2") on this node or another. After an error
	// other than ErrClosed, it is called again. If there are too many connections, that of the user with most of
	// them may be refused or end.
	Dial func(ctx context.Context, c Client, node api.NodeID, task string, port uint16) (Conn, error)
	// DialFlow returns a flow of datagrams to a UDP port of a task on this node or another.
	DialFlow func(ctx context.Context, node api.NodeID, task string, port uint16) (Flow, error)
	// Join copies between a and b until both directions have ended, and closes both. It returns how
	// many bytes went to b and to a. When ctx ends, it resets both.
	Join func(ctx context.Context, a, b Conn) (toB, toA int64)
	Log  logrus.FieldLogger
}

// Names makes the services of the cluster known to the tasks of this node. Its methods are safe for
// concurrent use.
type Names struct {
	cfg      Config
	ctx      context.Context // ends with Run
	stop     context.CancelFunc
	wake     chan struct{}
	table    atomic.Pointer[table] // the last one from Set
	plan     atomic.Pointer[plan]  // the last one that was applied; never nil
	tasks    atomic.Pointer[tasks] // the last ones from SetTasks; never nil
	carried  sync.WaitGroup
	traffic  traffic
	carrying *fairlimit.Limit        // connections to services, with those that wait for a task to answer
	flows    *fairlimit.Limit        // senders of datagrams
	sockets  chan struct{}           // has as many elements as calls of DialPacket ask the gateway
	queries  *fairlimit.Limit        // that wait for DNS servers outside the cluster
	clients  *fairlimit.Limit        // connections of DNS clients
	gateway  atomic.Pointer[gateway] // nil while there is none; changed with mu held
	unsaved  atomic.Bool             // whether the book has changed since it was stored; see keep
	closed   atomic.Pointer[closed]  // what the last call of listen could not open; never nil

	forwardTime time.Duration // for how long a query waits for servers outside the cluster

	mu      sync.Mutex
	book    *book
	reason  error // why there is no gateway
	without int   // owners without an address
	opened  map[place]io.Closer
	ready   map[servicePort]time.Time // see bridge
	faults  map[place]string          // why a place is not open
}

// table is what Set was called with.
type table struct {
	services []api.NamedService
	projects map[string]bool
}

// Open reads the addresses that this node has handed out before. If the file cannot be read, Open logs
// that and starts afresh: containers that run already may have to be restarted then.
func Open(cfg Config) *Names {
	n := &Names{cfg: cfg, wake: make(chan struct{}, 1), book: newBook(), opened: map[place]io.Closer{}, ready: map[servicePort]time.Time{}, faults: map[place]string{}}
	n.traffic.services, n.carrying = map[string]*Stats{}, fairlimit.New(MostConnections())
	n.flows, n.sockets = fairlimit.NewRolling(mostFlows(files())), make(chan struct{}, 16)
	n.queries, n.clients = fairlimit.New(mostQueries(files())), fairlimit.New(mostQueries(files()))
	n.forwardTime = forwardTime
	n.ctx, n.stop = context.WithCancel(context.Background())
	n.SetTasks(nil)
	n.closed.Store(&closed{})
	n.plan.Store(newPlan(nil, n.book, cfg.PublishOn, time.Time{}))
	n.reason = errors.New("the gateway of this node's tasks is not running yet")
	if cfg.OpenGateway == nil {
		n.reason = runtime.ErrNoNetwork
	}
	b, err := os.ReadFile(cfg.File)
	if errors.Is(err, fs.ErrNotExist) {
		return n
	}
	kept := new(book)
	if err == nil {
		err = json.Unmarshal(b, kept)
	}
	if err == nil {
		err = kept.check()
	}
	if err != nil {
		cfg.Log.WithError(err).WithField("file", cfg.File).Warn("the addresses of services cannot be read, and new ones are handed out: restart the tasks of this node if they do not find services")
		return n
	}
	if kept.Tasks == nil {
		kept.Tasks = n.book.Tasks
	}
	n.book = kept
	return n
}

// Local returns where a program that runs on this node without a container reaches a service of its
// project, or of another one as "shop-db". The service need not exist yet. The port stays the same as
// long as the project has tasks on this node, unless another program takes it while no agent runs.
// Set must have been called before.
func (n *Names) Local(project, service string) (netip.AddrPort, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.ctx.Err() != nil:
		return netip.AddrPort{}, errors.New("the agent is stopping")
	case n.table.Load() == nil:
		return netip.AddrPort{}, errNoTable
	}
	need := nameKey{projectOf(project), service}
	e := touch(n.book.Locals, need.String(), time.Now())
	n.apply()
	defer n.save()
	if at := netip.AddrPortFrom(loopback, e.Port); n.opened[place{forPrograms, at}] != nil {
		return at, nil
	}
	for port := uint16(firstLocal); port <= lastLocal; port++ {
		at := netip.AddrPortFrom(loopback, port)
		if l, err := net.Listen("tcp4", at.String()); err == nil {
			n.opened[place{forPrograms, at}] = l
			n.serve(n.ctx, place{forPrograms, at}, l)
			e.Port = port
			n.unsaved.Store(true)
			n.apply()
			return at, nil
		}
	}
	return netip.AddrPort{}, fmt.Errorf("%s needs a port on this node to reach %s, and none from %d to %d is free", need.project, service, firstLocal, lastLocal)
}

// Run keeps the gateway, the DNS servers and the listeners until ctx ends, and then ends all
// connections that it carries. The sockets inside the gateway stay open for the next agent.
func (n *Names) Run(ctx context.Context) {
	var gateway sync.WaitGroup
	if n.cfg.OpenGateway != nil {
		gateway.Go(func() { n.keepGateway(ctx) })
	}
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		store := true
		select {
		case <-ctx.Done():
		case <-n.wake:
			store = false // see keep
		case <-tick.C:
		}
		n.mu.Lock()
		n.apply()
		if store {
			n.save()
		}
		n.mu.Unlock()
	}
	gateway.Wait()
	n.mu.Lock()
	n.stop()
	n.closeThose(func(place) bool { return true })
	n.mu.Unlock()
	n.carried.Wait()
}

// Set says which services there are, and which projects have tasks of any kind on this node. It does
// not wait until that has taken effect. The caller must not change services afterwards.
func (n *Names) Set(services []api.NamedService, projects []string) {
	t := &table{services, make(map[string]bool, len(projects))}
	for _, p := range projects {
		t.projects[projectOf(p)] = true
	}
	n.table.Store(t)
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// Prepare makes the names of all services known to the tasks of a project, and returns the address of
// their DNS server. It waits for the gateway and for the first call of Set as long as ctx allows. If
// this node has no network for tasks, the error wraps runtime.ErrNoNetwork.
func (n *Names) Prepare(ctx context.Context, project string) (netip.Addr, error) {
	for {
		address, err := n.prepare(projectOf(project))
		if err == nil || errors.Is(err, runtime.ErrNoNetwork) || errors.Is(err, errFull) {
			return address, err
		}
		if !wait(ctx, reopenEvery) {
			return address, fmt.Errorf("tasks of the project %s cannot reach services yet: %w", projectOf(project), err)
		}
	}
}

var errFull = errors.New("all addresses for services and projects of this node are in use: remove some jobs")

func (n *Names) prepare(project string) (netip.Addr, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case !n.gateway.Load().runs():
		return netip.Addr{}, n.reason
	case n.table.Load() == nil:
		return netip.Addr{}, errNoTable
	}
	e := touch(n.book.Projects, project, time.Now())
	if !e.Unused.IsZero() {
		n.unsaved.Store(true)
	}
	n.apply()
	n.save()
	switch at := dnsAt(e.Address); {
	case !e.Address.IsValid():
		return netip.Addr{}, errFull
	case n.opened[at] == nil:
		return netip.Addr{}, errors.New(cmp.Or(n.faults[at], "the gateway of this node's tasks is ending"))
	}
	return e.Address, nil
}

var errNoTable = errors.New("this node does not know the services yet")

// wait waits for d, and reports whether ctx has not ended meanwhile.
func wait(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
		return true
	}
}

// apply brings addresses, DNS servers and listeners in line with the last table. The caller holds mu.
func (n *Names) apply() {
	t := n.table.Load()
	if t == nil || n.ctx.Err() != nil {
		return // the listeners of the last agent keep connections waiting until the services are known
	}
	now := time.Now()
	changed := n.book.markLocals(t.projects, now)
	if g := n.gateway.Load(); g != nil {
		jobs, slots := make(map[string]bool, len(t.services)), map[string]bool{}
		for _, s := range t.services {
			jobs[s.Job] = n.book.Services[s.Job] != nil // see give
			for _, task := range s.Tasks {
				if slot := slotOf(task.Task); n.book.Tasks[slot] != nil {
					slots[slot] = true
				}
			}
		}
		changed = mark(n.book.Tasks, slots, now) || changed
		changed = mark(n.book.Services, jobs, now) || changed
		changed = mark(n.book.Projects, t.projects, now) || changed
		without, assigned := n.book.assign(g.Addresses(), now)
		changed = changed || assigned
		if without > n.without {
			n.cfg.Log.WithField("without", without).Error("some services or their tasks have no address, since all are in use: tasks of this node cannot reach them")
		}
		n.without = without
	}
	if changed {
		n.unsaved.Store(true)
	}
	p := newPlan(bridge(t.services, n.ready, now), n.book, n.cfg.PublishOn, now)
	n.plan.Store(p)
	n.traffic.forget(p.jobs, now)
	n.listen(p)
}

// keep returns when all addresses are on disk. It is called before anybody learns one. They are not stored
// when a new job gets its address, since the disk is busy with the job itself then.
func (n *Names) keep() {
	if !n.unsaved.Load() {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.save()
}

// save writes the addresses to disk if they have changed. The caller holds mu.
func (n *Names) save() {
	if !n.unsaved.Load() {
		return
	}
	b, err := json.MarshalIndent(n.book, "", "  ")
	if err == nil {
		err = atomicfile.Save(n.cfg.File, append(b, '\n'))
	}
	if err != nil {
		n.cfg.Log.WithError(err).Error("the addresses of services cannot be stored: after a restart of the agent, tasks may not find services")
		return
	}
	n.unsaved.Store(false)
}
