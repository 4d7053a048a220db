package process

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// szomb is SZOMB from sys/proc.h.
const szomb = 5

// processes lists all processes of the machine. The kernel tells the group of a process and not its session, so processes that made a
// group of their own are found by their environment.
func processes() ([]process, error) {
	infos, err := unix.SysctlKinfoProcSlice("kern.proc.all")
	if err != nil {
		return nil, fmt.Errorf("cannot list processes: %w", err)
	}
	all := make([]process, 0, len(infos))
	for i := range infos {
		p := processOf(&infos[i])
		if !p.zombie {
			words, _ := unix.SysctlRaw("kern.procargs2", p.pid) // empty for programs that the system protects
			p.identity = identityIn(words)
		}
		all = append(all, p)
	}
	return all, nil
}

func processOf(k *unix.KinfoProc) process {
	start := k.Proc.P_starttime
	return process{
		pid: int(k.Proc.P_pid), parent: int(k.Eproc.Ppid), group: int(k.Eproc.Pgid), session: int(k.Eproc.Pgid),
		stamp:  fmt.Sprintf("%d.%06d", start.Sec, start.Usec),
		zombie: k.Proc.P_stat == szomb,
	}
}

func startStamp(pid int) (string, bool) {
	if pid <= 0 {
		return "", false
	}
	k, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	if err != nil || int(k.Proc.P_pid) != pid {
		return "", false
	}
	p := processOf(k)
	return p.stamp, !p.zombie
}

// fromEarlierBoot reports whether the machine has restarted since the process with that start stamp began. It compares times, since
// macOS has no ID for each start of the machine.
func fromEarlierBoot(stamp string) bool {
	boot, err := unix.SysctlTimeval("kern.boottime")
	if err != nil {
		return false
	}
	started, err := strconv.ParseFloat(stamp, 64)
	return err == nil && started < float64(boot.Sec)
}

// environmentOf returns the variables that a process was started with. It parses the memory in which the process got its arguments:
// their number, the path of the program, the arguments, and then the variables. A NUL byte ends each, and more of them follow the path.
func environmentOf(pid int) ([]string, error) {
	b, err := unix.SysctlRaw("kern.procargs2", pid)
	if err != nil {
		return nil, err
	}
	if len(b) < 4 {
		return nil, errors.New("not reported by the operating system")
	}
	count := int(binary.NativeEndian.Uint32(b))
	_, rest, _ := strings.Cut(string(b[4:]), "\x00")
	words := strings.Split(strings.TrimLeft(rest, "\x00"), "\x00")
	words = words[min(count, len(words)):]
	if end := slices.Index(words, ""); end >= 0 {
		words = words[:end]
	}
	return words, nil
}

func sameUser(pid int) bool {
	k, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	self := uint32(os.Geteuid())
	return err == nil && k.Eproc.Pcred.P_ruid == self && k.Eproc.Pcred.P_svuid == self && k.Eproc.Ucred.Uid == self
}

// punchHole is not supported: macOS can do it, but does not reliably tell afterwards where the
// holes of a file are that is being written.
func punchHole(*os.File, int64, int64) error { return errors.ErrUnsupported }

func nextData(_ *os.File, at int64) int64 { return at }

// resetPriority does nothing, since agents get no special treatment on macOS.
func resetPriority(int, int) {}

// biasOOM does nothing, since macOS has no such setting.
func biasOOM(int, int) {}

func awaitExit(ctx context.Context, l wrapperProcess) error { return pollExit(ctx, l) }

// awaitOwn returns at once, and leaves the wait for a child to package os.
func awaitOwn(int) {}

// readProcess finds nothing, since tasks are measured only on Linux.
func readProcess(int) (process, bool) { return process{}, false }
