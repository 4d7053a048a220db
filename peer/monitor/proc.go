package monitor

import (
	"io/fs"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// MachineMemory returns the memory of the machine whose /proc is proc, and how much of it programs could still get. That includes what
// the cache of ZFS would give back, which Linux counts as used. Both are 0 if the system does not tell.
func MachineMemory(proc fs.FS) (total, available api.Bytes) {
	kib := figures(proc, "meminfo", 1)
	free, told := kib["MemAvailable:"]
	if !told {
		return 0, 0
	}
	total = kib["MemTotal:"] << 10

	// A container sees the cache of its host, which is no part of the container's own memory.
	arc := figures(proc, "spl/kstat/zfs/arcstats", 2)
	ofLargerHost := max(arc["memory_all_bytes"], arc["size"]) > total
	if ofLargerHost || isContainer(proc) {
		arc = nil
	}
	return total, min(total, free<<10+max(0, arc["size"]-arc["c_min"]))
}

// clockTick is the unit of /proc/stat, which is the same on all architectures that Go supports.
const clockTick = 10 * time.Millisecond

// hostPIDNamespace is the fixed name that Linux gives to its first PID namespace.
const hostPIDNamespace = "pid:[4026531836]"

// isContainer reports whether proc is the /proc of a container.
func isContainer(proc fs.FS) bool {
	namespace, err := fs.ReadLink(proc, "self/ns/pid")
	return err == nil && namespace != hostPIDNamespace
}

// MachineCPU returns how many cores the machine whose /proc is proc has, and for how long they have been idle in total, which includes
// waiting for disks. Both are 0 if the system does not tell. So they are in a container, which sees the load of all its neighbours.
func MachineCPU(proc fs.FS) (cores int, idle time.Duration) {
	if isContainer(proc) {
		return 0, 0
	}

	const idleColumn, waitColumn = 4, 5
	idleTicks := figures(proc, "stat", idleColumn)
	waitTicks := figures(proc, "stat", waitColumn)

	for name, ticks := range idleTicks {
		if strings.HasPrefix(name, "cpu") && name != "cpu" {
			cores++
			idle += time.Duration(ticks+waitTicks[name]) * clockTick
		}
	}
	return cores, idle
}

// figures returns the numbers in one column of a file, by the first word of their lines. A file that cannot be read has none.
func figures(dir fs.FS, name string, column int) map[string]api.Bytes {
	text, err := fs.ReadFile(dir, name)
	if err != nil {
		return nil
	}
	out := map[string]api.Bytes{}
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) <= column {
			continue
		}
		if n, err := strconv.ParseInt(words[column], 10, 64); err == nil {
			out[words[0]] = api.Bytes(n)
		}
	}
	return out
}
