package process

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

func punchHole(f *os.File, from, size int64) error {
	return unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, from, size)
}

func nextData(f *os.File, at int64) int64 {
	next, err := unix.Seek(int(f.Fd()), at, unix.SEEK_DATA)
	if err != nil {
		return at
	}
	return next
}

// processes lists all processes of the machine from /proc. It leaves out those that end meanwhile.
func processes() ([]process, error) {
	dir, err := os.Open("/proc")
	if err != nil {
		return nil, fmt.Errorf("cannot list processes: %w", err)
	}
	defer dir.Close()
	names, err := dir.Readdirnames(-1)
	if err != nil {
		return nil, fmt.Errorf("cannot list processes: %w", err)
	}
	var all []process
	for _, name := range names {
		pid, err := strconv.Atoi(name)
		if err != nil {
			continue
		}
		if p, ok := readProcess(pid); ok {
			all = append(all, p)
		}
	}
	return all, nil
}

// readProcess returns one entry of [processes], or false if there is no such process.
func readProcess(pid int) (process, bool) {
	p, ok := stat(pid)
	if ok && !p.zombie {
		p.identity = identityIn(environ(pid))
	}
	return p, ok
}

// stat reads what /proc/PID/stat says of a process.
func stat(pid int) (process, bool) {
	f, ok := statFields(pid)
	if !ok {
		return process{}, false
	}
	field := func(n int) string { return f[n-3] }
	p := process{pid: pid, stamp: bootID() + "/" + field(22), zombie: strings.Contains("ZX", field(3))}
	var err error
	p.parent, err = strconv.Atoi(field(4))
	if err != nil {
		return process{}, false
	}
	p.group, err = strconv.Atoi(field(5))
	if err != nil {
		return process{}, false
	}
	p.session, err = strconv.Atoi(field(6))
	return p, err == nil
}

// statFields returns the fields of /proc/PID/stat from the third on. proc_pid_stat(5)
// numbers them from 1.
func statFields(pid int) ([]string, bool) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return nil, false
	}
	name := bytes.LastIndexByte(b, ')') // field 2 is the program's name, which may have spaces and parentheses
	f := strings.Fields(string(b[name+1:]))
	return f, name >= 0 && len(f) >= 20
}

// bootID returns the kernel's random ID of this start of the machine. The start times of processes count from that start, so they are
// unique only together with it.
var bootID = sync.OnceValue(func() string {
	b, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // without it, process numbers and start times have to be enough
	return strings.TrimSpace(string(b))
})

func fromEarlierBoot(stamp string) bool {
	then, _, _ := strings.Cut(stamp, "/")
	now := bootID()
	return then != "" && now != "" && then != now
}

func startStamp(pid int) (string, bool) {
	if pid <= 0 {
		return "", false
	}
	p, ok := stat(pid)
	return p.stamp, ok && !p.zombie
}

// environ returns the environment of a process, and nothing for other users' processes. A
// process that is just executing another program has none for a moment, so it is read again
// for up to a tenth of a second.
func environ(pid int) []byte {
	for range 100 {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
		if err != nil || len(b) > 0 || !hasEnviron(pid) {
			return b
		}
		timing.Sleep(context.Background(), time.Millisecond)
	}
	return nil
}

func environmentOf(pid int) ([]string, error) {
	b := environ(pid)
	if len(b) == 0 {
		return nil, errors.New("not reported by the operating system")
	}
	return strings.Split(strings.TrimSuffix(string(b), "\x00"), "\x00"), nil
}

// sameUser reports whether a process runs as the agent's user. It checks all four user IDs, since a set-user-ID program runs with an
// environment from another user.
func sameUser(pid int) bool {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return false
	}
	_, rest, _ := strings.Cut(string(b), "\nUid:")
	line, _, _ := strings.Cut(rest, "\n")
	self := strconv.Itoa(os.Geteuid())
	return slices.Equal(strings.Fields(line), []string{self, self, self, self})
}

// hasEnviron reports whether a process has an environment, or will have one soon.
func hasEnviron(pid int) bool {
	f, ok := statFields(pid)
	if !ok || len(f) < 49 {
		return false
	}
	field := func(n int) string { return f[n-3] }
	memory := field(23)
	start := field(50)
	end := field(51)
	return memory != "0" && (end == "0" || start != end) // threads of the kernel have no memory
}

// resetPriority takes from a child the privileges that it inherits from the agent: it resets a negative oom_score_adj to 0, and raises
// its nice value to at least nice. Failures are ignored, since the task runs all the same.
func resetPriority(pid, nice int) {
	if had, err := unix.Getpriority(unix.PRIO_PROCESS, pid); err == nil && 20-had < nice { // the kernel counts from 20 down
		_ = unix.Setpriority(unix.PRIO_PROCESS, pid, nice)
	}
	name := fmt.Sprintf("/proc/%d/oom_score_adj", pid)
	if b, err := os.ReadFile(name); err == nil && bytes.HasPrefix(b, []byte("-")) {
		_ = os.WriteFile(name, []byte("0"), 0)
	}
}

// biasOOM gives a child the oom_score_adj of a task with that priority. A failure is ignored, since the task runs all the same.
func biasOOM(pid, priority int) {
	if priority == 0 {
		return
	}
	if adj := runtime.OOMScoreAdj(priority, runtime.OwnOOMScoreAdj()); adj != 0 {
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), fmt.Append(nil, adj), 0)
	}
}

// awaitExit waits until the wrapper l has ended, or ctx has. It waits on a pidfd through Go's poller, which needs neither a thread nor a
// timer. On kernels before 5.10 it polls.
func awaitExit(ctx context.Context, l wrapperProcess) error {
	if l.PID <= 0 {
		return nil
	}
	f, err := openPidfd(l.PID)
	if errors.Is(err, unix.ESRCH) {
		return nil
	}
	if err != nil {
		return pollExit(ctx, l)
	}
	defer f.Close()
	if !l.alive() { // the pidfd may be of a later process with the same number
		return nil
	}
	stop := context.AfterFunc(ctx, func() { _ = f.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	err = awaitReadable(f)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// awaitOwn waits until a child of this process has ended, without reaping it, or returns at once if the kernel has no pidfds. It saves a
// thread, which the wait of package os would block for each child.
func awaitOwn(pid int) {
	if f, err := openPidfd(pid); err == nil {
		_ = awaitReadable(f) // the caller waits again
		f.Close()
	}
}

// openPidfd returns a file that can be read when a process has ended, and that Go's poller knows.
func openPidfd(pid int) (*os.File, error) {
	fd, err := unix.PidfdOpen(pid, unix.O_NONBLOCK) // which is PIDFD_NONBLOCK
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(fd), "pidfd")
	if err := f.SetReadDeadline(time.Time{}); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func awaitReadable(f *os.File) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	return conn.Read(func(fd uintptr) bool {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		return n > 0 && err == nil
	})
}
