package core

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/runtime"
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

// VolumeCopy says that an engine has a named volume. A node writes it before it starts the first
// task that mounts the volume there. Tasks use one copy of each name: the one that a user chose
// last or, as after a partition in which both sides made the volume, the oldest.
type VolumeCopy struct {
	Node   api.NodeID `json:"node"` // which wrote the record; other nodes can share its engine
	Name   string     `json:"name"` // of that node, which may be forgotten before its data is
	Chosen int        `json:"chosen,omitempty"`
	Empty  bool       `json:"empty,omitempty"`  // a user chose this engine: if it has no such volume, the next task starts with an empty one
	Shared bool       `json:"shared,omitempty"` // the data is on the network
	Unused bool       `json:"unused,omitempty"` // no task has started with it yet; or no task used it when it was removed
	Until  time.Time  `json:"until,omitzero"`   // when a user had the tasks leave this copy; zero if they use it, or never did
	Made   int64      `json:"made,omitempty"`   // what the engine has noted with the volume; 0 if it was not orch that made it

	// Copy says that the engine has a copy that the node with the used volume keeps up to date. Chosen is givenUp then, so
	// that nodes of the second release start no task on it either.
	Copy bool `json:"copy,omitempty"`
	// Shows is the moment that a Copy shows, as its node has noted when the home was away; zero if that is not known, or the
	// copy is not whole.
	Shows time.Time `json:"shows,omitzero"`
	// Damaged says that files of a Copy were missing or differed from their checksums at that time.
	Damaged bool `json:"damaged,omitempty"`

	// To is the node to which a user moves the tasks. This copy is used until its data are there, too.
	To api.NodeID `json:"to,omitempty"`
	// ToDamaged says that the user was told that the copy on that node is damaged, and wants it if there is no other source.
	ToDamaged bool `json:"to_damaged,omitempty"`

	Guard *Guard `json:"guard,omitempty"` // who decides when another node may take over; nil if none may
	Ahead bool   `json:"ahead,omitempty"` // the tasks have gone on with a copy, and this volume has yet to become one, see Demote
	Later bool   `json:"later,omitempty"` // this Copy was the home until a failover, and may have writes that the new home lacks
	Came  *Came  `json:"came,omitempty"`  // how this copy took over, if it did

	// The home of a volume with copies notes these.
	Asked  *Asked   `json:"asked,omitempty"`
	Mounts []string `json:"mounts,omitempty"` // mount points below the volume, whose data no copy has
	Lost   bool     `json:"lost,omitempty"`   // its engine does not have the volume any more

	Fault string `json:"fault,omitempty"` // what its node keeps failing to do with it, see NoteFault

	Aside *AsideOf `json:"aside,omitempty"` // why orch has made the volume, if it keeps data that would have been replaced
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

// givenUp is VolumeCopy.Chosen of a copy that a user does not want to wait for.
const givenUp = -1

func (v *VolumeCopy) record(now time.Time) (gossip.Record, error) {
	return encode(v.Key.Record(), v, v.Stamp, v.Removed, now)
}

// volumeRecords encodes copies of volumes.
func volumeRecords(all []*VolumeCopy, now time.Time) (out []gossip.Record, err error) {
	for _, v := range all {
		r, err := v.record(now)
		if err != nil {
			return nil, err
		}
		out = append(out, r)
	}
	return out, nil
}

func decodeVolume(r gossip.Record) (*VolumeCopy, error) {
	v, key, err := decode[VolumeCopy](r, ParseVolumeKey)
	if err == nil {
		v.Key, v.Stamp, v.Removed, v.By = key, r.Stamp, r.Removed, signerOf(r)
	}
	return v, err
}

// byUse compares two copies of a volume: that which tasks use comes first.
func byUse(a, b *VolumeCopy) int {
	return cmp.Or(cmp.Compare(b.Chosen, a.Chosen), cmp.Compare(a.Stamp.Major, b.Stamp.Major), strings.Compare(a.Key.Engine, b.Key.Engine))
}

// copyOf returns the copy of a volume that tasks have to use, or nil if any node may start them.
func (w *World) copyOf(name string) *VolumeCopy {
	if w.Volumes == nil {
		return nil
	}
	return usedOf(w.Volumes(name))
}

func usedOf(copies []*VolumeCopy) *VolumeCopy {
	if len(copies) == 0 || copies[0].Chosen == givenUp {
		return nil
	}
	at := slices.IndexFunc(copies, func(c *VolumeCopy) bool { return !c.Shared && !c.Copy })
	if at < 0 {
		return nil
	}
	return copies[at]
}

// copyFor returns the copy of a volume that slot k of j has to use, or nil if any node may start it. Nodes of
// the second release say of every driver but Docker's own that its data is on the network. If j says
// otherwise, the data is where the task ran last.
func (w *World) copyFor(j *JobRecord, k SlotKey, name string) *VolumeCopy {
	used := w.copyOf(name)
	if used != nil || w.Volumes == nil || !j.Spec.StaysOnNode(name) {
		return used
	}
	copies, last := w.Volumes(name), w.Slots(k)
	if last == nil || len(copies) > 0 && copies[0].Chosen == givenUp {
		return nil
	}
	on := w.Node(last.Owner())
	if i := slices.IndexFunc(copies, func(c *VolumeCopy) bool { return !c.Copy && (c.Node == on.ID || c.Key.Engine == on.Engine()) }); i >= 0 {
		return copies[i]
	}
	return nil
}

// nodesWith lists the nodes that have a copy: those on its engine or, if none is known, the one
// that made it.
func (w *World) nodesWith(c *VolumeCopy) (out []api.NodeID) {
	for id, n := range w.Nodes {
		if n.Engine() == c.Key.Engine && !n.Left {
			out = append(out, id)
		}
	}
	if len(out) == 0 {
		return []api.NodeID{c.Node}
	}
	slices.Sort(out)
	return out
}

func (w *World) hasVolume(c *VolumeCopy) *reason.Reason {
	name := cmp.Or(c.Name, c.Node.Short())
	if with := w.nodesWith(c); !slices.Contains(with, c.Node) {
		name = w.NameOf(with[0]) // the engine has got another node since
	}
	return reason.New(reason.HasVolume, name, c.Key.Name)
}

// SetEngine says which id the container engine of this node has, or "" if that is not known yet.
func (c *Core) SetEngine(id string) {
	c.engine = id
	c.volumes.SetEngine(id)
}

// ToMake is a named volume that a node has to make before it starts a task.
type ToMake struct {
	api.Volume
	Project string  // of the job
	Life    int64   // of the copy, in Unix ms; the engine notes it with a new volume
	Find    bool    // the engine must have the volume, since it had it before or others have it on the network
	Discard Discard // of a removed copy that the engine may still have; its Made is 0 if there is none
}

// volumesToMake lists the named volumes that the engine may not have yet, and that an attempt of
// this node needs. It fails if other nodes have one of them. If the attempt is no longer this
// node's, it lists none.
func (c *Core) volumesToMake(k SlotKey, epoch uint64, now time.Time) ([]ToMake, error) {
	a, j := c.index.slot(k), c.index.jobs[k.Job]
	if a == nil || j == nil || j.Life() != k.Life || a.Owner() != c.cfg.ID || a.Epoch() != epoch {
		return nil, nil
	}
	return c.volumesFor(j.specFor(a), k.Slot, now)
}

// volumesFor is volumesToMake for the task of spec with that index.
func (c *Core) volumesFor(spec *api.Job, index int, now time.Time) ([]ToMake, error) {
	binding := spec.BindingVolumes(index)
	var out []ToMake
	for _, v := range spec.NamedVolumes(index) {
		if c.engine == "" {
			return nil, fmt.Errorf("volume %s: the container engine has not answered yet", v.Source)
		}
		key, copies := VolumeKey{v.Source, c.engine}, c.index.volumes[v.Source]
		own, used := c.index.volume(key), usedOf(copies)
		had := false
		if slices.Contains(binding, v.Source) && used != nil {
			if used.Key != key {
				return nil, ElsewhereError{c.world(now).hasVolume(used)}
			}
			if had = !used.Empty; had && used.Driver != "" {
				continue
			}
		}
		m := ToMake{Volume: v, Project: spec.Project(), Life: c.index.newVolume(key, now)}
		m.Find = had || !v.Anywhere() && len(copies) > 0 && copies[0].Shared && !spec.StaysOnNode(v.Source)
		switch {
		case own == nil:
		case own.Removed && c.index.missedBy(own) == nil:
			m.Discard = discardOf(own)
		case own.Removed: // it is about to be taken back
		default:
			m.Life = int64(own.Stamp.Major)
		}
		out = append(out, m)
	}
	return out, nil
}

// newVolume returns the life of a new copy.
func (x *index) newVolume(k VolumeKey, now time.Time) int64 {
	life := now.UnixMilli()
	if old := x.volume(k); old != nil {
		life = max(life, int64(old.Stamp.Major)+1)
	}
	return life
}

// Made is what an engine says of a volume that it was asked to make.
type Made struct {
	ToMake
	runtime.Volume
}

// recordVolumes returns the records of volumes that the engine of this node has now, without those
// that the table has already. They have to be on as many disks as Disks says before the task starts.
func (c *Core) recordVolumes(made []Made) (out []*VolumeCopy) {
	for _, m := range made {
		v := &VolumeCopy{Node: c.cfg.ID, Name: c.cfg.Name, Shared: m.Shared, Made: m.Made, Key: VolumeKey{m.Source, c.engine}, Driver: cmp.Or(m.Driver, "local"), Options: m.Options}
		if v.Driver != "local" && len(v.Options) == 0 {
			v.Options = m.ToMake.Options // Docker does not know how its plugins made volumes from other machines
		}
		v.Project, v.Stamp = cmp.Or(c.index.projectOfVolume(m.Source), m.Project), c.writer.First(uint64(m.Life))
		if old := c.index.volume(v.Key); old == nil || old.Removed {
			v.Unused = m.Made == m.Life // else the engine had it already
		} else {
			if !old.Empty && old.Chosen != givenUp && old.Driver != "" && old.Shared == v.Shared {
				continue
			}
			v.Chosen, v.Stamp = max(old.Chosen, 0), c.writer.Next(old.Stamp)
		}
		out = append(out, v)
	}
	return out
}

// withdrawVolumes returns the removals of the volumes which this node has just made for a task, if another
// node made one of them at the same time and a moment earlier. The task has to run there, and would find
// the others here. It keeps those that another task here may use.
func (c *Core) withdrawVolumes(k SlotKey, made []Made) (out []*VolumeCopy) {
	if !slices.ContainsFunc(made, func(m Made) bool {
		used := usedOf(c.index.volumes[m.Source])
		return used != nil && used.Key.Engine != c.engine
	}) {
		return nil
	}
	for _, m := range made {
		v := c.index.volume(VolumeKey{m.Source, c.engine})
		if v == nil || v.Removed || m.Made != m.Life || int64(v.Stamp.Major) != m.Life || c.index.othersMount(k, v.Key) {
			continue
		}
		out = append(out, c.writer.withdrawalOf(v))
	}
	return out
}

// othersMount reports whether a node on the engine of a volume has another slot than k that mounts it.
func (x *index) othersMount(k SlotKey, v VolumeKey) bool {
	for _, j := range x.jobs {
		for i, a := range x.slots[j.Spec.Name] {
			owner := x.members[a.Owner()]
			if i != k && slices.Contains(j.specFor(a).BindingVolumes(i.Slot), v.Name) && owner != nil && owner.Engine == v.Engine && !a.State.Final() {
				return true
			}
		}
	}
	return false
}

// VolumesHere lists the named volumes that the engine of this node must have for slots of a job.
func (c *Core) VolumesHere(job string, slots []int) (names []string) {
	j := c.index.jobs[job]
	if j == nil || c.engine == "" {
		return nil
	}
	for _, i := range slots {
		for _, name := range j.Spec.BindingVolumes(i) {
			if used := usedOf(c.index.volumes[name]); used != nil && used.Key.Engine == c.engine && !used.Empty && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// NewVolumes lists the named volumes that bind the called slots and that no record is about. An
// engine may have them all the same, from before the cluster was made.
func (c *Core) NewVolumes(call bidding.Call) (names []string) {
	for _, i := range call.Slots {
		for _, name := range call.Job.BindingVolumes(i) {
			if len(c.index.volumes[name]) == 0 && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// dataLost returns the refusal of a slot that needs one of the lost volumes, or nil.
func (w *World) dataLost(j *JobRecord, k SlotKey, lost []string) *api.Refusal {
	if j == nil || len(lost) == 0 {
		return nil
	}
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		if slices.Contains(lost, name) {
			why := reason.New(reason.VolumeLost, name, k, w.NameOf(w.Self))
			if way := w.wayWithCopy(k); way != nil {
				why = reason.New(reason.VolumeLostWithAdvice, name, way, reason.New(reason.StartsEmpty, k, w.NameOf(w.Self)))
			} else if old := w.oldElsewhere(j, k, w.Self); old != nil {
				why = reason.New(reason.VolumeLostWithAdvice, name, old, reason.New(reason.StartsEmpty, k, w.NameOf(w.Self)))
			}
			return &api.Refusal{Code: bidding.CodeDataLost, Retry: bidding.RetryNever, Reason: why.String()}
		}
	}
	return nil
}
