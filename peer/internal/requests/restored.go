package requests

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/state"
)

// takenVolume lists an awaited or lost volume that the node on has just taken. The reason of that node's entry warns if tasks do
// not find data there, or if newer names a node with newer data.
func (rq *Requests) takenVolume(ctx context.Context, name string, on api.Node, newer string) ([]api.VolumeCopy, error) {
	key := record.VolumeKey{Name: name, Engine: rq.state.View().Node(on.ID).Engine()}
	limited, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()
	taken := rq.state.View().Index.Volume(key)
	for ; (taken == nil || taken.Removed) && limited.Err() == nil; taken = rq.state.View().Index.Volume(key) {
		select { // the record comes by gossip
		case <-limited.Done():
		case <-time.After(20 * time.Millisecond):
		}
	}
	all, err := rq.Volume(ctx, name)
	if taken != nil && !taken.Replica { // the removal of the awaited record may still be on its way
		all = slices.DeleteFunc(all, func(v api.VolumeCopy) bool { return v.Engine == record.FormerEngine })
	}
	for i := range all {
		switch {
		case taken == nil || all[i].Engine != key.Engine:
		case taken.Replica:
			all[i].Reason = reason.New(reason.TakenReplica, on.Name, name).String()
		case newer != "":
			all[i].Reason = reason.New(reason.TakenOlder, newer).String()
		case taken.TakenEmpty:
			all[i].Reason = reason.New(reason.TakenEmpty, on.Name).String()
		}
	}
	return all, err
}
