package monitor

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
	signIn    string // the fragment with a sign-in code, for a browser that the proxy does not recognize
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

The URL includes a one-time code. The code is valid for ten minutes and signs the browser in for
a day. If the node is behind a proxy, set the proxy's address with --url.

For an API on a Unix socket or at ssh://HOST, the command runs a local proxy for the browser
until Ctrl-C. The browsers of other users have to sign in there too.`,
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

func (u *uiCommand) run(ctx context.Context, c console.Client) error {
	if u.url != "" {
		if at, err := url.Parse(u.url); err != nil || at.Host == "" || at.Scheme != "http" && at.Scheme != "https" {
			return exit.Usagef("--url %.200q: expected a URL such as https://orch.example.org", u.url)
		}
	}
	short, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	code, err := c.SignInCode(short)
	if err != nil {
		return fmt.Errorf("cannot open the dashboard: %w", err)
	}
	if (strings.HasPrefix(c.Address(), "unix://") || console.OverSSH(c)) && u.url == "" {
		// The browser gets the rights of the admin token in a session with this node. The proxy itself sends a token with a role.
		if u.roleToken == "" && console.OverSSH(c) && u.hasToken {
			return u.proxy(ctx, c, "#"+code.Token)
		}
		u.signIn = "#" + code.Token
		return u.proxy(ctx, failoverDialer{c}, "")
	}
	at := cmp.Or(u.url, c.Address())
	if !strings.Contains(at, "://") {
		at = "http://" + at
	}
	at = strings.TrimSuffix(at, "/") + "/"
	printed := at + "#" + code.Token

	// Other users can read the arguments of a browser, so one of this user gets the code only if it needs it.
	if u.url != "" || u.roleToken != "" || needsToken(short, c.Address()) {
		at = printed
	}
	u.open(printed, at)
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

// open prints a URL of the dashboard, and opens the URL at in a browser unless --print is given or this session has no display.
func (u *uiCommand) open(printed, at string) {
	fmt.Fprintln(u.env.Stdout, printed)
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
