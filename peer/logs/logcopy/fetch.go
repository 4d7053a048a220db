package logcopy

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/rpc"
)

const (
	maxAsked  = 2 * wantedHolders // how many nodes are asked for a copy; nodes that have joined since may rank before its holders
	fetchPart = 32 << 10          // how many bytes of a copy one response carries
)

// fetchOrRecord returns the file for a copy that this node lacks. The log comes last, since a power cut may have damaged it, and a copy of
// it would replace the good ones.
func (k *Keeper) fetchOrRecord(ctx context.Context, container action.Container) ([]byte, error) {
	file, err := k.fetch(ctx, k.idOf(&container))
	if errors.Is(err, ErrNoCopy) {
		return k.record(ctx, container)
	}
	return file, err
}

// fetch returns the verified file of a copy from another node. It returns [ErrNoCopy] only if all nodes that it has asked have answered.
func (k *Keeper) fetch(ctx context.Context, id ID) ([]byte, error) {
	nodes := Rank(id, k.state.AliveIDs())
	failure := ErrNoCopy
	for _, node := range nodes[:min(len(nodes), maxAsked)] {
		var file []byte
		err := rpc.FetchLogCopy.Stream(ctx, k.state.RPC, node, id, func(part rpc.LogCopyPart) error {
			file = append(file, part.Data...)
			if len(file) > maxFileSize {
				return errNoSpace
			}
			return nil
		})
		if err == nil && verify(file) == nil {
			return file, nil
		}

		if code := api.CodeOf(err); code == api.NodeUnreachable || code == api.TooMany {
			failure = err
		}
	}
	return nil, cmp.Or(ctx.Err(), failure)
}

// serveFetch sends the file of a copy, or nothing if this node has none.
func (k *Keeper) serveFetch(_ context.Context, id ID, send func(rpc.LogCopyPart) error) (last rpc.LogCopyPart, _ error) {
	id, ok := k.store.find(id)
	if !ok {
		return last, nil
	}
	file, err := os.ReadFile(k.store.path(id))
	if err != nil {
		return last, err
	}

	for part := range slices.Chunk(file, fetchPart) {
		if err := send(rpc.LogCopyPart{Data: part}); err != nil {
			return last, err
		}
	}
	return last, nil
}
