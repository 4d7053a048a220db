package cgroup_test

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/cgroup"
	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

const (
	mountsV2 = "35 24 0:30 / /cg rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate\n"
	mountsV1 = `30 29 0:26 / /cg/unified rw - cgroup2 cgroup2 rw
31 29 0:27 / /cg/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct
32 29 0:28 / /cg/memory rw - cgroup cgroup rw,memory
33 29 0:29 / /cg/blkio rw - cgroup cgroup rw,blkio
34 29 0:30 / /cg/pids rw - cgroup cgroup rw,pids
`
	scope = "cg/system.slice/docker-abc.scope/"
)

func machine(t testing.TB, mounts string, files map[string]string) cgroup.Reader {
	t.Helper()
	root := t.TempDir()
	for name, text := range files {
		testkit.Must(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o700))
		testkit.Must(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	return cgroup.NewReader(root, mountinfo.Parse(mounts))
}

func TestRead(t *testing.T) {
	for name, c := range map[string]struct {
		mounts string
		files  map[string]string
		want   runtime.Stats // zero if the container is not seen
	}{
		"version 2, with systemd in the container": {mountsV2, map[string]string{
			"proc/7/cgroup":          "0::/system.slice/docker-abc.scope/init.scope\n",
			scope + "cpu.stat":       "usage_usec 1500000\nuser_usec 1000000\n",
			scope + "memory.current": "9000\n", scope + "memory.max": "max\n", scope + "pids.current": "3\n",
			scope + "memory.stat": "anon 5000\nfile 4000\ninactive_anon 1\ninactive_file 3000\nactive_file 1000\n",
			scope + "io.stat":     "8:0 rbytes=10 wbytes=20 rios=1 wios=2 dbytes=7 dios=1\n8:16 rbytes=1 wbytes=2 rios=1 wios=1\n",
		}, runtime.Stats{CPU: 1500 * time.Millisecond, Memory: 6000, PIDs: 3, Disk: &api.BlockIO{Read: 11, Written: 22}}},
		"version 2 without controllers": {mountsV2, map[string]string{
			"proc/7/cgroup": "0::/system.slice/docker-abc.scope\n", scope + "cpu.stat": "usage_usec 1\n",
		}, runtime.Stats{CPU: time.Microsecond}},
		"version 1 beside an empty version 2": {mountsV1, map[string]string{
			"proc/7/cgroup": "4:pids:/docker/abc\n3:blkio:/docker/abc\n2:memory:/docker/abc\n1:cpu,cpuacct:/docker/abc\n0::/docker/abc\n",

			"cg/cpu,cpuacct/docker/abc/cpuacct.usage":    "2000000000\n",
			"cg/memory/docker/abc/memory.usage_in_bytes": "9000\n",
			"cg/memory/docker/abc/memory.limit_in_bytes": "65536\n",
			"cg/memory/docker/abc/memory.stat":           "cache 4000\ninactive_file 1\ntotal_inactive_file 2000\n",
			"cg/pids/docker/abc/pids.current":            "5\n",

			"cg/blkio/docker/abc/blkio.throttle.io_service_bytes_recursive": "8:0 Read 10\n8:0 Write 20\n8:0 Sync 30\n8:0 Total 30\nTotal 30\n",
		}, runtime.Stats{CPU: 2 * time.Second, Memory: 7000, MemoryLimit: 65536, PIDs: 5, Disk: &api.BlockIO{Read: 10, Written: 20}}},
		"the process ID is another's": {mountsV2, map[string]string{
			"proc/7/cgroup": "0::/user.slice\n", "cg/user.slice/cpu.stat": "usage_usec 1\n",
		}, runtime.Stats{}},
		"in another cgroup namespace": {mountsV2, map[string]string{
			"proc/7/cgroup": "0::/../docker-abc.scope\n", "docker-abc.scope/cpu.stat": "usage_usec 1\n",
		}, runtime.Stats{}},
		"it has just ended": {mountsV2, map[string]string{"proc/7/cgroup": "0::/system.slice/docker-abc.scope\n"}, runtime.Stats{}},
	} {
		got, err := machine(t, c.mounts, c.files).Read("abc", 7)
		if !reflect.DeepEqual(got, c.want) || errors.Is(err, cgroup.ErrNotSeen) != (c.want == runtime.Stats{}) {
			t.Errorf("%s: got %+v, %v, want %+v", name, got, err, c.want)
		}
	}
}

func TestNetwork(t *testing.T) {
	const head = "Inter-|   Receive |  Transmit\n face |bytes packets|bytes packets\n    lo: 9 1 0 0 0 0 0 0 9 1 0 0 0 0 0 0\n"
	r := machine(t, "", map[string]string{
		"proc/7/net/dev": head + "  eth0: 10 1 0 0 0 0 0 0 20 1 0 0 0 0 0 0\n  eth1:1 1 0 0 0 0 0 0 2 1 0 0 0 0 0 0\n" +
			"   wg0: 9 1 0 0 0 0 0 0 9 1 0 0 0 0 0 0\n",
		"proc/8/net/dev": head,
	})
	if got, want := r.Network(7), (&api.NetIO{Received: 11, Sent: 22}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := r.Network(8); got != nil {
		t.Errorf("with only loopback: got %+v, want nil", got)
	}
}

func FuzzRead(f *testing.F) {
	f.Add(mountsV2, "0::/abc\n", "usage_usec 1\n8:0 rbytes=1")
	f.Fuzz(func(t *testing.T, mounts, groups, text string) {
		r := machine(t, mounts, map[string]string{
			"proc/7/cgroup": groups, "proc/7/net/dev": text, "cg/abc/cpu.stat": text, "cg/abc/io.stat": text, "cg/abc/memory.current": text,
		})
		r.Network(7)
		if s, _ := r.Read("abc", 7); s.Memory < 0 || s.PIDs < 0 {
			t.Errorf("got %+v, want nothing negative", s)
		}
	})
}
