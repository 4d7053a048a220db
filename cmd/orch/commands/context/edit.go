package context

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/contexts"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/ssh"
	"github.com/exitae337/orchestergo/cmd/orch/internal/token"
)

// settings are what orch context create and update are given.
type settings struct {
	description string
	tokenFile   string
	docker      string // host=ADDRESS, as docker context takes it

	addresses []string
	token     string
}

func (g *settings) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&g.description, "description", "", "description `TEXT` to show in orch context ls")
	cmd.Flags().StringVar(&g.tokenFile, "token-file", "", "read the token from `FILE` and store it in the context; - is stdin")
	cmd.Flags().StringVar(&g.docker, "docker", "", "address in docker context syntax: `host=ssh://USER@HOST`")
}

// read checks the name and the addresses in args, adds those of flags, and reads the token.
func (g *settings) read(env *console.Env, cmd *cobra.Command, args []string) (err error) {
	if err := contexts.CheckName(args[0]); err != nil {
		return err
	}
	flag, _ := cmd.Flags().GetString("api")
	lists := slices.Concat(args[1:], []string{flag})
	if g.docker != "" {
		host, ok := strings.CutPrefix(g.docker, "host=")
		if !ok || !strings.HasPrefix(host, ssh.Scheme) || strings.Contains(host, ",") {
			return exit.Usagef("--docker: only host=ssh://USER@HOST is supported; for any other address, pass NAME ADDRESS without --docker")
		}
		lists = append(lists, host)
	}
	for address := range strings.SplitSeq(strings.Join(lists, ","), ",") {
		address = strings.TrimSpace(address)
		if address == "" || slices.Contains(g.addresses, address) {
			continue
		}
		if err := checkAddress(address); err != nil {
			return err
		}
		g.addresses = append(g.addresses, address)
	}
	if cmd.Flags().Changed("token-file") {
		g.token, err = token.ReadForAPI(g.tokenFile, env.Stdin)
	}
	return err
}

// checkAddress returns a usage error unless a client can be made for address.
func checkAddress(address string) (err error) {
	switch {
	case strings.HasPrefix(address, ssh.Scheme):
		_, err = ssh.Parse(address)
	case !strings.Contains(address, "://") && (strings.Contains(address, "@") || !strings.Contains(address, ":")):
		return &exit.UsageError{Text: "invalid address: expected ssh://USER@HOST, https://HOST:PORT, HOST:PORT or unix:///PATH",
			Hint: "to connect over SSH, prefix the address with ssh://"} // the text may be a token, and is not repeated
	default:
		_, err = rest.NewClient([]string{address}, "")
	}
	if err != nil {
		return exit.Usagef("%v", err)
	}
	return nil
}

func newCreateCommand(env *console.Env) *cobra.Command {
	var g settings
	cmd := &cobra.Command{
		Use:   "create CONTEXT ADDRESS...",
		Short: "Create a context from node addresses",
		Long: `Create a context from the addresses of one or more nodes, in the same format as --api. To select
the context, run orch context use.

The command contacts each address and fails if they belong to different clusters. If no address
responds, the context is bound to the first cluster that responds later. Commands then skip
addresses in other clusters, and try the last working address first.

With ssh://, you have the permissions of the SSH user. Other addresses usually require a token,
which is stored with the context in a file that only you can read. ORCH_TOKEN and
ORCH_TOKEN_FILE are never used with a context, because they may belong to another cluster.`,
		Example: `  orch context create prod ssh://root@first ssh://root@second
  orch context create shop https://first:7070 --token-file token`,
		Args:              cli.SomeNames,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := g.read(env, cmd, args); err != nil {
				return err
			}
			name := args[0]
			if len(g.addresses) == 0 {
				return exit.Usagef("missing address; usage: orch context create %s ssh://USER@HOST", name)
			}
			err := store(cmd.Context(), env, name, true, func(s *contexts.Set) error {
				if s.Has(name) {
					return &exit.Fault{Err: fmt.Errorf("context %s already exists", name), Code: exit.Refused,
						Hint: "to change it, use orch context update"}
				}
				s.Add(contexts.Context{Name: name, Description: g.description, Addresses: g.addresses, Token: g.token})
				return nil
			})
			if err != nil {
				return err
			}
			env.Report().Notef("to use it: orch context use %s", name)
			_, err = fmt.Fprintln(env.Stdout, name)
			return err
		},
	}
	g.register(cmd)
	return cmd
}

func newUpdateCommand(env *console.Env) *cobra.Command {
	var g settings
	var noToken bool
	cmd := &cobra.Command{
		Use:   "update CONTEXT [ADDRESS...]",
		Short: "Change the addresses, the token or the description of a context",
		Long: `Update the given settings of a context. New addresses replace the existing list. If you replace
every address of a context that has a token, you must also specify --token-file or --no-token,
because the token may belong to another cluster.

As with orch context create, the context is bound to the cluster that responds at the new
addresses.`,
		Example: `  orch context update prod ssh://root@second ssh://root@third
  orch context update shop --token-file token`,
		Args:              cli.SomeNames,
		ValidArgsFunction: completeNames(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			if noToken && cmd.Flags().Changed("token-file") {
				return exit.Usagef("--token-file and --no-token cannot be used together")
			}
			if err := g.read(env, cmd, args); err != nil {
				return err
			}
			describes, setsToken := cmd.Flags().Changed("description"), noToken || g.token != ""
			if len(g.addresses) == 0 && !describes && !setsToken {
				return exit.Usagef("nothing to update; specify addresses, --token-file, --no-token or --description")
			}
			err := store(cmd.Context(), env, args[0], len(g.addresses) > 0, func(s *contexts.Set) error {
				c, err := s.Get(args[0])
				if err != nil {
					return err
				}
				if describes {
					c.Description = g.description
				}
				if setsToken {
					c.Token = g.token
				}
				return setAddresses(c, g.addresses, setsToken)
			})
			if err == nil {
				_, err = fmt.Fprintln(env.Stdout, args[0])
			}
			return err
		},
	}
	g.register(cmd)
	cmd.Flags().BoolVar(&noToken, "no-token", false, "remove the stored token")
	return cmd
}

// setAddresses gives c the addresses, if there are any. If none of the earlier ones stays, c forgets its cluster.
func setAddresses(c *contexts.Context, addresses []string, isTokenNew bool) error {
	if len(addresses) == 0 {
		return nil
	}
	stays := func(address string) bool { return slices.Contains(addresses, address) }
	allNew := !slices.ContainsFunc(c.Addresses, stays)
	if c.Token != "" && !isTokenNew && allNew {
		return &exit.UsageError{Text: "context " + c.Name + " has a token that would be sent to the new addresses, which may belong to another cluster",
			Hint: "add --token-file FILE with a token for the new addresses, or --no-token"}
	}
	c.Addresses = addresses
	if allNew {
		c.Cluster = ""
	}
	maps.DeleteFunc(c.Nodes, func(address string, _ api.NodeID) bool { return !stays(address) })
	return nil
}
