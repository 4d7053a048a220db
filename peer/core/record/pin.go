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

// Pin returns the key of the slot's [Pin], which says which node has the slot's data.
func (k SlotKey) Pin() PinKey { return PinKey{k.Job, k.Slot} }

// Record returns the key of the pin's record in the table.
func (k PinKey) Record() string { return PinPrefix + k.Job + "/" + strconv.Itoa(k.Slot) }

// IsPin reports whether a key in the table is that of a pin.
func IsPin(key string) bool { return strings.HasPrefix(key, PinPrefix) }

// ParsePinKey parses what PinKey.Record returns, and accepts no other spelling.
func ParsePinKey(key string) (PinKey, error) {
	parts := strings.Split(key, "/")
	if len(parts) == 3 && IsPin(key) && api.ValidJobName(parts[1]) {
		slot, err := strconv.Atoi(parts[2])
		if k := (PinKey{parts[1], slot}); err == nil && api.ValidIndex(slot) && k.Record() == key {
			return k, nil
		}
	}
	return PinKey{}, fmt.Errorf("%.80q is not the key of a task's data location", key)
}

// Pin ties a slot to the node that has its data in host directories. Only that node takes the slot, for as long as the job mounts
// one of the paths with data there. The node writes the pin before it starts the slot's first container, and only a user points
// it elsewhere, with `orch move`. A pin outlives its job for a while, so that a new job of that name finds the data again.
type Pin struct {
	Node     api.NodeID `json:"node,omitempty"`    // the node with the data; "" if a user has given the data up
	NodeName string     `json:"name,omitempty"`    // the name of Node, whose member record may go before the pin
	Sources  []string   `json:"sources,omitempty"` // paths that only Node has, and volumes from [FencedVolumes]
	Shared   []string   `json:"shared,omitempty"`  // paths that other nodes have too, and that do not tie the slot
	Unused   bool       `json:"unused,omitempty"`  // no task of the slot has run on Node yet

	// Anonymous has the paths in the container at which the task had unnamed volumes in the former cluster, see [FormerNode].
	Anonymous []string `json:"kept,omitempty"`

	Left   []LeftData `json:"left,omitempty"`  // older data of the slot on other nodes
	Forget time.Time  `json:"forget,omitzero"` // when the pin expires, since its job was removed; zero while the job exists

	Key     PinKey       `json:"-"`
	Stamp   gossip.Stamp `json:"-"`
	Removed bool         `json:"-"`
}

// PinKind declares the records h/JOB/SLOT.
var PinKind = declare(Kind[PinKey, *Pin]{
	Traits: Traits{Prefix: PinPrefix, Created: func(r gossip.Record) int64 { return r.Time }},
	Key:    ParsePinKey,
	Decode: DecodePin,
})

func (p *Pin) stamp() *gossip.Stamp { return &p.Stamp }

// LeftData describes outdated data of a slot: directories that stayed on a node when a user moved the slot away from it.
type LeftData struct {
	Node    api.NodeID `json:"node"`
	Sources []string   `json:"sources"` // the paths of the directories
	Until   time.Time  `json:"until"`   // when the slot left the node
}

// WithoutNode returns a copy of all without the entries of that node.
func WithoutNode(all []LeftData, node api.NodeID) []LeftData {
	return slices.DeleteFunc(slices.Clone(all), func(l LeftData) bool { return l.Node == node })
}

// PinMid returns the Mid part of the stamp with which a node writes the pin of slot k for its attempt of that epoch. So of two
// pins, that of the node that ran the slot last wins. What a user writes has a higher Major, and wins over both.
func PinMid(k SlotKey, epoch uint64) string { return fmt.Sprintf("%016x.%014x", k.Incarnation, epoch) }

// OfIncarnation reports whether the pin was written for the job incarnation of slot k or a later one, and is not left over from a
// removed job of that name.
func (p *Pin) OfIncarnation(k SlotKey) bool { return p.Stamp.Mid >= PinMid(k, 0) }

// FencedVolumes lists the named volumes of a slot to which two instances must never write at once: those that a job with
// on_partition "freeze" writes to.
//
// While the job exists, the slot's record sees to that. But if the job is removed and created again, that record is gone, and the
// old container may live on, since its agent may be dead or out of reach. So the slot's [Pin], which outlives the job, names
// these volumes too. Only the pinned node may start the new job's slot, until it says that the old container is gone.
func FencedVolumes(spec *api.Job, slot int) (names []string) {
	if !spec.Frozen() || LifecycleOf(spec).Global {
		return nil
	}
	for _, v := range spec.WrittenVolumes() {
		names = append(names, v.For(slot).Source)
	}
	return names
}

// IsPath reports whether an entry of Pin.Sources is a host path, and not the name of a volume.
func IsPath(source string) bool { return strings.HasPrefix(source, "/") }

// Holds lists the paths that tasks of spec write to and whose data only the pinned node has. The pin may be nil.
func (p *Pin) Holds(spec *api.Job) []string {
	if p == nil || p.Node == "" {
		return nil
	}
	dirs := slices.DeleteFunc(spec.Data(), func(path string) bool { return !slices.Contains(p.Sources, path) })
	return append(dirs, p.AnonymousOf(spec)...)
}

// MovedAway lists the pinned directories that the slot now mounts as named volumes, and that have been migrated with it to the
// node to. The pin has to follow them, since the job may mount them as directories again.
func (p *Pin) MovedAway(spec *api.Job, slot int, to api.NodeID) (dirs []string) {
	if p == nil || p.Node == "" || p.Node == to {
		return nil
	}
	for _, v := range spec.NamedVolumes(slot) {
		if dir := v.Directory(); slices.Contains(p.Sources, dir) && slices.Contains(spec.BindingVolumes(slot), v.Source) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// Describe tells users which node has the data of a task of spec, and in which paths.
func (p *Pin) Describe(spec *api.Job) *reason.Reason {
	return reason.New(reason.HasData, cmp.Or(p.NodeName, p.Node.Short()), strings.Join(p.Holds(spec), ", "))
}

// pinWeeks is how many weeks (of the length passed to [Pin.Expire]) a pin outlives its job, unless that was a batch job, whose
// pins go after one. Pins cannot stay for ever, since jobs with unique names come and go by the thousand.
const pinWeeks = 4

// Expire returns the next version of the pin as its job comes and goes, or nil if nothing changes. It sets Forget once the job is
// removed, clears it if the job exists again, and removes the pin when that time has passed or it names no data. The job j is the
// one of that name, or nil; week is the unit of the delay. The caller has to give the result a new stamp.
func (p *Pin) Expire(j *Job, week time.Duration, now time.Time) *Pin {
	next := *p
	exists := j != nil && !j.Removed
	switch {
	case p.Removed, exists && p.Forget.IsZero():
		return nil
	case exists:
		next.Forget = time.Time{}
	case p.Node == "" && len(p.Left) == 0, !p.Forget.IsZero() && now.After(p.Forget):
		next = Pin{Removed: true, Key: p.Key, Stamp: p.Stamp}
	case p.Forget.IsZero() && j != nil && j.Lifecycle().Batch:
		next.Forget = now.Add(week).UTC()
	case p.Forget.IsZero():
		next.Forget = now.Add(pinWeeks * week).UTC()
	default:
		return nil
	}
	return &next
}

// Record encodes the pin for the table.
func (p *Pin) Record(now time.Time) (gossip.Record, error) {
	return Encode(p.Key.Record(), p, p.Stamp, p.Removed, now)
}

// DecodePin decodes the record of a pin.
func DecodePin(r gossip.Record) (*Pin, error) {
	p, key, err := decode[Pin](r, ParsePinKey)
	if err == nil {
		p.Key = key
		p.Stamp = r.Stamp
		p.Removed = r.Removed
	}
	return p, err
}
