package console

import (
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
)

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

	// Quiet leaves out progress. Warnings, failures and results are still printed.
	Quiet bool

	// NoCompletion leaves out shell completion. Cobra never frees a flag that has one, nor the Env of its command.
	NoCompletion bool

	hints  *hintWriter // nil unless a flag has chosen the cluster or the project
	parent *Env        // set by WithStderr
	state  sharedState // unused if there is a parent
}

// sharedState is what all clients and messages of one command line have in common.
type sharedState struct {
	logins    logins
	gate      versionGate
	notice    atomic.Pointer[func() string] // returns the line of AnnounceContext
	announced sync.Once
	answering atomic.Pointer[string] // the address of a context that was last found in its cluster
	reported  sync.Map               // set of the messages that ReportOnce has printed
}

func (env *Env) shared() *sharedState {
	if env.parent != nil {
		return env.parent.shared()
	}
	return &env.state
}

// WithStderr returns an Env for a part of the command whose messages go to w. It shares the connections of env.
func (env *Env) WithStderr(w io.Writer) *Env {
	return &Env{
		Stdin: env.Stdin, Stdout: env.Stdout, Stderr: w,
		Getenv: env.Getenv, Environ: env.Environ, IsTerminal: env.IsTerminal, Now: env.Now, Version: env.Version,
		Notify: env.Notify, Connect: env.Connect, AgentFile: env.AgentFile, Quiet: env.Quiet, NoCompletion: env.NoCompletion,
		hints: env.hints, parent: env,
	}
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
