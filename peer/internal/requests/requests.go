// Package requests does what users ask of a node: it implements [api.Service].
//
// Most requests read or change the state of this node. What only another node has, such as logs, they ask that node
// for, through package rpc. The handlers in this package serve them there.
package requests

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/bidding/auctions"
	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/peer/internal/alerting"
	"github.com/exitae337/orchestergo/peer/internal/certifier"
	"github.com/exitae337/orchestergo/peer/internal/httpproxy"
	"github.com/exitae337/orchestergo/peer/internal/images"
	"github.com/exitae337/orchestergo/peer/internal/mesh"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/internal/stats"
	"github.com/exitae337/orchestergo/peer/internal/survey"
)

// Requests serves users, and other nodes that call on behalf of their users. Open has to be called before most requests.
type Requests struct {
	state *state.State
	cfg   *state.Config      // that of state
	log   logrus.FieldLogger // that of state

	auctioneer   *auctions.Auctioneer
	mesh         *mesh.Mesh
	images       *images.Images       // nil if this node transfers no images
	survey       *survey.Survey       // finds faults of replicas and images; nil until UseSurvey
	certifier    *certifier.Certifier // has the certificates of the domains; nil until UseDomains
	proxy        *httpproxy.Proxy     // serves them; nil until UseDomains
	commands     *p2p.StreamLimit     // limits the commands that users run in tasks of this node
	meter        meter                // measures what this machine uses
	watcher      *alerting.Watcher    // knows what needs attention
	quarantineMu sync.Mutex           // held while the files of quarantined jobs are read and written
	nextSecretMu sync.Mutex           // held while the next secret of the cluster is read or written

	tasks    *stats.Meter                        // measures what the tasks of this node use
	exported atomic.Pointer[prometheus.Gatherer] // see ExportMetrics
}

// New returns the api.Service of the node with that state.
func New(s *state.State) *Requests {
	rq := &Requests{state: s, cfg: &s.Config, log: s.Log, commands: p2p.NewStreamLimit(rpc.MaxCommands, rpc.MaxCommands)}
	rq.watcher = alerting.New(s, rq.conditions, rq.certificates)
	return rq
}

// Open hands over the parts of the node that only some requests need, and registers the RPC handlers. Transfers is nil if the node
// transfers no images.
func (rq *Requests) Open(auctioneer *auctions.Auctioneer, services *mesh.Mesh, transfers *images.Images) {
	rq.auctioneer, rq.mesh, rq.images = auctioneer, services, transfers
	rq.tasks = stats.NewMeter(rq.measureTasks)
	_, _ = rq.meter.read(time.Now()) // the first mean begins here; where it fails, so do later ones
	rq.registerHandlers()
	rq.serveExec()
}
