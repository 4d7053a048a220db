package world

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A node with a full disk continues to serve, stop and remove its tasks, but accepts no new ones. It gossips that its disk is full, so that
// any node can explain this to users.

// A Disk is the file system with the data directory of a node.
type Disk struct {
	Free, Size         int64 // in bytes; Size is 0 if it is not known
	FreeInodes, Inodes int64 // Inodes is 0 if there is no limit
	Unwritten          bool  // changes of the table could not be written, and wait for free space
}

// A Shortage is the resource that a full disk has run out of, or "" if the disk is not full. It is a single letter because it is gossiped.
type Shortage string

// The shortages.
const (
	NoBytes   Shortage = "b"
	NoInodes  Shortage = "i"
	Unwritten Shortage = "w" // not even the table can be written
)

// A disk is full when fewer than minFreeBytes or minFreeInodes are free. On a small disk, the threshold is 1/minFreeShare of the total
// instead. A full disk recovers only at twice the threshold, so that its state does not flap.
const (
	minFreeBytes  = 32 << 20
	minFreeInodes = 256
	minFreeShare  = 32
)

// Shortage returns what the disk has run out of, or "" if it is not full. If there was a previous shortage, the disk needs twice the usual
// free space to recover, so that its state does not flap.
func (d Disk) Shortage(previous Shortage) Shortage {
	factor := int64(1)
	if previous != "" {
		factor = 2
	}
	switch {
	case d.Unwritten:
		return Unwritten
	case d.Free < factor*min(minFreeBytes, d.Size/minFreeShare):
		return NoBytes
	case d.Inodes > 0 && d.FreeInodes < factor*min(minFreeInodes, d.Inodes/minFreeShare+1):
		return NoInodes
	}
	return ""
}

// EncodeDisk returns the value of [TagDisk]: free MiB, total MiB and the shortage, separated by slashes. The free space is rounded down to
// six significant bits, so that a busy disk does not cause constant gossip.
func EncodeDisk(d Disk, s Shortage) string {
	if d.Size == 0 && s == "" {
		return ""
	}

	free, step := d.Free>>20, int64(1)
	for free/step >= 64 {
		step *= 2
	}
	return fmt.Sprintf("%d/%d/%s", free/step*step, d.Size>>20, s)
}

// DecodeDisk parses a value produced by [EncodeDisk]. A malformed size is returned as 0.
func DecodeDisk(tag string) (free, size api.Bytes, s Shortage) {
	parts := strings.Split(tag, "/")
	if len(parts) < 3 {
		return 0, 0, ""
	}

	parseMiB := func(mib string) api.Bytes {
		n, err := strconv.ParseInt(mib, 10, 64)
		if err != nil || n < 0 || n > math.MaxInt64>>20 {
			return 0
		}
		return api.Bytes(n << 20)
	}
	return parseMiB(parts[0]), parseMiB(parts[1]), Shortage(parts[2])
}

// ShortageIn returns the shortage in a value of TagDisk.
func ShortageIn(tag string) Shortage {
	_, _, s := DecodeDisk(tag)
	return s
}
