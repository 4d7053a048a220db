package alerts

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// ReplacedDisk says that a task has found a host directory empty, and on another disk than at its previous start.
type ReplacedDisk struct {
	Slot record.PinKey
	Dir  string
	At   time.Time
}

// The encoding of a [ReplacedDisk]: the job, the number of the slot, Unix ms, and the directory.
const (
	kindReplacedDisk    api.AlertKind = "replaced_disk"
	replacedDiskSubject string        = "%s %d %d %q"
)

func (f ReplacedDisk) encode() Encoded {
	return Encoded{Kind: kindReplacedDisk, Subject: fmt.Sprintf(replacedDiskSubject, f.Slot.Job, f.Slot.Slot, f.At.UnixMilli(), f.Dir)}
}

func decodeReplacedDisk(e Encoded) Fact {
	var f ReplacedDisk
	var at int64
	_, _ = fmt.Sscanf(e.Subject, replacedDiskSubject, &f.Slot.Job, &f.Slot.Slot, &at, &f.Dir)
	f.At = time.UnixMilli(at)
	return f
}

// addReplacedDisks stores in byJob the latest event about a service that has started on a blank disk.
func addReplacedDisks(in Input, byJob map[string]Event) {
	w := in.World
	for _, node := range slices.Sorted(maps.Keys(in.Reports)) {
		for disk := range factsOfType[ReplacedDisk](in.Reports[node]) {
			name := disk.Slot.Job
			job := w.Job(name)
			if job == nil || job.Removed || disk.At.UnixMilli() <= byJob[name].At {
				continue
			}

			// The node remembers the disk for longer than the task stays.
			slot := job.Slot(disk.Slot.Slot)
			if task := w.AssignmentOf(slot); task == nil || task.Owner() != node {
				continue
			}

			message := reason.New(reason.DiskReplaced, slot, disk.Dir, w.NameOf(node))
			alert := newJobAlert(api.AlertDataLeft, job, disk.At, message, reason.RunTasks)
			alert.Node = w.NameOf(node)
			alert.Task = slot.String()
			byJob[name] = newEvent(alert, name, disk.At.UnixMilli())
		}
	}
}
