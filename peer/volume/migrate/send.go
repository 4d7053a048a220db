package migrate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/tunnel"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/internal/stream"
	"github.com/exitae337/orchestergo/peer/volume/internal/timeline"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/runtime"
)

// Rounds go on until one is short, since the last round takes about as long as the one before.
const (
	shortRound = time.Second
	maxRounds  = 6
)

// Volume is a named volume that is to be carried.
type Volume struct {
	Name string
	Life int64    // for the engine of the other node, if it has no such volume yet
	Jobs []string // whose tasks come with it
	// Outdated says that tasks have left the volume of the other node, so that it is set aside whatever it has.
	Outdated bool
}

// Sending is a volume on its way to another node. It is not safe for concurrent use.
type Sending struct {
	// Foreign says that the node has a volume of that name with data of somebody else. Then nothing is sent.
	Foreign bool
	Made    int64 // what the engine of the node has noted with the volume

	name   string
	engine runtime.FilesDriver
	client *stream.Client
	parent *paths.Parent
	data   *os.Root
	source *dirsync.Source
	free   int64 // on the disk of the node
}

// Begin begins to carry a volume of this node to another one. The caller must call Close.
func (c *Carry) Begin(ctx context.Context, to peer.ID, v Volume) (*Sending, error) {
	s := &Sending{name: v.Name, engine: c.cfg.Engine}
	if err := s.begin(ctx, c.cfg.Links, to, v); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Sending) begin(ctx context.Context, via *tunnel.Links, to peer.ID, v Volume) error {
	here, err := s.engine.VolumeFiles(ctx, v.Name)
	if err != nil {
		return err
	}
	if s.parent, err = paths.Open(here.Dir); err != nil {
		return err
	}
	if s.data, err = s.parent.OpenRoot(s.parent.Data); err != nil {
		return err
	}
	if s.client, err = stream.Open(ctx, via, to, migrateProtocol); err != nil {
		return err
	}
	past, err := timeline.Load(s.parent)
	if err != nil {
		return err
	}
	has, err := s.call(ctx, message{Volume: v.Name, Life: v.Life, Dir: here.Stands(), Jobs: v.Jobs, Timeline: past, Sparse: true, Outdated: v.Outdated})
	if err != nil {
		return err
	}
	s.Foreign, s.Made, s.free = has.Foreign, has.Made, has.Free
	s.source = dirsync.NewSource(s.data, has.Has)
	s.source.Throttled = true
	return nil
}

// Close ends the transfer. What the other node has stays there for a while, unless it is whole.
func (s *Sending) Close() {
	if s.client != nil {
		s.client.Close()
	}
	if s.data != nil {
		_ = s.data.Close()
	}
	if s.parent != nil {
		_ = s.parent.Close()
	}
}

func (s *Sending) call(ctx context.Context, m message) (r reply, err error) {
	if err := s.client.Call(ctx, m, &r); err != nil {
		return r, err
	}
	return r, r.err()
}

// Approach sends the volume while programs write to it, until little is missing. It calls tell with how far it is.
func (s *Sending) Approach(ctx context.Context, tell func(string)) error {
	for range maxRounds {
		began := time.Now()
		if err := s.round(ctx, false, tell); err != nil {
			return err
		}
		if time.Since(began) < shortRound {
			break
		}
	}
	return nil
}

// Finish sends the rest, when no program writes to the volume any more. Then the other node has all data.
func (s *Sending) Finish(ctx context.Context) error {
	here, err := s.engine.VolumeFiles(ctx, s.name)
	if err != nil {
		return err
	}
	if len(here.Writers) > 0 {
		return fmt.Errorf("container %s still writes to volume %s", strings.Join(here.Writers, ", "), s.name)
	}
	if err := s.round(ctx, true, func(string) {}); err != nil {
		return err
	}
	return s.parent.MarkTransferred(s.parent.Data)
}

func (s *Sending) round(ctx context.Context, last bool, tell func(string)) error {
	defer context.AfterFunc(ctx, s.client.Close)()
	var told time.Time
	s.source.Progress = func(r dirsync.Round) error {
		if r.Read == 0 && r.Allocated-r.Present > s.free && !last {
			return fmt.Errorf("its disk has only %s free, and volume %s needs %s", api.Bytes(s.free), s.name, api.Bytes(r.Allocated))
		}
		if now := time.Now(); now.Sub(told) >= progressInterval {
			told = now
			tell(fmt.Sprintf("%d%% of %s", min(99, 100*r.Read/max(1, r.Allocated)), api.Bytes(r.Allocated)))
		}
		return ctx.Err()
	}
	_, err := s.source.Round(last, func(step dirsync.Step) error {
		return s.client.Send(message{Step: step})
	})
	if err != nil {
		return errors.Join(ctx.Err(), err)
	}
	_, err = s.call(ctx, message{End: true, Last: last})
	return err
}
