package migrate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/gossip/tunnel"
	"github.com/exitae337/orchestergo/peer/volume/aside"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/internal/timeline"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/runtime"
)

const migrateProtocol protocol.ID = "/orch/carry/1" // on a data connection: one volume

const (
	partialTTL       = time.Hour // how long a copy that is not whole stays after its stream ended
	progressInterval = 500 * time.Millisecond
)

// Config configures Carry. All fields but Left and Vacate are needed.
type Config struct {
	Dir    string // for notes about copies that are not whole; Carry makes it
	Engine runtime.FilesDriver
	Links  *tunnel.Links
	// Prepare gets what the tasks of a job need to start, such as images.
	Prepare func(ctx context.Context, job string) error
	// Removed reports whether a volume of this node is about to be deleted.
	Removed func(name string) bool
	// Left returns when tasks left a volume of this node, or the zero time. It may be nil.
	Left func(name string) time.Time
	// Vacate sets aside the copy that this node has of a volume, which is about to get data. It may be nil.
	Vacate func(ctx context.Context, name string) error
	Turns  *paths.Turns  // shared with others that change volumes
	Aside  *aside.Keeper // of what a volume had before
	Log    logrus.FieldLogger
}

// Carry sends volumes to other nodes, and receives theirs. It ends with cfg.Links.
type Carry struct {
	cfg Config
}

// Open begins to serve other nodes.
func Open(cfg Config) *Carry {
	c := &Carry{cfg: cfg}
	cfg.Links.Handle(migrateProtocol, p2p.Handler{Streams: p2p.NewStreamLimit(64, 16), Answer: c.serve})
	c.removeAbandoned()
	return c
}

// Check returns those of the volumes that this node has with data of somebody else, so that they cannot come from
// another node. It fails if this node can neither send nor receive volumes.
func (c *Carry) Check(ctx context.Context, names []string) (foreign []string, err error) {
	for _, name := range names {
		own, err := c.isForeign(ctx, name)
		if err != nil {
			return nil, err
		}
		if own {
			foreign = append(foreign, name)
		}
	}
	return foreign, nil
}

func (c *Carry) isForeign(ctx context.Context, name string) (bool, error) {
	v, err := c.cfg.Engine.VolumeFiles(ctx, name)
	if errors.Is(err, runtime.ErrNoVolume) {
		return false, nil
	}
	if err != nil {
		if lost, fault := c.cfg.Engine.LostVolumes(ctx, []string{name}); fault == nil && len(lost) == 0 {
			return true, nil // it is there, and nobody can say what is in it
		}
		return false, err
	}
	p, err := paths.Open(v.Dir)
	if err != nil {
		return false, err
	}
	defer p.Close()
	return c.hasForeignData(name, p)
}

// hasForeignData reports whether a volume has data that somebody has put there. Data that tasks have left are not such, also if the
// machine was set back to a snapshot of them, or something is mounted in them.
func (c *Carry) hasForeignData(name string, p *paths.Parent) (bool, error) {
	has, err := p.Content()
	if err != nil || has != paths.Foreign {
		return false, err
	}
	var left time.Time
	if c.cfg.Left != nil {
		left = c.cfg.Left(name)
	}
	return left.IsZero() || p.CheckReplaceable() == nil && !p.UnchangedSince(left), nil
}

// Lost returns those of the volumes that the engine should have and does not. It fails if this node cannot read the others.
func (c *Carry) Lost(ctx context.Context, names []string) (lost []string, err error) {
	for _, name := range names {
		v, err := c.cfg.Engine.VolumeFiles(ctx, name)
		if errors.Is(err, runtime.ErrNoVolume) {
			lost = append(lost, name)
			continue
		}
		if err != nil {
			return nil, err
		}
		if _, err := os.Stat(v.Dir); err != nil {
			return nil, err
		}
	}
	return lost, nil
}

// message is one message to the node that receives a volume. The first one has Volume.
type message struct {
	Volume   string
	Life     int64             // for the engine, if it has no such volume yet
	Dir      string            // of the node, if the volume stands for that
	Jobs     []string          // whose tasks come with it
	Timeline timeline.Timeline // so that the copies of the volume go on following it
	Outdated bool              // see Volume
	Sparse   bool              // the sender knows tree.State.Sparse; one of the third release does not

	Step dirsync.Step
	End  bool // of a round
	Last bool // nobody writes to the volume any more, and the copy is to take its place
}

// reply answers the first message, and each End.
type reply struct {
	Error string

	Foreign bool  // there is such a volume, with data of somebody else
	Made    int64 // what the engine has noted with the volume
	Free    int64 // bytes on the disk
	Has     dirsync.State
}

func (r reply) err() error {
	if r.Error == "" {
		return nil
	}
	return fmt.Errorf("%.500s", r.Error)
}

// isNotExist reports whether an error says that a file does not exist.
func isNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }
