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
	TableWriteFailed   bool  // changes of the table could not be written, and wait for free space
}

// A Shortage is the resource that a full disk has run out of, or "" if the disk is not full. It is a single letter because it is gossiped.
type Shortage string

// The shortages.
const (
	NoBytes         Shortage = "b"
	NoInodes        Shortage = "i"
	TableUnwritable Shortage = "w" // not even the table can be written
)

// A disk is full when fewer than minFreeBytes or minFreeInodes are free. On a small disk, the threshold is 1/minFreeShare of the total
// instead. A full disk recovers only at twice the threshold, so that its state does not flap.
const (
	minFreeBytes  = 32 << 20
	minFreeInodes = 256
	minFreeShare  = 32
)

// Shortage returns what the disk has run out of, or "" if it is not full. It takes the result of the previous check.
func (d Disk) Shortage(previous Shortage) Shortage {
	if d.TableWriteFailed {
		return TableUnwritable
	}

	requiredBytes := min(minFreeBytes, d.Size/minFreeShare)
	requiredInodes := min(minFreeInodes, d.Inodes/minFreeShare+1)
	if previous != "" {
		// A full disk needs twice as much to recover, so that its state does not flap.
		requiredBytes *= 2
		requiredInodes *= 2
	}

	if d.Free < requiredBytes {
		return NoBytes
	}
	if d.Inodes > 0 && d.FreeInodes < requiredInodes {
		return NoInodes
	}
	return ""
}

// EncodeDisk returns the value of [TagDisk]: free MiB, total MiB and the shortage, separated by slashes.
func EncodeDisk(disk Disk, shortage Shortage) string {
	if disk.Size == 0 && shortage == "" {
		return ""
	}

	// The free space is rounded, so that a busy disk does not cause constant gossip.
	freeMiB := roundToSixBits(disk.Free >> 20)
	sizeMiB := disk.Size >> 20
	return fmt.Sprintf("%d/%d/%s", freeMiB, sizeMiB, shortage)
}

// roundToSixBits rounds a number down to its six most significant bits.
func roundToSixBits(value int64) int64 {
	step := int64(1)
	for value/step >= 64 {
		step *= 2
	}
	return value - value%step
}

// DecodeDisk parses a value produced by [EncodeDisk]. A malformed size is returned as 0.
func DecodeDisk(tag string) (free, size api.Bytes, shortage Shortage) {
	parts := strings.Split(tag, "/")
	if len(parts) < 3 {
		return 0, 0, ""
	}

	free, _ = parseMiB(parts[0])
	size, _ = parseMiB(parts[1])
	return free, size, Shortage(parts[2])
}

// parseMiB converts a decimal number of MiB to bytes. It returns 0 and false if the number is malformed or out of range.
func parseMiB(text string) (api.Bytes, bool) {
	const maxMiB = math.MaxInt64 >> 20

	mib, err := strconv.ParseInt(text, 10, 64)
	if err != nil || mib < 0 || mib > maxMiB {
		return 0, false
	}
	return api.Bytes(mib << 20), true
}

// ShortageIn returns the shortage in a value of TagDisk.
func ShortageIn(tag string) Shortage {
	_, _, s := DecodeDisk(tag)
	return s
}
