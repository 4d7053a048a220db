package monitorcmd

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os/exec"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

type uiCommand struct {
	hasToken  bool   // the requests of the command have a token
	roleToken string // that token if it has a role, which the browser gets also where the API needs no token
	env       *console.Env
	url       string
	print     bool
}

// NewUICommand returns the command orch ui.
func NewUICommand(env *console.Env) *cobra.Command {
	u := &uiCommand{env: env}
	cmd := &cobra.Command{
		Use:        "ui",
		SuggestFor: []string{"dashboard", "web", "gui"},
		Short:      "Open the cluster dashboard",
		Long: `Open the cluster dashboard, which shows logs, events, and where and why tasks are placed. Every
node serves the dashboard at its API address. The command prints the URL and opens it in a
browser if one is available.

If the API requires a token, the URL includes a one-time code. The code is valid for ten minutes
and signs the browser in for a day. If the node is behind a proxy, set the proxy's address with
--url.

For an API on a Unix socket or at ssh://HOST, the command runs a local proxy for the browser
until Ctrl-C.`,
		Example: `  orch ui
  ORCH_API=ssh://root@first orch ui
  orch ui --url https://orch.example.org`,
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			u.hasToken = cli.SendsToken(env, cmd)
			u.roleToken = roleTokenOf(env, cmd)
			return cli.WithClient(env, cmd, u.run)
		},
	}
	cmd.Flags().StringVar(&u.url, "url", "", "`ADDRESS` of a proxy in front of the connected node")
	cmd.Flags().BoolVar(&u.print, "print", false, "print the URL without opening a browser")
	return cmd
}

// A dashboardClient is the part of [rest.Client] that orch ui needs to sign a browser in to the dashboard.
type dashboardClient interface {
	SignInCode(ctx context.Context) (api.Session, error)
	Version(ctx context.Context) (api.Version, error)
	Address() string
	console.APIDialer
}

func (u *uiCommand) run(ctx context.Context, c console.Client) error {
	if u.url != "" {
		if at, err := url.Parse(u.url); err != nil || at.Host == "" || at.Scheme != "http" && at.Scheme != "https" {
			return exit.Usagef("--url %.200q: expected a URL such as https://orch.example.org", u.url)
		}
	}
	node, err := console.As[dashboardClient](c)
	if err != nil {
		return err
	}
	short, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	code, err := node.SignInCode(short)
	if api.CodeOf(err) == api.NotFound {
		return &exit.UsageError{Text: node.Address() + " runs an older version of orch that has no dashboard",
			Hint: "connect to an upgraded node: orch --api HOST:PORT ui"}
	}
	if err != nil {
		return fmt.Errorf("cannot open the dashboard: %w", err)
	}
	if (strings.HasPrefix(node.Address(), "unix://") || console.OverSSH(c)) && u.url == "" {
		// The browser gets the rights of the admin token in a session with this node. The proxy itself sends a token with a role.
		if u.roleToken == "" && console.OverSSH(c) && u.hasToken {
			return u.proxy(ctx, node, "#"+code.Token)
		}
		return u.proxy(ctx, failoverDialer{node}, "")
	}
	at := cmp.Or(u.url, node.Address())
	if !strings.Contains(at, "://") {
		at = "http://" + at
	}
	at = strings.TrimSuffix(at, "/") + "/"
	if u.url != "" || u.roleToken != "" || needsToken(short, node.Address()) {
		at += "#" + code.Token
	}
	u.open(at)
	return nil
}

// roleTokenOf returns the token that cmd sends if orch api-token has made it, and otherwise "".
func roleTokenOf(env *console.Env, cmd *cobra.Command) string {
	target, _ := cli.FindTarget(env, cmd) // making the client reports both errors
	token, _ := target.Token(env)
	if !strings.HasPrefix(token, api.TokenPrefix) {
		return ""
	}
	return token
}

// needsToken reports whether the API at an address refuses requests without a token.
func needsToken(ctx context.Context, address string) bool {
	c, err := rest.NewClient([]string{address}, "")
	if err != nil {
		return false
	}
	defer c.Close()
	_, err = c.Version(ctx)
	return api.CodeOf(err) == api.Unauthorized
}

// open prints the dashboard's URL, and opens it in a browser unless --print is given or this session has no display.
func (u *uiCommand) open(at string) {
	fmt.Fprintln(u.env.Stdout, at)
	if ssh := strings.Fields(u.env.Getenv("SSH_CONNECTION")); len(ssh) == 4 && u.url == "" { // the browser is on the other machine
		u.tunnel(at, ssh[2])
		return
	}
	opener := map[string]string{"darwin": "open", "linux": "xdg-open"}[runtime.GOOS]
	headless := runtime.GOOS == "linux" && u.env.Getenv("DISPLAY") == "" && u.env.Getenv("WAYLAND_DISPLAY") == ""
	if u.print || !u.env.IsTerminal(u.env.Stdout) || opener == "" || headless {
		return
	}
	if err := exec.Command(opener, at).Start(); err != nil {
		u.env.Report().Notef("cannot start a browser, so open the URL manually: %s", err.Error())
	}
}

// tunnel prints the ssh command that forwards the dashboard's loopback port to the machine from which the user has logged in to
// host. It prints nothing if the URL at is not on loopback.
func (u *uiCommand) tunnel(at, host string) {
	page, err := url.Parse(at)
	if err != nil || page.Hostname() != "127.0.0.1" && page.Hostname() != "localhost" {
		return
	}
	u.env.Report().Notef("On the host that runs your browser, run this first:")
	u.env.Report().Notef("  ssh -NL %s:%s %s@%s", page.Port(), page.Host, cmp.Or(u.env.Getenv("USER"), "root"), host)
}
