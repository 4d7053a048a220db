package record

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// SlotPrefix begins the key of every slot in the table.
const SlotPrefix = "a/"

// SlotKey names a slot of one incarnation of a job. Slot is the index of its task.
type SlotKey struct {
	Job         string `json:"Job"`
	Incarnation int64  `json:"Life"`
	Slot        int    `json:"Slot"`
}

// Compare orders slots by job, incarnation and index.
func (k SlotKey) Compare(o SlotKey) int {
	return cmp.Or(cmp.Compare(k.Job, o.Job), cmp.Compare(k.Incarnation, o.Incarnation), cmp.Compare(k.Slot, o.Slot))
}

// String returns the name of the slot as users see it, without the incarnation.
func (k SlotKey) String() string { return api.TaskID{Job: k.Job, Index: k.Slot}.Slot() }

// TableKey returns the key of the slot's record in the table.
func (k SlotKey) TableKey() string {
	return SlotPrefix + k.Job + "/" + strconv.FormatInt(k.Incarnation, 10) + "/" + strconv.Itoa(k.Slot)
}

// ParseSlotKey parses a table key of the form a/JOB/INCARNATION/SLOT.
func ParseSlotKey(key string) (SlotKey, error) {
	parts := strings.Split(key, "/")
	if len(parts) != 4 || PrefixOf(key) != SlotPrefix {
		return SlotKey{}, invalidSlotKey(key)
	}

	job := parts[1]
	if !api.ValidJobName(job) {
		return SlotKey{}, invalidSlotKey(key)
	}
	incarnation, err := strconv.ParseInt(parts[2], 10, 64)
	if err != nil || incarnation < 0 {
		return SlotKey{}, invalidSlotKey(key)
	}
	slot, err := strconv.Atoi(parts[3])
	if err != nil || !api.ValidIndex(slot) {
		return SlotKey{}, invalidSlotKey(key)
	}

	// Reject other spellings, such as leading zeros, so that the table never has two records of one slot.
	parsed := SlotKey{Job: job, Incarnation: incarnation, Slot: slot}
	if parsed.TableKey() != key {
		return SlotKey{}, invalidSlotKey(key)
	}
	return parsed, nil
}

func invalidSlotKey(key string) error { return fmt.Errorf("invalid record key %.80q for a task", key) }
