package volumes

// This file gathers the evidence with which the core checks a task's data before a start.

import (
	"context"
	"slices"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/runtime"
)

// findOtherData asks the live nodes for unrecorded data. It does not wait for slow nodes, whose data
// raises an alert later.
func (m *Manager) findOtherData(ctx context.Context, e *effect.FindOtherData) error {
	limited, cancel := context.WithTimeout(ctx, shortSearchTimeout)
	defer cancel()

	w := m.state.View()
	name := e.Volume.Source
	primary := w.PrimaryOf(name)

	var mu sync.Mutex // guards the effect's results
	var calls sync.WaitGroup
	for id, node := range w.Nodes {
		// The files of a leftover are no surprise, and its host directory keeps them even after a removal.
		known := w.Index.Volume(record.VolumeKey{Name: name, Engine: node.Engine()})
		keepsFiles := known != nil && !known.Copy && (known.Exists() || e.Volume.Directory() != "")
		isMoveTarget := primary != nil && primary.MigrateTo == id
		if !node.Up() || node.Engine() == w.Engine || keepsFiles || isMoveTarget {
			continue
		}

		calls.Go(func() {
			present, answered := m.hasOtherData(limited, id, e.Volume)
			mu.Lock()
			defer mu.Unlock()
			if present {
				e.Present = append(e.Present, id)
			} else if answered {
				e.Absent = append(e.Absent, id)
			}
		})
	}
	calls.Wait()

	slices.Sort(e.Present)
	slices.Sort(e.Absent)
	return ctx.Err()
}

// hasOtherData asks a node whether it has files in the volume, or in the volume's host directory.
func (m *Manager) hasOtherData(ctx context.Context, node api.NodeID, volume api.Volume) (present, answered bool) {
	if dir := volume.Directory(); dir != "" {
		path, err := rpc.PreparePath.Call(ctx, m.state.RPC, node, rpc.PathRequest{Path: dir})
		return path.Found == api.PathDirectory, err == nil
	}

	// A volume that orch has created may hold an unfinished transfer.
	answer := m.searchNode(ctx, node, rpc.SearchRequest{Volumes: []string{volume.Source}, Dry: true})
	hasFiles := func(find policy.Find) bool { return find.HasData() && find.Foreign && !find.Copy }
	return slices.ContainsFunc(answer.Finds, hasFiles), answer.Fault == ""
}

// checkArrival compares the moves that a volume's data has been through with the one in the effect.
func (m *Manager) checkArrival(ctx context.Context, e *effect.CheckArrival) error {
	ctx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()

	files, err := m.state.DriverWith[runtime.FilesDriver]().VolumeFiles(ctx, e.Volume)
	if err != nil {
		return err
	}
	parent, err := paths.Open(files.Dir)
	if err != nil {
		return err
	}
	defer parent.Close()

	e.Reverted, err = ancestry.WasLeftBefore(parent, ancestry.Move(e.Move))
	return err
}

// compareCopies asks the copies of a volume what they descend from. It reads the volume's timeline afterwards, because a
// snapshot is recorded there before it is sent.
func (m *Manager) compareCopies(ctx context.Context, e *effect.CompareCopies) error {
	ctx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()

	e.IsNewer = map[api.NodeID]bool{}
	for node, origin := range callEach(ctx, m, rpc.CopyOrigin, e.At, rpc.DeletionRequest{Name: e.Volume}) {
		isBehind, err := m.replicator.IsBehind(ctx, e.Volume, replicate.Origin(origin))
		if err != nil {
			return err
		}
		e.IsNewer[node] = isBehind
	}
	return nil
}

func (m *Manager) serveCopyOrigin(ctx context.Context, req rpc.DeletionRequest) (rpc.CopyOriginResponse, error) {
	if !m.canCopy {
		return rpc.CopyOriginResponse{}, errNoVolumes
	}
	origin, err := m.replicator.OriginOf(ctx, req.Name)
	return rpc.CopyOriginResponse(origin), err
}
