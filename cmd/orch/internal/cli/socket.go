package cli

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/agent"
)

// nearestAPI returns the addresses that cmd asks if neither --api nor ORCH_API names any.
func nearestAPI(env *Env, cmd *cobra.Command) string {
	socket := AgentSocket(env, env.Getenv(FlagVariable("data-dir")))
	if socket != "" && cmd.Name() == "ui" && HasTokenVariable(env) { // for a socket, orch ui has to keep running
		return DefaultAPI + "," + socket
	}
	return cmp.Or(socket, DefaultAPI)
}

// AgentSocket returns the address of the socket on which the agent of a data directory serves this user, or "". If dataDir is
// "", that is the agent of the default directory, or else the only one that runs here.
func AgentSocket(env *Env, dataDir string) string {
	switch {
	case env.Connect != nil: // the command does not ask this machine
		return ""
	case dataDir != "":
		return agent.LocalAPI(dataDir)
	}
	if socket := agent.LocalAPI(DefaultDataDir(env)); socket != "" {
		return socket
	}
	return agent.FindLocalAPI()
}

func HasTokenVariable(env *Env) bool {
	return env.Getenv("ORCH_TOKEN") != "" || env.Getenv("ORCH_TOKEN_FILE") != ""
}
