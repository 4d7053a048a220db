package cli

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// FlagVariable returns the environment variable that stands for a flag of orch start: ORCH_DATA_DIR for "data-dir".
func FlagVariable(flag string) string {
	return "ORCH_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// systemDataDir is the data directory of an agent that root runs.
const systemDataDir = "/var/lib/orch"

// DefaultDataDir returns the agent's data directory if none is given: /var/lib/orch for root, and a directory below XDG_STATE_HOME
// or the home directory for other users.
func DefaultDataDir(env *Env) string {
	if os.Geteuid() == 0 {
		return systemDataDir
	}
	if state := env.Getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Join(state, "orch")
	}
	return filepath.Join(env.Getenv("HOME"), ".local", "state", "orch")
}

// Env is how a command reaches the standard streams, the environment variables, the clock and the cluster. Tests replace its fields
// to run commands against a fake cluster.
type Env struct {
	Stdin      io.Reader
	Stdout     io.Writer
	Stderr     io.Writer
	Getenv     func(string) string
	Environ    func() []string       // returns all environment variables, each as KEY=VALUE
	IsTerminal func(stream any) bool // reports whether Stdin, Stdout or Stderr is a terminal
	Now        func() time.Time
	Version    api.Version // of this program

	// Notify relays signals of the process to c until stop is called. If it is nil, only its context interrupts a command.
	Notify func(c chan<- os.Signal, signals ...os.Signal) (stop func())

	Connect   func(endpoints []string, token string) (Client, error) // makes the client of the API; nil makes an HTTP client
	AgentFile string                                                 // overrides the path that AgentEnvFile returns

	// NoCompletion leaves out shell completion. Cobra never frees a flag that has one, nor the Env of its command.
	NoCompletion bool

	logins    logins
	hints     *hintWriter                   // nil unless a flag has chosen the cluster
	notice    atomic.Pointer[func() string] // returns the line of AnnounceContext
	announced sync.Once
	answering atomic.Pointer[string] // the address of a context that was last found in its cluster
	said      sync.Map               // set of the lines that SayOnce has printed
}

// NewEnv returns an Env with these environment variables, each as KEY=VALUE. It has no input and no terminal, and discards output.
func NewEnv(environ []string) *Env {
	env := &Env{
		Stdin:      strings.NewReader(""),
		Stdout:     io.Discard,
		Stderr:     io.Discard,
		Environ:    func() []string { return environ },
		IsTerminal: func(any) bool { return false },
		Now:        time.Now,
	}
	env.Getenv = func(key string) string {
		value, _ := env.LookupEnv(key)
		return value
	}
	return env
}

// LookupEnv returns the value of an environment variable, and whether it is set.
func (env *Env) LookupEnv(key string) (string, bool) {
	for _, variable := range env.Environ() {
		if value, ok := strings.CutPrefix(variable, key+"="); ok {
			return value, true
		}
	}
	return "", false
}

// AgentEnvFile returns the path of the file from which the agent that systemd runs takes its flags, as environment variables.
func (env *Env) AgentEnvFile() string { return cmp.Or(env.AgentFile, "/etc/orch/env") }
