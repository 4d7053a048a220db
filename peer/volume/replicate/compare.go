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
	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/internal/stream"
	"github.com/exitae337/orchestergo/peer/volume/paths"
)

const compareProtocol protocol.ID = "/orch/compare/1" // on a data connection: one comparison

// comparison asks the home of a volume which files of a copy it lacks.
type comparison struct {
	Volume string
	Files  dirsync.Manifest // the regular files and symbolic links
}

// compared is the answer. The fields that a reply has too mean the same.
type compared struct {
	Busy    bool
	Error   string
	Lacking []string
}

// taken has the checksums that a home has read from its disk when it began with a copy, before any task wrote to that.
type taken struct {
	Identity string // of the directory that it is about
	Files    dirsync.Manifest
}

// divergedFiles returns the files of a copy, and the names of those that its home does not have, sorted. That is all of them if the home
// cannot tell.
func (c *Copies) divergedFiles(ctx context.Context, a admission) (files dirsync.Manifest, lacking []string, err error) {
	if files, err = manifestOf(a); err != nil {
		return nil, nil, err
	}
	if !a.hasTimeline {
		return files, slices.Sorted(maps.Keys(files)), nil
	}
	l, err := stream.Open(ctx, c.cfg.Links, a.primary, compareProtocol)
	if err != nil {
		return nil, nil, err
	}
	defer l.Close()
	var answer compared
	err = l.Call(ctx, comparison{a.volume, files}, &answer)
	for err == nil && answer.Busy {
		answer = compared{}
		err = l.Receive(ctx, &answer)
	}
	if err == nil && answer.Error != "" {
		err = fmt.Errorf("%.500s", answer.Error)
	}
	slices.Sort(answer.Lacking)
	return files, answer.Lacking, err
}

// manifestOf returns the regular files and symbolic links of a copy, with their checksums.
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

// serveComparison answers a comparison.
func (c *Copies) serveComparison(ctx context.Context, s *p2p.Stream) error {
	if _, ok := c.cfg.Links.NodeOf(s); !ok {
		return errors.New("volumes are only compared for a node that asks on a data connection")
	}
	var q comparison
	if err := stream.NewDecoder(s.Stream).Decode(&q); err != nil {
		return err
	}
	out := gob.NewEncoder(s.Stream)
	if !api.ValidVolumeName(q.Volume) {
		return out.Encode(compared{Error: fmt.Sprintf("%.80q is not the name of a volume", q.Volume)})
	}
	var answer compared
	done := startKeepalive(out)
	err := c.withParent(ctx, q.Volume, func(p *paths.Parent) (err error) {
		answer.Lacking, err = missingFiles(ctx, p, q.Files)
		return err
	})
	done()
	if err != nil {
		answer = compared{Error: err.Error()}
	}
	return out.Encode(answer)
}

// missingFiles lists those of the files that a volume neither has now, nor had when its tasks began to use it. It takes them out of files.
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

// dropEqual takes those out of files that others has with the same name and content.
func dropEqual(files, others dirsync.Manifest) {
	maps.DeleteFunc(files, func(name string, item dirsync.Item) bool {
		other, ok := others[name]
		return ok && other.Mode.Type() == item.Mode.Type() && other.Link == item.Link && (!item.Mode.IsRegular() || item.Sum != 0 && item.Sum == other.Sum)
	})
}
