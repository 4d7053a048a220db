// Package state is what a node knows, and what its other rooms share: the core under one lock, the table and the members
// that it stands on, and the way to write to them.
package state

import (
	"context"
	"crypto/rand"
	"encoding/base32"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/events"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/runtime"
)

// WriteWait is how long a write may take to reach the disks of other nodes.
const WriteWait = 3 * time.Second

// EngineWait is how long an engine may take to answer a question.
const EngineWait = 10 * time.Second

// State is what one node knows. Use New, OpenTable and OpenGossip, in this order.
type State struct {
	*rpc.Talk  // nil until OpenTable is called
	Config     Config
	ID         api.NodeID
	Boot       string            // the id of this run of the node
	earlier    []identity.Secret // of the cluster, see [identity.Dir.Earlier]
	Log        logrus.FieldLogger
	Drivers    map[string]runtime.Driver
	Replica    *replica.Replica     // the table
	Membership *presence.Membership // gossip
	EventLog   *events.Log
	Journal    *events.Journal // of EventLog
	Revisions  *events.Revisions
	Metrics    *Metrics
	Woken      chan struct{}      // the loop should look
	Nudged     chan struct{}      // the loop should look, but need not hurry
	Ctx        context.Context    // ends when the node begins to stop
	End        context.CancelFunc // begins to stop the node

	member atomic.Bool // the secret is stored, so the next agent here is a member too
	full   atomic.Bool // the disk counts as full, see [core.Core.DiskFull]

	guard     // guards all below
	Core      *core.Core
	AsideLeft int                      // jobs that this node has set aside and nobody has restored
	broke     map[api.NodeID]time.Time // when the connection to a node broke last
	told      told
	claims    claims // which containers count as this node's
}

// New checks cfg and returns the state of a node that does nothing yet.
func New(cfg Config) (*State, error) {
	switch {
	case cfg.Dir == nil || cfg.Log == nil:
		return nil, errors.New("a node needs a data directory and a log")
	case !api.ValidNodeName(cfg.Name):
		return nil, fmt.Errorf("%.80q cannot name a node: choose --name of 1 to 63 letters, digits, . _ or -", cfg.Name)
	case cfg.Capacity.CPUs <= 0 || cfg.Capacity.Memory <= 0:
		return nil, errors.New("a node needs cpus and memory to offer: give --cpus and --memory")
	}
	now := time.Now()
	p := &State{
		Config: cfg, ID: cfg.Dir.ID, Boot: newBoot(), Log: cfg.Log.WithField("node", cfg.Name), Drivers: map[string]runtime.Driver{},
		Woken: make(chan struct{}, 1), Nudged: make(chan struct{}, 1), broke: map[api.NodeID]time.Time{}, told: newTold(),
	}
	for _, d := range cfg.Drivers {
		p.Drivers[d.Name()] = d
	}
	p.Journal = events.NewJournal(cfg.Dir.File(identity.Events), p.Log)
	p.EventLog, p.Revisions = events.NewLog(p.Boot, now, p.Journal), events.NewRevisions(p.Boot)
	p.Ctx, p.End = context.WithCancel(context.Background())
	p.Metrics = newMetrics(slices.Sorted(maps.Keys(p.Drivers)))
	p.Core = p.newCore(now)
	p.Core.SetEngine(cfg.Dir.Engine(p.Log))
	stored, ok, err := cfg.Dir.Secret()
	p.member.Store(ok && stored == cfg.Secret)
	if err == nil {
		p.earlier, err = cfg.Dir.Earlier()
	}
	if ok && stored != cfg.Secret {
		p.earlier = append(p.earlier, stored)
	}
	return p, err
}

// newBoot makes an id for one run of the agent.
func newBoot() string {
	var b [5]byte
	_, _ = rand.Read(b[:]) // never fails
	return strings.ToLower(base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(b[:]))
}

// guard is a mutex that counts how often it was taken.
type guard struct {
	mu    sync.Mutex
	Taken atomic.Uint64
}

// Lock locks the core, and all that says so.
func (g *guard) Lock() {
	g.mu.Lock()
	g.Taken.Add(1)
}

// TryLock locks the core if nobody has it.
func (g *guard) TryLock() bool { return g.mu.TryLock() }

// Unlock unlocks the core. If the core may have written records, call UnlockAndPut instead.
func (g *guard) Unlock() { g.mu.Unlock() }

// World returns what this node knows now. It can be read without the lock.
func (p *State) World() *world.World {
	p.Lock()
	defer p.Unlock()
	return p.Core.World(time.Now())
}

// Wake wakes the loop. It never blocks.
func (p *State) Wake() { Poke(p.Woken) }

// Poke puts a value into a channel that has room for one, unless it has one already.
func Poke(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// tableChanged tells the core about changes of the table, in their order.
func (p *State) tableChanged(changed []gossip.Record, dropped []string) {
	p.Lock()
	p.Core.Apply(time.Now(), changed, dropped)
	wake := p.Nudged
	if len(dropped) > 0 || slices.ContainsFunc(changed, p.Core.IsUrgent) {
		wake = p.Woken
	}
	p.Unlock()
	Poke(wake)
}

// CatchUp tells the core at once about records that were just merged. Calls of tableChanged for
// earlier changes may still be waiting.
func (p *State) CatchUp(recs []gossip.Record) {
	p.Lock()
	defer p.Unlock()
	p.Core.Apply(time.Now(), p.Replica.Current(recs), nil)
}

// UnlockAndPut unlocks the node, and then puts the records that the core has written into the
// table. The order matters, since the table calls tableChanged. It does not wait for the disk.
func (p *State) UnlockAndPut() {
	recs := p.Core.Outbox()
	delays := make([]time.Duration, len(recs))
	for i := range recs {
		delays[i] = p.Core.Delay(recs[i])
	}
	p.Unlock()
	for i, r := range recs { // one by one, so that a stale record does not hold up the others
		_, err := p.Replica.Post(delays[i], r)
		p.PutFailed(r, err)
	}
}

// PutFailed handles the error for a record that the table did not take: the core goes back to the
// record that the table has. If the record was overtaken, there is nothing to do, since the core
// has the greater one or is about to get it.
func (p *State) PutFailed(r gossip.Record, err error) {
	switch {
	case err == nil:
		return
	case errors.Is(err, gossip.ErrFull):
		p.Log.WithError(err).Warn("a record has no room in the table")
	case !errors.Is(err, gossip.ErrNotKept): // ErrNotKept: the life of the record has just ended
		p.Log.WithError(err).Debug("a record was overtaken")
		return
	}
	p.Lock()
	defer p.Unlock()
	p.Core.Correct(r.Key)
}

// NameNow is NameOf for callers that do not hold the lock.
func (p *State) NameNow(id api.NodeID) string {
	p.Lock()
	defer p.Unlock()
	return p.NameOf(id)
}
