package record

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/runtime"
)

// Assignment is the record of a slot: which node has it, and how the attempt stands. Only that
// node, the owner, writes it, with two exceptions: [Awarded] and [action.Serve].
type Assignment struct {
	State         api.TaskState `json:"state"`
	Hash          string        `json:"template_hash"`
	Failures      int           `json:"failures,omitempty"`   // failed attempts in a row, this one included once it has failed
	StopFirst     bool          `json:"stop_first,omitempty"` // the owner stops its old copy before it starts this one
	Prepared      bool          `json:"prepared,omitempty"`   // the image was fetched before the award was accepted
	RanEpoch      uint64        `json:"ran_epoch,omitempty"`  // of a complete slot: the epoch in which it ran
	Auction       string        `json:"auction,omitempty"`
	Auctioneer    api.NodeID    `json:"auctioneer,omitempty"`
	AuctionReason string        `json:"because,omitempty"` // why the slot was auctioned; it stays when Reason changes
	WinReason     string        `json:"won,omitempty"`     // why this node won it
	Reason        string        `json:"reason,omitempty"`
	ContainerID   string        `json:"container_id,omitempty"`
	PID           int           `json:"pid,omitempty"`
	ExitCode      *int          `json:"exit_code,omitempty"`
	Restarts      int           `json:"restarts,omitempty"`
	PublishedOn   string        `json:"published_on,omitempty"` // the address of ports that have none in the specification; "" is all addresses
	AcceptedAt    time.Time     `json:"accepted_at,omitzero"`
	StartedAt     time.Time     `json:"started_at,omitzero"`
	FinishedAt    time.Time     `json:"finished_at,omitzero"`

	// What the health checks of the container say. Without checks, all three are empty.

	Health       runtime.Health `json:"health,omitempty"`
	HealthReport string         `json:"health_report,omitempty"` // why it is unhealthy, or cannot be checked
	HealthyAt    time.Time      `json:"healthy_at,omitzero"`     // when it last became healthy

	Listens string `json:"listens,omitempty"` // TCP ports on which the task can be reached by name, such as "80 443"

	// AnonymousVolumes are the paths of the task's unnamed volumes, with a colon between them. The next attempt starts on the same
	// node, to find them there, as long as that node lives and takes tasks.
	AnonymousVolumes string `json:"kept,omitempty"`
	// Since is the epoch of the first attempt since which all have been on the same node. What attempts before that have
	// left there is out of date. Of two attempts that meet after a partition, that with the lower one stays.
	Since uint64 `json:"since,omitempty"`
	// ReusedContainer is the container of an earlier attempt, if this one runs in that. The labels of a container cannot change.
	ReusedContainer string `json:"again,omitempty"`

	// Migration says how far the named volumes of a running task are copied to another node, such as "to n2: 40% of 1.1GiB".
	Migration string `json:"carried,omitempty"`
	// MigrationError says why they cannot be copied, although the task should leave the node.
	MigrationError string `json:"not_carried,omitempty"`
	// ReplicationError says why its volumes have fewer copies on other nodes than its job wants, or older ones.
	ReplicationError string `json:"not_copied,omitempty"`

	// Over means that the program has ended, and does not start again before its template changes. If it has
	// ended well, the state is Stopped. Only services have this.
	Over bool `json:"over,omitempty"`
	// Declined means that the award was refused: the attempt has not run and never will.
	Declined bool `json:"declined,omitempty"`
	// Replaces is the template hash of the last good task of the slot. It is set only while the
	// attempt, which has another template, has not yet run for as long as [api.Job.Monitor] says.
	// Until then the earlier copy goes on, and no other slot is updated. If a task was let go, so that the
	// next attempt can start, it is its own template hash.
	Replaces string `json:"replaces,omitempty"`
	// RequiredPorts are the published TCP ports on which the copy before this one answers, such as "80 443". It
	// is set until this one is good, which has to answer there too.
	RequiredPorts string `json:"answered,omitempty"`
	// OwnsNetwork says that tasks of other jobs use the network of this one. What listens there may be theirs, and they follow
	// only when this attempt is good.
	OwnsNetwork bool `json:"lends,omitempty"`
	// Earlier is the attempt that serves the slot until this one is good, if there is one.
	Earlier *Earlier `json:"earlier,omitempty"`

	Key        SlotKey      `json:"-"`
	Stamp      gossip.Stamp `json:"-"`
	Unreadable bool         `json:"-"` // the record cannot be read: only Key and Stamp are known

	SeenAt time.Time `json:"-"` // when this node saw this record come; zero if it had it when it started
}

// Epoch returns the number of the award. It rises with each award of the slot.
func (a *Assignment) Epoch() uint64 { return a.Stamp.Major }

// Ran returns the epoch in which the attempt ran. It is lower than Epoch once a batch task is
// complete.
func (a *Assignment) Ran() uint64 {
	if a.RanEpoch != 0 {
		return a.RanEpoch
	}
	return a.Stamp.Major
}

// Owner returns the node that has the slot.
func (a *Assignment) Owner() api.NodeID { return api.NodeID(a.Stamp.Mid) }

// Good reports whether the attempt runs, and its task has proved itself, is not known to be ill, and can
// be reached as the copy before it.
func (a *Assignment) Good() bool {
	return a.State == api.Running && a.Replaces == "" && (a.Health == "" || a.Health == runtime.Healthy) && !a.MissesPorts()
}

// LastGood returns the template hash of the last good task of the slot, or "" if none is known.
func (a *Assignment) LastGood() string {
	if a.Replaces == "" && a.State == api.Running && !a.Unreadable {
		return a.Hash
	}
	return a.Replaces
}

// IsOver reports whether the task of a service has ended, and is to stay so in the present form of j.
func (a *Assignment) IsOver(j *Job) bool { return a.Over && a.Hash == j.Hash }

// Unproven reports whether the task runs, and has yet to show that it works.
func (a *Assignment) Unproven() bool { return a.State == api.Running && a.Replaces != "" }

// RestartPending reports whether the task has ended and its owner will start it again after
// a pause. The owner still serves the slot.
func (a *Assignment) RestartPending() bool { return a.State == api.Starting && !a.FinishedAt.IsZero() }

// Accepted reports whether the owner has accepted the award. Before that, nobody has the slot.
func (a *Assignment) Accepted() bool { return a.State != Awarded && !a.Declined }

// Record encodes the assignment for the table.
func (a *Assignment) Record(now time.Time) (gossip.Record, error) {
	return Encode(a.Key.Record(), a, a.Stamp, false, now)
}

// DecodeAssignment reads the record of a slot.
func DecodeAssignment(r gossip.Record) (*Assignment, error) {
	a, key, err := decode[Assignment](r, ParseSlotKey)
	if err != nil {
		return nil, err
	}
	if !a.State.Live() && !a.State.Final() && a.State != api.Stopping && a.State != Awarded {
		return nil, fmt.Errorf("decode %s: it is in the state %.40q, which this release of orch does not know", r.Key, a.State)
	}
	if len(a.Hash) > maxHash {
		return nil, fmt.Errorf("decode %s: its template hash has %d bytes (at most %d)", r.Key, len(a.Hash), maxHash)
	}
	a.Failures, a.Restarts = max(a.Failures, 0), max(a.Restarts, 0)
	a.Key, a.Stamp = key, r.Stamp
	return a, nil
}

// UnreadableSlot returns what the key and the stamp say of a slot whose record cannot be read: the
// epoch and the owner. The owner counts as serving the slot for as long as it is alive, and its
// task is not replaced for having another template.
func UnreadableSlot(r gossip.Record, why error) *Assignment {
	key, err := ParseSlotKey(r.Key)
	if err != nil {
		return nil
	}
	return &Assignment{State: api.Running, Reason: reason.Cut(why.Error(), 200), Key: key, Stamp: r.Stamp, Unreadable: true}
}
