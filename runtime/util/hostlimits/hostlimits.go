// Package hostlimits finds how many CPUs and how much memory the processes in a cgroup can use together. That is less than the kernel has
// if the cgroup or one of its ancestors has a limit, or if the host is itself a container. It reads cgroups of version 1 and 2.
//
// What cannot be read is no limit.
package hostlimits

import (
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// Limits are upper bounds. A field is 0 if it has none.
type Limits struct {
	MilliCPUs int64
	Memory    int64 // in bytes
}

// Within returns the stricter bound for each resource.
func (l Limits) Within(other Limits) Limits {
	return Limits{MilliCPUs: stricter(l.MilliCPUs, other.MilliCPUs), Memory: stricter(l.Memory, other.Memory)}
}

func stricter(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// A Host is a root directory with /proc and the cgroup file systems.
type Host struct{ Root fs.FS }

// This returns the host as this process sees it.
func This() Host { return Host{Root: os.DirFS("/")} }

// controllers names the hierarchies that can have a limit.
var controllers = []string{mountinfo.Cgroup2, "memory", "cpu", "cpuset"}

// OfCgroup returns the limits for the cgroup with that path. The cgroup need not exist yet.
func (h Host) OfCgroup(cgroup string) Limits {
	paths := map[string]string{}
	for _, controller := range controllers {
		paths[controller] = cgroup
	}
	return h.limits(paths)
}

// OfSelf returns the limits for this process and its children.
func (h Host) OfSelf() Limits {
	paths := map[string]string{}
	for line := range strings.Lines(h.read("/proc/self/cgroup")) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3) // number, controllers, path
		if len(parts) < 3 {
			continue
		}
		for controller := range strings.SplitSeq(parts[1], ",") {
			paths[controller] = parts[2]
		}
	}
	return h.limits(paths)
}

// SeesCgroupOf reports whether a process is within the cgroup tree that this process sees. From a container, the host's processes are not.
func (h Host) SeesCgroupOf(pid int) bool {
	cgroups := h.read("/proc", strconv.Itoa(pid), "cgroup")
	return cgroups != "" && !strings.Contains(cgroups, ":/..")
}

// limits combines the host's memory with the limits of some cgroups and their ancestors. The paths are by controller.
func (h Host) limits(paths map[string]string) Limits {
	// An LXC container cannot see the cgroup that has its limit. lxcfs shows the limit in this file, but not in sysinfo(2).
	all := Limits{Memory: field(h.read("/proc/meminfo"), "MemTotal:") << 10}

	mounts := mountinfo.Parse(h.read("/proc/self/mountinfo")).Cgroups()
	for _, controller := range controllers {
		dir := mounts[controller]
		if dir == "" {
			continue
		}
		for name := range strings.SplitSeq(path.Join("/", paths[controller]), "/") {
			dir = path.Join(dir, name)
			all = all.Within(h.ofDirectory(dir))
		}
	}
	return all
}

// ofDirectory reads the limits of one cgroup.
func (h Host) ofDirectory(dir string) Limits {
	quota, period, _ := strings.Cut(h.read(dir, "cpu.max"), " ")
	version2 := Limits{
		MilliCPUs: stricter(cpusInQuota(quota, period), cpusInList(h.read(dir, "cpuset.cpus.effective"))),
		Memory:    number(h.read(dir, "memory.max")),
	}

	quota = h.read(dir, "cpu.cfs_quota_us")
	period = h.read(dir, "cpu.cfs_period_us")
	version1 := Limits{
		MilliCPUs: stricter(cpusInQuota(quota, period), cpusInList(h.read(dir, "cpuset.effective_cpus"))),
		Memory:    field(h.read(dir, "memory.stat"), "hierarchical_memory_limit"),
	}
	return version2.Within(version1)
}

// read returns the text of the file whose absolute path has these parts, or "".
func (h Host) read(parts ...string) string {
	text, err := fs.ReadFile(h.Root, strings.TrimPrefix(path.Join(parts...), "/"))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}

// cpusInQuota converts the CPU time that a cgroup gets in each period to thousandths of a CPU.
func cpusInQuota(quota, period string) int64 {
	if number(period) == 0 {
		return 0
	}
	return 1000 * number(quota) / number(period)
}

// cpusInList counts a list such as "0-3,8" in thousandths of a CPU.
func cpusInList(list string) int64 {
	if list == "" {
		return 0
	}

	var count int64
	for item := range strings.SplitSeq(list, ",") {
		count++
		if first, last, isRange := strings.Cut(item, "-"); isRange {
			count += number(last) - number(first)
		}
	}
	return 1000 * count
}

// field returns the number that follows key at the start of a line, or 0.
func field(text, key string) int64 {
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 1 && words[0] == key {
			return number(words[1])
		}
	}
	return 0
}

// number parses a limit. It returns 0 for "max" and "-1", which mean that there is none.
func number(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return max(0, n)
}
