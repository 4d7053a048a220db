package network

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// acceptPause is how long orch port-forward waits after it could not accept a connection, as when it has too many files open.
const acceptPause = time.Second

type portForwardCommand struct {
	env       *console.Env
	addresses []string
	printing  sync.Mutex // held while a connection writes to stderr
}

// A portPair is a port of this machine, and the port of a task to which it leads. A local port of 0 is any free one.
type portPair struct{ local, remote uint16 }

// A localAddress is an address of this machine to listen on.
type localAddress struct {
	netip.Addr
	optional bool // a machine may lack it
}

// A forwardedPort is an open port of this machine, and the port of a task to which it leads.
type forwardedPort struct {
	*net.TCPListener
	remote uint16
}

// NewPortForwardCommand returns the command orch port-forward.
func NewPortForwardCommand(env *console.Env) *cobra.Command {
	p := &portForwardCommand{env: env}
	cmd := &cobra.Command{
		Use:   "port-forward [flags] JOB|TASK [LOCAL:]REMOTE...",
		Short: "Forward local ports to a task",
		Long: `Forward local TCP ports to a task on any node, until Ctrl-C. Traffic goes through the API, so
the job does not need to publish the ports. The command requires the same permissions as
orch exec.

REMOTE is the task's port. LOCAL is the local port and defaults to REMOTE; use :REMOTE for any
free port. For a job, each connection goes to the first task that accepts it, preferring healthy
tasks. When a task is replaced, its connections are closed, and new connections wait up to ten
seconds for the replacement.

Ports that listen only on a container's 127.0.0.1 cannot be reached. For a task on the host
network, only the job's published ports are available. For a sidecar, specify the job whose
network it joins. Each node serves up to 4,096 forwarded connections and log streams in total.`,
		Example: `  orch port-forward db 5432
  orch port-forward web.1 8080:80 :9090
  ORCH_API=ssh://root@first orch port-forward db 15432:5432`,
		RunE: p.run,
	}
	names := cli.CompleteNames(env, cli.TaskName, cli.JobName)
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return names(cmd, args, typed)
	}
	cmd.Flags().StringSliceVar(&p.addresses, "address", []string{"localhost"},
		"local `ADDRESS,...` to listen on; connections to it require no token")
	return cmd
}

func (p *portForwardCommand) run(cmd *cobra.Command, args []string) error {
	args = cli.ResolveFirstService(p.env, cmd, args)
	if len(args) < 2 {
		return exit.Usagef("missing job or port; usage: %s", cmd.UseLine())
	}
	pairs, err := parsePortPairs(args[1:])
	if err != nil {
		return err
	}
	addresses, err := parseLocalAddresses(p.addresses)
	if err != nil {
		return err
	}
	return cli.WithClient(p.env, cmd, func(ctx context.Context, c console.Client) error {
		name, err := p.check(cmd, c, args[0], pairs[0].remote)
		if err != nil {
			return fmt.Errorf("cannot forward to %.80s: %w", args[0], err)
		}
		ports, err := listenLocally(addresses, pairs)
		if err != nil {
			return err
		}
		var serving sync.WaitGroup
		for _, port := range ports {
			fmt.Fprintf(p.env.Stdout, "forwarding %s to port %d of %s\n", port.Addr(), port.remote, name)
			if !port.Addr().(*net.TCPAddr).IP.IsLoopback() {
				p.printing.Lock()
				p.env.Report().Warnf("anyone who can connect to %s can reach %s without a token", port.Addr(), name)
				p.printing.Unlock()
			}
			serving.Go(func() { p.serve(ctx, c, name, port) })
		}
		serving.Wait()
		return nil // Ctrl-C is the usual end
	})
}

// check returns the job or task that name means, if the cluster would forward a port to it. A name may also be that of a service,
// such as db or db.shop for the job shop-db.
func (p *portForwardCommand) check(cmd *cobra.Command, c console.Client, name string, port uint16) (string, error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), console.RequestTimeout)
	defer cancel()
	if name != "" && !console.IsTask(name) {
		if _, err := c.Job(ctx, name); api.CodeOf(err) == api.JobNotFound {
			s, err := c.NamedService(ctx, name)
			switch {
			case err == nil:
				name = s.Job
			case api.CodeOf(err) == api.AmbiguousName:
				return "", err
			}
		}
	}
	name, err := cli.TaskOrJob(p.env, cmd, name)
	if err != nil {
		return "", err
	}
	return name, c.CheckForward(ctx, name, port)
}

// serve forwards the connections that come to a port until ctx ends, and closes the port. A connection that fails does not end it.
func (p *portForwardCommand) serve(ctx context.Context, c console.Client, name string, port forwardedPort) {
	context.AfterFunc(ctx, func() { _ = port.Close() })
	var connections sync.WaitGroup
	defer connections.Wait()
	for {
		conn, err := port.AcceptTCP()
		if err == nil {
			connections.Go(func() {
				if err := c.ForwardPort(ctx, name, port.remote, conn); err != nil && ctx.Err() == nil {
					p.tellFault(fmt.Errorf("connection to port %d of %s failed: %w", port.remote, name, err))
				}
			})
			continue
		}
		if ctx.Err() == nil {
			p.tellFault(err)
		}
		if !timing.Sleep(ctx, acceptPause) {
			return
		}
	}
}

// tellFault prints an error that does not end the command, with its hint.
func (p *portForwardCommand) tellFault(err error) {
	p.printing.Lock()
	defer p.printing.Unlock()

	p.env.Report().Errorf("%s", err)
	if hint := exit.Hint(err); hint != "" {
		p.env.Report().Hintf("%s", hint)
	}
}

// parsePortPairs reads arguments of the forms REMOTE, LOCAL:REMOTE and :REMOTE.
func parsePortPairs(args []string) (pairs []portPair, _ error) {
	taken := map[uint64]bool{}
	for _, arg := range args {
		text := strings.TrimSuffix(arg, "/tcp")
		from, to, both := strings.Cut(text, ":")
		switch {
		case !both:
			to = from
		case from == "":
			from = "0"
		}
		local, badLocal := strconv.ParseUint(from, 10, 16)
		remote, badRemote := strconv.ParseUint(to, 10, 16)
		switch {
		case strings.HasSuffix(arg, "/udp"):
			return nil, exit.Usagef("%.80s: only TCP ports can be forwarded", arg)
		case strings.Contains(to, ":"):
			return nil, exit.Usagef("invalid port mapping %.80q: expected LOCAL:REMOTE; to set an address, use --address", arg)
		case badLocal != nil || badRemote != nil || remote == 0:
			return nil, exit.Usagef("invalid port %.80q: expected 1 to 65535, such as 5432, or 15432:5432 for a different local port", arg)
		case local != 0 && taken[local]:
			return nil, exit.Usagef("local port %d is given twice", local)
		}
		taken[local], pairs = true, append(pairs, portPair{uint16(local), uint16(remote)})
	}
	return pairs, nil
}

// parseLocalAddresses reads the values of --address. The name localhost stands for the loopback addresses of IPv4 and IPv6.
func parseLocalAddresses(values []string) (all []localAddress, _ error) {
	for _, value := range values {
		ip, err := netip.ParseAddr(value)
		switch {
		case value == "localhost":
			all = append(all, localAddress{Addr: netip.AddrFrom4([4]byte{127, 0, 0, 1})}, localAddress{netip.IPv6Loopback(), true})
		case err != nil:
			return nil, exit.Usagef("--address %.80q is neither an IP address nor localhost", value)
		default:
			all = append(all, localAddress{Addr: ip.Unmap()})
		}
	}
	if len(all) == 0 {
		return nil, exit.Usagef("--address is empty")
	}
	return all, nil
}

// listenLocally listens on the local port of each pair at all addresses. After an error, none is open.
func listenLocally(addresses []localAddress, pairs []portPair) (ports []forwardedPort, _ error) {
	for _, pair := range pairs {
		port := pair.local
		for _, a := range addresses {
			network := "tcp6"
			if a.Is4() {
				network = "tcp4" // or 0.0.0.0 would mean all of IPv6 too
			}
			l, err := net.ListenTCP(network, net.TCPAddrFromAddrPort(netip.AddrPortFrom(a.Addr, port)))
			taken := errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, syscall.EACCES)
			switch {
			case err == nil:
				port = l.Addr().(*net.TCPAddr).AddrPort().Port()
				ports = append(ports, forwardedPort{l, pair.remote})
				continue
			case a.optional && (!taken || pair.local == 0):
				continue
			case taken:
				err = api.Errorf(api.PortTaken, "%v", err).
					WithHint("to pick a free local port, use :%d", pair.remote)
			}
			for _, open := range ports {
				_ = open.Close()
			}
			return nil, err
		}
	}
	return ports, nil
}
