package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api"
)

// machineResources returns the cores and the memory of this machine.
func machineResources() (api.Resources, error) {
	r := api.Resources{CPUs: api.CPUs(runtime.NumCPU()) * api.Core}
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err != nil {
		return r, fmt.Errorf("sysinfo: %w", err)
	}
	r.Memory = api.Bytes(info.Totalram * uint64(info.Unit))
	return r, nil
}

// agentNice is the nice value of an agent. On a busy machine, a node that answers late
// looks dead to the others.
const agentNice = -10

// raisePriority gives this process the nice value agentNice, unless its user gave it
// one. It returns the value that the process had. It needs CAP_SYS_NICE.
func raisePriority() (had int, err error) {
	had, err = niceOf(0)
	if err != nil || had != 0 {
		return had, err
	}
	for changed := true; changed; { // until no thread was started by one not yet changed
		changed, err = raiseThreads()
		if err != nil {
			return had, err
		}
	}
	// If the kernel groups processes by session, nice values count only within a session.
	// The session of a shell is not ours to change.
	if session, err := unix.Getsid(0); err != nil || session != os.Getpid() {
		return had, err
	}
	err = os.WriteFile("/proc/self/autogroup", []byte(strconv.Itoa(agentNice)), 0)
	if errors.Is(err, fs.ErrNotExist) { // it does not group them
		err = nil
	}
	return had, err
}

// raiseThreads gives agentNice to all threads, and reports whether one had another
// value.
func raiseThreads() (changed bool, err error) {
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		return false, err
	}
	for _, t := range threads {
		id, err := strconv.Atoi(t.Name())
		if err != nil {
			return false, err
		}
		nice, err := niceOf(id)
		if err == nil && nice != agentNice {
			changed = true
			err = unix.Setpriority(unix.PRIO_PROCESS, id, agentNice)
		}
		if err != nil && !errors.Is(err, unix.ESRCH) { // the thread may have ended
			return false, fmt.Errorf("cannot set the nice value to %d: %w", agentNice, err)
		}
	}
	return changed, nil
}

// niceOf returns the nice value of a thread; 0 is the calling one.
func niceOf(id int) (int, error) {
	priority, err := unix.Getpriority(unix.PRIO_PROCESS, id)
	return 20 - priority, err // the system call returns 1 to 40, the highest priority being 40
}
