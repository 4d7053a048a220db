// Package cgroup reads what a container uses from the files of the kernel, for cgroups of version 1 and 2. These are the files
// from which the engine has the numbers of docker stats. Reading them takes a small part of the time that asking the engine does.
package cgroup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// ErrNotSeen says that the container has ended, or that its cgroup is hidden from this process, as from an agent in a container.
var ErrNotSeen = errors.New("cannot find the container's cgroup")

// A Reader reads the cgroups of one machine.
type Reader struct {
	root   string            // the directory below which all paths are looked up
	mounts map[string]string // where the hierarchies are mounted, by controller
}

// NewReader returns a Reader for the hierarchies in mounts. Root is "/" except in tests.
func NewReader(root string, mounts mountinfo.Table) Reader {
	return Reader{root: root, mounts: mounts.Cgroups()}
}

// Read returns what the container with that ID uses, whose main process is pid. It sets neither At nor Network, and MemoryLimit
// is 0 or beyond the machine's memory if there is no limit. What a missing controller would count is zero. The only error is
// ErrNotSeen.
func (r Reader) Read(id string, pid int) (s runtime.Stats, err error) {
	dirs := r.dirsOf(id, pid)
	// The time is read last: if that works, the other files were not missing because the container has ended.
	if dirs["cpuacct"] != "" {
		memory := dirs["memory"]
		s.Memory = WithoutCache(number(memory, "memory.usage_in_bytes"), field(memory, "memory.stat", "total_inactive_file"))
		s.MemoryLimit = api.Bytes(number(memory, "memory.limit_in_bytes"))
		s.PIDs = int(number(dirs["pids"], "pids.current"))
		s.Disk = blockIO(dirs["blkio"], "blkio.throttle.io_service_bytes_recursive", "Read", "Write")
		s.CPU = time.Duration(number(dirs["cpuacct"], "cpuacct.usage"))
	} else if dir := dirs[mountinfo.Cgroup2]; dir != "" {
		s.Memory = WithoutCache(number(dir, "memory.current"), field(dir, "memory.stat", "inactive_file"))
		s.MemoryLimit = api.Bytes(number(dir, "memory.max"))
		s.PIDs = int(number(dir, "pids.current"))
		s.Disk = blockIO(dir, "io.stat", "rbytes", "wbytes")
		s.CPU = time.Duration(field(dir, "cpu.stat", "usage_usec")) * time.Microsecond
	}
	if s.CPU == 0 { // a container that has started has used some
		return runtime.Stats{}, ErrNotSeen
	}
	return s, nil
}

// WithoutCache returns the memory that docker stats shows for a cgroup: all that it has, less the inactive page cache. The two
// are not read at the same instant, so the cache can seem to be more.
func WithoutCache(all, inactive int64) api.Bytes {
	if inactive < all {
		return api.Bytes(all - inactive)
	}
	return api.Bytes(all)
}

// dirsOf returns the directories of a container's cgroups by controller. The main process can be in a group below these. A path
// without the ID is left out: then pid is another process by now, or one of another machine.
func (r Reader) dirsOf(id string, pid int) map[string]string {
	dirs := map[string]string{}
	groups, _ := read(r.proc(pid), "cgroup")
	for line := range strings.Lines(groups) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3) // number, controllers, path
		if len(parts) < 3 {
			continue
		}
		path := strings.Split(parts[2], "/")
		at := slices.IndexFunc(path, func(name string) bool { return strings.Contains(name, id) })
		if at < 0 || slices.Contains(path, "..") { // ".." leads out of this process's cgroup namespace
			continue
		}
		for controller := range strings.SplitSeq(parts[1], ",") {
			if mount := r.mounts[controller]; mount != "" {
				dirs[controller] = filepath.Join(r.root, mount, filepath.Join(path[:at+1]...))
			}
		}
	}
	return dirs
}

// Network returns the totals of the devices that the engine has put into the network namespace of a process, or nil if there are
// none. Other devices, such as that of a VPN, would count the same bytes again.
func (r Reader) Network(pid int) (total *api.NetIO) {
	devices, _ := read(r.proc(pid), "net/dev")
	for line := range strings.Lines(devices) {
		name, counters, _ := strings.Cut(line, ":")
		f := strings.Fields(counters) // eight for what was received, then eight for what was sent; the first are bytes
		if len(f) < 16 || !strings.HasPrefix(strings.TrimSpace(name), "eth") {
			continue
		}
		if total == nil {
			total = new(api.NetIO)
		}
		total.Received += parse(f[0])
		total.Sent += parse(f[8])
	}
	return total
}

func (r Reader) proc(pid int) string { return filepath.Join(r.root, "proc", strconv.Itoa(pid)) }

// blockIO adds up the numbers that follow the words reads and writes in the lines of a file, or returns nil without the file.
// Each line is about one device, as "8:0 Read 4096" or "8:0 rbytes=4096 wbytes=0".
func blockIO(dir, file, reads, writes string) *api.BlockIO {
	text, err := read(dir, file)
	if err != nil {
		return nil
	}
	total := new(api.BlockIO)
	words := strings.Fields(strings.ReplaceAll(text, "=", " "))
	for i := 1; i < len(words); i++ {
		switch words[i-1] {
		case reads:
			total.Read += parse(words[i])
		case writes:
			total.Written += parse(words[i])
		}
	}
	return total
}

// number returns the number that is all of a file, or 0.
func number(dir, file string) int64 {
	text, _ := read(dir, file)
	return parse(text)
}

// field returns the number in the line "key NUMBER" of a file, or 0.
func field(dir, file, key string) int64 {
	text, _ := read(dir, file)
	for line := range strings.Lines(text) {
		if value, ok := strings.CutPrefix(line, key+" "); ok {
			return parse(value)
		}
	}
	return 0
}

// parse returns 0 for what is no number, such as "max".
func parse(text string) int64 {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 63)
	if err != nil {
		return 0
	}
	return int64(n)
}

func read(dir, file string) (string, error) {
	if dir == "" {
		return "", fs.ErrNotExist
	}
	b, err := os.ReadFile(filepath.Join(dir, file))
	return string(b), err
}
