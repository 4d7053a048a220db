package record

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// AnonymousPrefix begins the key of every [AnonymousSet] in the table.
const AnonymousPrefix = "av/"

// An AnonymousSet records which node has a slot's anonymous volumes, and their names. That node writes the record whenever it starts a
// container for the slot, and hands the record over when the volumes move. The record outlives the job, so that a redeployed project
// finds the anonymous volumes of its Compose file again.
type AnonymousSet struct {
	Node    api.NodeID `json:"node"`
	Engine  string     `json:"engine"`
	Project string     `json:"project,omitempty"` // of the job; a job of another project ignores the record
	// Incarnation and Epoch name the last attempt that had the volumes. Both are 0 while only steps of pre_start have used them.
	Incarnation int64             `json:"incarnation,omitempty"`
	Epoch       uint64            `json:"epoch,omitempty"`
	Volumes     []AnonymousVolume `json:"volumes,omitempty"` // sorted by path

	MoveTo      api.NodeID `json:"move_to,omitempty"`      // the node to which a user moves the task
	WithoutData bool       `json:"without_data,omitempty"` // that move sends nothing
	Error       string     `json:"error,omitempty"`        // why the volumes keep failing to migrate
	GivenUp     bool       `json:"given_up,omitempty"`     // Node has stopped trying, and the task may start elsewhere without them
	// TransferFails says that Error concerns the data, so that the task could move without it.
	TransferFails bool `json:"transfer_fails,omitempty"`
	// MoveFor is the incarnation of the service for which MoveTo was requested, or 0 if that is unknown.
	MoveFor int64 `json:"move_for,omitempty"`

	LeftBehind *LeftVolumes `json:"left,omitempty"` // what the task had to leave behind when it came to Node
	// Stranded lists the volumes that the task has lost, oldest first. Only their nodes know whether they still exist. Records that 0.6.0
	// has stored lack the list.
	Stranded []StrandedVolume `json:"stranded,omitempty"`

	Key     PinKey       `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // Major rises whenever Node changes
	Removed bool         `json:"-"`
}

// An AnonymousVolume is one volume of an [AnonymousSet].
type AnonymousVolume struct {
	Path            string `json:"path"`               // in the container
	Name            string `json:"name,omitempty"`     // on the engine; "" if the next container gets a new volume
	DeclaredByImage bool   `json:"declared,omitempty"` // the image declares Path as a VOLUME
	// Named is set if the volume also has a [Volume] record, as for the first task of a Compose service. Only such volumes outlive their
	// job.
	Named bool `json:"named,omitempty"`
	// Unmounted says that the last container did not mount the volume. It is remembered for a rollback, but ties the task to nothing.
	Unmounted bool `json:"idle,omitempty"`
}

// LeftVolumes describes anonymous volumes that stayed on a node although that node was up.
type LeftVolumes struct {
	Node  api.NodeID `json:"node"`
	Paths []string   `json:"paths"`
	Why   string     `json:"why"`
	At    time.Time  `json:"at"`
}

// A StrandedVolume is an anonymous volume whose task continued without its data,
// although no user asked for that.
type StrandedVolume struct {
	Node api.NodeID `json:"node"`
	Path string     `json:"path"` // in the container
	Name string     `json:"name"` // on the node's engine
	At   time.Time  `json:"at"`
	// OfReplacement says that a second instance, such as a temporary replacement, wrote the volume
	// while the task kept running.
	OfReplacement bool `json:"replacement,omitempty"`
	// Presence is dropped by versions up to 0.7.0.
	Presence Presence `json:"presence,omitempty"`
}

// Presence says whether the node of a [StrandedVolume] has seen that volume since its task lost it.
type Presence string

// The values of [Presence].
const (
	PresenceConfirmed Presence = ""        // the node reports the volume for as long as it has files
	PresenceUnknown   Presence = "unknown" // the node has been down, or has not found the volume
	PresenceMissing   Presence = "missing" // the volume had vanished; its name may now belong to a new one
)

// AnonymousKind declares the records av/JOB/SLOT. A restored cluster has other nodes, so a restore drops them.
var AnonymousKind = declare(Kind[PinKey, *AnonymousSet]{
	Prefix:    AnonymousPrefix,
	Transient: true,
	ParseKey:  parseAnonymousKey,
	Decode:    decodeAnonymousSet,
})

func (s *AnonymousSet) stamp() *gossip.Stamp { return &s.Stamp }

// Record encodes the set for the table.
func (s *AnonymousSet) Record(now time.Time) (gossip.Record, error) {
	key := AnonymousPrefix + s.Key.Job + "/" + strconv.Itoa(s.Key.Slot)
	return Encode(key, s, s.Stamp, s.Removed, now)
}

func parseAnonymousKey(key string) (PinKey, error) {
	rest, ok := strings.CutPrefix(key, AnonymousPrefix)
	k, err := ParsePinKey(PinPrefix + rest)
	if !ok || err != nil {
		return PinKey{}, fmt.Errorf("invalid record key %.80q for a task's anonymous volumes", key)
	}
	return k, nil
}

func decodeAnonymousSet(r gossip.Record) (*AnonymousSet, error) {
	set, key, err := decode[AnonymousSet](r, parseAnonymousKey)
	if err != nil {
		return nil, err
	}

	set.Key = key
	set.Stamp = r.Stamp
	set.Removed = r.Removed
	return set, nil
}

// Exists reports whether the set is neither nil nor removed.
func (s *AnonymousSet) Exists() bool { return s != nil && !s.Removed }

// Predates reports whether the set was recorded for an earlier attempt at the slot than the given assignment.
func (s *AnonymousSet) Predates(a *Assignment) bool {
	if s.Incarnation != a.Key.Incarnation {
		return s.Incarnation < a.Key.Incarnation
	}
	return s.Epoch < a.RunEpoch()
}

// Paths lists the paths of the volumes.
func (s *AnonymousSet) Paths() (paths []string) {
	for _, v := range s.Volumes {
		paths = append(paths, v.Path)
	}
	return paths
}

// VolumeAt returns the volume at that path. The set may be nil.
func (s *AnonymousSet) VolumeAt(path string) (AnonymousVolume, bool) {
	if s == nil {
		return AnonymousVolume{}, false
	}

	for _, volume := range s.Volumes {
		if volume.Path == path {
			return volume, true
		}
	}
	return AnonymousVolume{}, false
}

// LastStranded returns the name of the volume that the task most recently lost at that path on the
// node, or "".
func (s *AnonymousSet) LastStranded(node api.NodeID, path string) string {
	for _, volume := range slices.Backward(s.Stranded) {
		if volume.Node == node && volume.Path == path && volume.Presence != PresenceMissing {
			return volume.Name
		}
	}
	return ""
}

// Filter returns a copy of the set with only the volumes that pass the filter, or nil if none do. The set may be nil.
func (s *AnonymousSet) Filter(keep func(AnonymousVolume) bool) *AnonymousSet {
	if s == nil {
		return nil
	}

	kept := make([]AnonymousVolume, 0, len(s.Volumes))
	for _, volume := range s.Volumes {
		if keep(volume) {
			kept = append(kept, volume)
		}
	}
	if len(kept) == 0 {
		return nil
	}

	filtered := *s
	filtered.Volumes = kept
	return &filtered
}

// HasImageVolume reports whether the image declares the path of one of the volumes as a VOLUME.
func (s *AnonymousSet) HasImageVolume() bool {
	return slices.ContainsFunc(s.Volumes, func(v AnonymousVolume) bool { return v.DeclaredByImage })
}

// Storage returns the volume in API form.
func (v AnonymousVolume) Storage() api.Storage {
	return api.Storage{Path: v.Path, Kind: api.StorageAnonymous, Source: v.Name, Declared: v.DeclaredByImage}
}
