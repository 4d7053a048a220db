package logcopy

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
)

// incomingTimeout is how long a node keeps the first parts of a copy whose sender has gone silent.
const incomingTimeout = time.Minute

// An incomingCopy has the parts of a copy that have arrived so far.
type incomingCopy struct {
	data    []byte
	grownAt time.Time
}

// serveOffers stores the copies that another node sends. It confirms only those that are on disk.
func (k *Keeper) serveOffers(ctx context.Context, req rpc.LogCopiesRequest) (rpc.LogCopiesResponse, error) {
	if req.HasLostCopies {
		k.mu.Lock()
		k.losers = append(k.losers, rpc.From(ctx))
		k.mu.Unlock()
	}

	received := make([]int, len(req.Offers))
	for i, offer := range req.Offers {
		received[i] = k.receive(offer)
	}

	k.store.flush()
	for i, offer := range req.Offers {
		if received[i] == offer.Size && !k.store.hasFile(offer.ID, offer.Size) {
			received[i] = rpc.LogCopyRefused
		}
	}

	state.Signal(k.wake)
	return rpc.LogCopiesResponse{Received: received}, nil
}

// receive takes one offer. It returns how many bytes of the copy this node has, or [rpc.LogCopyRefused].
func (k *Keeper) receive(offer rpc.LogCopyOffer) int {
	if !isValid(offer.ID) || offer.Size <= 0 || offer.Size > maxFileSize {
		return rpc.LogCopyRefused
	}
	if k.store.hasFile(offer.ID, offer.Size) {
		return offer.Size
	}

	file := k.assemble(offer)
	if len(file) < offer.Size {
		if !k.store.fits(offer.Size, offer.Finished) {
			return rpc.LogCopyRefused
		}
		return len(file)
	}
	if len(file) > offer.Size || verify(file) != nil {
		return rpc.LogCopyRefused
	}

	// The placement comes first, or a repair could find the copy without its holders.
	k.noteHolders(offer)
	if k.store.put(offer.ID, offer.Finished, file) != nil {
		return rpc.LogCopyRefused
	}
	return offer.Size
}

// assemble adds the data of an offer to the earlier parts of its copy, if it continues them. It returns all parts so far.
func (k *Keeper) assemble(offer rpc.LogCopyOffer) []byte {
	k.mu.Lock()
	defer k.mu.Unlock()

	parts := k.incoming[offer.ID]
	if parts == nil {
		parts = &incomingCopy{}
	}
	if offer.Offset == len(parts.data) {
		parts.data = append(parts.data, offer.Data...)
		parts.grownAt = time.Now()
	}

	if len(parts.data) > 0 && len(parts.data) < offer.Size {
		k.incoming[offer.ID] = parts
	} else {
		delete(k.incoming, offer.ID)
	}
	return parts.data
}

// noteHolders records which other nodes have a copy, according to its sender.
func (k *Keeper) noteHolders(offer rpc.LogCopyOffer) {
	others := slices.DeleteFunc(slices.Clone(offer.Holders), func(node api.NodeID) bool { return node == k.state.ID })
	alive := k.state.AliveIDs()
	isDown := func(node api.NodeID) bool { return !slices.Contains(alive, node) }

	k.mu.Lock()
	defer k.mu.Unlock()
	k.placements[offer.ID] = &placement{id: offer.ID, info: fileInfo{size: offer.Size, finished: offer.Finished}, holders: others}
	if len(others) < min(wantedHolders-1, len(alive)) || slices.ContainsFunc(others, isDown) {
		k.planAt(time.Now())
	}
}
