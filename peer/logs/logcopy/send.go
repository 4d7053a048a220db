package logcopy

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/rpc"
)

const (
	maxOffers    = 64 // in one request
	failurePause = 2 * time.Second

	// A request carries more bytes of copies while the node responds quickly, so that a slow link stays usable for gossip and logs.
	minRequestData = 8 << 10
	maxRequestData = 256 << 10
	quickResponse  = 150 * time.Millisecond

	firstRefusalPause = 15 * time.Second // until a copy is offered again to the nodes that have refused it; it doubles each time
)

// A placement is what this node knows about where one copy is.
type placement struct {
	id   ID
	info fileInfo

	holders  []api.NodeID // the other nodes that have the copy, or are getting it
	refusers []api.NodeID // the nodes that have no space for it
	pending  int          // the number of unfinished transfers

	retryAt      time.Time     // when the refusers may be asked again
	refusalPause time.Duration // the last pause before that

	sent     chan struct{} // for a new copy: closed when no transfer is left, and nil afterwards
	unstored []byte        // the file of a new copy, if this node could not store it
}

// A transfer offers one copy to one node.
type transfer struct {
	*placement
	isWanted bool // the node is known or expected to lack the copy
	chunk    int  // how many bytes the next offer carries
	offset   int  // how many bytes the node has
}

// A target is a node to which this node sends copies.
type target struct {
	fresh, repairs []*transfer // fresh copies go first, because reports wait for them
	isSending      bool
	budget         int       // how many bytes of copies a request may carry
	pausedUntil    time.Time // after a failed request, other nodes get the copies
}

// placeNew starts to send a copy that was just made. The channel is closed when no transfer is left.
func (k *Keeper) placeNew(p *placement) <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	sent := p.sent
	if p.unstored == nil {
		k.placements[p.id] = p
	}
	k.place(p)
	return sent
}

// place offers a copy to as many more nodes as it needs. The caller holds k.mu.
func (k *Keeper) place(p *placement) {
	wanted := wantedHolders - 1
	if p.unstored != nil {
		wanted = wantedHolders
	}

	if len(p.holders) < wanted {
		if time.Now().After(p.retryAt) {
			p.refusers = nil
		}
		for _, node := range Rank(p.id, k.state.AliveIDs()) {
			isTried := slices.Contains(p.holders, node) || slices.Contains(p.refusers, node)
			if len(p.holders) < wanted && !isTried {
				k.offer(p, node)
			}
		}
	}

	if len(p.holders) < wanted && len(p.refusers) > 0 {
		k.planAt(p.retryAt)
	}
	if p.pending == 0 && p.sent != nil {
		close(p.sent)
		p.sent = nil
	}
}

// planAt makes sure that a repair looks at all copies no later than at the given time. The caller holds k.mu.
func (k *Keeper) planAt(at time.Time) {
	if k.nextPlan.IsZero() || at.Before(k.nextPlan) {
		k.nextPlan = at
	}
}

// offer queues the transfer of a copy to a node, unless that node is paused. The caller holds k.mu.
func (k *Keeper) offer(p *placement, node api.NodeID) {
	to := k.targets[node]
	if to == nil {
		to = &target{budget: minRequestData}
		k.targets[node] = to
	}
	if time.Now().Before(to.pausedUntil) {
		k.planAt(to.pausedUntil)
		return
	}

	p.holders = append(p.holders, node)
	p.pending++
	if p.sent != nil {
		to.fresh = append(to.fresh, &transfer{placement: p, isWanted: true})
	} else {
		to.repairs = append(to.repairs, &transfer{placement: p})
	}

	if !to.isSending {
		to.isSending = true
		k.spawn(func(ctx context.Context) { k.sendQueued(ctx, node, to) })
	}
}

// sendQueued sends requests to a node until its queues are empty.
func (k *Keeper) sendQueued(ctx context.Context, node api.NodeID, to *target) {
	for ctx.Err() == nil {
		transfers, offers := k.nextOffers(to)
		if len(transfers) == 0 {
			return
		}

		for i, t := range transfers {
			offers[i].Data = k.nextData(t)
		}
		began := time.Now()
		resp, err := rpc.OfferLogCopies.Call(ctx, k.state.RPC, node, rpc.LogCopiesRequest{Offers: offers})
		k.adaptBudget(to, offers, time.Since(began))
		if err != nil || len(resp.Received) != len(offers) {
			k.state.Log.WithError(err).WithField("to", node).Debug("cannot send copies of the output of tasks")
			k.abandon(node, to, transfers)
			continue
		}
		k.advance(node, to, transfers, offers, resp.Received)
	}
}

// adaptBudget sets how much the next request to a node may carry, given the last one and how long it took.
func (k *Keeper) adaptBudget(to *target, offers []rpc.LogCopyOffer, took time.Duration) {
	sent := 0
	for _, offer := range offers {
		sent += len(offer.Data)
	}

	k.mu.Lock()
	defer k.mu.Unlock()
	if took > 2*quickResponse {
		to.budget = max(to.budget/2, minRequestData)
	} else if took < quickResponse {
		to.budget = min(max(to.budget, 2*sent), maxRequestData)
	}
}

// nextOffers takes the transfers for one request from a node's queues, and returns them with their offers, which lack the data.
func (k *Keeper) nextOffers(to *target) (transfers []*transfer, offers []rpc.LogCopyOffer) {
	k.mu.Lock()
	defer k.mu.Unlock()

	queue := &to.fresh
	if len(to.fresh) == 0 {
		queue = &to.repairs
	}

	data := 0
	for _, t := range *queue {
		if t.isWanted {
			t.chunk = min(t.info.size-t.offset, to.budget)
		}
		data += t.chunk
		if len(offers) == maxOffers || data > to.budget {
			break
		}

		holders := slices.Clone(t.holders)
		if t.unstored == nil {
			holders = append(holders, k.state.ID)
		}
		transfers = append(transfers, t)
		offers = append(offers, rpc.LogCopyOffer{ID: t.id, Size: t.info.size, Finished: t.info.finished, Holders: holders, Offset: t.offset})
	}

	*queue = (*queue)[len(transfers):]
	to.isSending = len(transfers) > 0
	return transfers, offers
}

// nextData returns the bytes for the next offer of a transfer. It returns nil if the copy cannot be read.
func (k *Keeper) nextData(t *transfer) []byte {
	if !t.isWanted {
		return nil
	}
	if t.unstored != nil {
		return t.unstored[t.offset:][:t.chunk]
	}

	file, err := os.Open(k.store.path(t.id))
	if errors.Is(err, fs.ErrNotExist) {
		k.store.remove(t.id)
	}
	if err != nil {
		return nil
	}
	defer file.Close()

	data := make([]byte, t.chunk)
	if _, err := file.ReadAt(data, int64(t.offset)); err != nil {
		return nil
	}
	return data
}

// advance applies a node's response to the transfers of one request.
func (k *Keeper) advance(node api.NodeID, to *target, transfers []*transfer, offers []rpc.LogCopyOffer, received []int) {
	k.mu.Lock()
	defer k.mu.Unlock()

	for i, t := range slices.Backward(transfers) {
		isUnreadable := t.isWanted && offers[i].Data == nil
		switch {
		case received[i] == t.info.size:
			t.pending--
			k.place(t.placement)
		case received[i] < 0 || received[i] > t.info.size || isUnreadable:
			t.noteRefusal(node)
			k.cancel(t, node)
		default:
			t.isWanted = true
			t.offset = received[i]
			if t.sent != nil {
				to.fresh = slices.Insert(to.fresh, 0, t)
			} else {
				to.repairs = slices.Insert(to.repairs, 0, t)
			}
		}
	}
}

// noteRefusal keeps the copy from being offered to the node for a while.
func (p *placement) noteRefusal(node api.NodeID) {
	if len(p.refusers) == 0 {
		p.refusalPause = min(max(2*p.refusalPause, firstRefusalPause), recheckEvery)
	}
	p.refusers = append(p.refusers, node)
	p.retryAt = time.Now().Add(p.refusalPause)
}

// abandon gives all copies for a node that has failed to respond to other nodes.
func (k *Keeper) abandon(node api.NodeID, to *target, transfers []*transfer) {
	k.mu.Lock()
	defer k.mu.Unlock()

	all := slices.Concat(transfers, to.fresh, to.repairs)
	to.fresh, to.repairs = nil, nil
	to.pausedUntil = time.Now().Add(failurePause)
	for _, t := range all {
		k.cancel(t, node)
	}
}

// cancel ends a transfer that has not succeeded, and offers the copy to the next node. The caller holds k.mu.
func (k *Keeper) cancel(t *transfer, node api.NodeID) {
	t.holders = slices.DeleteFunc(t.holders, func(holder api.NodeID) bool { return holder == node })
	t.pending--
	k.place(t.placement)
}
