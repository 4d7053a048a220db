package alerts

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A disk is low when its free bytes or inodes fall below both 1/lowShare of the total and the absolute limit, lowBytes or lowInodes. It
// recovers at a threshold that is 25% higher, so that the alert does not flap with every file.
const (
	lowShare  = 10
	lowBytes  = 20 << 30
	lowInodes = 1 << 20
)

// DataDisk names the disk with a node's data directory. Another disk is named by a directory on it.
const DataDisk = "data"

// scarceResource returns the resource that the disk is running out of, bytes or inodes, or "" if it has enough of both. If the disk was
// already low, the threshold is 25% higher to prevent flapping.
func scarceResource(d world.Disk, wasLow bool) world.Shortage {
	isLow := func(free, total, maxLimit int64) bool {
		limit := min(total/lowShare, maxLimit)
		if wasLow {
			limit += limit / 4
		}
		return free < limit
	}

	switch {
	case isLow(d.Free, d.Size, lowBytes):
		return world.NoBytes
	case isLow(d.FreeInodes, d.Inodes, lowInodes):
		return world.NoInodes
	}
	return ""
}

// DiskLow returns a condition if the disk that holds the directory is nearly full, or nil. This node's previous conditions show whether the
// disk was already low, which raises the threshold.
func DiskLow(dir string, d world.Disk, previous []Condition) []Condition {
	lacks := scarceResource(d, hasLowDisk(previous, dir))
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

// diskAlerts returns an alert for each of the node's disks that is full or nearly full.
func diskAlerts(w *world.World, n *world.Node, alarms []Alarm, report []Condition) (out []api.Alert) {
	// Gossip announces a full data disk sooner than a report does, and also works while the node is not ready.
	full := slices.ContainsFunc(alarms, func(a Alarm) bool { return a.Cause == CauseDisk })
	if full && !hasLowDisk(report, DataDisk) {
		report = append(slices.Clone(report), Condition{Fact: LowDisk{Dir: DataDisk}})
	}

	for d, since := range facts[LowDisk](report) {
		a := nodeAlert(w, n, api.AlertDiskLow, DataDisk)
		message := reason.New(reason.DataDiskLow, a.Node, describeFreeSpace(d.Free, d.Size, d.Lacks))
		if d.Dir != DataDisk {
			a = nodeAlert(w, n, api.AlertDiskLow, "docker"+d.Dir)
			message = reason.New(reason.EngineDiskLow, a.Node, d.Dir, describeFreeSpace(d.Free, d.Size, d.Lacks))
		} else if full {
			message = reason.New(reason.DataDiskFull, a.Node, describeFreeSpace(n.DiskFree, n.DiskSize, n.Shortage))
		}

		a.Since = since
		a.Message = message.String()
		a.Command = reason.ShowVolumesOn + nodeArgument(w, n)
		out = append(out, a)
	}
	return out
}

// describeFreeSpace describes a low disk: either that few inodes are left, or how many bytes are free.
func describeFreeSpace(free, size api.Bytes, lacks world.Shortage) *reason.Reason {
	if lacks == world.NoInodes {
		return reason.New(reason.FewInodes)
	}
	return reason.New(reason.BytesLeft, free, size)
}
