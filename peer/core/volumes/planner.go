package volumes

import (
	"fmt"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Host is what a [Planner] needs of the node that it belongs to. Its methods are called only while the node calls the Planner or resumes
// one of its flows.
type Host interface {
	// World returns what the node knows now. The result is valid until the next write.
	World(now time.Time) *world.World
	// Listing returns the node's last list of its containers.
	Listing() action.Listing
	// Refusal returns why the node would not bid for the job's slot even if it had the data, or nil. It also checks constraints.
	Refusal(j *record.Job, slot int, now time.Time) *api.Refusal
	// DiskFull reports whether the disk with the node's data directory counts as full.
	DiskFull() bool
	// MissingDisk returns the mount point below which a slot had its data if nothing is mounted there now, or "".
	MissingDisk(k record.SlotKey) string
	// AbandonsTasks reports whether a node that drains or leaves no longer waits for its tasks to move.
	AbandonsTasks(now time.Time) bool

	// Put encodes a record, applies it to the index, and queues it for the table.
	Put(encode func(time.Time) (gossip.Record, error), now time.Time)
	// UpdateSlot changes the node's own record of the attempt with that epoch, unless the attempt has ended.
	UpdateSlot(k record.SlotKey, epoch uint64, now time.Time, change func(*record.Assignment))
	// Report writes the state of one of the node's attempts.
	Report(r action.Report, now time.Time)

	// NewFlow returns a flow that runs body. The node stops the flow when it shuts down.
	NewFlow(body func(*flow.Flow)) *flow.Flow
	// DryLot prepares an auction that awards nothing, and only asks the nodes that pass the filter whether they would accept the job's
	// slot. The second result is false if no node passes.
	DryLot(j *record.Job, slot int, reason string, now time.Time, may func(*world.Node) bool) (lot bidding.Lot, some bool)

	// Busy reports whether a flow works on the containers of a slot.
	Busy(k record.SlotKey) bool
	// BeginWork makes a slot busy until the matching EndWork, so that the reconciler leaves its containers alone.
	BeginWork(k record.SlotKey)
	// EndWork undoes one BeginWork.
	EndWork(k record.SlotKey)
	// Stop runs a container's pre_stop hooks and stops it, as a step of the given flow. The exit does not count as a failure.
	Stop(f *flow.Flow, container action.Container) error
}

// Config is the configuration of a [Planner].
type Config struct {
	Self    api.NodeID
	Name    string    // the name of the node
	Started time.Time // when this boot began
	Writer  record.Writer
	Index   *index.Index // the node's own, which the Planner only reads
	Log     logrus.FieldLogger
}

// A Planner makes the decisions about one node's named volumes. It migrates and replicates the node's primaries, renews their leases,
// promotes copies, demotes former primaries, and deletes removed volumes. It is not safe for concurrent use.
type Planner struct {
	host    Host
	self    api.NodeID
	name    string
	started time.Time
	writer  record.Writer
	index   *index.Index
	log     logrus.FieldLogger
	engine  string // the id of the node's container engine; "" while it is not known

	deletions  map[record.VolumeKey]*deletion // removed volumes that the engine has to delete, or has deleted
	migrations map[string]*migration          // by each of its [action.Migrate.Keys]: the migration that is wanted or in progress
	holds      map[string]*hold               // by volume: its data is being replaced

	unsentContainers map[record.PinKey]string // the slot's last container here, unless its anonymous volumes were handed over

	replications          map[string]*replication   // by the first volume of a group: the state of its replication
	newerCopies           map[record.VolumeKey]bool // the copies with data that this node never sent; by volume, since groups change
	copyCheckAt           time.Time                 // when to check the copies again
	snapshotTimePublished map[string]bool           // the first volumes of groups whose copies here have their snapshot time in the table

	grantsIssued          map[string]issuedGrant                  // by volume: the lease that this node has granted as a voter
	grantsReceived        map[string]map[api.NodeID]receivedGrant // by volume and voter: the grants that this node has as the primary
	collectingGrantsSince time.Time                               // since when this node collects grants: its start, or the end of its last stall
	renewedAt             time.Time                               // when this node last asked the voters for grants
	renewing              bool                                    // a request for grants is in progress

	fenceDeadlines map[string]time.Time // by container: the end of the lease that its fence is known to have; zero is never
	updatingFence  bool                 // a flow is passing leases to the fence
	fenceRetryAt   time.Time            // no such flow begins before this time, since the last one failed

	candidacies map[string]candidacy // by volume: this node's tries to promote its copy
	failingOver map[string]bool      // the volumes whose copies this node is promoting, until it has stored the records or given up
	blocked     map[string]string    // see SetBlocked
	demoteAt    map[string]time.Time // by volume: this node does not try to demote it before that time
}

// New returns the Planner of a node that has just started.
func New(cfg Config, host Host) *Planner {
	return &Planner{
		host:                  host,
		self:                  cfg.Self,
		name:                  cfg.Name,
		started:               cfg.Started,
		writer:                cfg.Writer,
		index:                 cfg.Index,
		log:                   cfg.Log,
		deletions:             map[record.VolumeKey]*deletion{},
		migrations:            map[string]*migration{},
		holds:                 map[string]*hold{},
		unsentContainers:      map[record.PinKey]string{},
		replications:          map[string]*replication{},
		newerCopies:           map[record.VolumeKey]bool{},
		snapshotTimePublished: map[string]bool{},
		grantsIssued:          map[string]issuedGrant{},
		grantsReceived:        map[string]map[api.NodeID]receivedGrant{},
		collectingGrantsSince: cfg.Started,
		fenceDeadlines:        map[string]time.Time{},
		candidacies:           map[string]candidacy{},
		failingOver:           map[string]bool{},
		demoteAt:              map[string]time.Time{},
	}
}

// SetEngine sets the id of the node's container engine. The id is "" while it is unknown.
func (p *Planner) SetEngine(id string) { p.engine = id }

// NoteStall forgets the grants that this node has received, since the agent's process has not run for a while and they may have expired.
func (p *Planner) NoteStall(now time.Time) {
	p.collectingGrantsSince = now
	clear(p.grantsReceived)
}

// Reconcile returns the actions that the node should take for its volumes now. Before the next call, the caller must execute each action
// with the flow that [Planner.Flow] returns for it.
func (p *Planner) Reconcile(w *world.World) []action.Action {
	p.recordMissedAnonymous(w.Now)
	p.recordStaleWrites(w)
	p.fillInMissingOrigins(w)
	p.recordUses(w)
	p.recordImagesInPins(w)

	return slices.Concat(
		p.dueDiscards(w.Now),
		p.dueMigrations(w),
		p.dueCopyActions(w),
		p.dueRenewal(w),
		p.dueFenceUpdates(w),
		p.duePromotions(w),
		p.dueDemotions(w),
	)
}

// Flow returns the flow that executes an action of Reconcile, or nil for any other action.
func (p *Planner) Flow(a action.Action) *flow.Flow {
	switch a := a.(type) {
	case action.Migrate:
		return p.migrationFlow(a)
	case action.Replicate:
		return p.replicationFlow(a)
	case action.RecordSnapshotTime:
		return p.flow(func(f *volumeFlow) { f.recordSnapshotTime(a) })
	case action.RenewLeases:
		return p.renewalFlow()
	case action.ExtendLeases:
		return p.fenceUpdateFlow(a)
	case action.Demote:
		return p.demotionFlow(a)
	case action.Promote:
		return p.promotionFlow(a)
	case action.Discard:
		return p.flow(func(f *volumeFlow) { f.discard(a) })
	}
	return nil
}

// A volumeFlow is a flow together with the Planner that it works for.
type volumeFlow struct {
	*flow.Flow
	p *Planner
}

// flow returns a new flow that runs body.
func (p *Planner) flow(body func(*volumeFlow)) *flow.Flow {
	return p.host.NewFlow(func(f *flow.Flow) { body(&volumeFlow{f, p}) })
}

// Waits of flows that poll for a condition.
const (
	pollPause    = 100 * time.Millisecond // between two checks of the condition
	handoverWait = 30 * time.Second       // the longest wait of a migration for its slots to be idle, or for a quorum to dissolve
)

// maxStatusText is the limit in bytes for a progress or error text in a record.
const maxStatusText = 600

// OwnRecord returns the record of a volume on this node's engine, or nil. It must not be changed.
func (p *Planner) OwnRecord(volume string) *record.Volume {
	return p.index.Volume(record.VolumeKey{Name: volume, Engine: p.engine})
}

// primaryOf returns the record of a volume's primary, or nil. It must not be changed.
func (p *Planner) primaryOf(volume string) *record.Volume {
	return record.PrimaryOf(p.index.Volumes[volume])
}

// isLocal reports whether the volume, which may be nil, is on this node's engine.
func (p *Planner) isLocal(volume *record.Volume) bool {
	return volume != nil && volume.Key.Engine == p.engine
}

// Term returns a token for the term of a volume's primary, like a term in Raft: it differs after each move and failover. It is "" if
// the volume has no primary.
func (p *Planner) Term(volume string) string {
	primary := p.primaryOf(volume)
	if primary == nil {
		return ""
	}
	return fmt.Sprintf("%s/%d/%d", primary.Key.Engine, primary.Stamp.Major, primary.Priority)
}

// PrimaryNode returns the node that is the primary of a volume, or "" if there is none or no task has used the volume yet.
func PrimaryNode(w *world.World, volume string) api.NodeID {
	primary := record.PrimaryOf(w.Index.Volumes[volume])
	if primary == nil || primary.Unused {
		return ""
	}
	return w.NodeOfVolume(primary)
}
