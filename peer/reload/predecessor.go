package reload

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
)

// A Predecessor is the agent that has released the node to this one, and accepts its connections until it retires.
type Predecessor struct {
	Node

	retire  func() (Listeners, error)
	once    sync.Once
	retired chan struct{}
}

// NewPredecessor returns the predecessor that has released n, and that retires by that function.
func NewPredecessor(n Node, retire func() (Listeners, error)) *Predecessor {
	return &Predecessor{Node: n, retire: retire, retired: make(chan struct{})}
}

// Retire has p accept no more connections, and returns its listeners, which the caller has to close. Later calls return none.
func (p *Predecessor) Retire() (listeners Listeners, err error) {
	p.once.Do(func() {
		defer close(p.retired)
		listeners, err = p.retire()
	})
	return listeners, err
}

// Retired returns a channel that is closed when p has retired.
func (p *Predecessor) Retired() <-chan struct{} { return p.retired }

// Succeed has the agent of a data directory release its node to this process, and returns when it has. It returns nil at once unless
// [Start] has started this process.
func Succeed(ctx context.Context, dataDir string) (*Predecessor, error) {
	pid, _ := strconv.Atoi(os.Getenv(predecessorVariable))
	if pid == 0 {
		return nil, nil
	}
	if err := os.Unsetenv(predecessorVariable); err != nil {
		return nil, err
	}
	syscall.CloseOnExec(resultFD)
	return succeed(ctx, socketPath(dataDir, pid), os.NewFile(resultFD, "result"))
}

// succeed is Succeed with the agent at a socket. It writes a byte to result once this process is the agent.
func succeed(ctx context.Context, socket string, result *os.File) (*Predecessor, error) {
	c, err := net.DialUnix("unixpacket", nil, &net.UnixAddr{Name: socket})
	if err != nil {
		return nil, fmt.Errorf("cannot reload the agent (does it have the same data directory?): restart it instead (%w)", err)
	}
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	var released message
	err = send(c, message{PID: os.Getpid()}, nil)
	if err == nil {
		released, _, err = receive(c)
	}
	if err != nil {
		return nil, fmt.Errorf("the running agent did not release the node: %w", err)
	}
	return NewPredecessor(released.Node, func() (Listeners, error) {
		defer result.Close()
		defer c.Close()
		listeners, err := askToRetire(c)
		if err == nil {
			_, _ = result.Write([]byte{1}) // systemd knows of this process, even if nobody waits for it any more
		}
		return listeners, err
	}), nil
}

func askToRetire(c *net.UnixConn) (Listeners, error) {
	if err := send(c, message{}, nil); err != nil {
		return nil, err
	}
	listeners := Listeners{}
	for {
		m, l, err := receive(c)
		if err != nil {
			listeners.Close()
			return nil, err
		}
		if l == nil {
			return listeners, nil
		}
		listeners[m.Listener] = l
	}
}
