package lab

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/scenarios/lab/daemon"
)

// hintTimeout limits the request for a hint, since the lab daemon may be busy.
const hintTimeout = time.Second

// PointToLab replaces the hint of err if cmd has found no agent on this host, but this user has a lab. That happens in every shell
// but the one that has started the lab.
func PointToLab(ctx context.Context, env *console.Env, cmd *cobra.Command, err error) error {
	unreachable, ok := errors.AsType[*rest.UnreachableError](err)
	triedThisHost := func(a rest.FailedRequest) bool { return a.Address == console.DefaultAPI }
	if !ok || !slices.ContainsFunc(unreachable.Attempts, triedThisHost) {
		return err
	}
	if target, failed := cli.FindTarget(env, cmd); failed != nil || target.From != "" {
		return err
	}

	// The lab is found through the variables of the process. An Env without them, as in tests, has no lab.
	if env.Getenv("HOME") == "" && env.Getenv("XDG_CACHE_HOME") == "" {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, hintTimeout)
	defer cancel()
	lab, _ := callDaemon(ctx, daemon.Request{Do: "list"}) // without a response, the usual hint stays
	if len(lab.Nodes) == 0 {
		return err
	}

	apis := output.Texts(lab.Nodes, func(n daemon.Node) string { return n.API })
	hint := "a lab is running on this host. To use it in this shell, run: export ORCH_API=" + strings.Join(apis, ",")
	all := console.ErrorsIn(err)
	for i, one := range all {
		if errors.Is(one, rest.ErrUnreachable) {
			all[i] = &exit.Fault{Err: one, Code: exit.Code(one), Hint: hint}
		}
	}
	return all
}
