package monitor_test

import (
	"fmt"
	"io/fs"
	"testing"
	"testing/fstest"

	"github.com/exitae337/orchestergo/peer/monitor"
)

func TestMachineMemory(t *testing.T) {
	meminfo := &fstest.MapFile{Data: []byte("MemTotal:  8388608 kB\nMemFree:  1024 kB\nMemAvailable:  1048576 kB\n")}
	arc := &fstest.MapFile{Data: []byte("name type data\nc_min 4 1073741824\nsize 4 4294967296\n")}
	for want, proc := range map[string]fstest.MapFS{
		"0B 0B":     {},
		"8GiB 1GiB": {"meminfo": meminfo},
		"8GiB 4GiB": {"meminfo": meminfo, "spl/kstat/zfs/arcstats": arc},
	} {
		if got := fmt.Sprint(monitor.MachineMemory(proc)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestMachineMemoryIgnoresCacheOfHost(t *testing.T) {
	for name, tt := range map[string]struct{ arcstats, namespace string }{
		"in a container":      {"size 4 536870912", "pid:[4026532201]"},
		"the host is larger":  {"size 4 536870912\nmemory_all_bytes 4 8589934592", "pid:[4026531836]"},
		"the cache is larger": {"size 4 4294967296", "pid:[4026531836]"},
	} {
		proc := fstest.MapFS{
			"meminfo":                {Data: []byte("MemTotal:  1048576 kB\nMemAvailable:  102400 kB\n")},
			"spl/kstat/zfs/arcstats": {Data: []byte(tt.arcstats)},
			"self/ns/pid":            {Data: []byte(tt.namespace), Mode: fs.ModeSymlink},
		}
		if got, want := fmt.Sprint(monitor.MachineMemory(proc)), "1GiB 100MiB"; got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestMachineCPU(t *testing.T) {
	const text = "cpu  30 0 20 700 50 0 0\ncpu0 10 0 10 300 50 0 0\ncpu1 20 0 10 400 0 0 0\nintr 1 2 3 4 5 6\n"
	for namespace, want := range map[string]string{"pid:[4026531836]": "2 7.5s", "pid:[4026532201]": "0 0s"} {
		proc := fstest.MapFS{"stat": {Data: []byte(text)}, "self/ns/pid": {Data: []byte(namespace), Mode: fs.ModeSymlink}}
		if got := fmt.Sprint(monitor.MachineCPU(proc)); got != want {
			t.Errorf("in %s: got the cores and idle time %q, want %q", namespace, got, want)
		}
	}
}
