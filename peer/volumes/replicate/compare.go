package replicate

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/stream"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

const compareProtocol protocol.ID = "/orch/compare/1" // one stream per comparison, on a data connection

// comparison is the request with which a diverged replica asks the primary which of its files the primary lacks.
//
// It is encoded with gob, so the names and types of its fields must not change.
type comparison struct {
	Volume string
	Files  dirsync.Manifest // the replica's regular files and symbolic links, with checksums
}

// compared is the response to a comparison. Busy and Error are as in reply, so that a keepalive can be decoded as either.
//
// It is encoded with gob, so the names and types of its fields must not change.
type compared struct {
	Busy    bool
	Error   string
	Lacking []string
}

// taken is the content of [paths.PromotionFile]: the checksums that a new primary read from its disk right after its promotion, before
// any task wrote to it.
//
// It is encoded with gob, so the names and types of its fields must not change.
type taken struct {
	Identity string // the paths.Parent.Identity of the data directory that the checksums belong to
	Files    dirsync.Manifest
}

// divergedFiles returns all files of a replica, and the sorted paths of those that its primary lacks. If the primary is too old to
// compare files, all count as lacking.
func (rep *Replicator) divergedFiles(ctx context.Context, a admission) (files dirsync.Manifest, lacking []string, err error) {
	files, err = manifestOf(a)
	if err != nil {
		return nil, nil, err
	}
	if !a.hasTimeline {
		return files, slices.Sorted(maps.Keys(files)), nil
	}
	client, err := stream.Open(ctx, rep.cfg.Tunnel, a.primary, compareProtocol)
	if err != nil {
		return nil, nil, err
	}
	defer client.Close()
	var response compared
	err = client.Call(ctx, comparison{a.volume, files}, &response)
	for err == nil && response.Busy {
		response = compared{}
		err = client.Receive(ctx, &response)
	}
	if err == nil && response.Error != "" {
		err = fmt.Errorf("%.500s", response.Error)
	}
	slices.Sort(response.Lacking)
	return files, response.Lacking, err
}

// manifestOf returns the regular files and symbolic links of a replica, with their checksums.
func manifestOf(a admission) (dirsync.Manifest, error) {
	names, err := a.store.Names()
	if err != nil {
		return nil, err
	}
	state, err := a.store.SparseState()
	if err != nil {
		return nil, err
	}
	files := dirsync.Manifest{}
	for name, e := range names {
		item := dirsync.Item{Entry: dirsync.Entry{Mode: e.Mode.Type(), Size: e.Size, Link: e.Link}}
		switch {
		case e.Mode.IsRegular():
			item.Sum = state.FileSum(fmt.Sprint(e.ID))
		case e.Mode&fs.ModeSymlink == 0:
			continue
		}
		files[name] = item
	}
	return files, nil
}

// serveComparison runs on the primary, and answers one comparison.
func (rep *Replicator) serveComparison(ctx context.Context, s *p2p.Stream) error {
	if _, ok := rep.cfg.Tunnel.NodeOf(s); !ok {
		return errors.New("volume comparisons require a data connection from a node")
	}
	var request comparison
	if err := stream.NewDecoder(s.Stream).Decode(&request); err != nil {
		return err
	}
	out := gob.NewEncoder(s.Stream)
	if !api.ValidVolumeName(request.Volume) {
		return out.Encode(compared{Error: fmt.Sprintf("invalid volume name %.80q", request.Volume)})
	}
	var response compared
	done := startKeepalive(out)
	err := rep.withParent(ctx, request.Volume, func(p *paths.Parent) (err error) {
		response.Lacking, err = missingFiles(ctx, p, request.Files)
		return err
	})
	done()
	if err != nil {
		response = compared{Error: err.Error()}
	}
	return out.Encode(response)
}

// missingFiles returns the paths of those files that the volume neither has now, nor had when it was promoted. It removes all others from
// the map files.
func missingFiles(ctx context.Context, p *paths.Parent, files dirsync.Manifest) ([]string, error) {
	id, err := p.Identity()
	if err != nil {
		return nil, err
	}
	var began taken
	if ok, err := p.LoadMeta(paths.PromotionFile, &began); err != nil {
		return nil, err
	} else if ok && began.Identity == id {
		dropEqual(files, began.Files)
	}
	err = withRoot(p.Root, p.Data, func(data *os.Root) error {
		now, err := dirsync.Checksums(ctx, data, func(name string, size int64) bool {
			item, ok := files[name]
			return ok && item.Size == size
		})
		dropEqual(files, now)
		return err
	})
	return slices.Collect(maps.Keys(files)), err
}

// dropEqual deletes from files each path that others has with the same type and content.
func dropEqual(files, others dirsync.Manifest) {
	maps.DeleteFunc(files, func(name string, item dirsync.Item) bool {
		other, ok := others[name]
		if !ok || other.Mode.Type() != item.Mode.Type() || other.Link != item.Link {
			return false
		}
		return !item.Mode.IsRegular() || item.Sum != 0 && item.Sum == other.Sum
	})
}
