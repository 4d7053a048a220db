package cli

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// FlagVariable is the environment variable of a flag.
func FlagVariable(flag string) string {
	return "ORCH_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// DefaultDataDir is where the node of root, or else of this user, has its data.
func DefaultDataDir(env *Env) string {
	if os.Geteuid() == 0 {
		return "/var/lib/orch"
	}
	if state := env.Getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Join(state, "orch")
	}
	return filepath.Join(env.Getenv("HOME"), ".local", "state", "orch")
}

// Env is what a command may use of the world.
type Env struct {
	Stdin      io.Reader
	Stdout     io.Writer
	Stderr     io.Writer
	Getenv     func(string) string
	Environ    func() []string       // KEY=VALUE
	IsTerminal func(stream any) bool // stream is one of the three above
	Now        func() time.Time

	Connect   func(endpoints []string, token string) (Client, error) // nil is over HTTP
	AgentFile string                                                 // has the flags of the agent that systemd runs; "" is /etc/orch/env
}

// LookupEnv returns the value of a variable, and whether it is set.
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
