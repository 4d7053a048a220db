package record

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// SlotKey names a slot of one life of a job. Slot is the index of its task.
type SlotKey struct {
	Job         string `json:"Job"`
	Incarnation int64  `json:"Life"`
	Slot        int    `json:"Slot"`
}

func (k SlotKey) Compare(o SlotKey) int {
	return cmp.Or(cmp.Compare(k.Job, o.Job), cmp.Compare(k.Incarnation, o.Incarnation), cmp.Compare(k.Slot, o.Slot))
}

func (k SlotKey) String() string { return api.TaskID{Job: k.Job, Index: k.Slot}.Slot() }

// PinKey names a slot of a job, whatever its life.
type PinKey struct {
	Job  string
	Slot int
}

// Pin returns the key of the record that says which node has the data of the slot.
func (k SlotKey) Pin() PinKey { return PinKey{k.Job, k.Slot} }

// JobPrefix begins the key of every job in the table.
const JobPrefix = "j/"

// JobKey returns the key of a job in the table.
func JobKey(name string) string { return JobPrefix + name }

// MemberKey returns the key of a member in the table.
func MemberKey(id api.NodeID) string { return "m/" + string(id) }

// Record returns the key of the slot's record in the table.
func (k SlotKey) Record() string {
	return "a/" + k.Job + "/" + strconv.FormatInt(k.Incarnation, 10) + "/" + strconv.Itoa(k.Slot)
}

// Record returns the key of the home's record in the table.
func (k PinKey) Record() string { return "h/" + k.Job + "/" + strconv.Itoa(k.Slot) }

// ParseSlotKey parses what SlotKey.Record returns. It accepts no other spelling, so that the table
// never has two records of one slot.
func ParseSlotKey(key string) (SlotKey, error) {
	parts := strings.Split(key, "/")
	if len(parts) != 4 || parts[0] != "a" || !api.ValidJobName(parts[1]) {
		return SlotKey{}, fmt.Errorf("%.80q is not the key of a slot", key)
	}
	life, errLife := strconv.ParseInt(parts[2], 10, 64)
	slot, errSlot := strconv.Atoi(parts[3])
	k := SlotKey{Job: parts[1], Incarnation: life, Slot: slot}
	if errLife != nil || errSlot != nil || life < 0 || !api.ValidIndex(slot) || k.Record() != key {
		return SlotKey{}, fmt.Errorf("%.80q is not the key of a slot", key)
	}
	return k, nil
}

// IsPin reports whether a key in the table is that of a home.
func IsPin(key string) bool { return strings.HasPrefix(key, "h/") }

// ParsePinKey parses what PinKey.Record returns, and accepts no other spelling.
func ParsePinKey(key string) (PinKey, error) {
	parts := strings.Split(key, "/")
	if len(parts) == 3 && parts[0] == "h" && api.ValidJobName(parts[1]) {
		slot, err := strconv.Atoi(parts[2])
		if k := (PinKey{parts[1], slot}); err == nil && api.ValidIndex(slot) && k.Record() == key {
			return k, nil
		}
	}
	return PinKey{}, fmt.Errorf("%.80q is not the key of a home", key)
}

// memberKey matches the keys of members. Every node has an Ed25519 key, and this is how libp2p writes
// the ID of one. It reads other spellings too, but then one node could be two members.
var memberKey = regexp.MustCompile(`^m/12D3KooW[1-9A-HJ-NP-Za-km-z]{44}$`)

// parseMemberKey parses what MemberKey returns.
func parseMemberKey(key string) (api.NodeID, error) {
	if !memberKey.MatchString(key) {
		return "", fmt.Errorf("%.80q is not the key of a node", key)
	}
	return api.NodeID(strings.TrimPrefix(key, "m/")), nil
}
