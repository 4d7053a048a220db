package ssh

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os/exec"
	"syscall"
	"time"
)

const (
	// greeting is the first line of the program on the other machine.
	greeting = "orch-session 1\n"
	// maxPreamble is how many bytes the login scripts of a user may print before the greeting.
	maxPreamble = 1 << 20
	// loginPause follows a login that has failed. Ufw's limit refuses the sixth connection in 30 seconds and counts those that it refuses,
	// so a client that tries more often never gets in.
	loginPause = 8 * time.Second
	// exitPatience is how long ssh may take to end. A connection that the user shares can also keep its pipes open.
	exitPatience = 2 * time.Second
)

// A login runs one program on a machine, by one ssh at a time. It needs no file or socket, and ssh ends when its standard input does,
// so a command that is killed leaves nothing behind. It is not safe for concurrent use.
type login struct {
	target      Target
	script      string // see [Target.args]; it has to print the greeting
	hasFallback bool   // another host is tried if this one does not answer

	failure  error // of the last login that has failed
	failedAt time.Time
}

// start logs in, and returns when the program has greeted. The process outlives ctx. Within loginPause after a failure, start only
// repeats its error.
func (l *login) start(ctx context.Context) (*process, error) {
	if l.failure != nil && time.Since(l.failedAt) < loginPause {
		return nil, l.failure
	}
	p, err := startProcess(l.target.args(l.script, l.hasFallback))
	if err != nil {
		return nil, explain(err, "")
	}
	stop := context.AfterFunc(ctx, p.interrupt)
	err = awaitGreeting(p)
	if !stop() {
		p.end()
		return nil, ctx.Err()
	}
	if err != nil {
		l.failure = cmp.Or(p.wait(), err)
		l.failedAt = time.Now()
		return nil, l.failure
	}
	return p, nil
}

// A process is an ssh that runs, with its standard input and output as one connection.
type process struct {
	stdio
	cmd       *exec.Cmd
	stderr    bytes.Buffer
	terminate context.CancelFunc
}

func startProcess(args []string) (*process, error) {
	if _, err := exec.LookPath("ssh"); err != nil {
		return nil, err
	}
	life, terminate := context.WithCancel(context.Background())
	// Ssh ignores Ctrl-C, after which a command may still have to remove what it has started.
	cmd := exec.CommandContext(life, "sh", append([]string{"-c", `trap "" INT; exec ssh "$@"`, "sh"}, args...)...)
	p := &process{cmd: cmd, terminate: terminate}
	// On SIGTERM, an ssh that asks for a password restores the terminal.
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = exitPatience
	cmd.Stderr = &p.stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.stdio = stdio{Reader: bufio.NewReader(out), Writer: in, closers: []io.Closer{in, out}}
	return p, cmd.Start()
}

// interrupt has ssh end, and makes all reads and writes of p return.
func (p *process) interrupt() {
	p.terminate()
	_ = p.Close() // it only closes pipes
}

// end ends ssh, and waits for it.
func (p *process) end() {
	p.interrupt()
	_ = p.wait() // its error is that of the signal
}

// wait gives ssh a moment to end by itself, and returns why it has failed, or nil.
func (p *process) wait() error {
	_ = p.Close() // the exit of ssh says more
	defer p.terminate()
	defer time.AfterFunc(exitPatience, p.terminate).Stop()
	if err := p.cmd.Wait(); err != nil {
		return explain(err, p.stderr.String())
	}
	return nil
}

// awaitGreeting reads r up to the end of the greeting.
func awaitGreeting(r io.Reader) error {
	if seen, err := readUntil(io.LimitReader(r, maxPreamble), greeting); err != nil {
		return fmt.Errorf("unexpected response from the remote host: %.200q", seen)
	}
	return nil
}

// readUntil reads r up to the end of mark and no further, and returns what came before mark or an error.
func readUntil(r io.Reader, mark string) ([]byte, error) {
	var seen []byte
	end := []byte(mark)
	for b := make([]byte, 1); !bytes.HasSuffix(seen, end); seen = append(seen, b[0]) {
		if _, err := io.ReadFull(r, b); err != nil {
			return seen, err
		}
	}
	return bytes.TrimSuffix(seen, end), nil
}
