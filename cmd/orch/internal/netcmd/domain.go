package netcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/text"
	"github.com/exitae337/orchestergo/peer/core/domains"
)

// NewDomainCommand returns the command orch domain.
func NewDomainCommand(env *console.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:        "domain",
		SuggestFor: []string{"domains", "certificate", "cert", "https"},
		Short:      "List domains and their certificates, and set where these come from",
		Long: `A job gets a domain by orch run --domain, orch update --domain, or x-orch-domains in a Compose file.
Every machine then serves it by HTTPS, with a certificate that orch orders and renews.

A domain is NAME[/PATH][:PORT][,OPTION]... An option that has a comma stands in quotes, as in CSV:
'example.org,"header=Vary:Origin, Cookie"'. In a mapping of a Compose file, name, path, port and
each option are keys.

  cert=SECRET       your own certificate and key. A wildcard needs it; * stands for one label
  http              port 80 alone, without TLS and without a redirect
  h2c               the tasks speak HTTP/2 without TLS, or over it with tls. No WebSockets
  tls               the tasks, or the server of to=, speak TLS; their certificate is not verified
  strip             the task gets the path without PATH, and PATH in X-Forwarded-Prefix
  sticky            a cookie keeps a client with its task, until that is replaced or out of reach
  header=NAME:VALUE a header of each response, up to 64; an empty value deletes it
  redirect=TARGET   to a NAME, /PATH or NAME/PATH, followed by the rest of the path and the query
  to=URL            each machine connects to that server itself, and sends the client's Host.
                    In a Compose file, any service can have it, also one with scale: 0
  allow=NETWORK     other clients get a 403. private is RFC 1918, 100.64.0.0/10, and loopback,
                    link-local and unique local addresses; all inherits no guard
  auth=SECRET       basic authentication. After a wrong password, that address waits a second
  forward-auth=SERVICE:PORT/PATH
                    asks that service, which is NAME.PROJECT in another project. Tasks get its
                    headers Remote-User, -Groups, -Name, -Email, X-Authentik-* and X-Auth-Request-*
  auth-header=NAME  a further such header. Clients cannot send any of them
  auth-prefix=PATH  leads to the login service without a login
  auth-signin=PATH  where clients go after a 401 of the login service

A name wins over a wildcard with all its paths. So a.example.org/x is refused while *.example.org of
another project serves that name, unless your project also takes a.example.org without a path.
A deploy token can name only its own secrets, and services that the job may reach.`,
	}
	return cli.Parent(cmd, newDomainListCommand(env), newDomainRenewCommand(env), newDomainConfigCommand(env), newDomainRootCommand(env),
		newDomainLogCommand(env))
}

// withDomains is cli.WithTimeout for a command that needs a node with domains.
func withDomains(env *console.Env, cmd *cobra.Command, do func(context.Context, api.DomainServer) error) error {
	return ifWithoutDomains(cli.WithTimeout(env, cmd, func(ctx context.Context, c console.Client) error {
		d, err := console.As[api.DomainServer](c)
		if err != nil {
			return err
		}
		return do(ctx, d)
	}))
}

// ifWithoutDomains returns err, or a clearer error if it says that the node does not know the routes about domains.
func ifWithoutDomains(err error) error {
	if api.CodeOf(err) == api.NotFound {
		return api.Errorf(api.NotSupported, "the node that answers runs an older orch, which has no domains").
			WithHint("orch upgrade brings all machines to this release")
	}
	return err
}

func newDomainListCommand(env *console.Env) *cobra.Command {
	var flags cli.ListFlags
	return cli.WithList[api.DomainStatus](env, &cobra.Command{
		Use:     "ls",
		Aliases: []string{"list"},
		Short:   "List domains with their jobs and certificates, and say what is wrong",
		Long: `List domains with their jobs and certificates, and say what is wrong.

  ready        it has a certificate. The DNS records are checked only when it needs a new one
  ordering     wait a few seconds
  uncertified  orders fail, and the reason says why: no DNS record, a closed port 80, a rate limit
  expiring     the same, while the certificate is still valid
  staging      no browser trusts the CA: orch domain config --authority letsencrypt
  failing      most requests fail, although tasks are ready: see orch logs
  locked       the secret or service of a login is missing or unusable
  idle         none of its jobs runs

A failed order is tried again after 1, 10 and 100 minutes, and then once a day, but not before the
time that the CA names. A certificate that lasts less than a month gets shorter pauses.`,
		Example: "  orch domain ls --no-trunc",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var warnings []string
			read := func(ctx context.Context, c console.Client) (output.List[api.DomainStatus], error) {
				warnings = nil
				return console.ReadList(ctx, c, "/v1/domains", func(d api.DomainStatus) bool {
					warnings = append(warnings, d.Warnings...)
					return true
				})
			}
			err := cli.ShowList(env, cmd, &flags, domainPrinter(env), "list domains", read)
			for _, warning := range warnings {
				env.Report().Warnf("%s", warning)
			}
			return ifWithoutDomains(err)
		},
	}, &flags)
}

func domainPrinter(env *console.Env) output.Printer[api.DomainStatus] {
	name := func(d api.DomainStatus) string { return d.Name }
	return output.Printer[api.DomainStatus]{
		Name: name,
		Columns: []output.Column[api.DomainStatus]{
			{Head: "DOMAIN", Key: "name", Cell: name},
			{Head: "TO", Key: "routes", Cell: func(d api.DomainStatus) string { return strings.Join(output.Texts(d.Routes, describeRoute), ", ") }},
			{Head: "STATE", Key: "state", Cell: func(d api.DomainStatus) string { return string(d.State) }},
			{Head: "CERTIFICATE", Key: "source", Cell: func(d api.DomainStatus) string { return string(d.Source) }},
			{Head: "ISSUER", Key: "issuer", Wide: true, Cell: func(d api.DomainStatus) string { return cmp.Or(d.Issuer, "-") }},
			{Head: "EXPIRES", Key: "expires_at",
				Cell:  func(d api.DomainStatus) string { return describeTime(env, d.ExpiresAt) },
				Value: func(d api.DomainStatus) string { return output.Timestamp(output.TimeOrZero(d.ExpiresAt)) }},
			{Head: "NEXT ORDER", Key: "order_at",
				Cell:  func(d api.DomainStatus) string { return describeTime(env, d.OrderAt) },
				Value: func(d api.DomainStatus) string { return output.Timestamp(output.TimeOrZero(d.OrderAt)) }},
			{Head: "REASON", Key: "reason", Cell: func(d api.DomainStatus) string { return d.Reason }},
		},
	}
}

// describeRoute says where the requests for a path go, and past which guards, as "/api=api:8080 (auth)".
func describeRoute(r api.DomainRoute) string {
	to := r.Job
	switch d := r.Domain; {
	case d.Redirects():
		to = "redirect to " + d.Redirect + d.RedirectPath
	case d.To != "":
		to = d.To
	case d.Port != 0:
		to += ":" + strconv.Itoa(d.Port)
	}
	var guards []string
	for _, option := range (api.Domain{}).WithGuards(r.Domain).Options() {
		if key, _, _ := strings.Cut(strings.TrimPrefix(option, `"`), "="); !strings.HasPrefix(key, "auth-") {
			guards = append(guards, key)
		}
	}
	if len(guards) > 0 {
		to += " (" + strings.Join(slices.Compact(guards), " ") + ")"
	}
	return strings.TrimPrefix(r.Domain.Path+"="+to, "=")
}

// describeTime returns "in 3d", "2m ago", or "-" for nil.
func describeTime(env *console.Env, t *time.Time) string {
	switch {
	case t == nil:
		return "-"
	case t.After(env.Now()):
		return "in " + output.Span(t.Sub(env.Now()))
	}
	return output.Span(env.Now().Sub(*t)) + " ago"
}

func newDomainRenewCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "renew DOMAIN",
		Short: "Order a new certificate now",
		Long: `Order a new certificate now, and wait a minute for it. The exit code is 6 if none has come.

orch renews certificates by itself, and tries again when a name begins to lead to the cluster.
This is for a fault that it cannot see. Let's Encrypt issues five certificates a week for a name,
so a good one of theirs is replaced only after two days.`,
		Example: "  orch domain renew shop.example.org",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return exit.Usagef("name one domain: %s DOMAIN", cmd.CommandPath())
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return ifWithoutDomains(cli.WithClient(env, cmd, func(ctx context.Context, c console.Client) error {
				server, err := console.As[api.DomainServer](c)
				if err != nil {
					return err
				}
				limited, cancel := context.WithTimeout(ctx, console.RequestTimeout)
				defer cancel()
				d, err := server.RenewDomain(limited, args[0])
				if err != nil {
					return fmt.Errorf("cannot renew: %w", err)
				}
				if !jobview.AwaitDomains(ctx, env.Report(), c, []string{d.Name}) {
					return exit.Status(exit.Failed)
				}
				return nil
			}))
		},
	}
}

// authorities are the names that orch domain config knows for the directories of authorities.
var authorities = map[string]string{
	"letsencrypt": "", "letsencrypt-staging": "https://acme-staging-v02.api.letsencrypt.org/directory",
}

func newDomainConfigCommand(env *console.Env) *cobra.Command {
	var authority, rootFile string
	var proxies []string
	var force bool
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Show or change the certificate authority and the trusted proxies",
		Long: `Show the settings of all domains, or change those that the flags name.

With another authority, all certificates are ordered anew, and the present ones serve until then.
If that would replace valid certificates, any authority but letsencrypt needs --force.
No browser trusts those of letsencrypt-staging, and leaving it needs no flag.
By using an authority you agree to its terms.`,
		Example: `  orch domain config --authority letsencrypt-staging
  orch domain config --authority https://ca.example.org/acme/directory --authority-root root.pem
  orch domain config --trusted-proxy 192.0.2.0/24,198.51.100.7`,
		Args: cli.NoArguments,
	}
	f := cmd.Flags()
	f.StringVar(&authority, "authority", "", "`URL` of an ACME directory, or letsencrypt (the default) or letsencrypt-staging")
	f.StringVar(&rootFile, "authority-root", "", "`FILE` with the certificate in PEM by which nodes check the server of a private authority")
	f.StringSliceVar(&proxies, "trusted-proxy", nil, "believe the X-Forwarded headers from these `NETWORKS`; \"\" is none")
	f.BoolVar(&force, "force", false, "change the authority although clients may not trust the certificates that replace the valid ones")
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		root := ""
		if rootFile != "" {
			root, err = text.ReadFile(rootFile)
			if err != nil {
				return fmt.Errorf("read the file of --authority-root: %w", err)
			}
		}
		return withDomains(env, cmd, func(ctx context.Context, d api.DomainServer) error {
			s, err := d.DomainSettings(ctx)
			if err != nil {
				return fmt.Errorf("cannot read the settings: %w", err)
			}
			before := s.Authority
			if url, known := authorities[authority]; known {
				authority = url
			}
			if f.Changed("authority") && authority != s.Authority {
				s.Authority, s.AuthorityRoot = authority, ""
			}
			if f.Changed("authority-root") {
				s.AuthorityRoot = root
			}
			if f.Changed("trusted-proxy") {
				s.TrustedProxies = slices.DeleteFunc(output.Texts(proxies, strings.TrimSpace), func(p string) bool { return p == "" })
			}
			if f.Changed("authority") || f.Changed("authority-root") || f.Changed("trusted-proxy") {
				s.Force = force
				s, err = setDomainSettings(ctx, env, d, before, s)
				if err != nil {
					return fmt.Errorf("cannot change the settings: %w", err)
				}
			}
			return printDomainSettings(env, s)
		})
	}
	return cmd
}

// setDomainSettings stores s in a cluster that had the authority before. A node of 0.4.0 takes any authority and refuses the field Force,
// so the check is also made here, and Force is sent only to a node that needs it.
func setDomainSettings(
	ctx context.Context, env *console.Env, d api.DomainServer, before string, s api.DomainSettings,
) (api.DomainSettings, error) {
	if !s.Force && s.Authority != before {
		all, err := d.Domains(ctx)
		if err != nil {
			return s, err
		}
		if err := cmp.Or(s.Validate(), domains.CheckAuthority(before, s.Authority, all, env.Now())); err != nil {
			return s, err
		}
	}
	unforced := s
	unforced.Force = false
	stored, err := d.SetDomainSettings(ctx, unforced)
	if s.Force && api.CodeOf(err) == api.Invalid && s.Validate() == nil {
		return d.SetDomainSettings(ctx, s)
	}
	return stored, err
}

func printDomainSettings(env *console.Env, s api.DomainSettings) error {
	authority := output.Clean(s.Authority)
	if s.AuthorityRoot != "" {
		authority += ", with a root of its own"
	}
	_, err := fmt.Fprintf(env.Stdout, "authority        %s\ntrusted proxies  %s\n", authority,
		output.Clean(cmp.Or(strings.Join(s.TrustedProxies, ","), "none")))
	return err
}

func newDomainRootCommand(env *console.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "root",
		Short: "Print the certificate that signs those of private names",
		Long: `Print the certificate with which the cluster signs names that end in .lan, .internal, .home.arpa
or .localhost. It is not secret, and is valid for no other names. Add it to the browsers and
systems that visit these. After orch token rotate or a restore, it is another one.`,
		Example: "  orch domain root > orch-root.crt && curl --cacert orch-root.crt https://wiki.lan",
		Args:    cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withDomains(env, cmd, func(ctx context.Context, d api.DomainServer) error {
				s, err := d.DomainSettings(ctx)
				if err == nil {
					_, err = fmt.Fprint(env.Stdout, s.ClusterRoot)
				}
				return err
			})
		},
	}
}
