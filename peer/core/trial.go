package core

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// answeredBefore returns Assignment.Answered of a new attempt at a slot of j. Old is the record of the slot, or nil.
func answeredBefore(j *record.Job, old *record.Assignment) string {
	if old == nil {
		return ""
	}
	hash, listens := old.Hash, old.Listens
	if e := old.Earlier; e != nil {
		hash, listens = e.Hash, e.Listens
	} else if old.State != api.Running || old.Replaces != "" {
		return old.RequiredPorts
	}
	var out []string
	open := record.ParsePorts(listens)
	for _, p := range cmp.Or(j.SpecOf(hash), &j.Spec).Ports {
		if record.IsTCP(p) && slices.Contains(open, record.TargetOf(p)) {
			out = append(out, strconv.Itoa(p.Published))
		}
	}
	return strings.Join(out, " ")
}
