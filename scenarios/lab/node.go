package lab

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
)

// Node is a node of a lab: a directory, three ports and, while it runs, an agent.
type Node struct {
	Name    string
	Base    int // port of the API; gossip has the next one, peers the one after
	DataDir string
	Offers  api.Resources
	Place   Place // "" without Config.Places

	lab    *Lab
	dir    string // for all files of the node
	host   string // the address of its interface
	public string // the address of a server on the lab's internet; "" for other nodes
	client *rest.Client

	ordinaryClient *rest.Client // see Client
	ns             *namespace   // its network namespace; nil if it uses the machine's
	sw             *Switch      // has a port with its name, through which all its packets pass; nil if ns is
	home           *Router      // nil unless it is in a home

	unplugged atomic.Bool // see [Lab.UnplugHosts]

	mu     sync.Mutex // guards what follows
	uplink string     // its address in its Docker network; "" if it has none
	id     api.NodeID // "" until the node was ready once
	agent  *agent     // the agent that was started last; nil before the first start
}

// An agent is one process of orch start or orch join that a lab has started for a node.
type agent struct {
	pid         int
	endExpected atomic.Bool   // the lab has done something that may end the process
	done        chan struct{} // closed when it has ended
	err         error         // the result of Wait; valid once done is closed
}

func newNode(l *Lab, name string, base int, offers api.Resources) (*Node, error) {
	n := &Node{Name: name, Base: base, Offers: offers, lab: l, dir: filepath.Join(l.dir, name), host: "127.0.0.1"}
	n.DataDir = filepath.Join(n.dir, "data")
	if l.cfg.Disk > 0 {
		n.DataDir = filepath.Join(n.dir, diskDir, "data")
	}
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return nil, fmt.Errorf("create %s: %w", name, err)
	}
	var err error
	n.client, err = rest.NewClient([]string{n.APIAddr()}, "")
	if err != nil {
		return nil, fmt.Errorf("create %s: %w", name, err)
	}
	n.ordinaryClient, _ = rest.NewClient([]string{n.APIAddr()}, "") // the address is valid
	n.client.ReadLocally()                                          // the lab measures what each node knows, and must not change that by asking
	return n, nil
}

// ownBase is the API port of nodes that have their own network namespace, where no other node competes for ports.
const ownBase = 7070

// plugIn makes a network namespace for the node and connects it to the lab's switch or internet.
func (n *Node) plugIn(ctx context.Context, number int) error {
	var err error
	n.ns, err = newNamespace("true")
	if err != nil {
		return fmt.Errorf("create the network of %s: %w", n.Name, err)
	}
	if places := n.lab.cfg.Places; len(places) > 0 {
		return n.plugInAt(ctx, places[min(number, len(places))-1])
	}
	n.host = fmt.Sprintf("10.77.%d.%d", number/250, 1+number%250)
	n.sw = n.lab.network
	return n.sw.Connect(ctx, n.ns.pid(), n.Name, "eth0", n.host+"/16")
}

func (n *Node) closeNetwork() error {
	if n.ns == nil {
		return nil
	}
	if n.wantsUplink() {
		// Unclosed sockets can keep the namespace, and with it the machine's end of the uplink, for minutes.
		_ = n.ns.run(context.Background(), "", "ip", "link", "del", "uplink") // fails if the node never got one
	}
	return n.ns.close()
}

// APIAddr is the address of the node's API: host and port, or a Unix socket.
func (n *Node) APIAddr() string {
	if n.lab.cfg.Sockets || n.lab.cfg.Network {
		return "unix://" + filepath.Join(n.dir, "orch.sock")
	}
	return loopback(n.Base)
}

// GossipAddr is the address that other nodes join.
func (n *Node) GossipAddr() string { return net.JoinHostPort(n.dialAddr(), strconv.Itoa(n.Base+1)) }

// dialAddr is the IP address at which the node is dialed by those who can.
func (n *Node) dialAddr() string { return cmp.Or(n.public, n.host) }

// LogFile is the file with the output of the node's agents.
func (n *Node) LogFile() string { return filepath.Join(n.dir, "agent.log") }

// Service returns a client of this node's API, which never falls back to another node. Its reads show the node's own view.
func (n *Node) Service() api.Service { return n.client }

// Client is like Service, but its reads are those of any program: the node first fetches what other nodes have acknowledged.
func (n *Node) Client() api.Service { return n.ordinaryClient }

// Raw returns the body of the answer to a GET of this node's API.
func (n *Node) Raw(ctx context.Context, path string) ([]byte, error) { return n.client.Raw(ctx, path) }

// ID is the node's id, or "" if it was never ready.
func (n *Node) ID() api.NodeID {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.id
}

func (n *Node) setID(id api.NodeID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.id = id
}

// PID is the process ID of the agent that was started last, or 0.
func (n *Node) PID() int {
	if a := n.last(); a != nil {
		return a.pid
	}
	return 0
}

func (n *Node) last() *agent {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.agent
}

// Running reports whether the node's agent runs. A paused agent counts as running.
func (n *Node) Running() bool {
	a := n.last()
	return a != nil && a.running()
}

func (a *agent) running() bool {
	select {
	case <-a.done:
		return false
	default:
		return true
	}
}

// how describes how the agent's process ended, such as "exit status 1". The process must have ended.
func (a *agent) how() string {
	if a.err == nil {
		return "exit status 0"
	}
	return a.err.Error()
}

// flags returns the command-line flags with which the node's agent is started.
func (n *Node) flags() []string {
	own := []string{
		"--name", n.Name, "--data-dir", n.DataDir,
		"--ports", strconv.Itoa(n.Base), "--api", n.APIAddr(), "--drivers", n.lab.cfg.Driver, "--profile", n.lab.cfg.Profile,
		"--cpus", n.Offers.CPUs.String(), "--memory", strconv.FormatInt(int64(n.Offers.Memory), 10),
	}
	if n.Place == "" {
		own = append(own, "--bind", n.host, "--advertise", n.host)
	}
	if more := n.lab.cfg.Flags; more != nil {
		own = append(own, more(n.Name)...)
	}
	return own
}

// Wait waits for the end of the agent that was started last, and returns its exit code.
func (n *Node) Wait(ctx context.Context) (int, error) {
	a := n.last()
	if a == nil {
		return 0, fmt.Errorf("%s was never started", n.Name)
	}
	select {
	case <-ctx.Done():
		return 0, fmt.Errorf("the agent of %s did not exit: %w", n.Name, ctx.Err())
	case <-a.done:
	}
	if exit := new(exec.ExitError); errors.As(a.err, &exit) {
		return exit.ExitCode(), nil
	}
	return 0, a.err
}

// Command returns a command that runs a program in the node's network.
func (n *Node) Command(ctx context.Context, args ...string) *exec.Cmd {
	if n.ns == nil {
		return exec.CommandContext(ctx, args[0], args[1:]...)
	}
	return inside(ctx, n.ns.pid(), args...)
}

// Dial opens a TCP connection from the node's network. The address must have an IP address, not a name.
func (n *Node) Dial(ctx context.Context, address string) (net.Conn, error) {
	var dialer net.Dialer
	if n.ns == nil {
		return dialer.DialContext(ctx, "tcp", address)
	}

	var conn net.Conn
	err := inNetworkOf(n.ns.pid(), func() (err error) {
		conn, err = dialer.DialContext(ctx, "tcp", address)
		return err
	})
	return conn, err
}

// Run starts an agent with a command, such as "start", and the node's flags after it, and does not wait for it. The agent gets a
// session of its own, so that neither Ctrl-C nor the end of this program ends it. Its output goes to the node's log.
func (n *Node) Run(ctx context.Context, verb ...string) error {
	if n.Running() {
		return fmt.Errorf("start %s: already running", n.Name)
	}
	log, err := os.OpenFile(n.LogFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("start %s: %w", n.Name, err)
	}
	defer log.Close() // the agent has its own
	binary := n.lab.cfg.Binary
	if n.lab.cfg.BinaryOf != nil {
		binary = cmp.Or(n.lab.cfg.BinaryOf(n.Name), binary)
	}
	args := append(append([]string{binary}, verb...), n.flags()...)
	if n.lab.cfg.NormalPriority {
		args = append([]string{"nice", "-n", "1"}, args...) // an agent keeps a nice value that it was given
	}
	cmd := n.Command(context.WithoutCancel(ctx), n.withResolvers(args)...)
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.Env = append(n.env(), "ORCHLAB=1") // no flag, since earlier releases run here too
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", n.Name, err)
	}
	a := &agent{pid: cmd.Process.Pid, done: make(chan struct{})}
	go func() {
		a.err = cmd.Wait()
		close(a.done)
		if !a.endExpected.Load() {
			n.lab.recordFallen(n, a)
		}
	}()
	n.mu.Lock()
	n.agent = a
	n.mu.Unlock()
	n.lab.logf("%s: %s, pid %d, API %s", n.Name, verb[0], a.pid, n.APIAddr())
	return nil
}

// WeightsVariable passes [Config.Weights] to the agents. Agents outside a lab ignore it.
const WeightsVariable = "ORCHLAB_WEIGHTS"

// env returns the environment of the node's agents.
func (n *Node) env() []string {
	env := cleanEnv()
	if n.lab.cfg.Driver == "docker" {
		// The nodes share the host's engine. They cannot filter from their own namespaces, and must not change the host's firewall.
		env = append(env, "ORCH_ISOLATE=false")
	}

	env = append(env, n.lab.cfg.Env...)
	env = append(env, WeightsVariable+"="+n.lab.cfg.Weights) // also if it is empty, to replace an inherited value
	if n.lab.cfg.Driver == "docker" {                        // a join also waits for the engine, which may be busy
		env = append(env, "ORCH_JOIN_TIMEOUT=20s")
	}
	if host, ok := n.lab.cfg.Engines[n.Name]; ok {
		env = append(env, "DOCKER_HOST="+host) // the last of a name counts
	}
	return env
}

// cleanEnv returns our environment without the variables that orch reads.
func cleanEnv() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ORCH_") })
}

// AwaitReady returns when the node is ready.
func (n *Node) AwaitReady(ctx context.Context) error {
	err := n.await(ctx, n.Name+" is ready", func() error { return n.client.Ready(ctx) })
	if err != nil || n.ID() != "" {
		return err
	}
	return n.await(ctx, n.Name+" reports its ID", func() error { return n.learnID(ctx) })
}

// await is like [Eventually], but fails as soon as the node's agent ends.
func (n *Node) await(ctx context.Context, what string, ok func() error) error {
	ctx, cancel := whileRunning(ctx, n)
	defer cancel()
	return Eventually(ctx, what, ok)
}

// whileRunning returns a context that also ends when the agent of one of the nodes does. Its
// cause then says how the agent ended.
func whileRunning(ctx context.Context, nodes ...*Node) (context.Context, context.CancelFunc) {
	running, cancel := context.WithCancelCause(ctx)
	for _, n := range nodes {
		a := n.last()
		if a == nil {
			cancel(fmt.Errorf("%s was never started", n.Name))
			break
		}
		go func() {
			select {
			case <-a.done:
				cancel(fmt.Errorf("the agent of %s exited (%s); last output:\n%s", n.Name, a.how(), n.LastWords()))
			case <-running.Done():
			}
		}()
	}
	return running, func() { cancel(nil) }
}

// learnID asks the node for its id.
func (n *Node) learnID(ctx context.Context) error {
	nodes, err := n.client.Nodes(ctx)
	if err != nil {
		return err
	}
	for _, m := range nodes {
		if m.Self {
			n.setID(m.ID)
			return nil
		}
	}
	return fmt.Errorf("%s does not list itself", n.Name)
}

// sees returns an error unless the node sees exactly want nodes as ready, itself included,
// and is connected to them.
func (n *Node) sees(ctx context.Context, want int) error {
	nodes, err := n.client.Nodes(ctx)
	if err != nil {
		return err
	}
	ready, rest := 0, ""
	for _, m := range nodes {
		switch {
		case m.Status != api.NodeReady:
			rest += fmt.Sprintf(", %s is %s", m.Name, m.Status)
		case !m.Self && !m.Reachable:
			rest += fmt.Sprintf(", %s is not connected", m.Name)
		default:
			ready++
		}
	}
	if ready != want {
		return fmt.Errorf("%s knows %d nodes, %d ready and connected, want %d%s", n.Name, len(nodes), ready, want, rest)
	}
	return nil
}

// LastWords returns the last lines of the node's log.
func (n *Node) LastWords() string {
	b, err := os.ReadFile(n.LogFile())
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(string(bytes.TrimSpace(b)), "\n")
	return strings.Join(lines[max(0, len(lines)-15):], "\n")
}
