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
	// Jobs has the jobs by name, also removed ones.
	Jobs map[string]*record.Job
	// jobNames has the keys of Jobs in order, so that no tick has to sort them.
	jobNames []string
	// Sidecars has, by the name of a job, the sorted names of the jobs that join its network namespace.
	Sidecars map[string][]string
	// Unreadable has the jobs whose latest record cannot be decoded, by name.
	Unreadable map[string]UnreadableJob
	// Slots has the records of slots by job name, for all incarnations that the table keeps.
	Slots map[string]map[record.SlotKey]*record.Assignment
	// Mine has the slots that this node owns, or of which it has the old instance. It is changed in place, so a read-only view (a
	// World) must not use it.
	Mine map[record.SlotKey]*record.Assignment
	// Displaced has the records of good tasks on this node that have just lost to another node's record, as when a partition
	// heals. The core decides once whether to reclaim each slot, and deletes the entry. It is changed in place, so a read-only
	// view (a World) must not use it.
	Displaced map[record.SlotKey]*record.Assignment
	// Reserved has what the attempts of each node take, for the nodes that have any. It is changed in place, so a read-only view (a World)
	// must not use it.
	Reserved map[api.NodeID]Reserved
	// Pins has the records that tie slots to the nodes with their data, also removed ones.
	Pins map[record.PinKey]*record.Pin
	// Anonymous has the records of the anonymous volumes of slots, also removed ones.
	Anonymous map[record.PinKey]*record.AnonymousSet
	// VolumeRecords has the record of each named volume on each engine, also removed ones.
	VolumeRecords map[record.VolumeKey]*record.Volume
	// Volumes has the volume records that are not removed, by name and with the primary first. The lists are never changed in
	// place.
	Volumes map[string][]*record.Volume
	// Secrets has the secrets by name, also removed ones.
	Secrets map[string]*record.Secret
	// Deployed has the values that deploys have sent for secrets, also removed ones.
	Deployed map[record.DeployedKey]*record.Deployed
	// Tokens has the API tokens by name, also removed ones.
	Tokens map[string]*record.Token
	// Receivers has the receivers of notifications by name, also removed ones.
	Receivers map[string]*record.Receiver
	// Addresses has the floating addresses, also removed ones.
	Addresses map[netip.Addr]*record.Address
	// Deliveries has what each sender has told each receiver, also removed records.
	Deliveries map[record.DeliveryKey]*record.Delivery
	// Certificates has the certificates from the authority by name, also removed ones.
	Certificates map[string]*record.Certificate
	// Orders has the tries to get certificates by name, also removed ones.
	Orders map[string]*record.Order
	// DomainSettings has the settings of all domains. It is zero if there is no record of them.
	DomainSettings record.DomainSettings
	// RequestLog has the settings of the request log. It is nil if there is no record of them.
	RequestLog *record.RequestLog
	// Isolation says whether the networks of jobs are enforced. It is zero if there is no record of it.
	Isolation record.Isolation
	// Runs has the earlier runs of batch jobs by job name, also removed records.
	Runs map[string]*record.Runs
	// Dismissals has the records that end alerts about past events, also removed ones.
	Dismissals map[record.DismissalKey]*record.Dismissal
	// ProjectReleases has the releases of projects, also removed ones.
	ProjectReleases map[record.ProjectKey]*record.ProjectRelease
	// ReleasedJobs has the specifications that the releases of projects name, also removed ones.
	ReleasedJobs map[record.ProjectKey]*record.ReleasedJob
	// ProjectLocks has the locks of deploys by project, also removed ones.
	ProjectLocks map[string]*record.ProjectLock
	// Members has the nodes of the cluster, also removed ones.
	Members map[api.NodeID]*record.Member
	// Forgotten has the former members whose tombstones have left the table too.
	Forgotten map[api.NodeID]bool
	// Versions has the earlier versions of jobs that this node saw replaced.
	Versions versions
	// Overruled has, by job name, a user's write that lost to a scheduled run made without knowing of it. The core repeats the
	// write on top of the run, and deletes the entry.
	Overruled map[string]*record.Job
	self      api.NodeID // the node whose table this is
	started   time.Time  // when that node's agent started
	zones     record.Zones
	// Commitments rises whenever a record changes that may affect which resources this node has committed to tasks. A cached sum
	// of these resources is valid while it stays the same.
	Commitments uint64
	log         logrus.FieldLogger
	// Owned says which of the maps no read-only view (a World) shares, so that they may be changed in place. See [Own].
	Owned Owned
}

// stores says where an index keeps each kind of record. The origin is not indexed, since the core decides nothing by it.
var stores = byPrefix(
	newStore(record.JobKind, (*Index).Job, (*Index).setReadableJob).applying((*Index).applyJob),
	newStore(record.SlotKind, (*Index).Slot, (*Index).setSlot).applying((*Index).applySlot),
	newStore(record.VolumeKind, (*Index).Volume, (*Index).setVolume),
	newStore(record.MemberKind, (*Index).member, (*Index).setMember),
	newStore(record.DomainSettingsKind, (*Index).domainSettings, (*Index).setDomainSettings),
	newStore(record.RequestLogKind, (*Index).requestLog, (*Index).setRequestLog),
	newStore(record.IsolationKind, (*Index).isolation, (*Index).setIsolation),
	inMap(record.PinKind, func(x *Index) *map[record.PinKey]*record.Pin { return &x.Pins }),
	inMap(record.AnonymousKind, func(x *Index) *map[record.PinKey]*record.AnonymousSet { return &x.Anonymous }),
	inMap(record.SecretKind, func(x *Index) *map[string]*record.Secret { return &x.Secrets }),
	inMap(record.DeployedKind, func(x *Index) *map[record.DeployedKey]*record.Deployed { return &x.Deployed }),
	inMap(record.TokenKind, func(x *Index) *map[string]*record.Token { return &x.Tokens }),
	inMap(record.ReceiverKind, func(x *Index) *map[string]*record.Receiver { return &x.Receivers }),
	inMap(record.AddressKind, func(x *Index) *map[netip.Addr]*record.Address { return &x.Addresses }),
	inMap(record.DeliveryKind, func(x *Index) *map[record.DeliveryKey]*record.Delivery { return &x.Deliveries }),
	inMap(record.CertificateKind, func(x *Index) *map[string]*record.Certificate { return &x.Certificates }),
	inMap(record.OrderKind, func(x *Index) *map[string]*record.Order { return &x.Orders }),
	inMap(record.RunsKind, func(x *Index) *map[string]*record.Runs { return &x.Runs }),
	inMap(record.DismissalKind, func(x *Index) *map[record.DismissalKey]*record.Dismissal { return &x.Dismissals }),
	inMap(record.ProjectReleaseKind, func(x *Index) *map[record.ProjectKey]*record.ProjectRelease { return &x.ProjectReleases }),
	inMap(record.ReleasedJobKind, func(x *Index) *map[record.ProjectKey]*record.ReleasedJob { return &x.ReleasedJobs }),
	inMap(record.ProjectLockKind, func(x *Index) *map[string]*record.ProjectLock { return &x.ProjectLocks }).
		applying((*Index).applyProjectLock),
)

// UnreadableJob is a job whose latest record cannot be read, because it is malformed or a later release wrote it. This node
// decides nothing about the job and leaves its containers alone. If it could read the version before, and that is of the same
// incarnation, it still looks after its own tasks by that version.
type UnreadableJob struct {
	Stamp gossip.Stamp
	Value []byte
	Why   error
}

// New returns an empty index for the node self, whose agent started at that time.
func New(self api.NodeID, started time.Time, zones record.Zones, log logrus.FieldLogger) *Index {
	o := Owned{}
	x := &Index{
		Owned:   o,
		self:    self,
		started: started, zones: zones,
		Jobs:          map[string]*record.Job{},
		Sidecars:      map[string][]string{},
		Unreadable:    map[string]UnreadableJob{},
		Slots:         map[string]map[record.SlotKey]*record.Assignment{},
		Mine:          map[record.SlotKey]*record.Assignment{},
		Displaced:     map[record.SlotKey]*record.Assignment{},
		Reserved:      map[api.NodeID]Reserved{},
		VolumeRecords: map[record.VolumeKey]*record.Volume{},
		Volumes:       map[string][]*record.Volume{},
		Members:       map[api.NodeID]*record.Member{},
		Forgotten:     map[api.NodeID]bool{},
		Overruled:     map[string]*record.Job{},
		Versions:      versions{Of: map[string][]Version{}, Changed: map[string]bool{}, owned: o},
		log:           log,
	}
	for _, s := range stores {
		if s.init != nil {
			s.init(x)
		}
	}
	return x
}

// Apply takes in one record of the table, and reports whether it has changed the index. At is when this node received the record,
// or zero if it had it when it started. A record that cannot be read does no harm: the table keeps it and passes it on, and the
// index keeps what its [record.Kind] makes of it.
func (x *Index) Apply(r gossip.Record, at time.Time) (changed bool) {
	s := stores[record.PrefixOf(r.Key)]
	if s == nil {
		return false
	}
	changed, err := s.apply(x, r, at)
	if err != nil {
		x.log.WithError(err).Warn("ignoring an unreadable record; it is still stored and synced to other nodes")
	}
	return changed
}

// Drop forgets the record with that key, which has left the table.
func (x *Index) Drop(key string) {
	x.Commitments++
	if s := stores[record.PrefixOf(key)]; s != nil {
		s.drop(x, key)
	}
}

// Get returns what the index has under a key of the table, even if it is removed, or nil.
func (x *Index) Get(key string) record.Value {
	if s := stores[record.PrefixOf(key)]; s != nil {
		return s.get(x, key)
	}
	return nil
}

// applyProjectLock takes in the lock of a project, and notes when it came. Of one from the disk, only its writer's time is known.
func (x *Index) applyProjectLock(r gossip.Record, at time.Time) (bool, error) {
	l, err := record.ProjectLockKind.Decode(r)
	if err != nil || !record.Supersedes(r.Stamp, x.ProjectLocks[l.Project]) {
		return false, err
	}
	l.SeenAt = at
	if at.IsZero() {
		l.SeenAt = time.UnixMilli(min(r.Time, x.started.UnixMilli()))
	}
	Own(x.Owned, &x.ProjectLocks)[l.Project] = l
	return true, nil
}
