package world

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A node whose disk is full goes on serving, stopping and removing its tasks, and takes no new ones. It gossips that state,
// so that all nodes can tell users why.

// A Disk is the file system with the data directory of a node.
type Disk struct {
	Free, Size         int64 // in bytes; Size is 0 if it is not known
	FreeInodes, Inodes int64 // Inodes is 0 if there is no limit
	Unwritten          bool  // changes of the table could not be written, and wait for room
}

// A Shortage says what a full disk lacks. It is "" if the disk has room, and one letter otherwise, since it is gossiped.
type Shortage string

// The shortages.
const (
	NoBytes   Shortage = "b"
	NoInodes  Shortage = "i"
	Unwritten Shortage = "w" // not even the table can be written
)

// A disk is full when fewer than leastBytes or leastInodes are free or, if that is less, one leastShare-th of all. It has
// room again with twice as much, so that the state does not change with every file.
const (
	leastBytes  = 32 << 20
	leastInodes = 256
	leastShare  = 32
)

// Shortage returns what the disk lacks now, given the shortage that it had before. A disk that was full needs twice as much
// free space to have room again.
func (d Disk) Shortage(was Shortage) Shortage {
	times := int64(1)
	if was != "" {
		times = 2
	}
	switch {
	case d.Unwritten:
		return Unwritten
	case d.Free < times*min(leastBytes, d.Size/leastShare):
		return NoBytes
	case d.Inodes > 0 && d.FreeInodes < times*min(leastInodes, d.Inodes/leastShare+1):
		return NoInodes
	}
	return ""
}

// EncodeDisk returns the value of [TagDisk]: free MiB, all MiB and the shortage, separated by slashes. The free MiB are
// rounded down to their six highest bits, so that a busy disk does not make its node gossip without end.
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

// DecodeDisk reads what EncodeDisk returns. The figures are 0 if they cannot be read.
func DecodeDisk(tag string) (free, size api.Bytes, s Shortage) {
	parts := strings.Split(tag, "/")
	if len(parts) < 3 {
		return 0, 0, ""
	}

	bytes := func(mib string) api.Bytes {
		n, err := strconv.ParseInt(mib, 10, 64)
		if err != nil || n < 0 || n > math.MaxInt64>>20 {
			return 0
		}
		return api.Bytes(n << 20)
	}
	return bytes(parts[0]), bytes(parts[1]), Shortage(parts[2])
}

// ShortageIn returns the shortage in a value of TagDisk.
func ShortageIn(tag string) Shortage {
	_, _, s := DecodeDisk(tag)
	return s
}
