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

// answerTime is how long the agent waits for the process, beside the time that containers may stand still.
const answerTime = 10 * time.Second

// Warden is the agent's side. It is safe for concurrent use.
type Warden struct {
	leases  string
	turn    chan struct{} // held while containers are, and guards the process
	process *process
}

// process is one that runs, or has ended.
type process struct {
	pipe   io.Closer
	orders *json.Encoder
	answer chan answer // closed when it has ended
}

// order is to freeze containers, or to resume them if there are none in it.
type order struct {
	Freeze  []Container   `json:"freeze,omitempty"`
	Longest time.Duration `json:"longest,omitempty"`
}

type answer struct {
	Error string        `json:"error,omitempty"`
	Held  time.Duration `json:"held,omitempty"` // how long the containers have stood still
}

// New returns a Warden that starts this program as its process when it needs one. The folder is for leases, and need not
// exist. It must not be shared with other agents.
func New(folder string) *Warden {
	return &Warden{leases: folder, turn: make(chan struct{}, 1)}
}

// Recover looks after the containers that an earlier agent has left, since its process may have been killed with it. It kills
// those whose leases are over, resumes those that are still frozen, and starts a process if a lease is left.
func (w *Warden) Recover() error {
	if !anyWork(w.leases) {
		return nil
	}
	tend(w.leases)
	return w.restart()
}

// restart starts a process if there is none, and a container needs one.
func (w *Warden) restart() (err error) {
	w.turn <- struct{}{}
	defer func() { <-w.turn }()
	if anyWork(w.leases) {
		_, err = w.running()
	}
	return err
}

// replace does the work of a process that has ended, until another one runs or none is needed.
func (w *Warden) replace() {
	for anyWork(w.leases) {
		tend(w.leases)
		<-time.After(look) // the next process may end at once too
		if w.restart() == nil {
			return
		}
	}
}

// Freeze holds containers. They go on when resume is called, when this process ends, and after longest in any case. Resume
// returns how long they have stood still, and fails if they went on before it was called. Only one caller at a time can hold
// containers. The others wait.
func (w *Warden) Freeze(ctx context.Context, all []Container, longest time.Duration) (resume func() (time.Duration, error), err error) {
	select {
	case w.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if _, err = w.tell(order{Freeze: all, Longest: longest}); err != nil {
		<-w.turn
		return nil, err
	}
	return func() (time.Duration, error) {
		defer func() { <-w.turn }()
		a, err := w.tell(order{})
		return a.Held, err
	}, nil
}

// tell gives the process an order, and starts one if there is none. The caller has the turn.
func (w *Warden) tell(o order) (answer, error) {
	p, err := w.running()
	if err != nil {
		return answer{}, err
	}
	if err = p.orders.Encode(o); err == nil {
		select {
		case a, ok := <-p.answer:
			if a.Error != "" {
				err = errors.New(a.Error)
			}
			if ok {
				return a, err
			}
			err = errors.New("it has ended")
		case <-time.After(o.Longest + answerTime):
			err = errors.New("it does not answer")
		}
	}
	_ = p.pipe.Close() // so that it resumes what it holds
	w.process = nil
	return answer{}, fmt.Errorf("the process that holds containers: %w", err)
}

// running returns the process, and starts one if there is none. The caller has the turn.
func (w *Warden) running() (*process, error) {
	if w.process != nil {
		select {
		case <-w.process.answer: // it has ended: there is no order that it could answer
		default:
			return w.process, nil
		}
	}
	program := fmt.Sprintf("/proc/%d/exe", os.Getpid()) // also after an upgrade
	cmd := exec.Command(program, Command, w.leases)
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
	p := &process{pipe: in, orders: json.NewEncoder(in), answer: make(chan answer, 1)}
	go func() {
		answers := json.NewDecoder(out)
		for {
			var a answer
			if answers.Decode(&a) != nil {
				break
			}
			p.answer <- a
		}
		_ = cmd.Wait() // how it ended makes no difference
		close(p.answer)
		w.replace()
	}()
	w.process = p
	return p, nil
}
