package hostlimits_test

import (
	"testing"
	"testing/fstest"

	"github.com/exitae337/orchestergo/runtime/util/hostlimits"
)

type files map[string]string

// hostWith returns a host of 8 GiB, whose cgroups are below /v1 and /v2.
func hostWith(more files) hostlimits.Host {
	root := fstest.MapFS{
		"proc/meminfo":     {Data: []byte("MemTotal:  8388608 kB\n")},
		"proc/self/cgroup": {Data: []byte("0::/system.slice/orch.service\n")},
		"proc/self/mountinfo": {Data: []byte("30 1 0:26 / /v2 rw - cgroup2 cgroup2 rw\n" +
			"31 1 0:27 / /v1 rw - cgroup cgroup rw,cpu,cpuset,memory\n")},
	}
	for name, text := range more {
		root[name] = &fstest.MapFile{Data: []byte(text + "\n")}
	}
	return hostlimits.Host{Root: root}
}

func TestOfCgroup(t *testing.T) {
	for name, tt := range map[string]struct {
		files        files
		cpus, memory int64
	}{
		"no limit":           {files{"v2/system.slice/memory.max": "max", "v2/system.slice/cpu.max": "max 100000"}, 0, 8 << 30},
		"lxcfs":              {files{"proc/meminfo": "MemTotal:  1048576 kB"}, 0, 1 << 30},
		"a container's root": {files{"v2/memory.max": "4096", "v2/cpu.max": "150000 100000", "v2/system.slice/memory.max": "8192"}, 1500, 4096},
		"the slice":          {files{"v2/system.slice/memory.max": "4096"}, 0, 4096},
		"a cpuset":           {files{"v2/cpuset.cpus.effective": "0-2,5,8-9"}, 6000, 8 << 30},
		"the agent's unit":   {files{"v2/system.slice/orch.service/memory.max": "4096"}, 0, 8 << 30},
		"malformed":          {files{"proc/meminfo": "MemTotal:", "v2/cpu.max": "5 0", "v2/cpuset.cpus.effective": ""}, 0, 0},

		"version 1 quota":  {files{"v1/cpu.cfs_quota_us": "50000", "v1/cpu.cfs_period_us": "100000"}, 500, 8 << 30},
		"version 1 cpuset": {files{"v1/cpu.cfs_quota_us": "-1", "v1/cpu.cfs_period_us": "1000", "v1/cpuset.effective_cpus": "3"}, 1000, 8 << 30},
		"version 1 memory": {files{"v1/memory.stat": "cache 1\nhierarchical_memory_limit 4096"}, 0, 4096},
	} {
		want := hostlimits.Limits{MilliCPUs: tt.cpus, Memory: tt.memory}
		if got := hostWith(tt.files).OfCgroup("/system.slice"); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestOfSelf(t *testing.T) {
	host := hostWith(files{"v2/system.slice/orch.service/memory.max": "4096", "v2/system.slice/cpu.max": "200000 100000"})
	if got, want := host.OfSelf(), (hostlimits.Limits{MilliCPUs: 2000, Memory: 4096}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestSeesCgroupOf(t *testing.T) {
	host := hostWith(files{"proc/1/cgroup": "0::/init.scope", "proc/2/cgroup": "0::/../docker.service"})
	for pid, want := range []bool{false, true, false} {
		if got := host.SeesCgroupOf(pid); got != want {
			t.Errorf("process %d: got %v, want %v", pid, got, want)
		}
	}
}
