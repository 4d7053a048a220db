package agent

import (
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/gologshim"
	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/sanitize"
	"github.com/exitae337/orchestergo/cmd/orch/agent"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/cmd/orch/internal/token"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/peer/addresses/lan"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/trace"
)

// The default ports for gossip and for all other traffic between nodes. They differ from those of Swarm, Nomad, Consul and
// WireGuard, so that orch can run beside these.
const (
	defaultGossipPort = 7071
	defaultPeerPort   = 7072
)

// agentFlags hold the flags of orch start and orch join. Some flags set the embedded configuration directly; parse converts the
// others.
type agentFlags struct {
	agent.Config
	name, publishOn, profile string
	keepImages               string
	ports                    int
	cpus, memory, gpus       string
	labels                   []string
	tokenFile, token         string
	logLevel, logFormat      string
}

func (f *agentFlags) register(flags *pflag.FlagSet, env *console.Env) {
	host, _ := os.Hostname() // without one, the node asks for --name
	f.Hostname, _, _ = strings.Cut(host, ".")
	flags.StringVar(&f.name, "name", f.Hostname, "name of this node, kept for later starts")
	flags.StringVar(&f.DataDir, "data-dir", cli.DefaultDataDir(env), "directory for the node's key, the cluster state and task files")
	flags.StringVar(&f.Bind, "bind", "", "address to listen on for other nodes (default all)")
	flags.StringVar(&f.Advertise, "advertise", "",
		"address to advertise to other nodes\n`IP|INTERFACE[:PORT]` defaults to the --bind address, the previous address, the address that routes to the peer, or the default route's address")
	flags.BoolVar(&f.Discover, "discover", false,
		"announce this node by mDNS\nhosts on the local network can then join with only the token")
	flags.IntVar(&f.GossipPort, "gossip-port", defaultGossipPort, "port for gossip, TCP and UDP")
	flags.IntVar(&f.PeerPort, "peer-port", defaultPeerPort, "port for all other traffic between nodes, TCP")
	flags.IntVar(&f.ports, "ports", 0, "`BASE` of all three ports: API on BASE, gossip on BASE+1, peers on BASE+2")
	flags.StringSliceVar(&f.Drivers, "drivers", []string{"docker"},
		"task drivers to enable: docker, process (plain processes of this user), or both")
	flags.StringSliceVar(&f.Allow, "allow", nil,
		"extra privileges that jobs may use on this node: "+strings.Join(api.Allowances(), ", ")+
			" (all except "+api.AllowNetRaw+" are equivalent to root); "+api.NoNetworkVolumes+" forbids volumes on NFS and CIFS")
	flags.StringVar(&f.publishOn, "publish-on", "",
		"host `ADDRESS` for published ports (default as in Docker, usually all)\n"+
			"a job can name another; applies to running containers at their next update")
	flags.BoolVar(&f.NoDomains, "no-domains", false, "do not serve domains on this node\nthis leaves ports 80 and 443 free")
	flags.StringVar(&f.profile, "profile", string(presence.ProfileLAN), "gossip timing: lan, or fast for a single host and labs")
	flags.StringVar(&f.gpus, "gpus", "", "`NUMBER` of GPUs that tasks may use (default all)\nthe Docker engine detects them")
	flags.StringVar(&f.cpus, "cpus", "", "cores that tasks may use (default all)")
	flags.StringVar(&f.memory, "memory", "", "memory that tasks may use, such as 4GiB (default all)")
	flags.StringArrayVarP(&f.labels, "label", "l", nil,
		"`KEY=VALUE` label for this node\ntasks are spread across the values of the zone label")
	flags.StringVar(&f.keepImages, "keep-images", "1d",
		"`TIME` to keep unused images that orch pulled\n12h, 7d, or 0 for forever; they are removed earlier if disk space is low")
	flags.StringVar(&f.tokenFile, "token-file", "", "file with the cluster's join token; - is standard input")
	flags.StringVar(&f.token, "token", "", "join token; visible in ps and the shell history, so prefer --token-file")
	flags.StringVar(&f.logLevel, "log-level", "info", "error, warning, info or debug")
	flags.StringVar(&f.TLSCert, "tls-cert", "",
		"PEM `FILE` with the API's TLS certificate chain\nby default, the cluster issues a certificate")
	flags.StringVar(&f.TLSKey, "tls-key", "", "`FILE` with the private key for --tls-cert")
	flags.BoolVar(&f.Profiling, "pprof", false, "serve Go profiles at /debug/pprof/ on the API (loopback only)")
	flags.StringVar(&f.logFormat, "log-format", "text", "text or json")
}

// parse completes the configuration from the flags of cmd and the environment.
func (f *agentFlags) parse(cmd *cobra.Command, env *console.Env) error {
	if err := fromEnvironment(cmd, env); err != nil {
		return err
	}
	if err := f.parseAddresses(cmd, env); err != nil {
		return err
	}
	for _, parse := range []func() error{f.parseLog, f.parseResources, f.parseDrivers, f.parseLabels} {
		if err := parse(); err != nil {
			return err
		}
	}
	if cmd.Flags().Changed("name") || env.Getenv(cli.FlagVariable("name")) != "" {
		f.Name = f.name
	}
	source := token.Source{File: f.tokenFile, Value: f.token, Getenv: env.Getenv, Stdin: env.Stdin,
		Terminal: env.IsTerminal(env.Stdin), Stderr: env.Stderr}
	f.Token, f.TokenGiven = source.Join, f.tokenFile != "" || f.token != ""
	f.OwnDataDir = f.DataDir != cli.DefaultDataDir(env)
	f.Profile = presence.Profile(f.profile)
	if env.Getenv("ORCHLAB") == "" { // the nodes of a lab share one machine, and only pretend to have their memory and interfaces
		f.Proc = os.DirFS("/proc")
		f.LAN = lan.This{}
	} else if text := env.Getenv(lab.WeightsVariable); text != "" {
		weights, err := trace.ParseWeights(text)
		if err != nil {
			return exit.Usagef("%s=%q: %v", lab.WeightsVariable, text, err)
		}
		f.Weights = weights
	}
	f.Version = env.Version
	f.RollBack = jobops.RollBackForAPI
	f.Stdout = env.Stdout
	f.Log.SetOutput(env.Stderr)
	gologshim.SetDefaultHandler(p2p.SlogHandler(f.Log))
	return nil
}

// fromEnvironment sets each flag that was not given from its environment variable, such as ORCH_DATA_DIR for --data-dir. The flags
// for the token are left to package token.
func fromEnvironment(cmd *cobra.Command, env *console.Env) error {
	var bad error
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		name := cli.FlagVariable(f.Name)
		v := env.Getenv(name)
		isToken := f.Name == "token" || f.Name == "token-file"
		if f.Changed || v == "" || isToken || bad != nil {
			return
		}
		if err := f.Value.Set(v); err != nil {
			bad = exit.Usagef("%s=%q: %v", name, v, err)
		}
	})
	if bad == nil {
		warnUnknown(env)
	}
	return bad
}

// warnUnknown warns of ORCH_* environment variables that orch does not read, since they are probably misspelt.
func warnUnknown(env *console.Env) {
	known := map[string]bool{"ORCH_API": true, "ORCH_CONTEXT": true, "ORCH_TOKEN": true, "ORCH_TOKEN_FILE": true}
	for _, cmd := range []*cobra.Command{NewStartCommand(env), NewJoinCommand(env)} {
		cmd.Flags().VisitAll(func(f *pflag.Flag) { known[cli.FlagVariable(f.Name)] = true })
	}
	for _, v := range env.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "ORCH_") && !known[name] {
			env.Report().Warnf("unknown environment variable %s; variables are named after flags (ORCH_DATA_DIR for --data-dir), see: orch start --help", name)
		}
	}
}

// parseAddresses derives the gossip port, the peer port and the API's address from --ports and --api, and checks them.
func (f *agentFlags) parseAddresses(cmd *cobra.Command, env *console.Env) error {
	changed := cmd.Flags().Changed
	f.API, _ = cmd.Flags().GetString("api")
	if f.ports != 0 {
		if f.ports < 1 || f.ports > 65533 {
			return exit.Usagef("--ports %d: the base must be from 1 to 65533", f.ports)
		}
		if !changed("gossip-port") {
			f.GossipPort = f.ports + 1
		}
		if !changed("peer-port") {
			f.PeerPort = f.ports + 2
		}
		if f.API == "" || changed("ports") && !changed("api") { // ORCH_API may be set for the commands that ask a node
			f.API = net.JoinHostPort("127.0.0.1", strconv.Itoa(f.ports))
		}
	}
	if f.API == "" {
		f.API = console.DefaultAPI
	}
	from := "--api"
	if !changed("api") && env.Getenv("ORCH_API") != "" {
		from = "ORCH_API"
	}
	var err error
	f.API, err = agent.ParseAddress(f.API)
	if err != nil {
		return exit.Usagef("%s=%s: %v", from, f.API, err)
	}
	if f.Profiling && !agent.IsLocalOnly(f.API) {
		return exit.Usagef("--pprof requires an API on loopback or a Unix socket, but the API address is %s", f.API)
	}
	if _, _, err := presence.SplitAdvertise(f.Advertise); err != nil {
		return exit.Usagef("%v", err)
	}
	return nil
}

func (f *agentFlags) parseResources() (err error) {
	if f.cpus != "" {
		f.Capacity.CPUs, err = api.ParseCPUs(f.cpus)
		if err != nil || f.Capacity.CPUs == 0 {
			return exit.Usagef("--cpus %q: expected a number of cores above 0", f.cpus)
		}
	}
	if f.memory != "" {
		f.Capacity.Memory, err = api.ParseBytes(f.memory)
		if err != nil || f.Capacity.Memory == 0 {
			return exit.Usagef("--memory %q: expected an amount such as 4GiB", f.memory)
		}
	}
	if f.gpus != "" {
		n, err := strconv.Atoi(f.gpus)
		if err != nil || api.ValidGPUs(n) != nil {
			return exit.Usagef("--gpus %q: expected a number of GPUs, such as 1", f.gpus)
		}
		f.GPUs = &n
	}
	return nil
}

// parseDrivers checks --drivers, and parses the flags of the Docker driver: --allow, --keep-images and --publish-on.
func (f *agentFlags) parseDrivers() (err error) {
	f.Drivers, f.Allow = sortedWords(f.Drivers), sortedWords(f.Allow)
	if len(f.Drivers) == 0 {
		return exit.Usagef("--drivers: at least one driver is required (docker, process)")
	}
	for _, name := range f.Drivers {
		if !slices.Contains(agent.Drivers, name) {
			return exit.Usagef("--drivers %s: expected docker or process", name)
		}
	}
	for _, what := range f.Allow {
		if all := append(api.Allowances(), api.NoNetworkVolumes); !slices.Contains(all, what) {
			return exit.Usagef("--allow %.40q: expected one of %s", what, strings.Join(all, ", "))
		}
	}
	keep, err := api.ParseDuration(f.keepImages)
	if err != nil || keep < 0 {
		return exit.Usagef("--keep-images %q: expected a duration such as 12h or 7d, or 0 to keep images forever", f.keepImages)
	}
	f.KeepImages = time.Duration(keep)
	if f.publishOn == "" {
		return nil
	}
	f.PublishOn, err = api.ParseHostIP(f.publishOn)
	if err != nil {
		return exit.Usagef("--publish-on: %s", err)
	}
	if !slices.Contains(f.Drivers, "docker") {
		return exit.Usagef("--publish-on requires the docker driver (got --drivers %s); plain processes open their own ports",
			strings.Join(f.Drivers, ","))
	}
	return nil
}

// sortedWords returns the distinct words in the values of a list flag, sorted. It drops the spaces and empty values that a
// hand-edited list can have.
func sortedWords(list []string) []string {
	var out []string
	for _, word := range list {
		out = append(out, strings.Fields(word)...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (f *agentFlags) parseLabels() error {
	f.Labels = map[string]string{}
	for _, l := range f.labels {
		k, v, err := api.ParseNodeLabel(l)
		if err != nil {
			return exit.Usagef("--label %q: %v", l, err)
		}
		f.Labels[k] = v
	}
	return nil
}

func (f *agentFlags) parseLog() error {
	f.Log = logrus.New()
	f.Log.AddHook(sanitize.LogHook{})
	level, err := logrus.ParseLevel(f.logLevel)
	if err != nil {
		return exit.Usagef("--log-level %q: expected error, warning, info or debug", f.logLevel)
	}
	f.Log.SetLevel(level)
	switch f.logFormat {
	case "text":
		f.Log.SetFormatter(&logrus.TextFormatter{FullTimestamp: true, TimestampFormat: "2006-01-02T15:04:05.000Z07:00",
			DisableColors: true})
	case "json":
		f.Log.SetFormatter(&logrus.JSONFormatter{})
	default:
		return exit.Usagef("--log-format %q: expected text or json", f.logFormat)
	}
	return nil
}
