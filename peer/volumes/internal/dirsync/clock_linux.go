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
	mu     sync.Mutex
	timer  int           // a timerfd that the kernel cancels when the clock is set; -1 if there is none
	steady time.Duration // the uptime since which the wall clock has not been set
}

func watchClock() *clock {
	timer, err := unix.TimerfdCreate(unix.CLOCK_REALTIME, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return &clock{timer: -1}
	}
	never := unix.ItimerSpec{Value: unix.NsecToTimespec(math.MaxInt64)}
	if unix.TimerfdSettime(timer, unix.TFD_TIMER_ABSTIME|unix.TFD_TIMER_CANCEL_ON_SET, &never, nil) != nil {
		_ = unix.Close(timer)
		return &clock{timer: -1}
	}
	return &clock{timer: timer, steady: monotonic()}
}

// quietBefore returns a time, in ns since 1970, such that every change with an earlier ctime began more than settleTime ago. It returns 0
// if the wall clock may have been set within the last settleTime.
func quietBefore() int64 {
	wall.mu.Lock()
	defer wall.mu.Unlock()
	now := wallTime()
	var ticks [8]byte
	if _, err := unix.Read(wall.timer, ticks[:]); !errors.Is(err, unix.EAGAIN) {
		wall.steady = uptime()
	}
	if uptime()-wall.steady < settleTime {
		return 0
	}
	return int64(now - 2*settleTime)
}

func monotonic() time.Duration { return readClock(unix.CLOCK_MONOTONIC) }

func readClock(id int32) time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(id, &now) // fails only for an unknown clock ID
	return time.Duration(now.Nano())
}
