package dirsync

import (
	"errors"
	"math"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// wall watches the wall clock from the start of the process, so that it is already known to be steady at the first sync.
var wall = watchClock()

// wallTime returns the time since 1970 on the clock from which the kernel takes ctimes. Tests replace it.
var wallTime = func() time.Duration { return readClock(unix.CLOCK_REALTIME) }

// clock tracks since when nobody has set the wall clock. An old ctime proves that a change is long past only if the clock has not jumped.
// It is safe for concurrent use.
type clock struct {
	mu          sync.Mutex
	timer       int           // a timerfd that the kernel cancels when the clock is set; -1 if there is none
	steadySince time.Duration // the uptime since which the wall clock has not been set
}

// watchClock starts to watch the wall clock, with a timer that never fires but is cancelled when the clock is set.
func watchClock() *clock {
	const noTimer = -1
	timer, err := unix.TimerfdCreate(unix.CLOCK_REALTIME, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return &clock{timer: noTimer}
	}

	const flags = unix.TFD_TIMER_ABSTIME | unix.TFD_TIMER_CANCEL_ON_SET
	never := unix.ItimerSpec{Value: unix.NsecToTimespec(math.MaxInt64)}
	if err := unix.TimerfdSettime(timer, flags, &never, nil); err != nil {
		_ = unix.Close(timer)
		return &clock{timer: noTimer}
	}
	return &clock{timer: timer, steadySince: monotonic()}
}

// quietBefore returns a cutoff in ns since 1970: a change with an earlier ctime began more than settleTime ago.
// It returns 0 if the wall clock may have been set within the last settleTime.
func quietBefore() int64 {
	wall.mu.Lock()
	defer wall.mu.Unlock()

	now := wallTime()
	if wall.steadyFor() < settleTime {
		return 0
	}
	return int64(now - 2*settleTime)
}

// steadyFor returns for how long the wall clock has not been set. The caller must hold c.mu.
func (c *clock) steadyFor() time.Duration {
	// The read fails with EAGAIN while the timer is pending. Any other result means that the clock may have been set.
	var ticks [8]byte
	if _, err := unix.Read(c.timer, ticks[:]); !errors.Is(err, unix.EAGAIN) {
		c.steadySince = uptime()
	}
	return uptime() - c.steadySince
}

func monotonic() time.Duration { return readClock(unix.CLOCK_MONOTONIC) }

func readClock(id int32) time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(id, &now) // fails only for an unknown clock ID
	return time.Duration(now.Nano())
}
