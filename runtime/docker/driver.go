package docker

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/docker/internal/image"
	"github.com/exitae337/orchestergo/runtime/docker/internal/listens"
	"github.com/exitae337/orchestergo/runtime/docker/internal/registry"
	"github.com/exitae337/orchestergo/runtime/fence"
	"github.com/exitae337/orchestergo/runtime/internal/health"
)

// Config configures a Driver.
type Config struct {
	Host    string     // the engine's address, such as unix:///run/docker.sock; "" means DOCKER_HOST or the default socket
	Cluster string     // the name of the cluster, which goes into the labels of the containers
	Node    api.NodeID // the node that runs the containers
	// Key is the node's key, which signs the labels of new containers. Without it they are
	// unsigned.
	Key crypto.PrivKey
	// Allow lists the special rights that containers may have on this node: some of api.Allowances. It may also have
	// api.NoNetworkVolumes.
	Allow []string
	// Pulled is the path of the file in which the driver notes the images that it pulls. Without
	// it Tidy removes nothing.
	Pulled string
	// Gateway is the path of a folder that the agent shares with the gateway container of the tasks' network. OpenNetwork creates it. If
	// it is "", the tasks get no such network.
	Gateway string
	// GatewayProgram is the path of a program that does what orch gateway does. "" means this program.
	GatewayProgram string
	// FenceDir is the path of the folder in which package fence keeps the leases of containers. That package creates it.
	FenceDir string
	Log      logrus.FieldLogger // nil means no log
}

// Driver runs tasks as Docker containers. It needs no closing. Two kinds of goroutines can outlive a call, and both end by themselves:
// one lists the images, and one removes a container whose Start was cancelled while the engine was creating it.
type Driver struct {
	cfg         Config
	agentOOM    int // the oom_score_adj of this process
	engine      *engine.Engine
	fence       *fence.Fence // freezes containers, and kills those whose leases run out
	images      *image.Store
	credentials *registry.Credentials
	checks      *health.Checks   // the health checks that the node makes in place of the engine
	listens     *listens.Tracker // knows on which ports the tasks in the node's network listen
	filter      filter
	inventory   inventory

	relist      chan struct{}   // of capacity 1; full if Watch is to ask for another List soon
	networking  chan struct{}   // a lock of capacity 1, held while the network is made or removed
	helperLocks []chan struct{} // a lock of capacity 1 for each secret helper, by its number
	swept       sync.Once       // removes, at the first start, the helper containers that a killed agent has left

	mu            sync.Mutex                  // guards the fields below
	starting      map[string]int              // by container name: how many goroutines work on its start
	eventStreams  int                         // how many streams of the engine's events are being read
	cache         map[string]*cachedContainer // the last inspections by container ID; empty while no event stream is read
	uninterrupted map[string]time.Time        // by container ID: the exit times of those known not to be interrupted
	warned        map[string]bool             // the engine's warnings that are in the log already
	ownNetwork    map[string]bool             // see ownNetworks; replaced, never changed
	logConfig     *container.LogConfig        // the log settings for new containers; nil until they are found out
}

var _ runtime.Driver = (*Driver)(nil)

// New returns a driver. It does not connect yet, so the engine need not run. An error means
// that cfg cannot work with any engine. It resumes containers that an earlier agent has left frozen.
func New(cfg Config) (*Driver, error) {
	d := &Driver{
		cfg: cfg, credentials: new(registry.Credentials), checks: health.New(), listens: listens.NewTracker(),
		relist: make(chan struct{}, 1), networking: make(chan struct{}, 1), helperLocks: newHelperLocks(),
		inventory: inventory{lock: make(chan struct{}, 1)},
		starting:  map[string]int{}, cache: map[string]*cachedContainer{}, uninterrupted: map[string]time.Time{}, warned: map[string]bool{},
	}
	for _, what := range cfg.Allow {
		if !slices.Contains(append(api.Allowances(), api.NoNetworkVolumes), what) {
			return nil, fmt.Errorf("docker driver: cannot allow %.40q (valid values: %s)", what, strings.Join(api.Allowances(), ", "))
		}
	}
	if strings.HasPrefix(cfg.Host, "ssh://") {
		return nil, fmt.Errorf("docker driver: %s: ssh is not supported: forward the engine's socket and use the forwarded socket",
			cfg.Host)
	}
	if cfg.Log == nil {
		quiet := logrus.New()
		quiet.SetOutput(io.Discard)
		d.cfg.Log = quiet
	}
	e, err := engine.New(cfg.Host)
	if err != nil {
		return nil, fmt.Errorf("docker driver: %w", err)
	}
	d.engine = e
	d.agentOOM = runtime.OwnOOMScoreAdj()
	d.images = image.NewStore(e, d.credentials, cfg.Pulled, d.cfg.Log)
	d.inventory.changed.TrustsSilence = true
	d.fence = fence.New(cfg.FenceDir)
	if cfg.FenceDir != "" {
		if err := d.fence.Recover(); err != nil {
			d.cfg.Log.WithError(err).Warn("failed to start the fence process, which stops containers when the agent is down")
		}
	}
	return d, nil
}

// Name returns "docker".
func (d *Driver) Name() string { return "docker" }

// Check fails if the engine does not answer within five seconds.
func (d *Driver) Check(ctx context.Context) error { return d.engine.Ping(ctx) }

// EngineVersion returns the release of the engine, or "" if it has not answered yet.
func (d *Driver) EngineVersion() string {
	if conn := d.engine.Current(); conn != nil {
		return conn.System.ServerVersion
	}
	return ""
}

// claim reserves a container name for one start, until release is called. It returns false if another start has reserved the name.
func (d *Driver) claim(name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.starting[name] > 0 {
		return false
	}
	d.starting[name] = 1
	return true
}

// retain adds a reference to a container name that the caller has claimed, so that the claim lasts until one more call of release.
func (d *Driver) retain(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.starting[name]++
}

// release drops a reference to a claimed container name. With the last one the name is free.
func (d *Driver) release(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.starting[name]--
	if d.starting[name] <= 0 {
		delete(d.starting, name)
	}
}

// isClaimed reports whether a start of the container with that name is under way.
func (d *Driver) isClaimed(name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.starting[name] > 0
}

// Detach implements [runtime.Detacher]. Gateways that are open stay so.
func (d *Driver) Detach() error { return d.fence.Detach() }
