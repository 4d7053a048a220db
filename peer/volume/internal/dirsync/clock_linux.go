package dirsync

import (
	"errors"
	"math"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// wall is watched from the start of the process, so that it is known to be steady when the first tree is copied.
var wall = watchClock()

// wallTime returns the time since 1970 on the clock that the kernel takes ctimes from. It is a variable for tests.
var wallTime = func() time.Duration { return readClock(unix.CLOCK_REALTIME) }

// clock knows since when nobody has set the wall clock. Only then does an old ctime prove that a change is long ago. It is safe for
// concurrent use.
type clock struct {
	mu     sync.Mutex
	timer  int           // a timerfd that the kernel cancels when the clock is set; -1 if there is none
	steady time.Duration // the uptime since which that has not happened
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

// quietBefore returns a time, in ns since 1970, such that each change with an earlier ctime began more than settleTime ago. It is 0 if
// the clock may have been set within settleTime.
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
	_ = unix.ClockGettime(id, &now) // it fails only for clocks that there are not
	return time.Duration(now.Nano())
}
