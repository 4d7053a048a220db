package fence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// Command is the subcommand of this program that calls [Serve]. Its argument is a folder.
const Command = "warden"

// responseTime is how long the agent waits for the process, beside the time that containers may stand still.
const responseTime = 10 * time.Second

// Fence is the agent's side. It is safe for concurrent use.
type Fence struct {
	folder  string
	lock    chan struct{} // held while containers are, and guards the process
	process *process
}

// process is one that runs, or has ended.
type process struct {
	pipe      io.Closer
	requests  *json.Encoder
	responses chan response // closed when it has ended
}

// request is to freeze containers, or to resume them if there are none in it.
type request struct {
	Freeze  []Container   `json:"freeze,omitempty"`
	Longest time.Duration `json:"longest,omitempty"`
}

type response struct {
	Error string        `json:"error,omitempty"`
	Held  time.Duration `json:"held,omitempty"` // how long the containers have stood still
}

// New returns a Warden that starts this program as its process when it needs one. The folder is for leases, and need not
// exist. It must not be shared with other agents.
func New(folder string) *Fence {
	return &Fence{folder: folder, lock: make(chan struct{}, 1)}
}

// Recover looks after the containers that an earlier agent has left, since its process may have been killed with it. It kills
// those whose leases are over, resumes those that are still frozen, and starts a process if a lease is left.
func (w *Fence) Recover() error {
	if !anyWork(w.folder) {
		return nil
	}
	enforce(w.folder)
	return w.restart()
}

// restart starts a process if there is none, and a container needs one.
func (w *Fence) restart() (err error) {
	w.lock <- struct{}{}
	defer func() { <-w.lock }()
	if anyWork(w.folder) {
		_, err = w.running()
	}
	return err
}

// replace does the work of a process that has ended, until another one runs or none is needed.
func (w *Fence) replace() {
	for anyWork(w.folder) {
		enforce(w.folder)
		<-time.After(checkEvery) // the next process may end at once too
		if w.restart() == nil {
			return
		}
	}
}

// Freeze holds containers. They go on when resume is called, when this process ends, and after longest in any case. Resume
// returns how long they have stood still, and fails if they went on before it was called. Only one caller at a time can hold
// containers. The others wait.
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

// send gives the process an order, and starts one if there is none. The caller has the turn.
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
			err = errors.New("it has ended")
		case <-time.After(o.Longest + responseTime):
			err = errors.New("it does not answer")
		}
	}
	_ = p.pipe.Close() // so that it resumes what it holds
	w.process = nil
	return response{}, fmt.Errorf("the process that holds containers: %w", err)
}

// running returns the process, and starts one if there is none. The caller has the turn.
func (w *Fence) running() (*process, error) {
	if w.process != nil {
		select {
		case <-w.process.responses: // it has ended: there is no order that it could answer
		default:
			return w.process, nil
		}
	}
	program := fmt.Sprintf("/proc/%d/exe", os.Getpid()) // also after an upgrade
	cmd := exec.Command(program, Command, w.folder)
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
		answers := json.NewDecoder(out)
		for {
			var a response
			if answers.Decode(&a) != nil {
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
