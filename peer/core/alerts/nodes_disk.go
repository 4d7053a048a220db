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

// DataDisk names the disk with a node's data directory. Another disk is named by a directory on it.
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

// DiskLow returns the condition that the disk d with dir is nearly full, or nothing. Before has this node's last conditions.
func DiskLow(dir string, d world.Disk, before []Condition) []Condition {
	lacks := lack(d, hasLowDisk(before, dir))
	if lacks == "" {
		return nil
	}
	return []Condition{{Fact: LowDisk{dir, api.Bytes(d.Free), api.Bytes(d.Size), lacks}}}
}

func hasLowDisk(conditions []Condition, dir string) bool {
	for d := range facts[LowDisk](conditions) {
		if d.Dir == dir {
			return true
		}
	}
	return false
}

// diskAlerts returns an alert for each disk of n that is full or nearly so.
func diskAlerts(w *world.World, n *world.Node, alarms []Alarm, report []Condition) (out []api.Alert) {
	// Gossip says sooner than a report that a disk is full, and also of a node that is not ready.
	full := slices.ContainsFunc(alarms, func(a Alarm) bool { return a.Cause == CauseDisk })
	if full && !hasLowDisk(report, DataDisk) {
		report = append(slices.Clone(report), Condition{Fact: LowDisk{Dir: DataDisk}})
	}

	for d, since := range facts[LowDisk](report) {
		a := nodeAlert(w, n, api.AlertDiskLow, DataDisk)
		message := reason.New(reason.DataDiskLow, a.Node, room(d.Free, d.Size, d.Lacks))
		if d.Dir != DataDisk {
			a = nodeAlert(w, n, api.AlertDiskLow, "docker"+d.Dir)
			message = reason.New(reason.EngineDiskLow, a.Node, d.Dir, room(d.Free, d.Size, d.Lacks))
		} else if full {
			message = reason.New(reason.DataDiskFull, a.Node, room(n.DiskFree, n.DiskSize, n.Shortage))
		}

		a.Since = since
		a.Message = message.String()
		a.Command = reason.ShowVolumesOn + argument(w, n)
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
