package ssh

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
)

// shellLoop is the far end of a [Shell]: it runs each line of its standard input. Read takes nothing beyond the line, so the input
// of a script can follow. TMOUT would make it give up while other machines have their turn.
const shellLoop = `unset TMOUT; while read -r line; do eval "$line"; done`

// greet is a line of shell that prints the greeting.
const greet = "echo " + greeting

// A Shell runs scripts in the POSIX shell of a machine, one after the other, over one connection. It logs in at the first call of Run,
// and again if the connection has broken. The login shell never sees the scripts, so it may be any. It is safe for concurrent use.
type Shell struct {
	mu    sync.Mutex
	login login
	ssh   *process // nil without a connection
}

// NewShell returns a Shell for t. The caller has to close it.
func NewShell(t Target) *Shell {
	return &Shell{login: login{target: t, script: strings.TrimSpace(greet) + "; " + shellLoop}}
}

// Output is what a script has printed.
type Output struct{ Stdout, Stderr []byte }

// ExitStatus is the error of a script that has failed. It holds the status in decimal.
type ExitStatus string

func (s ExitStatus) Error() string { return "exit status " + string(s) }

// Run runs script with stdin, and returns its output, also if it fails. The error wraps [ErrConnection], or has the last lines of the
// script's standard error. Every user of the machine can see the script, so secrets go by stdin. When ctx ends, the connection does;
// the script may go on.
func (s *Shell) Run(ctx context.Context, script string, stdin []byte) (Output, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.connect(ctx); err != nil {
		return Output{}, err
	}
	defer context.AfterFunc(ctx, s.ssh.interrupt)()
	out, status, err := exchange(s.ssh, script, stdin)
	if err != nil {
		return out, s.lose(ctx)
	}
	if status != "0" {
		return out, withLastLines(ExitStatus(status), string(out.Stderr))
	}
	return out, nil
}

// connect logs in, unless s has a connection that still answers. So one that has broken while it was idle fails no script.
func (s *Shell) connect(ctx context.Context) (err error) {
	if s.ssh != nil && answers(ctx, s.ssh) {
		return ctx.Err()
	}
	s.disconnect()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	s.ssh, err = s.login.start(ctx)
	return err
}

// answers reports whether shellLoop answers through p.
func answers(ctx context.Context, p *process) bool {
	defer context.AfterFunc(ctx, p.interrupt)()
	_, err := io.WriteString(p, greet)
	return err == nil && awaitGreeting(p) == nil
}

// lose gives up a connection that has ended during a script, and returns why it has.
func (s *Shell) lose(ctx context.Context) error {
	err := s.ssh.wait()
	s.ssh = nil
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, ErrConnection):
		return err
	}
	return fmt.Errorf("%w: the remote shell exited", ErrConnection)
}

// Close ends the connection. It waits for a script that runs.
func (s *Shell) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.disconnect()
}

func (s *Shell) disconnect() {
	if s.ssh != nil {
		s.ssh.end()
		s.ssh = nil
	}
}

// exchange has shellLoop, at the other end of conn, run script, and returns its output and exit status.
func exchange(conn io.ReadWriter, script string, stdin []byte) (out Output, status string, err error) {
	mark := rand.Text()
	go func() { // a script may print before it has read its input
		message := io.MultiReader(strings.NewReader(request(script, len(stdin), mark)), bytes.NewReader(stdin))
		_, _ = io.Copy(conn, message) // if it fails, so do the reads
	}()
	var code []byte
	for _, part := range []*[]byte{&out.Stdout, &out.Stderr, &code} {
		*part, err = readUntil(conn, mark)
		if err != nil {
			return out, "", err
		}
	}
	return out, string(code), nil
}

// request returns the line that runs script with the next size bytes as its input. The line prints the script's standard output,
// standard error and exit status, each followed by mark.
//
// No input may reach shellLoop, which would run it: cat takes what the script leaves, and if head fails, the loop is ended.
func request(script string, size int, mark string) string {
	input := ":" // some heads refuse a size of 0
	if size > 0 {
		input = fmt.Sprintf("{ head -c %d || kill -KILL $$; }", size)
	}
	escaped := strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace(script)
	run := `said=$(sh -c "$(printf %b ` + Quote(escaped) + `)" 2>&1 >&3 3>&-); code=$?`
	return input + " | { " + run + "; cat >/dev/null; printf %s" + mark + ` "" "$said" "$code"; } 3>&1` + "\n"
}
