package cli

import (
	"cmp"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// nearestAPI returns the comma-separated API addresses of the agent of this machine: its Unix socket if there is one, and
// otherwise the default address.
func nearestAPI(env *console.Env, cmd *cobra.Command) string {
	socket := AgentSocket(env, env.Getenv(FlagVariable("data-dir")))
	if socket != "" && cmd.Name() == "ui" && console.HasTokenVariable(env) { // TCP first: with a socket, orch ui must stay to proxy
		return console.DefaultAPI + "," + socket
	}
	return cmp.Or(socket, console.DefaultAPI)
}

// AgentSocket returns the unix:// address at which the agent with the given data directory serves its API to this user, or "" if
// there is none. If dataDir is "", it looks for the agent of the default directory, and then for the only agent on this machine.
func AgentSocket(env *console.Env, dataDir string) string {
	switch {
	case env.Connect != nil: // a test's cluster has no socket
		return ""
	case dataDir != "":
		return console.LocalAPI(dataDir)
	}
	if socket := console.LocalAPI(DefaultDataDir(env)); socket != "" {
		return socket
	}
	return console.FindLocalAPI()
}

// FlagVariable returns the environment variable that stands for a flag of orch start: ORCH_DATA_DIR for "data-dir".
func FlagVariable(flag string) string {
	return "ORCH_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// systemDataDir is the data directory of an agent that root runs.
const systemDataDir = "/var/lib/orch"

// DefaultDataDir returns the agent's data directory if none is given: /var/lib/orch for root, and a directory below XDG_STATE_HOME
// or the home directory for other users.
func DefaultDataDir(env *console.Env) string {
	if os.Geteuid() == 0 {
		return systemDataDir
	}
	if state := env.Getenv("XDG_STATE_HOME"); filepath.IsAbs(state) {
		return filepath.Join(state, "orch")
	}
	return filepath.Join(env.Getenv("HOME"), ".local", "state", "orch")
}

// hasOwnAgent reports whether this machine is a node, also one whose agent is stopped, or has a tunnel at the default address.
func hasOwnAgent(env *console.Env) bool {
	switch {
	case env.Getenv(FlagVariable("data-dir")) != "":
		return true
	case env.Connect != nil: // a test's cluster is not on this machine
		return false
	case slices.ContainsFunc([]string{systemDataDir, DefaultDataDir(env)}, mayHaveCluster), AgentSocket(env, "") != "":
		return true
	}
	conn, err := net.DialTimeout("tcp", console.DefaultAPI, time.Second)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err == nil
}

// mayHaveCluster reports whether a data directory has the secret of a cluster, or is there and closed to this user.
func mayHaveCluster(dataDir string) bool {
	if _, err := os.Stat(dataDir); err != nil {
		return false
	}
	_, err := os.Stat(filepath.Join(dataDir, "secret"))
	return err == nil || errors.Is(err, fs.ErrPermission)
}
