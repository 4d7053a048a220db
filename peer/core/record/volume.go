package record

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// VolumePrefix begins the key of every volume in the table.
const VolumePrefix = "v/"

// VolumeKey names the copy of a named volume on one container engine.
type VolumeKey struct{ Name, Engine string }

// Record returns the key of the copy's record in the table.
func (k VolumeKey) Record() string { return VolumePrefix + k.Name + "/" + k.Engine }

// ParseVolumeKey parses what VolumeKey.Record returns.
func ParseVolumeKey(key string) (VolumeKey, error) {
	parts := strings.Split(key, "/")
	if len(parts) != 3 || parts[0]+"/" != VolumePrefix || !api.ValidVolumeName(parts[1]) || !ValidEngine(parts[2]) {
		return VolumeKey{}, fmt.Errorf("%.80q is not the key of a volume", key)
	}
	return VolumeKey{parts[1], parts[2]}, nil
}

// ValidEngine reports whether s can be the id of an engine: 8 to 64 letters and digits.
func ValidEngine(s string) bool {
	return len(s) >= 8 && len(s) <= 64 && !strings.ContainsFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9')
	})
}

// Volume says that an engine has a named volume. A node writes it before it starts the first
// task that mounts the volume there. Tasks use one copy of each name: the one that a user chose
// last or, as after a partition in which both sides made the volume, the oldest.
type Volume struct {
	Node        api.NodeID `json:"node"` // which wrote the record; other nodes can share its engine
	NodeName    string     `json:"name"` // of that node, which may be forgotten before its data is
	Priority    int        `json:"chosen,omitempty"`
	MayBeEmpty  bool       `json:"empty,omitempty"`  // a user chose this engine: if it has no such volume, the next task starts with an empty one
	Shared      bool       `json:"shared,omitempty"` // the data is on the network
	Unused      bool       `json:"unused,omitempty"` // no task has started with it yet; or no task used it when it was removed
	LeftAt      time.Time  `json:"until,omitzero"`   // when a user had the tasks leave this copy; zero if they use it, or never did
	Incarnation int64      `json:"made,omitempty"`   // what the engine has noted with the volume; 0 if it was not orch that made it

	// Replica says that the engine has a copy that the node with the used volume keeps up to date. Chosen is GivenUp then, so
	// that nodes of the second release start no task on it either.
	Replica bool `json:"copy,omitempty"`
	// SnapshotTime is the moment that a Copy shows, as its node has noted when the home was away; zero if that is not known, or the
	// copy is not whole.
	SnapshotTime time.Time `json:"shows,omitzero"`
	// Damaged says that files of a Copy were missing or differed from their checksums at that time.
	Damaged bool `json:"damaged,omitempty"`

	// MigrateTo is the node to which a user moves the tasks. This copy is used until its data are there, too.
	MigrateTo api.NodeID `json:"to,omitempty"`
	// AcceptDamaged says that the user was told that the copy on that node is damaged, and wants it if there is no other source.
	AcceptDamaged bool `json:"to_damaged,omitempty"`

	Quorum         *Quorum   `json:"guard,omitempty"` // who decides when another node may take over; nil if none may
	AwaitsDemotion bool      `json:"ahead,omitempty"` // the tasks have gone on with a copy, and this volume has yet to become one, see Demote
	Diverged       bool      `json:"later,omitempty"` // this Copy was the home until a failover, and may have writes that the new home lacks
	Failover       *Failover `json:"came,omitempty"`  // how this copy took over, if it did

	// The home of a volume with copies notes these.
	Demand *ReplicaDemand `json:"asked,omitempty"`
	Mounts []string       `json:"mounts,omitempty"` // mount points below the volume, whose data no copy has
	Lost   bool           `json:"lost,omitempty"`   // its engine does not have the volume any more

	Fault string `json:"fault,omitempty"` // what its node keeps failing to do with it, see NoteFault

	Aside *Aside `json:"aside,omitempty"` // why orch has made the volume, if it keeps data that would have been replaced
	// Unfinished says of a removed volume that no person has named it: orch made it, and never put whole data into it.
	Unfinished bool `json:"unfinished,omitempty"`

	Project string `json:"project,omitempty"` // of the job that used it first, see package rights

	// What the volume was made with. Earlier releases do not write that, and then Driver is "".
	Driver  string            `json:"driver,omitempty"`
	Options map[string]string `json:"options,omitempty"`

	Key     VolumeKey    `json:"-"`
	Stamp   gossip.Stamp `json:"-"` // Major is when the copy was made, as with jobs
	Removed bool         `json:"-"`
	By      string       `json:"-"` // as with members
}

// GivenUp is Volume.Chosen of a copy that a user does not want to wait for.
const GivenUp = -1

func (v *Volume) Record(now time.Time) (gossip.Record, error) {
	return Encode(v.Key.Record(), v, v.Stamp, v.Removed, now)
}

// EncodeVolumes encodes copies of volumes.
func EncodeVolumes(all []*Volume, now time.Time) (out []gossip.Record, err error) {
	for _, v := range all {
		r, err := v.Record(now)
		if err != nil {
			return nil, err
		}
		out = append(out, r)
	}
	return out, nil
}

func DecodeVolume(r gossip.Record) (*Volume, error) {
	v, key, err := decode[Volume](r, ParseVolumeKey)
	if err == nil {
		v.Key, v.Stamp, v.Removed, v.By = key, r.Stamp, r.Removed, SignerOf(r)
	}
	return v, err
}

// PrimaryFirst compares two copies of a volume: that which tasks use comes first.
func PrimaryFirst(a, b *Volume) int {
	return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.Stamp.Major, b.Stamp.Major), strings.Compare(a.Key.Engine, b.Key.Engine))
}

func PrimaryOf(copies []*Volume) *Volume {
	if len(copies) == 0 || copies[0].Priority == GivenUp {
		return nil
	}
	at := slices.IndexFunc(copies, func(c *Volume) bool { return !c.Shared && !c.Replica })
	if at < 0 {
		return nil
	}
	return copies[at]
}
