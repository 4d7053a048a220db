package replica

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/sirupsen/logrus"
	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// Protocols that a Replica serves on its libp2p host.
const (
	SyncProtocol   protocol.ID = "/orch/sync/1"
	PushProtocol   protocol.ID = "/orch/push/1"
	LookupProtocol protocol.ID = "/orch/lookup/1"
)

// Replica is a node's copy of the table: the Table, its file, and the protocols that keep it
// equal to the copies of the other nodes.
type Replica struct {
	cfg    Config
	self   peer.ID
	store  *Store
	log    logrus.FieldLogger
	pushes *p2p.Client

	lookups   *p2p.Client
	locks     topicLocks
	lockCount atomic.Uint64 // numbers the locks that this node requests

	mu            sync.Mutex // guards the fields up to peersMu; keeps commits and events in the order of the changes
	table         *gossip.Table
	savedMeta     gossip.Meta // last Meta handed to the store
	heardSent     time.Time   // when Meta.Heard was last sent to a peer
	blockedLogged time.Time   // when logBlocked last wrote to the log
	events        []replicaEvent
	delivering    bool          // a goroutine runs deliverEvents
	eventBytes    int           // bytes of the records in events
	eventsDrained chan struct{} // closed when eventBytes is at most maxBacklog again; nil if nobody waits
	fullSince     time.Time     // when a record was first refused for lack of room; zero if there is room

	peersMu    sync.Mutex // guards the fields up to tasks; may be locked while mu is held
	peers      map[peer.ID]*replicaPeer
	pacer      gossip.Pacer
	everSynced bool            // a sync has completed in this boot
	runCtx     context.Context // of Run; nil before Run
	closing    bool
	tasks      sync.WaitGroup // goroutines started by spawn

	refusalStreams *p2p.StreamLimit // limits the streams on which a Busy response is being sent
	mergeSlots     chan struct{}    // a slot is held while a frame is decoded and merged
}

// replicaPeer is the state of the exchange with one peer.
type replicaPeer struct {
	generation int           // increases when earlier syncs with the peer no longer count
	synced     string        // boot of the peer with which a sync completed in this generation, or ""
	syncedAt   time.Time     // when this node began the last of its own syncs with the peer that completed
	behind     bool          // the peer missed something: sync with it soon
	firstSync  bool          // a goroutine tries the first sync of a connection
	syncSlot   chan struct{} // held by the one goroutine that syncs with the peer
	pushSlots  chan struct{} // held by each push in progress
	pushQueue  chan struct{} // held by each push in progress or waiting for a slot
	outbox     outbox
	dueChanged chan struct{} // signals that outbox.due has moved earlier

	lookupSlots   chan struct{} // held by each lookup in progress
	deliverySlots chan struct{} // held by each message that follows a lookup
	overdue       atomic.Int32  // how many replies to lookups are late
}

type replicaEvent struct {
	changed    []gossip.Record
	dropped    []string
	quarantine *Quarantine
	delivered  chan struct{} // closed after the callbacks; may be nil
}

// New opens the data file and reads the table. It sends and writes nothing before Run. If
// Run is not called, the caller must call Close.
func New(cfg Config) (*Replica, error) {
	if cfg.Host == nil || cfg.Boot == "" || cfg.Path == "" {
		return nil, errors.New("cannot create a replica: host, boot and path are required")
	}
	cfg.defaults()
	store, recs, meta, err := OpenStore(cfg.Path, cfg.Log)
	if err != nil {
		return nil, err
	}
	store.reserve = cfg.Reserve
	store.beforeWrite = cfg.BeforeWrite
	r := &Replica{
		cfg: cfg, self: cfg.Host.ID(), store: store, log: cfg.Log, pushes: p2p.NewClient(cfg.Host, PushProtocol, frameLimits),
		lookups:        p2p.NewClient(cfg.Host, LookupProtocol, frameLimits),
		table:          gossip.NewTable(cfg.Rules),
		savedMeta:      meta,
		peers:          make(map[peer.ID]*replicaPeer),
		refusalStreams: p2p.NewStreamLimit(64, 4),
		mergeSlots:     make(chan struct{}, maxMerges),
	}
	r.table.Retention = cfg.Retention
	r.table.MaxRecords = cfg.MaxRecords
	r.table.MaxBytes = cfg.MaxBytes
	r.table.SetMeta(meta)
	for _, no := range r.table.Load(cfg.Now(), recs...).Refused {
		r.log.WithField("key", no.Key).WithError(no.Err).Warn("a record on disk was not loaded into the cluster state")
	}
	return r, nil
}

// Close closes the data file. It is only for a Replica whose Run is never called.
func (r *Replica) Close() error { return r.store.Close() }

// Run serves the protocols and keeps the table equal to those of the other nodes until ctx ends.
// Then it writes everything to disk and closes the file. It returns early if the file is damaged,
// but not if the disk is full or fails.
func (r *Replica) Run(ctx context.Context) error {
	defer r.store.Close()
	g, ctx := errgroup.WithContext(ctx)
	r.peersMu.Lock()
	r.runCtx = ctx
	r.peersMu.Unlock()

	disk, stopDisk := context.WithCancel(context.WithoutCancel(ctx))
	defer stopDisk()
	g.Go(func() error { return r.store.Run(disk) })

	note := &network.NotifyBundle{ConnectedF: r.connected, DisconnectedF: r.disconnected}
	server := p2p.NewServer(r.cfg.Host, r.log)
	server.Handle(SyncProtocol, r.handler(maxSyncs, maxSyncsPerPeer, syncTimeout, r.serveSync))
	server.Handle(PushProtocol, r.handler(maxPushes, maxPushesPerPeer, pushTimeout, r.servePush))
	server.Handle(LookupProtocol, r.handler(maxLookups, maxLookupsPerPeer, pushTimeout, r.serveLookup))
	r.cfg.Host.Network().Notify(note)
	for _, p := range r.cfg.Host.Network().Peers() {
		r.startFirstSync(p)
	}
	r.spawn(r.syncLoop)
	r.spawn(r.expireLoop)
	g.Go(func() error {
		<-ctx.Done()
		r.cfg.Host.Network().StopNotify(note)
		server.Close()
		r.peersMu.Lock()
		r.closing = true
		r.peersMu.Unlock()
		r.tasks.Wait()
		r.saveMeta(0)
		stopDisk()
		return nil
	})
	return g.Wait()
}

// spawn runs f in a goroutine that Run waits for. It returns false if Run has not started or is
// ending.
func (r *Replica) spawn(f func(ctx context.Context)) bool {
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	if r.runCtx == nil || r.closing {
		return false
	}
	ctx := r.runCtx
	r.tasks.Go(func() { f(ctx) })
	return true
}

// peer returns the state of id, and creates it if needed. The caller holds peersMu.
func (r *Replica) peer(id peer.ID) *replicaPeer {
	p := r.peers[id]
	if p == nil {
		p = &replicaPeer{
			syncSlot:   make(chan struct{}, 1),
			pushSlots:  make(chan struct{}, pushSlotsPerPeer),
			pushQueue:  make(chan struct{}, pushQueuePerPeer),
			dueChanged: make(chan struct{}, 1),

			lookupSlots:   make(chan struct{}, lookupSlotsPerPeer),
			deliverySlots: make(chan struct{}, lookupSlotsPerPeer),
		}
		r.peers[id] = p
	}
	return p
}

// Get returns the record under key, tombstones included.
func (r *Replica) Get(key string) (gossip.Record, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.Get(key)
}

// Current returns the table's versions of recs, tombstones included.
func (r *Replica) Current(recs []gossip.Record) []gossip.Record {
	out := make([]gossip.Record, 0, len(recs))
	r.mu.Lock() // only once for all: under load it is in demand
	defer r.mu.Unlock()
	for _, rec := range recs {
		if cur, ok := r.table.Get(rec.Key); ok {
			out = append(out, cur)
		}
	}
	return out
}

// Range calls f for every record whose key has the prefix, in key order, tombstones included, until
// f returns false. It sees the table as it was when Range was called. f may call the Replica.
func (r *Replica) Range(prefix string, f func(gossip.Record) bool) {
	r.mu.Lock()
	s := r.table.Snapshot()
	r.mu.Unlock()
	s.Range(prefix, f)
}

// Len is the number of records, tombstones included.
func (r *Replica) Len() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.Len()
}

// FullSince returns since when this node has refused records for lack of room, its own or those of
// others. It is zero if there is room.
func (r *Replica) FullSince() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.fullSince.IsZero() && r.table.HasSpareRoom() {
		r.fullSince = time.Time{}
	}
	return r.fullSince
}

// noteFull notes and logs that a record was refused for lack of room. The caller holds r.mu.
func (r *Replica) noteFull() {
	if !r.fullSince.IsZero() && !r.table.HasSpareRoom() {
		return
	}
	r.fullSince = r.cfg.Now()
	r.log.WithFields(map[string]any{"records": r.table.Len(), "bytes": r.table.Size()}).
		Error("the cluster state is full: new records are refused")
}

// Digest returns the same string on two nodes that have the same records.
func (r *Replica) Digest() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.table.HideExpired(r.cfg.Now())
	return r.table.Digest()
}

// Meta returns what this node remembers of dropped tombstones and syncs.
func (r *Replica) Meta() gossip.Meta {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.Meta()
}

// Value returns what QueueValue stored under name, or nil. Values belong to this node; they are not
// replicated.
func (r *Replica) Value(name string) []byte { return r.store.Value(name) }

// QueueValue stores v under name in the data file, without waiting for the disk. nil deletes it.
func (r *Replica) QueueValue(name string, v []byte) {
	r.store.Commit(Batch{Values: map[string][]byte{name: slices.Clone(v)}})
}

// metaRounds is the number of rounds after which expireLoop stores Meta. That is within writeProbeAfter, so the write also tests the disk.
const metaRounds = 4

// expireLoop regularly drops the tombstones that are due.
func (r *Replica) expireLoop(ctx context.Context) {
	tick := time.NewTicker(min(time.Minute, max(r.cfg.Retention/10, 10*time.Millisecond)))
	defer tick.Stop()
	for round := 1; ; round++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		r.expire()

		maxAge := r.cfg.Retention / 10
		if round%metaRounds == 0 {
			maxAge = 0
		}
		r.saveMeta(maxAge)
	}
}

func (r *Replica) expire() {
	members := r.members()
	defer r.deliverEvents()
	r.mu.Lock()
	defer r.mu.Unlock()
	gone := r.table.Expire(r.cfg.Now(), members)
	if len(gone) == 0 {
		return
	}
	m := r.table.Meta()
	r.savedMeta = m
	r.queueEvent(replicaEvent{dropped: gone})
	r.store.Commit(Batch{Delete: gone, Meta: &m})
	r.log.WithField("records", len(gone)).Debug("dropped tombstones that every member has seen")
}

// members returns cfg.Members without this node.
func (r *Replica) members() []gossip.Member {
	self := r.self.String()
	return slices.DeleteFunc(slices.Clone(r.cfg.Members()), func(p gossip.Member) bool { return p.ID == self })
}

// saveMeta stores Meta if the stored version is older than maxAge or has another floor. Meta
// changes with every sync, but an old version only makes an absence after a crash seem
// minutes longer, and an absence matters only if it exceeds the retention.
func (r *Replica) saveMeta(maxAge time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.table.Meta()
	since := m.LastSync - r.savedMeta.LastSync // negative if the clock was ahead and has been set back
	if since >= 0 && since <= maxAge.Milliseconds() && m.Floor == r.savedMeta.Floor {
		return
	}
	r.savedMeta = m
	r.store.Commit(Batch{Meta: &m})
}
