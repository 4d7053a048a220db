package live

import (
	"os"
	"runtime"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

// Machine describes this machine. What the system does not tell is left out.
func Machine() results.Machine {
	m := results.Machine{OS: runtime.GOOS, Arch: runtime.GOARCH, Cores: runtime.NumCPU()}
	m.Kernel = read("/proc/sys/kernel/osrelease")
	m.CPU = field("/proc/cpuinfo", "model name")
	kilobytes, _, _ := strings.Cut(field("/proc/meminfo", "MemTotal"), " ")
	if n, err := strconv.ParseInt(kilobytes, 10, 64); err == nil {
		m.Memory = n << 10
	}
	return m
}

// read returns a file of the system, or "" if there is none.
func read(name string) string {
	b, _ := os.ReadFile(name)
	return strings.TrimSpace(string(b))
}

// field returns the first value of a name in a file of lines with "name: value".
func field(file, name string) string {
	for line := range strings.Lines(read(file)) {
		if key, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// Ticks are how long the processors have worked and have been idle since the machine started, in the clock ticks of /proc/stat.
type Ticks struct{ work, idle float64 }

// Now reads the machine's CPU ticks. They are zero where the system does not tell them.
func Now() Ticks {
	var t Ticks
	line, _, _ := strings.Cut(read("/proc/stat"), "\n")
	for i, f := range strings.Fields(line) {
		n, err := strconv.ParseFloat(f, 64)
		switch {
		case err != nil || i > 8: // the first word is "cpu", and what follows steal is counted before
		case i == 4 || i == 5: // idle, and waiting for a disk
			t.idle += n
		default:
			t.work += n
		}
	}
	return t
}

// Busy is the share of the processors that was in use from t to later, or -1 if it is not known.
func (t Ticks) Busy(later Ticks) float64 {
	work, idle := later.work-t.work, later.idle-t.idle
	if work+idle <= 0 {
		return -1
	}
	return work / (work + idle)
}
