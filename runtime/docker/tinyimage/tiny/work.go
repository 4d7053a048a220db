package main

import (
	"net/http"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// serveWork answers when it has used as much CPU time as the path says.
func serveWork(w http.ResponseWriter, r *http.Request) {
	cost, err := time.ParseDuration(r.PathValue("cost"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	if err := useCPU(cost); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

// boot uses an eighth of a core for a duration, such as "1m".
func boot(duration string) error {
	const period = 80 * time.Millisecond
	tick := time.NewTicker(period)
	defer tick.Stop()

	total, err := time.ParseDuration(duration)
	for began := time.Now(); err == nil && time.Since(began) < total; <-tick.C {
		err = useCPU(period / 8)
	}
	return err
}

// useCPU counts the time of its thread, so that the cost is the same on a busy host.
func useCPU(cost time.Duration) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var began, now unix.Timespec
	err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &began)
	for err == nil && time.Duration(now.Nano()-began.Nano()) < cost {
		err = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now)
	}
	return err
}
