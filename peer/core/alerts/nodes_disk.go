package alerts

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A disk is low when less than one lowShare-th of its bytes or inodes is free, and fewer than lowBytes or lowInodes. It has room again
// with a quarter more, so that the alert does not come and go with every file.
const (
	lowShare  = 10
	lowBytes  = 20 << 30
	lowInodes = 1 << 20
)

// DataDisk is the subject of the condition about the disk with a node's data directory. That of another disk is a directory on it.
const DataDisk = "data"

// lack returns what d will soon run out of, or "". Was says whether it was low before.
func lack(d world.Disk, was bool) world.Shortage {
	low := func(free, all, most int64) bool {
		limit := min(all/lowShare, most)
		if was {
			limit += limit / 4
		}
		return free < limit
	}
	switch {
	case low(d.Free, d.Size, lowBytes):
		return world.NoBytes
	case low(d.FreeInodes, d.Inodes, lowInodes):
		return world.NoInodes
	}
	return ""
}

// DiskLow returns the condition that the disk d with that subject is nearly full, or nothing. Before has this node's last conditions.
func DiskLow(subject string, d world.Disk, before []Condition) []Condition {
	c := Condition{Kind: api.AlertDiskLow, Subject: subject}
	lacks := lack(d, slices.ContainsFunc(before, func(b Condition) bool { return Same(b, c) }))
	if lacks == "" {
		return nil
	}
	c.Detail = world.EncodeDisk(d, lacks)
	return []Condition{c}
}

// diskAlerts returns an alert for each disk of n that is full or nearly so.
func diskAlerts(w *world.World, n *world.Node, report []Condition) (out []api.Alert) {
	conditions := slices.DeleteFunc(slices.Clone(report), func(c Condition) bool { return c.Kind != api.AlertDiskLow })
	full := n.Alive && n.Shortage != "" // gossip says that sooner, and also of a node that is not ready
	if full && !slices.ContainsFunc(conditions, func(c Condition) bool { return c.Subject == DataDisk }) {
		conditions = append(conditions, Condition{Subject: DataDisk})
	}
	for _, c := range conditions {
		a := nodeAlert(w, n, api.AlertDiskLow, DataDisk)
		message := reason.New(reason.DataDiskLow, a.Node, room(world.DecodeDisk(c.Detail)))
		if c.Subject != DataDisk {
			a = nodeAlert(w, n, api.AlertDiskLow, "docker"+c.Subject)
			message = reason.New(reason.EngineDiskLow, a.Node, c.Subject, room(world.DecodeDisk(c.Detail)))
		} else if full {
			message = reason.New(reason.DataDiskFull, a.Node, room(n.DiskFree, n.DiskSize, n.Shortage))
		}
		a.Since, a.Message, a.Command = c.Since, message.String(), reason.ShowVolumesOn+argument(w, n)
		out = append(out, a)
	}
	return out
}

// room says how much room a disk has that lacks something.
func room(free, size api.Bytes, lacks world.Shortage) *reason.Reason {
	if lacks == world.NoInodes {
		return reason.New(reason.FewInodes)
	}
	return reason.New(reason.BytesLeft, free, size)
}
