// Package requests does what users ask of a node: it implements [api.Service].
//
// Most requests read or change the state of this node. What only another node has, such as logs, they ask that node
// for. [Requests.Reply] answers there.
package requests

import (
	"sync"
	"time"

	"github.com/exitae337/orchestergo/bidding/auctions"
	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/peer/internal/images"
	"github.com/exitae337/orchestergo/peer/internal/mesh"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// Requests answers users, and other nodes that ask on behalf of their users. Open has to be called before most requests.
type Requests struct {
	*state.State
	auctioneer *auctions.Auctioneer
	names      *mesh.Names
	images     *images.Images   // nil if this node copies none
	commands   *p2p.StreamLimit // those that run in tasks of this node
	asides     sync.Mutex       // held while files of what was set aside are read and written
	meter      meter            // of what this machine uses
	nextSecret sync.Mutex       // held while the next secret of the cluster is read or written
}

// New returns what answers the requests to a node.
func New(s *state.State) *Requests {
	return &Requests{State: s, commands: p2p.NewStreamLimit(rpc.MaxCommands, rpc.MaxCommands)}
}

// Open makes the parts of the node known that only some requests need. Copies is nil if the node copies no images.
func (p *Requests) Open(auctioneer *auctions.Auctioneer, names *mesh.Names, copies *images.Images) {
	p.auctioneer, p.names, p.images = auctioneer, names, copies
	_, _ = p.meter.read(time.Now()) // the first mean begins here; where it fails, so do later ones
	p.serveExec()
}
