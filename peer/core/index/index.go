package index

import (
	"net/netip"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Index is one node's replicated table in decoded form. It follows the table record by record; applying a record twice, or an old
// one late, changes nothing. Only its methods may write to the maps of records.
type Index struct {
	// Jobs has the jobs by name, including tombstones. Only Get finds archived jobs, here and in Slots. See [Index.Archive].
	Jobs Map[*record.Job]
	// archive has the archived jobs by name, and archivedKeys their names by idempotency key.
	archive      Map[*archivedJob]
	archivedKeys map[string]string
	// dictionary is the JSON of the first archived job. Deflating with it saves the field names and node IDs in all others.
	dictionary []byte
	// byFeature has the jobs with each [Feature].
	byFeature []Map[*record.Job]
	// byValue has the names of jobs under each of their values, see [Lookup].
	byValue Map[string]
	// slotCounts has the number of slots that involve a node, by node ID and job name.
	slotCounts Map[Map[int]]
	// unfinished, awarded and madeRoom have the number of such slots, by job name.
	unfinished, awarded, madeRoom Map[int]
	// changes tells each [Cursor] which jobs have changed.
	changes changeLog
	// Sidecars maps a job name to the sorted names of the jobs that join its network namespace.
	Sidecars map[string][]string
	// UnreadableJobs has the jobs whose latest record cannot be decoded, by name.
	UnreadableJobs map[string]UnreadableJob
	// Slots has the records of slots by job name, for all incarnations that the table keeps.
	Slots Map[map[record.SlotKey]*record.Assignment]
	// LocalSlots holds the slots that this node owns, or whose old instance it runs. It is changed in place, so a read-only view (a World) must
	// not use it.
	LocalSlots map[record.SlotKey]*record.Assignment
	// Displaced has the records of working or finished tasks on this node that have just lost to another node's record, as when a partition
	// heals. The core decides once whether to reclaim each slot, and deletes the entry. It is changed in place, so a read-only
	// view (a World) must not use it.
	Displaced map[record.SlotKey]*record.Assignment
	// Reserved holds the resources reserved by tasks, for each node that has any. It is changed in place, so a read-only view (a World)
	// must not use it.
	Reserved map[api.NodeID]Reserved
	// Pins has the records that tie slots to the nodes with their data, including tombstones.
	Pins map[record.PinKey]*record.Pin
	// StaleWrites has each node's record of writes to its leftovers, including tombstones.
	StaleWrites map[api.NodeID]*record.StaleWrites
	// Anonymous has the records of the anonymous volumes of slots, including tombstones.
	Anonymous map[record.PinKey]*record.AnonymousSet
	// VolumeRecords has the record of each named volume on each engine, including tombstones.
	VolumeRecords map[record.VolumeKey]*record.Volume
	// Volumes has the volume records that are not removed, by name and with the primary first. The lists are never changed in
	// place.
	Volumes map[string][]*record.Volume
	// Secrets has the secrets by name, including tombstones.
	Secrets map[string]*record.Secret
	// Deployed has the values that deploys have sent for secrets, including tombstones.
	Deployed map[record.DeployedKey]*record.Deployed
	// Tokens has the API tokens by name, including tombstones.
	Tokens map[string]*record.Token
	// Receivers has the receivers of notifications by name, including tombstones.
	Receivers map[string]*record.Receiver
	// Addresses has the floating addresses, including tombstones.
	Addresses map[netip.Addr]*record.Address
	// Deliveries holds the notifications that each node has sent to each receiver, including tombstones.
	Deliveries map[record.DeliveryKey]*record.Delivery
	// Certificates has the certificates from the authority by name, including tombstones.
	Certificates map[string]*record.Certificate
	// Orders holds the attempts to obtain certificates, by domain name and including tombstones.
	Orders map[string]*record.Order
	// DomainSettings has the settings of all domains. It is zero if there is no record of them.
	DomainSettings record.DomainSettings
	// RequestLog has the settings of the request log. It is nil if there is no record of them.
	RequestLog *record.RequestLog
	// Isolation says whether the networks of jobs are enforced. It is zero if there is no record of it.
	Isolation record.Isolation
	// Runs has the earlier runs of batch jobs by job name, including tombstones.
	Runs Map[*record.Runs]
	// Platforms says which nodes can run each image, including tombstones.
	Platforms map[record.PlatformsKey]*record.Platforms
	// counts has the numbers of tasks of autoscaled jobs. Each is also attached to its job.
	counts map[record.CountKey]*record.Count
	// Dismissals has the records that end alerts about past events, including tombstones.
	Dismissals map[record.DismissalKey]*record.Dismissal
	// ProjectReleases has the releases of projects, including tombstones.
	ProjectReleases map[record.ProjectKey]*record.ProjectRelease
	// ReleasedJobs has the specifications that the releases of projects name, including tombstones.
	ReleasedJobs map[record.ProjectKey]*record.ReleasedJob
	// ProjectLocks has the locks of deploys by project, including tombstones.
	ProjectLocks map[string]*record.ProjectLock
	// Members has the nodes of the cluster, including tombstones.
	Members map[api.NodeID]*record.Member
	// ForgottenMembers has the former members whose tombstones have left the table too.
	ForgottenMembers map[api.NodeID]bool
	// Removals has the nodes that users have removed, including those that have returned.
	Removals map[api.NodeID]*record.Removal
	// Versions has the earlier versions of jobs that this node saw replaced.
	Versions versions
	// OverwrittenUserWrites maps a job name to a user's write that a concurrent scheduled run, or a minority's later incarnation, has
	// overwritten. The core reapplies the write on top.
	OverwrittenUserWrites map[string]*record.Job
	self                  api.NodeID // the node whose table this is
	started               time.Time  // when that node's agent started
	zones                 record.Zones
	// CommitmentVersion rises whenever a record changes that may affect which resources this node has committed to tasks. A cached sum
	// of these resources is valid while it stays the same.
	CommitmentVersion uint64
	log               logrus.FieldLogger
	// Owned says which of the maps no read-only view (a World) shares, so that they may be changed in place. See [Writable].
	Owned Owned
}

// stores says where an index keeps each kind of record. The origin is not indexed, since the core decides nothing by it.
var stores = byPrefix(
	newStore(record.JobKind, (*Index).Job, (*Index).setReadableJob).withApply((*Index).applyJob),
	newStore(record.SlotKind, (*Index).Slot, (*Index).setSlot).withApply((*Index).applySlot),
	newStore(record.RunsKind, (*Index).runs, (*Index).setRuns),
	newStore(record.VolumeKind, (*Index).Volume, (*Index).setVolume),
	newStore(record.MemberKind, (*Index).member, (*Index).setMember),
	newStore(record.CountKind, (*Index).Count, (*Index).setCount),
	newStore(record.DomainSettingsKind, (*Index).domainSettings, (*Index).setDomainSettings),
	newStore(record.RequestLogKind, (*Index).requestLog, (*Index).setRequestLog),
	newStore(record.IsolationKind, (*Index).isolation, (*Index).setIsolation),
	inMap(record.RemovalKind, func(x *Index) *map[api.NodeID]*record.Removal { return &x.Removals }),
	inMap(record.PinKind, func(x *Index) *map[record.PinKey]*record.Pin { return &x.Pins }),
	inMap(record.StaleWritesKind, func(x *Index) *map[api.NodeID]*record.StaleWrites { return &x.StaleWrites }),
	inMap(record.AnonymousKind, func(x *Index) *map[record.PinKey]*record.AnonymousSet { return &x.Anonymous }),
	inMap(record.SecretKind, func(x *Index) *map[string]*record.Secret { return &x.Secrets }),
	inMap(record.DeployedKind, func(x *Index) *map[record.DeployedKey]*record.Deployed { return &x.Deployed }),
	inMap(record.TokenKind, func(x *Index) *map[string]*record.Token { return &x.Tokens }),
	inMap(record.ReceiverKind, func(x *Index) *map[string]*record.Receiver { return &x.Receivers }),
	inMap(record.AddressKind, func(x *Index) *map[netip.Addr]*record.Address { return &x.Addresses }),
	inMap(record.DeliveryKind, func(x *Index) *map[record.DeliveryKey]*record.Delivery { return &x.Deliveries }),
	inMap(record.CertificateKind, func(x *Index) *map[string]*record.Certificate { return &x.Certificates }),
	inMap(record.OrderKind, func(x *Index) *map[string]*record.Order { return &x.Orders }),
	inMap(record.PlatformsKind, func(x *Index) *map[record.PlatformsKey]*record.Platforms { return &x.Platforms }),
	inMap(record.DismissalKind, func(x *Index) *map[record.DismissalKey]*record.Dismissal { return &x.Dismissals }),
	inMap(record.ProjectReleaseKind, func(x *Index) *map[record.ProjectKey]*record.ProjectRelease { return &x.ProjectReleases }),
	inMap(record.ReleasedJobKind, func(x *Index) *map[record.ProjectKey]*record.ReleasedJob { return &x.ReleasedJobs }),
	inMap(record.ProjectLockKind, func(x *Index) *map[string]*record.ProjectLock { return &x.ProjectLocks }).
		withApply((*Index).applyProjectLock),
)

// UnreadableJob is a job whose latest record is malformed or was written by a newer version of orch. This node makes no decisions about
// the job and leaves its containers alone. If the node has a readable earlier version of the same incarnation, it keeps managing its own
// tasks according to that version.
type UnreadableJob struct {
	Stamp gossip.Stamp
	Value []byte
	Why   error
}

// New returns an empty index for the given node. The time is the start time of the node's agent.
func New(self api.NodeID, started time.Time, zones record.Zones, log logrus.FieldLogger) *Index {
	owned := Owned{}
	x := &Index{
		Owned:                 owned,
		self:                  self,
		started:               started,
		zones:                 zones,
		byFeature:             make([]Map[*record.Job], len(featureTests)),
		archivedKeys:          map[string]string{},
		Sidecars:              map[string][]string{},
		UnreadableJobs:        map[string]UnreadableJob{},
		LocalSlots:            map[record.SlotKey]*record.Assignment{},
		Displaced:             map[record.SlotKey]*record.Assignment{},
		Reserved:              map[api.NodeID]Reserved{},
		VolumeRecords:         map[record.VolumeKey]*record.Volume{},
		Volumes:               map[string][]*record.Volume{},
		Members:               map[api.NodeID]*record.Member{},
		counts:                map[record.CountKey]*record.Count{},
		ForgottenMembers:      map[api.NodeID]bool{},
		OverwrittenUserWrites: map[string]*record.Job{},
		Versions:              versions{ByJob: map[string][]Version{}, Changed: map[string]bool{}, owned: owned},
		log:                   log,
	}
	x.changes.source = x

	// The stores create the remaining maps.
	for _, s := range stores {
		if s.init != nil {
			s.init(x)
		}
	}
	return x
}

// Apply adds a table record to the index, and reports whether the index changed. Pass a zero receivedAt for records loaded at startup.
//
// An unreadable record is logged. The table still stores and replicates it, and the index keeps the placeholder that its [record.Kind]
// provides, if any.
func (x *Index) Apply(r gossip.Record, receivedAt time.Time) (changed bool) {
	s := stores[record.PrefixOf(r.Key)]
	if s == nil {
		return false
	}
	changed, err := s.apply(x, r, receivedAt)
	if err != nil {
		x.log.WithError(err).Warn("ignoring an unreadable record; it is still stored and synced to other nodes")
	}
	return changed
}

// Drop forgets the record with that key, which has left the table.
func (x *Index) Drop(key string) {
	x.CommitmentVersion++
	if s := stores[record.PrefixOf(key)]; s != nil {
		s.drop(x, key)
	}
}

// Get returns the decoded record with the given table key, which may be a tombstone, or nil if there is none.
func (x *Index) Get(key string) record.Value {
	if s := stores[record.PrefixOf(key)]; s != nil {
		return s.get(x, key)
	}
	return nil
}

// applyProjectLock indexes a project's deploy lock, and records when it arrived, since the lock expires relative to that time.
func (x *Index) applyProjectLock(r gossip.Record, receivedAt time.Time) (bool, error) {
	lock, err := record.ProjectLockKind.Decode(r)
	if err != nil {
		return false, err
	}
	if !record.Supersedes(r.Stamp, x.ProjectLocks[lock.Project]) {
		return false, nil
	}

	if receivedAt.IsZero() {
		// The lock was loaded from disk. Use the writer's timestamp, but no time after this agent's start.
		arrivalMillis := min(r.Time, x.started.UnixMilli())
		lock.SeenAt = time.UnixMilli(arrivalMillis)
	} else {
		lock.SeenAt = receivedAt
	}

	locks := Writable(x.Owned, &x.ProjectLocks)
	locks[lock.Project] = lock
	return true, nil
}
