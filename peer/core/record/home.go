package record

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// A slot whose tasks write to directories of their node stays on the node where it last ran:
// that node is the home of the slot. The home has a record of its own, which stays for a while when the
// job is removed, so that a new job of that name finds its data again; see forgetHomes. Only the home takes the
// slot, for as long as the job mounts one of the paths with data there. Only a user can give
// the slot another home.

// Pin says which node has the data of a slot. The node writes it before it starts the first
// container there; `orch move` overwrites it.
type Pin struct {
	Node     api.NodeID `json:"node,omitempty"`    // "" if a user has given up the data
	NodeName string     `json:"name,omitempty"`    // of the node, which may be forgotten before its data is
	Sources  []string   `json:"sources,omitempty"` // paths that only this node has
	Shared   []string   `json:"shared,omitempty"`  // paths that other nodes have too, so that the slot need not stay for them
	Unused   bool       `json:"unused,omitempty"`  // no task of the slot has run there yet

	Left   []LeftData `json:"left,omitempty"`  // older data of the slot on other nodes
	Forget time.Time  `json:"forget,omitzero"` // when the record goes, since its job was removed; zero while there is a job

	Key     PinKey       `json:"-"`
	Stamp   gossip.Stamp `json:"-"`
	Removed bool         `json:"-"`
}

func (h *Pin) Record(now time.Time) (gossip.Record, error) {
	return Encode(h.Key.Record(), h, h.Stamp, h.Removed, now)
}

func DecodePin(r gossip.Record) (*Pin, error) {
	h, key, err := decode[Pin](r, ParsePinKey)
	if err == nil {
		h.Key, h.Stamp, h.Removed = key, r.Stamp, r.Removed
	}
	return h, err
}

// PinMid returns the Mid of the stamp that a node gives a home, by which the node that ran the slot
// last wins. What a user writes has a higher Major, and wins over that.
func PinMid(k SlotKey, epoch uint64) string { return fmt.Sprintf("%016x.%014x", k.Incarnation, epoch) }

// Holds lists the paths that tasks of spec write to and whose data is at h.
func (h *Pin) Holds(spec *api.Job) []string {
	if h == nil || h.Node == "" {
		return nil
	}
	return slices.DeleteFunc(spec.Data(), func(path string) bool { return !slices.Contains(h.Sources, path) })
}

// MovedAway lists the directories of h that have become volumes of a task, and have come to another node with it. The record has to
// follow them, since the job may mount them as directories again.
func (h *Pin) MovedAway(spec *api.Job, slot int, to api.NodeID) (dirs []string) {
	if h == nil || h.Node == "" || h.Node == to {
		return nil
	}
	for _, v := range spec.NamedVolumes(slot) {
		if dir := v.Directory(); slices.Contains(h.Sources, dir) && slices.Contains(spec.BindingVolumes(slot), v.Source) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// Describe names the node and its data.
func (h *Pin) Describe(spec *api.Job) *reason.Reason {
	return reason.New(reason.HasData, cmp.Or(h.NodeName, h.Node.Short()), strings.Join(h.Holds(spec), ", "))
}
