package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/docker/docker/client"
	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
)

// Config configures a [Lab].
type Config struct {
	Binary    string        // path of the orch binary that the nodes run
	Dir       string        // for all files of the lab; Close removes it. Empty is a new temporary directory
	Profile   string        // timing of gossip: "fast" (the default) or "lan"
	Driver    string        // for tasks: "process" (the default) or "docker"
	FirstPort int           // where the search for free ports begins; 0 is a random port
	Resources api.Resources // offered by each node; zero is 4 cpus and 4 GiB
	Sockets   bool          // the APIs listen on Unix sockets instead of ports
	Network   bool          // each node has its own network namespace ([Lab.Cut]), and a Unix socket; see [ProbeNetwork]
	Disk      int64         // size in bytes of each node's own disk ([Lab.FillDisk]); 0 is none; needs Linux and root
	Log       io.Writer     // gets a line for everything that is done to a node; nil discards them

	// Uplinks connects each node's network namespace to its Docker network; see [Node.UplinkAddr]. It takes effect only with Network and
	// the Docker driver.
	Uplinks bool
	// VolumePrefix, if set, makes Close remove the Docker volumes whose names start with it, and the anonymous volumes of the lab's tasks.
	VolumePrefix string

	// Delays slows the links of nodes before their agents first start, by the name of the node; see [Lab.Slow].
	Delays map[string]time.Duration

	// Places puts the nodes on an [Internet], n1 at the first place and so on; further nodes are at the last one. It implies
	// Network. The agents then find their addresses themselves, as those of users do.
	Places []Place
	// BinaryOf returns the orch for the next start of a node, such as one of another release.
	// Nil, or "", is Binary.
	BinaryOf func(node string) string
	// NormalPriority keeps agents from raising their priority. A hundred of them would otherwise starve their own tasks, the kernel's
	// workers and this process.
	NormalPriority bool
	// Flags returns further flags for the agents of a node. Nil is none.
	Flags func(node string) []string
	Env   []string // further variables for all agents, NAME=VALUE
	// Weights replace those of the score on all nodes, as in "fit=2,balance=0". Empty keeps the weights of real nodes.
	Weights string
	// Engines are the values of DOCKER_HOST of nodes that do not use the machine's own engine,
	// by the name of the node: the first node is n1.
	Engines map[string]string
}

// Lab is a cluster of real nodes on the loopback interface. Its methods are safe
// for concurrent use.
type Lab struct {
	cfg Config
	dir string // without symbolic links, as the nodes name it

	engines []*client.Client // clients of the Docker engines, the machine's own first; none for the process driver
	network *Switch          // connects the nodes' network namespaces; nil without Config.Network, and with Config.Places

	internet *Internet // nil without Config.Places
	homes    map[Place]*Router

	networkMu sync.Mutex // guards cuts and rules
	cuts      []*Cut
	rules     map[*namespace]string // the firewall rules of nodes and routers as last loaded

	mu       sync.Mutex // guards what follows and writes to cfg.Log
	nodes    []*Node
	nextPort int
	claims   []io.Closer // reserve the nodes' ports until Close
	token    string      // path of the file with the join token; "" until TokenFile has written it
	fallen   []string    // descriptions of the agents that ended unexpectedly
}

// NewLab makes a lab without nodes.
func NewLab(cfg Config) (*Lab, error) {
	binary, err := filepath.Abs(cfg.Binary)
	if err != nil {
		return nil, fmt.Errorf("lab: %w", err)
	}
	if _, err := os.Stat(binary); err != nil {
		return nil, fmt.Errorf("lab: orch binary not found (to build bin/orch, run: make build): %w", err)
	}
	cfg.Binary = binary
	cfg.Profile = cmp.Or(cfg.Profile, "fast")
	cfg.Driver = cmp.Or(cfg.Driver, "process")
	cfg.Resources = cmp.Or(cfg.Resources, api.Resources{CPUs: 4 * api.Core, Memory: 4 << 30})
	cfg.FirstPort = cmp.Or(cfg.FirstPort, 10000+blockStep*rand.IntN(2000))
	cfg.Log = cmp.Or(cfg.Log, io.Discard)
	cfg.Network = cfg.Network || len(cfg.Places) > 0
	l := &Lab{cfg: cfg, nextPort: cfg.FirstPort, rules: map[*namespace]string{}}
	if cfg.Driver == "docker" {
		l.engines, err = openEngines(cfg.Engines)
		if err != nil {
			return nil, fmt.Errorf("lab: %w", err)
		}
	}
	l.dir, err = labDir(cfg.Dir, cfg.Driver)
	if err != nil {
		return nil, fmt.Errorf("lab: %w", err)
	}
	if len(cfg.Places) > 0 {
		err = l.openInternet(context.Background())
	} else if cfg.Network {
		l.network, err = NewSwitch()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("lab: %w", err), os.RemoveAll(l.dir))
	}
	return l, nil
}

// marker is the name of a file that marks a directory as that of a lab, and contains the name of the lab's driver. [Demolish]
// removes no directory without it.
const marker = "this-is-an-orch-lab"

// labDir creates the directory of a lab with its marker file, and returns its real path. If dir is "", it makes a temporary one. It
// refuses a directory that is not empty, since [Lab.Close] removes it.
func labDir(dir, driver string) (string, error) {
	var err error
	if dir == "" {
		dir, err = os.MkdirTemp("", "orch-lab-")
	} else {
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return "", err
	}
	dir, err = realPath(dir)
	if err != nil {
		return "", err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	if len(entries) > 0 {
		return "", fmt.Errorf("%s is not empty", dir)
	}
	return dir, os.WriteFile(filepath.Join(dir, marker), []byte(driver), 0o600)
}

// realPath returns dir as agents name it: absolute, and without symbolic links.
func realPath(dir string) (string, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(abs)
}

// Demolish ends and removes the lab in dir that another program left running. It returns how
// many processes and containers it ended.
func Demolish(ctx context.Context, dir string) (int, error) {
	dir, err := realPath(dir)
	if err != nil {
		return 0, fmt.Errorf("demolish: %w", err)
	}
	driver, err := os.ReadFile(filepath.Join(dir, marker))
	if err != nil {
		return 0, fmt.Errorf("demolish: %s is not a lab: %w", dir, err)
	}
	var engines []*client.Client
	if string(driver) == "docker" {
		engines, err = openEngines(nil)
		if err != nil {
			return 0, fmt.Errorf("demolish: %w", err)
		}
	}
	killed, err := sweep(ctx, dir, engines)
	if err := errors.Join(err, removeDeletedVolumes(dir), closeEngines(engines), unmountBelow(ctx, dir)); err != nil {
		return killed, fmt.Errorf("demolish: %w", err)
	}
	if err := os.RemoveAll(dir); err != nil {
		return killed, fmt.Errorf("demolish: %w", err)
	}
	return killed, nil
}

// Dir returns the lab's directory, which has a subdirectory with the data and the log of each node.
func (l *Lab) Dir() string { return l.dir }

// Nodes returns all nodes of the lab, including dead ones, in the order in which they were added.
func (l *Lab) Nodes() []*Node {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.nodes)
}

// Alive returns the nodes for which [Node.Alive] is true.
func (l *Lab) Alive() []*Node {
	return slices.DeleteFunc(l.Nodes(), func(n *Node) bool { return !n.Alive() })
}

// Fallen describes each agent that ended although the lab did nothing to end it, with the end of its log. It is useless in labs
// where nodes leave the cluster, since their agents end too.
func (l *Lab) Fallen() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.fallen)
}

// recordFallen records that the agent a of node n has ended unexpectedly, for [Lab.Fallen].
func (l *Lab) recordFallen(n *Node, a *agent) {
	words := fmt.Sprintf("%s: the agent of %s, pid %d, exited (%s); last output:\n%s",
		time.Now().Format("15:04:05.000"), n.Name, a.pid, a.how(), n.LastWords())
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fallen = append(l.fallen, words)
}

// NodeByID returns the lab's node with the given ID, or nil.
func (l *Lab) NodeByID(id api.NodeID) *Node {
	for _, n := range l.Nodes() {
		if n.ID() == id {
			return n
		}
	}
	return nil
}

// Start adds nodes and returns when every node is ready and sees all others.
func (l *Lab) Start(ctx context.Context, nodes int) error {
	if len(l.Nodes()) == 0 && nodes > 0 {
		if _, err := l.launch(ctx, l.cfg.Resources); err != nil {
			return err
		}
		nodes--
	}
	g, gctx := errgroup.WithContext(ctx)
	for range nodes {
		g.Go(func() error {
			_, err := l.launch(gctx, l.cfg.Resources)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return l.AwaitReady(ctx)
}

// AddNode adds a node that offers these resources and returns when it is ready. The first
// node of a lab creates the cluster; each later one joins the first node that is alive.
func (l *Lab) AddNode(ctx context.Context, offers api.Resources) (*Node, error) {
	n, err := l.launch(ctx, offers)
	if err != nil {
		return nil, err
	}
	return n, n.AwaitReady(ctx)
}

// AddStopped adds a node and starts no agent, for a caller that does so with [Node.Run].
func (l *Lab) AddStopped(ctx context.Context) (*Node, error) { return l.newNode(ctx, l.cfg.Resources) }

// launch adds a node and returns when its API answers.
func (l *Lab) launch(ctx context.Context, offers api.Resources) (*Node, error) {
	peer, token, err := l.joinTarget(ctx)
	if err != nil {
		return nil, err
	}
	n, err := l.newNode(ctx, offers)
	if err != nil {
		return nil, err
	}
	if by := l.cfg.Delays[n.Name]; by > 0 {
		if err := l.Slow(ctx, n, by); err != nil {
			return nil, err
		}
	}

	verb := []string{"start"}
	if peer != nil {
		verb = []string{"join", peer.GossipAddr(), "--token-file", token}
	}
	if err := n.Run(ctx, verb...); err != nil {
		return nil, err
	}

	err = n.await(ctx, "the API of "+n.Name+" answers", func() error {
		_, err := n.client.Version(ctx)
		return err
	})
	if err != nil {
		return n, err
	}
	return n, n.connectUplink(ctx)
}

// joinTarget returns a living node through which a new node can join, and the file with the join token. In a lab without nodes it
// returns a nil node.
func (l *Lab) joinTarget(ctx context.Context) (*Node, string, error) {
	if len(l.Nodes()) == 0 {
		return nil, "", nil
	}
	alive := l.Alive()
	if len(alive) == 0 {
		return nil, "", errors.New("the lab has no running node to join")
	}
	token, err := l.TokenFile(ctx)
	return alive[0], token, err
}

// TokenFile returns a file with the token for joining the lab's cluster. The lab's first node
// must have answered once.
func (l *Lab) TokenFile(ctx context.Context) (string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.token != "" {
		return l.token, nil
	}
	if len(l.nodes) == 0 {
		return "", errors.New("a lab without nodes has no token")
	}
	out, err := l.Orch(ctx, "token", "--data-dir", l.nodes[0].DataDir)
	if err != nil {
		return "", err
	}
	if out.Code != 0 {
		return "", fmt.Errorf("orch token: exit code %d: %s", out.Code, out.Stderr)
	}
	path := filepath.Join(l.dir, "token")
	if err := os.WriteFile(path, []byte(out.Stdout), 0o600); err != nil {
		return "", fmt.Errorf("save the token: %w", err)
	}
	l.token = path
	return path, nil
}

// newNode adds a node to the lab, with its name, ports, directory and, if configured, its network and disk. It starts no agent.
func (l *Lab) newNode(ctx context.Context, offers api.Resources) (*Node, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	base, number := ownBase, len(l.nodes)+1
	if !l.cfg.Network {
		from, claim, err := ClaimBlock(l.nextPort)
		if err != nil {
			return nil, err
		}
		l.claims = append(l.claims, claim)
		base, l.nextPort = from, from+blockStep
	}
	n, err := newNode(l, fmt.Sprintf("n%d", number), base, offers)
	if err != nil {
		return nil, err
	}
	if l.cfg.Network {
		err = n.plugIn(ctx, number)
	}
	if err == nil && l.cfg.Disk > 0 {
		err = n.newDisk(ctx, l.cfg.Disk)
	}
	if err != nil {
		return nil, errors.Join(err, n.closeNetwork())
	}
	l.nodes = append(l.nodes, n)
	return n, nil
}

// AwaitReady returns when all living nodes are ready, and each is connected to all others and
// sees no further node as ready. It fails as soon as an agent ends.
func (l *Lab) AwaitReady(ctx context.Context) error {
	alive := l.Alive()
	ctx, cancel := whileRunning(ctx, alive...)
	defer cancel()
	g, gctx := errgroup.WithContext(ctx)
	for _, n := range alive {
		g.Go(func() error {
			if err := n.AwaitReady(gctx); err != nil {
				return err
			}
			return Eventually(gctx, n.Name+" sees all nodes", func() error { return n.sees(gctx, len(alive)) })
		})
	}
	return g.Wait()
}

// Close ends everything that the lab started, including tasks, and removes its directory. It
// returns an error if anything is left.
func (l *Lab) Close() error {
	patience := 30 * time.Second
	if len(l.engines) > 0 { // a busy one removes two containers a second
		patience = 3 * time.Minute
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var errs []error
	for _, n := range l.Nodes() { // all at once, or the others would begin to repair the first deaths
		errs = append(errs, n.signalIfRunning(syscall.SIGKILL))
	}
	for _, n := range l.Nodes() {
		errs = append(errs, n.end(ctx))
	}
	_, err := sweep(ctx, l.dir, l.engines)
	errs = append(errs, err, l.removeVolumes(ctx), removeDeletedVolumes(l.dir), closeEngines(l.engines), unmountBelow(ctx, l.dir))
	for _, n := range l.Nodes() {
		errs = append(errs, n.closeNetwork())
	}
	if l.network != nil {
		errs = append(errs, l.network.Close())
	}
	if l.internet != nil {
		errs = append(errs, l.internet.Close())
	}
	if err := os.RemoveAll(l.dir); err != nil {
		errs = append(errs, fmt.Errorf("remove the lab: %w", err))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.claims {
		errs = append(errs, c.Close())
	}
	l.claims = nil
	return errors.Join(errs...)
}

// logf writes a line with the time to the log.
func (l *Lab) logf(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(l.cfg.Log, time.Now().Format("15:04:05.000 ")+format+"\n", args...)
}
