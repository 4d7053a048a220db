package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/contexts"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// FindTarget returns the cluster that cmd asks: that of [ChosenTarget] or else, on a machine without an agent, that of the context
// which orch install has made.
func FindTarget(env *console.Env, cmd *cobra.Command) (console.Target, error) {
	return findTarget(env, cmd, func(s contexts.Set) string {
		if s.Chosen != "" || s.Fallback == "" || hasOwnAgent(env) {
			return s.Chosen
		}
		return s.Fallback
	})
}

// ChosenTarget returns the cluster that the user has chosen: by --api, ORCH_API, --context, ORCH_CONTEXT or orch context use, in
// that order.
func ChosenTarget(env *console.Env, cmd *cobra.Command) (console.Target, error) {
	return findTarget(env, cmd, func(s contexts.Set) string { return s.Chosen })
}

// ErrContexts is wrapped by the error of a command that does not name its cluster, and cannot read the file that might.
var ErrContexts = errors.New("cannot determine which cluster to use")

// findTarget returns the cluster that flags and variables name, or else the context whose name stored returns.
func findTarget(env *console.Env, cmd *cobra.Command, stored func(contexts.Set) string) (console.Target, error) {
	if addresses, from := NamedAPI(env, cmd); len(addresses) > 0 {
		return console.Target{Addresses: addresses, From: from}, nil
	}
	name := namedContext(env, cmd)
	if name == contexts.Default || isForThisMachine(cmd) {
		return console.Target{}, nil
	}
	s, err := env.Contexts().Read()
	if err != nil && name == "" {
		return console.Target{}, &exit.Fault{Err: fmt.Errorf("%w: %w", ErrContexts, err), Code: exit.Error,
			Hint: "fix or remove the file; until then, use --api to select a node, or --context default for this host"}
	}
	if err != nil {
		return console.Target{}, err
	}
	name = cmp.Or(name, stored(s), contexts.Default)
	if name == contexts.Default {
		return console.Target{}, nil
	}
	c, err := s.Get(name)
	if err != nil {
		return console.Target{}, err
	}
	return console.Target{Addresses: c.Addresses, From: "context " + name, Context: c}, nil
}

// namedContext returns the name in --context or else in ORCH_CONTEXT.
func namedContext(env *console.Env, cmd *cobra.Command) string {
	flag, _ := cmd.Flags().GetString("context")
	return cmp.Or(flag, env.Getenv("ORCH_CONTEXT"))
}

// thisMachine is the annotation of the commands of [ForThisMachine].
const thisMachine = "orch_this_machine"

// ForThisMachine marks cmd, with the commands below it, as being about this machine, and returns it. No context applies to them.
func ForThisMachine(cmd *cobra.Command) *cobra.Command {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[thisMachine] = "true"
	return cmd
}

func isForThisMachine(cmd *cobra.Command) bool {
	return cmd != nil && (cmd.Annotations[thisMachine] != "" || isForThisMachine(cmd.Parent()))
}

// CheckContextFlag returns a usage error if cmd has --context, and would not honour it.
func CheckContextFlag(env *console.Env, cmd *cobra.Command) error {
	if !cmd.Flags().Changed("context") {
		return nil
	}
	name, _ := cmd.Flags().GetString("context")
	addresses, from := NamedAPI(env, cmd)
	switch {
	case name == "": // as from a variable that is not set
		return &exit.UsageError{Text: "--context requires a name", Hint: "to list contexts, run: orch context ls"}
	case isForThisMachine(cmd) && name != contexts.Default:
		return &exit.UsageError{Text: cmd.CommandPath() + " applies only to this host and does not accept --context",
			Hint: "run the command on the target host; to manage hosts over SSH, use orch install or orch uninstall"}
	case len(addresses) > 0 && from == "--api":
		return exit.Usagef("--api and --context cannot be used together")
	case len(addresses) > 0:
		return &exit.UsageError{Text: "ORCH_API overrides all contexts, so --context would have no effect",
			Hint: "first run: unset ORCH_API"}
	}
	return nil
}

// targetOf returns the cluster that [Dial] connects to. Any of its machines may answer for a context, so a command about the machine
// that answers takes none. It is refused if the user has chosen one, and may mean that cluster.
func targetOf(env *console.Env, cmd *cobra.Command) (console.Target, error) {
	isAboutSelf := cmd.HasParent() && cmd.Parent().Name() == "node" && slices.Contains(cmd.Flags().Args(), "self")
	if cmd.Name() != "leave" && !isAboutSelf {
		return FindTarget(env, cmd)
	}
	t, err := ChosenTarget(env, cmd)
	if t.Context == nil {
		return t, err
	}
	other := "to remove another node, run: orch uninstall USER@HOST"
	if isAboutSelf {
		other = "for another node, use its name instead of self"
	}
	return console.Target{}, &exit.UsageError{Text: t.From + " is in use, so the target node is ambiguous",
		Hint: "for this host, add --context default; " + other}
}

// NamedAPI returns the addresses in --api or else in ORCH_API, and which of the two has them. It returns none if both are empty.
func NamedAPI(env *console.Env, cmd *cobra.Command) (addresses []string, from string) {
	list, from := env.Getenv("ORCH_API"), "ORCH_API"
	if given, _ := cmd.Flags().GetString("api"); given != "" {
		list, from = given, "--api"
	}
	for one := range strings.SplitSeq(list, ",") {
		if address := strings.TrimSpace(one); address != "" {
			addresses = append(addresses, address)
		}
	}
	if len(addresses) == 0 && list != "" { // "$A,$B" of unset variables does not mean this machine, and cannot be dialled
		return []string{""}, from
	}
	return addresses, from
}

// ParseAPI parses an address of the API. One without a scheme gets https.
func ParseAPI(address string) (*url.URL, error) {
	if !strings.Contains(address, "://") {
		address = "https://" + address
	}
	return url.Parse(address)
}

// SendsToken reports whether the requests of cmd have a token.
func SendsToken(env *console.Env, cmd *cobra.Command) bool {
	if t, _ := FindTarget(env, cmd); t.Context != nil {
		return t.Context.Token != ""
	}
	return console.HasTokenVariable(env)
}
