package fence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"sync/atomic"
	"syscall"
	"time"
)

// Command is the hidden subcommand of this program that runs the fence process by calling [Serve]. Its argument is the folder with the
// leases.
const Command = "warden"

// responseTime is how long the agent waits for a response of the fence process, on top of the time for which containers may be frozen.
const responseTime = 10 * time.Second

// Fence is the agent's handle on the fence process, which freezes containers and kills those whose leases have run out. It is safe for
// concurrent use.
type Fence struct {
	folder   string        // has the leases and the list of frozen containers
	created  time.Time     // when New was called
	lock     chan struct{} // of capacity 1; guards process, and is held while containers are frozen
	process  *process      // nil if none was started, or if the last one was given up
	detached atomic.Bool   // another agent looks after the folder
}

// process is the agent's pipes to a fence process, which may have ended.
type process struct {
	pipe      io.Closer // the process's standard input
	requests  *json.Encoder
	responses chan response // closed when the process has ended
}

// request asks the fence process to freeze containers for at most Longest. A request without containers asks it to resume the frozen
// ones.
type request struct {
	Freeze  []Container   `json:"freeze,omitempty"`
	Longest time.Duration `json:"longest,omitempty"`
}

// response is the fence process's reply to a request.
type response struct {
	Error string        `json:"error,omitempty"`
	Held  time.Duration `json:"held,omitempty"` // after a resume: how long the containers were frozen
}

// New returns a Fence that starts this program as the fence process when it first needs one. The folder is for leases, and need not
// exist. It must not be shared with other agents.
func New(folder string) *Fence {
	return &Fence{folder: folder, created: time.Now(), lock: make(chan struct{}, 1)}
}

// Recover deals with the containers that an earlier agent has left, since its fence process may have been killed with it. It kills those
// whose leases have run out, resumes those that are still frozen, and starts a fence process if a lease is left.
func (w *Fence) Recover() error {
	if !anyWork(w.folder) {
		return nil
	}
	enforce(w.folder)
	return w.restart()
}

// Detach has the fence process go on as if the agent had ended, and starts no other one.
func (w *Fence) Detach() error {
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	w.detached.Store(true)
	if w.process == nil {
		return nil
	}
	return w.process.pipe.Close()
}

// restart starts a fence process if none runs and a container has a lease or is frozen.
func (w *Fence) restart() (err error) {
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	if !w.detached.Load() && anyWork(w.folder) {
		_, err = w.running()
	}
	return err
}

// replace is called when a fence process has ended. It enforces the leases itself until it has started another process, or none is
// needed.
func (w *Fence) replace() {
	for !w.detached.Load() && anyWork(w.folder) {
		enforce(w.folder)
		<-time.After(checkEvery) // the next process may end at once too
		if w.restart() == nil {
			return
		}
	}
}

// Freeze pauses containers. They go on when resume is called, when the agent ends, and after longest in any case. Resume returns how
// long they were frozen, and fails if they went on before it was called. Only one caller at a time can freeze containers; the others
// wait.
func (w *Fence) Freeze(ctx context.Context, all []Container, longest time.Duration) (resume func() (time.Duration, error), err error) {
	select {
	case w.lock <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if _, err = w.send(request{Freeze: all, Longest: longest}); err != nil {
		<-w.lock
		return nil, err
	}
	return func() (time.Duration, error) {
		defer func() { <-w.lock }()
		a, err := w.send(request{})
		return a.Held, err
	}, nil
}

// send sends a request to the fence process, which it starts if none runs, and waits for the response. The caller holds w.lock.
func (w *Fence) send(o request) (response, error) {
	p, err := w.running()
	if err != nil {
		return response{}, err
	}
	if err = p.requests.Encode(o); err == nil {
		select {
		case a, ok := <-p.responses:
			if a.Error != "" {
				err = errors.New(a.Error)
			}
			if ok {
				return a, err
			}
			err = errors.New("exited")
		case <-time.After(o.Longest + responseTime):
			err = errors.New("not responding")
		}
	}
	_ = p.pipe.Close() // so that it resumes what it has frozen
	w.process = nil
	return response{}, fmt.Errorf("fence process (pauses containers): %w", err)
}

// running returns the fence process, and starts one if none runs. The caller holds w.lock.
func (w *Fence) running() (*process, error) {
	if w.process != nil {
		select {
		case <-w.process.responses: // it has ended: no request is waiting for a response
		default:
			return w.process, nil
		}
	}
	// The child's own link still leads to this program after an upgrade. That of an agent without root is closed to it.
	cmd := exec.Command("/proc/self/exe", Command, w.folder)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // what a terminal sends to the agent is not for it
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &process{pipe: in, requests: json.NewEncoder(in), responses: make(chan response, 1)}
	go func() {
		responses := json.NewDecoder(out)
		for {
			var a response
			if responses.Decode(&a) != nil {
				break
			}
			p.responses <- a
		}
		_ = cmd.Wait() // how it ended makes no difference
		close(p.responses)
		w.replace()
	}()
	w.process = p
	return p, nil
}
