package process

import (
	"bytes"
	"context"
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// dirVariable is the variable by which every process of an attempt names its directory.
const dirVariable = "ORCH_DIR"

// process is one process of this machine. Each operating system has its own version of
// these functions:
//
//	processes()              lists all processes; callers ask the driver's table instead
//	startStamp(pid)          returns when a process started, in the machine's own form; not ok
//	                         if it has ended
//	environmentOf(pid)       returns the variables that a process of the agent's user was started with
//	sameUser(pid)            reports whether it runs as the agent's user, and as no other
//	fromEarlierBoot(stamp)   reports whether the machine has restarted since that stamp
//	resetPriority(pid, nice) takes away special treatment that it inherited from the agent
//	biasOOM(pid, priority)   makes the kernel kill it sooner or later when memory runs out
//	awaitExit(ctx, w)        returns nil once w has ended, and an error if it cannot tell
//	punchHole(f, from, size) frees the disk space of a part of f, which then reads as zeros; fails
//	                         with errors.ErrUnsupported if the file system cannot do that
//	nextData(f, at)          returns where the first byte is, from at on, that was not freed; at
//	                         if it cannot tell
type process struct {
	pid      int
	parent   int
	group    int
	session  int
	stamp    string
	zombie   bool     // it has ended, but its parent has not asked for its exit code yet
	identity []string // its variables that begin with ORCH_, as NAME=value
}

// identityIn returns the variables that begin with ORCH_ from the environment of a process, in which a NUL byte ends each variable.
func identityIn(words []byte) (marks []string) {
	if !bytes.Contains(words, []byte("ORCH_")) {
		return nil
	}
	for w := range bytes.SplitSeq(words, []byte{0}) {
		if bytes.HasPrefix(w, []byte("ORCH_")) {
			marks = append(marks, string(w))
		}
	}
	return marks
}

// pollEvery is how often to check a process if the system does not report its end.
const pollEvery = 250 * time.Millisecond

// pollExit polls the wrapper l until it has ended, or fails when ctx ends.
func pollExit(ctx context.Context, l wrapperProcess) error {
	for l.alive() {
		if !timing.Sleep(ctx, pollEvery) {
			return ctx.Err()
		}
	}
	return nil
}
