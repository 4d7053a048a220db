// Package crash says how the process of an agent dies, and lets the next agent find out that it has.
//
// [Abort] makes a crash look like one to the service manager. [Watch] keeps its trace in the data directory, and [Latest] reads what is
// there, for an alert.
package crash

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"
)

// folder has the files of this package in the data directory.
const folder = "crash"

// The files in folder. The first two are those of the agent that runs, and the others are what its successor makes of them.
const (
	outputFile  = "output"  // a line with the version, to which the runtime appends the trace of a crash
	runningFile = "running" // the boot ID of the kernel, for as long as nobody should kill the agent
	traceFile   = "trace"   // the output of the latest agent that has crashed
	killedFile  = "killed"  // its modification time is when the latest killed agent was succeeded
)

// Abort makes this process die of SIGABRT, without a core dump, when it panics or the runtime fails. By default Go exits with 2, which
// the units of release 0.4.0 take for a wrong flag, and after which they start no agent. A core would hold the secrets of the cluster.
func Abort() error {
	err := forbidCore()
	debug.SetTraceback("crash") // even if a core may be dumped: an agent that stays dead is worse
	return err
}

// A Watcher records the end of this process. A nil Watcher records nothing.
type Watcher struct{ dir string }

// Watch notes how the previous agent of a data directory has ended, and has the trace of this one's crash written there. The caller
// holds the lock of the directory.
func Watch(dataDir, version string) (*Watcher, error) {
	w := &Watcher{filepath.Join(dataDir, folder)}
	if err := os.MkdirAll(w.dir, 0o700); err != nil {
		return nil, err
	}
	if err := w.notePrevious(); err != nil {
		return nil, err
	}
	output, err := os.OpenFile(w.path(outputFile), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}
	defer output.Close() // the runtime keeps a descriptor of its own
	// The line also allocates a block, in which a trace can begin when the disk has become full.
	if _, err := fmt.Fprintln(output, version); err != nil {
		return nil, err
	}
	return w, debug.SetCrashOutput(output, debug.CrashOptions{})
}

func (w *Watcher) path(name string) string { return filepath.Join(w.dir, name) }

// notePrevious turns the files of the previous agent into those that Latest reads. It renames them, which needs no room on the disk.
func (w *Watcher) notePrevious() error {
	running := w.path(runningFile)
	if len(startOfTrace(w.path(outputFile))) > 0 {
		return errors.Join(os.RemoveAll(running), os.Rename(w.path(outputFile), w.path(traceFile)))
	}
	boot, err := os.ReadFile(running)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if len(boot) == 0 || !bytes.Equal(boot, bootID()) { // the whole machine went down
		return os.Remove(running)
	}

	marker := w.stopMarker()
	if _, err := os.Lstat(marker); err == nil {
		if err := os.Remove(running); err != nil {
			return err // the next agent needs the marker too
		}
		return os.Remove(marker)
	}

	now := time.Now()
	return errors.Join(os.Chtimes(running, now, now), os.Rename(running, w.path(killedFile)))
}

// startOfTrace returns the beginning of what an output file has after its first line.
func startOfTrace(path string) []byte {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 4096)) // what cannot be read is no trace
	_, trace, _ := bytes.Cut(head, []byte("\n"))
	return trace
}

// bootID returns what tells this boot of the machine from others, or nothing if the system does not say.
func bootID() []byte {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return id
}

// stuckLine begins the trace of an agent that has ended itself because it was stuck.
const stuckLine = "the agent was stuck, and exited"

// RecordStuck stores the stacks of an agent that is about to exit because it is stuck. The next agent finds them as the trace of a crash.
func (w *Watcher) RecordStuck(stacks string) error {
	if w == nil {
		return nil
	}
	output, err := os.OpenFile(w.path(outputFile), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(output, "%s\n\n%s", stuckLine, stacks)
	return errors.Join(err, output.Close())
}

// CountKill makes it count as a crash if this process is killed before IgnoreKill or Close, as by a kernel that has run out of memory.
func (w *Watcher) CountKill() error {
	if w == nil {
		return nil
	}
	return os.WriteFile(w.path(runningFile), bootID(), 0o600)
}

// IgnoreKill undoes CountKill.
func (w *Watcher) IgnoreKill() {
	if w == nil {
		return
	}

	err := os.Remove(w.path(runningFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		_ = os.Mkdir(w.stopMarker(), 0o700) // without it, there is one alert too many
	}
}

// stopMarker returns the path of an empty directory that cancels the current runningFile, or "" if there is no such file. The marker is
// in memory, so an agent can record an orderly stop while its disk is read-only. Its name fits no later runningFile.
func (w *Watcher) stopMarker() string {
	info, err := os.Stat(w.path(runningFile))
	if err != nil {
		return ""
	}
	return fmt.Sprintf("/dev/shm/orch-stopped-%d", info.ModTime().UnixNano())
}

// Close says that the agent ends in order. It must not be deferred, since a panic runs deferred calls before it writes its trace.
func (w *Watcher) Close() {
	if w == nil {
		return
	}
	w.IgnoreKill()
	_ = os.Remove(w.path(outputFile)) // without a trace it does no harm
	_ = os.Remove(w.dir)              // fails if an earlier agent has crashed
}

// Forget deletes all that a data directory has about crashes.
func Forget(dataDir string) error { return os.RemoveAll(filepath.Join(dataDir, folder)) }

// A Crash is an end of an agent that nobody has asked for.
type Crash struct {
	At    time.Time // of the crash or, if the agent was killed, of the next start
	Trace string    // the path of its trace; "" if the agent was killed
	Stuck bool      // the agent has ended itself, because its loop had stopped
}

// Latest returns the latest crash of an agent with that data directory, if there was one.
func Latest(dataDir string) (c Crash, ok bool) {
	trace := filepath.Join(dataDir, folder, traceFile)
	if info, err := os.Stat(trace); err == nil {
		c = Crash{At: info.ModTime(), Trace: trace, Stuck: bytes.HasPrefix(startOfTrace(trace), []byte(stuckLine))}
	}
	if info, err := os.Stat(filepath.Join(dataDir, folder, killedFile)); err == nil && info.ModTime().After(c.At) {
		c = Crash{At: info.ModTime()}
	}
	return c, !c.At.IsZero()
}
