// Package state holds what a node knows: its core, its replica of the table, and gossip about the other nodes.
//
// The core is not safe for concurrent use, and only this package has its lock. Others get a snapshot from [State.View], ask the core
// something in [State.Read], and change it in [State.Update]. [State.WriteJob] and [State.WriteRecords] store what users ask for.
package state

import (
	"context"
	"crypto/rand"
	"encoding/base32"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/pathmtu"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state/activity"
	"github.com/exitae337/orchestergo/peer/state/events"
	"github.com/exitae337/orchestergo/runtime"
)

// WriteWait is how long a write may take to reach the disks of other nodes.
const WriteWait = 3 * time.Second

// EngineWait is how long a container engine may take to answer a request.
const EngineWait = 10 * time.Second

// State is what one node knows, and what its parts share.
type State struct {
	Config     Config
	ID         api.NodeID
	Boot       string // the id of this run of the agent
	Log        logrus.FieldLogger
	Drivers    map[string]runtime.Driver // by name
	RPC        *rpc.Endpoint             // calls other nodes, and serves them
	Table      *replica.Replica          // this node's replica of the table
	Membership *presence.Membership      // gossip about which nodes are alive
	EventLog   *events.Log
	Journal    *events.Journal // keeps EventLog on disk
	Revisions  *events.Revisions
	Metrics    *Metrics
	Woken      chan struct{}       // has a value if the loop should tick at once
	Nudged     chan struct{}       // has a value if the loop should tick soon
	Finishing  chan struct{}       // has a value if this node's finishing instances have changed
	Errands    chan func(Executor) // carries what AskLoop asks for to the loop
	Ctx        context.Context     // ends when the node begins to stop
	End        context.CancelFunc  // ends Ctx

	// PublishOn is the address of published ports that name none: Config.PublishOn, or else the engine's default. The zero Addr is all
	// addresses. The ports of domains follow only Config.PublishOn.
	PublishOn netip.Addr

	// Surveyor is set before the node serves requests.
	Surveyor Surveyor
	// FindPulled returns the digest of an image that a node has pulled for a tag, or "". It is set like Surveyor.
	FindPulled func(ctx context.Context, image string) string

	// Quarantined counts the jobs that this node has quarantined and nobody has restored. Only an alarm reads it, so it need not
	// change together with the core.
	Quarantined atomic.Int64

	// WaitingStarts counts the tasks that wait for their turn to start.
	WaitingStarts atomic.Int64

	// Activity knows which of this node's containers have busy connections.
	Activity activity.Tracker

	earlierSecrets []identity.Secret // former secrets of the cluster, with which values in the table may still be sealed
	isMember       atomic.Bool       // the cluster's secret is stored, so the next agent on this data directory is a member too
	diskFull       atomic.Bool       // mirrors [core.Machine.DiskFull] for readers without mu
	locks          atomic.Uint64     // how often mu was taken, see LockCount
	updates        sync.Map          // a channel for each Update whose records are not in the table yet, closed when they are
	tokenLookups   tokenLookups
	bans           bans

	mu      sync.Mutex // guards the fields below; it is taken with lock, and in TryRead
	core    *core.Core
	tracker *events.Tracker
	claims  claims
}

// Links are a node's ways to the others. In virtual time, it has only Host.
type Links struct {
	Host     host.Host
	Circuits *p2p.Circuits
	Filter   *p2p.Filter
	Paths    *pathmtu.Dialer
	Pulses   *p2p.Pulses
}

// Open reads the table and binds the port for gossip. Cfg has to pass [Config.Check]. Close closes the links too, and
// so does Open if it fails.
func Open(ctx context.Context, cfg Config, links Links) (*State, error) {
	s, err := Offline(cfg)
	if err != nil {
		_ = links.Host.Close() // nothing has used it
		return nil, err
	}
	err = s.openTable(gatedHost{links.Host, s})
	if err == nil {
		err = s.openGossip(ctx, links)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	s.openBans()
	return s, nil
}

// Offline returns a state without table and gossip. Tests that need only the core use it in place of Open.
func Offline(cfg Config) (*State, error) {
	now := time.Now()
	s := &State{
		Config: cfg, ID: cfg.Dir.ID, Boot: newBoot(), Log: cfg.Log.WithField("node", cfg.Name), Drivers: map[string]runtime.Driver{},
		Woken: make(chan struct{}, 1), Nudged: make(chan struct{}, 1), Errands: make(chan func(Executor)),
		Finishing: make(chan struct{}, 1), bans: bans{changed: make(chan struct{}, 1)},
	}
	for _, d := range cfg.Drivers {
		s.Drivers[d.Name()] = d
	}
	if err := s.choosePublishOn(); err != nil {
		return nil, err
	}
	s.Journal = events.NewJournal(cfg.Dir.File(identity.Events), s.Log)
	s.EventLog, s.Revisions = events.NewLog(s.Boot, now, s.Journal), events.NewRevisions(s.Boot)
	s.Ctx, s.End = context.WithCancel(context.Background())
	s.Metrics = newMetrics(slices.Sorted(maps.Keys(s.Drivers)))
	s.core = s.newCore(now)
	s.tracker = s.newTracker()
	s.core.SetEngine(cfg.Dir.Engine(s.Log))
	stored, ok, err := cfg.Dir.Secret()
	s.isMember.Store(ok && stored == cfg.Secret)
	if err == nil {
		s.earlierSecrets, err = cfg.Dir.EarlierSecrets()
	}
	if ok && stored != cfg.Secret {
		s.earlierSecrets = append(s.earlierSecrets, stored)
	}
	return s, err
}

// newBoot makes an id for one run of the agent.
func newBoot() string {
	var b [5]byte
	_, _ = rand.Read(b[:]) // never fails
	return strings.ToLower(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(b[:]))
}

// Ready returns nil if the node takes requests, and otherwise why not.
func (s *State) Ready() error {
	return s.Get(func(c *core.Core) error { return c.Phase.CheckReady() })
}

// Wake has the loop tick at once. It never blocks.
func (s *State) Wake() { Signal(s.Woken) }

// Signal puts a value into a channel that has room for one, unless it has one already. It never blocks.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// DriverWith returns a driver of the node that implements the interface D, or nil.
func (s *State) DriverWith[D any]() (found D) {
	for _, driver := range s.Drivers {
		if d, ok := driver.(D); ok {
			return d
		}
	}
	return found
}

const (
	pausePerStart = 4 * time.Millisecond   // for each task that waits to start
	crowdPauseMax = 400 * time.Millisecond // for all of them together
)

// CrowdPause returns how much longer the node pauses between two ticks, and between two lists of containers or services. It grows
// with the tasks that wait to start. Each start causes a tick and both lists, which would take processor time from the next starts.
func (s *State) CrowdPause() time.Duration {
	return min(time.Duration(s.WaitingStarts.Load())*pausePerStart, crowdPauseMax)
}
