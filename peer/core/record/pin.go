package record

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// PinPrefix begins the key of every pin in the table.
const PinPrefix = "h/"

// PinKey names a slot of a job, whatever the job's incarnation.
type PinKey struct {
	Job  string
	Slot int
}

// PinKey returns the key of the slot's [Pin], which says which node has the slot's data.
func (k SlotKey) PinKey() PinKey { return PinKey{k.Job, k.Slot} }

// TableKey returns the key of the pin's record in the table.
func (k PinKey) TableKey() string { return PinPrefix + k.Job + "/" + strconv.Itoa(k.Slot) }

// IsPin reports whether a key in the table is that of a pin.
func IsPin(key string) bool { return strings.HasPrefix(key, PinPrefix) }

// ParsePinKey parses a table key of the form h/JOB/SLOT.
func ParsePinKey(key string) (PinKey, error) {
	parts := strings.Split(key, "/")
	if len(parts) != 3 || !IsPin(key) {
		return PinKey{}, invalidPinKey(key)
	}

	job := parts[1]
	if !api.ValidJobName(job) {
		return PinKey{}, invalidPinKey(key)
	}
	slot, err := strconv.Atoi(parts[2])
	if err != nil || !api.ValidIndex(slot) {
		return PinKey{}, invalidPinKey(key)
	}

	// Reject other spellings, such as leading zeros.
	parsed := PinKey{Job: job, Slot: slot}
	if parsed.TableKey() != key {
		return PinKey{}, invalidPinKey(key)
	}
	return parsed, nil
}

func invalidPinKey(key string) error {
	return fmt.Errorf("invalid record key %.80q for a task's data location", key)
}

// Pin ties a slot to the node that has its data in host directories. Only that node takes the slot, for as long as the job mounts
// one of the paths with data there. The node writes the pin before it starts the slot's first container, and only a user points
// it elsewhere, with `orch move`. A pin outlives its job for a while, so that a new job of that name finds the data again.
type Pin struct {
	Node        api.NodeID `json:"node,omitempty"`    // the node with the data; "" if a user has given the data up
	NodeName    string     `json:"name,omitempty"`    // the name of Node, whose member record may go before the pin
	Sources     []string   `json:"sources,omitempty"` // paths that only Node has, and volumes from [FencedVolumes]
	SharedPaths []string   `json:"shared,omitempty"`  // paths that other nodes have too, and that do not tie the slot
	Unused      bool       `json:"unused,omitempty"`  // no task of the slot has run on Node yet

	// AnonymousPaths has the paths in the container at which the task had unnamed volumes in the former cluster, see [FormerNode].
	AnonymousPaths []string `json:"kept,omitempty"`

	LeftBehind []LeftData `json:"left,omitempty"`  // older data of the slot on other nodes
	ExpiresAt  time.Time  `json:"forget,omitzero"` // when the pin expires, since its job was removed; zero while the job exists

	Images []ImageUse `json:"images,omitempty"` // the images that last ran on the directories

	// Override is the wait that a user has ended for the attempt in Stamp.Mid. The node clears it when it starts the task.
	Override Override `json:"override,omitempty"`

	Key     PinKey       `json:"-"`
	Stamp   gossip.Stamp `json:"-"`
	Removed bool         `json:"-"`
}

// An Override names what a user accepts by moving a waiting task to the node where it waits.
type Override string

// The overrides.
const (
	OverrideDisk Override = "disk" // see [Assignment.AwaitsDisk]
	OverrideData Override = "data" // see [Assignment.AwaitsOverride]
)

// Overrides reports whether the pin was written with this override for the attempt. Either may be nil.
func (p *Pin) Overrides(kind Override, attempt *Assignment) bool {
	return p != nil && attempt != nil && p.Override == kind && p.Stamp.Mid == PinMid(attempt.Key, attempt.Epoch())
}

// PinKind declares the records h/JOB/SLOT.
var PinKind = declare(Kind[PinKey, *Pin]{
	Prefix:   PinPrefix,
	Created:  func(r gossip.Record) int64 { return r.Time },
	ParseKey: ParsePinKey,
	Decode:   DecodePin,
})

func (p *Pin) stamp() *gossip.Stamp { return &p.Stamp }

// LeftData describes outdated data of a slot: directories that stayed on a node when a user moved the slot away from it.
type LeftData struct {
	Node    api.NodeID `json:"node"`
	Sources []string   `json:"sources"` // the paths of the directories
	LeftAt  time.Time  `json:"until"`   // when the slot left the node
}

// WithoutNode returns a copy of the list without the given node's entries.
func WithoutNode(entries []LeftData, node api.NodeID) []LeftData {
	return slices.DeleteFunc(slices.Clone(entries), func(l LeftData) bool { return l.Node == node })
}

// PinMid returns the Mid part of a pin's stamp for the given slot and epoch. It sorts so that the pin of the node that ran the slot last
// wins. A pin written by a user has a higher Major, and wins regardless.
func PinMid(k SlotKey, epoch uint64) string { return fmt.Sprintf("%016x.%014x", k.Incarnation, epoch) }

// IsCurrentFor reports whether the pin was written for the slot's job incarnation or a later one, as opposed to being left over from a
// removed job with the same name.
func (p *Pin) IsCurrentFor(k SlotKey) bool { return p.Stamp.Mid >= PinMid(k, 0) }

// IsPath reports whether an entry of Pin.Sources is a host path, and not the name of a volume.
func IsPath(source string) bool { return strings.HasPrefix(source, "/") }

// PinnedPaths lists the paths that the job's tasks write to and whose data exists only on the pinned node. The pin may be nil.
func (p *Pin) PinnedPaths(spec *api.Job) []string {
	if p == nil || p.Node == "" {
		return nil
	}

	isUnpinned := func(path string) bool { return !slices.Contains(p.Sources, path) }
	dirs := slices.DeleteFunc(spec.Data(), isUnpinned)
	return append(dirs, p.AnonymousOf(spec)...)
}

// MigratedDirs is for host directories that the job now mounts as named volumes. It lists those that have moved to the
// target node with the task. The pin, which records their node, must follow them, because the job may mount them as
// directories again.
func (p *Pin) MigratedDirs(spec *api.Job, slot int, target api.NodeID) []string {
	if p == nil || p.Node == "" || p.Node == target {
		return nil
	}

	var dirs []string
	for _, volume := range spec.NamedVolumes(slot) {
		dir := volume.Directory()
		if !slices.Contains(p.Sources, dir) {
			continue // not pinned
		}
		movesWithSlot := slices.Contains(spec.BindingVolumes(slot), volume.Source)
		if movesWithSlot {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// Describe returns a message for users that names the node with the task's data, and the paths of that data.
func (p *Pin) Describe(spec *api.Job) *reason.Reason {
	return reason.New(reason.HasData, cmp.Or(p.NodeName, p.Node.Short()), strings.Join(p.PinnedPaths(spec), ", "))
}

// pinWeeks is the number of weeks that a pin outlives its job. Pins of batch jobs expire after one week. Pins cannot be kept forever,
// because jobs with unique names come and go by the thousand.
const pinWeeks = 4

// UpdateExpiry manages the lifetime of a pin, the record of which node has a task's directories. A pin expires one or more
// weeks after its job is removed, unless the job is recreated. week is the length of a week, and the job may be nil.
//
// It returns the updated pin, which needs a new stamp, or nil if nothing changes.
func (p *Pin) UpdateExpiry(job *Job, week time.Duration, now time.Time) *Pin {
	if p.Removed {
		return nil
	}
	if job == nil || job.Removed {
		return p.advanceExpiry(pinRetention(job, week), now)
	}
	if p.ExpiresAt.IsZero() {
		return nil // the job exists, and no expiry time is set
	}

	// The job was recreated, so cancel the expiry.
	next := *p
	next.ExpiresAt = time.Time{}
	return &next
}

// advanceExpiry is called once the pin's job is gone. It first sets an expiry time, and removes the pin when that time
// has passed. A pin that points to no data is removed at once. It returns the updated pin, or nil if nothing changes.
func (p *Pin) advanceExpiry(retention time.Duration, now time.Time) *Pin {
	hasExpiry := !p.ExpiresAt.IsZero()
	expired := hasExpiry && now.After(p.ExpiresAt)
	pointsToData := p.Node != "" || len(p.LeftBehind) > 0
	if expired || !pointsToData {
		return &Pin{Removed: true, Key: p.Key, Stamp: p.Stamp}
	}
	if hasExpiry {
		return nil
	}

	next := *p
	next.ExpiresAt = now.Add(retention).UTC()
	return &next
}

// pinRetention returns how long a pin outlives the given job, which may be nil.
func pinRetention(job *Job, week time.Duration) time.Duration {
	if job.Lifecycle().Batch {
		return week
	}
	return pinWeeks * week
}

// Record encodes the pin for the table.
func (p *Pin) Record(now time.Time) (gossip.Record, error) {
	return Encode(p.Key.TableKey(), p, p.Stamp, p.Removed, now)
}

// DecodePin decodes the record of a pin.
func DecodePin(r gossip.Record) (*Pin, error) {
	pin, key, err := decode[Pin](r, ParsePinKey)
	if err != nil {
		return nil, err
	}

	pin.Key = key
	pin.Stamp = r.Stamp
	pin.Removed = r.Removed
	return pin, nil
}
