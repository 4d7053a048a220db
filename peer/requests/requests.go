// Package requests does what users ask about jobs, tasks, nodes, secrets and tokens: it has most methods of [api.Service].
//
// Most requests read or change the state of this node. What only another node has, such as logs, they ask that node
// for, through package rpc. The handlers in this package serve them there.
//
// [LogServer] has the logs, [ImageLister] the lists of images, and [Requests] the rest.
package requests

import (
	"context"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding/auctions"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/images"
	"github.com/exitae337/orchestergo/peer/monitor"
	"github.com/exitae337/orchestergo/peer/network"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/peer/state/quarantine"
)

// Parts are the other parts of a node that requests need.
type Parts struct {
	Auctioneer *auctions.Auctioneer
	Images     *images.Images // nil if the node transfers no images
	Monitor    *monitor.Monitor
	Network    *network.Network
	Quarantine *quarantine.Store

	ImageLister *ImageLister

	// Search asks the nodes for volumes that have no record.
	Search func(ctx context.Context, request core.SearchRequest, dry bool) policy.Search
}

// Requests serves users, and other nodes that call on behalf of their users.
type Requests struct {
	state *state.State
	cfg   *state.Config      // that of state
	log   logrus.FieldLogger // that of state
	parts Parts

	uploads      uploads
	nextSecretMu sync.Mutex // held while the next secret of the cluster is read or written
}

// New returns the requests of the node with that state, and registers their RPC handlers.
func New(s *state.State, parts Parts) *Requests {
	rq := &Requests{state: s, cfg: &s.Config, log: s.Log, parts: parts}
	rq.uploads.at = map[rpc.Upload]time.Time{}
	rq.registerHandlers()
	return rq
}

// registerHandlers has this node serve the operations that other nodes call on behalf of their users.
func (rq *Requests) registerHandlers() {
	e := rq.state.RPC
	rpc.Drain.Handle(e, rq.serveDrain)
	rpc.Cordon.Handle(e, rq.serveCordon)
	rpc.Label.Handle(e, rq.serveLabel)
	rpc.StoreSecret.Handle(e, rq.serveSecret(rq.storeSecret))
	rpc.ForgetSecret.Handle(e, rq.serveSecret(rq.forgetSecret))
	rpc.UseSecret.Handle(e, rq.serveSecret(rq.useSecret))
	rpc.RestoreJob.Handle(e, rq.serveRestoreJob)
	rpc.Rebalance.Handle(e, rq.serveRebalance)
	rpc.Digest.Handle(e, rq.serveDigest)
	rpc.Nodes.HandleStream(e, rq.serveNodes)
	rpc.Containers.HandleStream(e, rq.serveContainers)
	rpc.Compose.HandleStream(e, rq.serveCompose)
	rpc.PreparePath.Handle(e, rq.servePath)
	rpc.FindUpload.Handle(e, rq.uploads.serve)
	rpc.Pending.Handle(e, rq.servePending)
	rpc.AuctionRecord.Handle(e, rq.serveAuctionRecord)
	rpc.Auctions.Handle(e, rq.serveAuctions)
}

// asAdmin returns the context for a write that a node has asked for in the name of the API token by. That node has checked the rights of
// its user.
func asAdmin(ctx context.Context, by string) context.Context {
	return api.WithCaller(ctx, api.Token{Name: by, Role: api.AdminRole})
}

// orZero returns *v, or the zero value for a field that a response lacks.
func orZero[T any](v *T) (out T) {
	if v != nil {
		out = *v
	}
	return out
}
