package process

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// tempPrefix begins the names of directories that are not attempts: those being made or
// removed.
const tempPrefix = "."

// The files of an attempt, as the package comment describes them.
const (
	labelsFile = "labels.json"
	leaderFile = "leader.json"
	healthFile = "health.json"
	portsFile  = "ports.json"
	runsFile   = "runs.json"
	exitFile   = "exit"
	signalFile = "signal"
	endFile    = "end.json"
	workDir    = "work"
)

// attempt is one attempt of a task, as read from the files in its directory.
type attempt struct {
	id      string
	dir     string
	labels  runtime.Labels
	wrapper wrapperProcess
	check   *check   // nil if nobody checks its health
	ports   []uint16 // see runtime.Spec.NodePorts
	end     *ending  // nil while processes of it may run

	dirInfo fs.FileInfo // the directory when it was read; nil if a later change might not show in it
}

// wrapperProcess identifies the shell process that runs a task's command and stores its exit code (wrapperScript). It leads the task's
// session.
type wrapperProcess struct {
	PID       int       `json:"pid"`
	Stamp     string    `json:"stamp"` // the kernel's start time of the process; it tells apart processes with the same ID
	StartedAt time.Time `json:"started_at"`
}

// alive reports whether the wrapper still runs. A later process with the same ID does not count.
func (l wrapperProcess) alive() bool {
	stamp, ok := startStamp(l.PID)
	return ok && stamp == l.Stamp
}

// same reports whether l and o are one process.
func (l wrapperProcess) same(o wrapperProcess) bool { return l.PID == o.PID && l.Stamp == o.Stamp }

// ending is how an attempt ended.
type ending struct {
	ExitCode   int       `json:"exit_code"` // -1 when it cannot be known
	Reason     string    `json:"reason"`
	FinishedAt time.Time `json:"finished_at"`
	// Interrupted says that a signal or a restart of the machine may have ended the task, so that its exit code means nothing. It is
	// stored for later agents. An agent that saw the task run ignores it.
	Interrupted bool `json:"interrupted,omitempty"`
}

// attemptID returns the name of an attempt's directory. It fails for labels that would make
// no safe name.
func attemptID(l runtime.Labels) (string, error) {
	if err := l.Check(); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s.%d.%d.%d", l.Job, l.Incarnation, l.Slot, l.Epoch), nil
}

// load reads the attempt id. It fails with runtime.ErrNotFound unless there is one with
// labels of this cluster and node.
func (d *Driver) load(id string) (attempt, error) {
	job, _, _ := strings.Cut(id, ".") // checked before id becomes part of a path; the rest is compared with the labels
	if !api.ValidJobName(job) || strings.ContainsAny(id, "/\x00") {
		return attempt{}, fmt.Errorf("%.80q: %w", id, runtime.ErrNotFound)
	}
	a := attempt{id: id, dir: filepath.Join(d.cfg.Dir, id)}
	err := readJSON(filepath.Join(a.dir, labelsFile), &a.labels)
	if errors.Is(err, fs.ErrNotExist) {
		return attempt{}, fmt.Errorf("%s: %w", id, runtime.ErrNotFound)
	}
	if err != nil {
		return attempt{}, fmt.Errorf("%s: %w (cannot read the task's %s file: %w)", id, runtime.ErrNotFound, labelsFile, err)
	}
	if name, err := attemptID(a.labels); err != nil || name != id || a.labels.Cluster != d.cfg.Cluster || a.labels.Node != d.cfg.Node {
		return attempt{}, fmt.Errorf("%s: %w (the task belongs to another node or cluster)", id, runtime.ErrNotFound)
	}
	// Without a readable process number there is no process, and the attempt is over.
	if err := readJSON(filepath.Join(a.dir, leaderFile), &a.wrapper); err != nil || a.wrapper.PID < 0 {
		a.wrapper = wrapperProcess{}
	}
	var how check
	if readJSON(filepath.Join(a.dir, healthFile), &how) == nil {
		a.check = &how
	}
	_ = readJSON(filepath.Join(a.dir, portsFile), &a.ports) // most attempts have no such file
	end, known := d.unstoredEnding(id)
	if known || readJSON(filepath.Join(a.dir, endFile), &end) == nil {
		end.Interrupted = end.Interrupted && !d.hasSeenRunning(id)
		a.end = &end
	}
	return a, nil
}

// container converts a to a runtime.Container, which is Running if end is nil, and otherwise Exited.
func (a attempt) container(end *ending) (c runtime.Container) {
	a.fillContainer(&c, end)
	return c
}

// fillContainer fills in an empty container. Listings avoid copies, because containers are large.
func (a *attempt) fillContainer(c *runtime.Container, end *ending) {
	c.ID = a.id
	c.Labels = a.labels
	c.State = runtime.Running
	c.PID = a.wrapper.PID
	c.StartedAt = a.wrapper.StartedAt

	if a.check != nil {
		c.Health = runtime.HealthStarting
	}
	if end != nil {
		c.State = runtime.Exited
		c.PID = 0
		c.Health = ""
		c.ExitCode = end.ExitCode
		c.Reason = end.Reason
		c.FinishedAt = end.FinishedAt
		c.Interrupted = end.Interrupted
	}
}

// readEnding says how a ended, once none of its processes is left. It takes the exit code
// that the wrapper has written, or else what the agent has observed, which may be nil.
func (a attempt) readEnding(observed *ending) ending {
	path := filepath.Join(a.dir, exitFile)
	// The wrapper writes the file in a single write. Without the newline it is not
	// complete.
	if b, err := os.ReadFile(path); err == nil && strings.HasSuffix(string(b), "\n") {
		if code, err := strconv.ParseUint(strings.TrimSpace(string(b)), 10, 8); err == nil {
			end := endingOf(int(code))
			if info, err := os.Stat(path); err == nil {
				end.FinishedAt = info.ModTime()
			}
			return end
		}
	}
	if observed != nil {
		return *observed
	}
	return ending{ExitCode: -1, Reason: "exited with an unknown exit code", FinishedAt: time.Now()}
}

// interrupted reports whether a may have ended for another reason than that its work was done: its wrapper got a SIGTERM, or the machine
// has restarted since its start. The latter counts only if watched is false, that is, if this agent has not seen it run.
func (a attempt) interrupted(watched bool) bool {
	_, err := os.Stat(filepath.Join(a.dir, signalFile))
	return err == nil || !watched && fromEarlierBoot(a.wrapper.Stamp)
}

// endingOf returns an ending with this exit code, now.
func endingOf(code int) ending {
	return ending{ExitCode: code, Reason: runtime.ExitReason(code), FinishedAt: time.Now()}
}

func readJSON(path string, v any) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}

// writeJSON writes the whole file or nothing, even if the machine stops.
func writeJSON(path string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return atomicfile.Replace(path, append(b, '\n'))
}

// createJSON writes a file of a new attempt. It does not wait for the disk, since the task does not outlive the machine either. So
// after a power cut the file may be empty, see [unwritten].
func createJSON(path string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(b, '\n'), 0o600)
}

// unwritten reports whether the labels file in the directory of an attempt is empty or all zeros. That means that the machine has
// stopped before the file was on the disk.
func unwritten(dir string) bool {
	b, err := os.ReadFile(filepath.Join(dir, labelsFile))
	return err == nil && strings.Trim(string(b), "\x00") == ""
}
