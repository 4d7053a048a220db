package agent

import (
	"context"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/peer/reload"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A host without a hardware clock, such as a Raspberry Pi, boots with an old time. systemd reaches
// time-sync.target anyway, unless systemd-time-wait-sync is enabled. The unit cannot require that
// service, because it would keep a host without a time server from ever starting its tasks.

const (
	clockWait       = 90 * time.Second // after the boot, for a time server
	oldestClockYear = 2020             // a hardware clock that shows an earlier year has lost its time
)

// awaitClock gives a host that has just booted some time to set its clock.
func (a *agent) awaitClock(ctx context.Context) {
	isUnset := func() bool {
		state, err := unix.Adjtimex(new(unix.Timex)) // only reads
		return err == nil && state == unix.TIME_ERROR && bootedWithoutClock(os.DirFS("/"))
	}
	if !reload.IsSupervised() || !isUnset() {
		return
	}

	a.Log.Warnf("this host has no hardware clock; waiting for a time server until %s after the boot", clockWait)
	for isUnset() {
		if !timing.Sleep(ctx, time.Second) {
			return
		}
	}
}

// bootedWithoutClock reports whether the host has booted within clockWait, and has no hardware clock with a plausible time.
func bootedWithoutClock(root fs.FS) bool {
	uptime, err := firstNumber(root, "proc/uptime")
	if err != nil || uptime >= clockWait.Seconds() {
		return false
	}

	seconds, err := firstNumber(root, "sys/class/rtc/rtc0/since_epoch")
	return err != nil || time.Unix(int64(seconds), 0).Year() < oldestClockYear
}

// firstNumber returns the number with which a file begins.
func firstNumber(root fs.FS, name string) (float64, error) {
	content, err := fs.ReadFile(root, name)
	if err != nil {
		return 0, err
	}
	word, _, _ := strings.Cut(strings.TrimSpace(string(content)), " ")
	return strconv.ParseFloat(word, 64)
}
