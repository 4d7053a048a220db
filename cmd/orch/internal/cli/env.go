package cli

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// FlagVariable returns the environment variable that stands for a flag of orch start: ORCH_DATA_DIR for "data-dir".
func FlagVariable(flag string) string {
	return "ORCH_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// DefaultDataDir returns the agent's data directory if none is given: /var/lib/orch for root, and a directory below XDG_STATE_HOME
// or the home directory for other users.
func DefaultDataDir(env *Env) string {
	if os.Geteuid() == 0 {
		return "/var/lib/orch"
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

	Connect   func(endpoints []string, token string) (Client, error) // makes the client of the API; nil makes an HTTP client
	AgentFile string                                                 // overrides the path that AgentEnvFile returns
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
