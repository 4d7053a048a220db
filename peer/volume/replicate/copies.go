package replicate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/gossip/tunnel"
	"github.com/exitae337/orchestergo/peer/volume/aside"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/internal/timeline"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/runtime"
)

const replicateProtocol protocol.ID = "/orch/copies/1" // on a data connection: the volumes of one load

// Config configures Copies. Freezer, Known, Fault, Notify, Now and Dir may be left out.
type Config struct {
	Engine runtime.FilesDriver
	// Freezer holds containers while the last changes are found. Without it, programs that write meanwhile can make copies
	// that never were.
	Freezer runtime.Freezer
	Links   *tunnel.Links
	// Prepare gets what the tasks of a job need to start, such as images.
	Prepare func(ctx context.Context, job string) error
	// Takes reports whether this node is to have a copy of a volume whose home is the other node, and what the engine should
	// note with a volume that it makes for that.
	Takes func(volume string, home peer.ID) (life int64, ok bool)
	Turns *paths.Turns  // shared with others that change volumes
	Aside *aside.Keeper // of data that would be replaced
	// Known says what the cluster knows of a volume.
	Known func(volume string) Known
	// Fault tells the cluster what this node keeps failing to do with a volume, and with an empty text that all is well.
	Fault func(volume, text string)
	// Notify tells the cluster of an event about a volume of this node.
	Notify func(volume string, t api.EventType, text string)
	Now    func() time.Time // the wall clock; nil is time.Now
	Dir    string           // for notes on which copies this node has; Copies makes it
	Log    logrus.FieldLogger
}

// Copies keeps copies of the volumes of this node on others, and has copies of theirs.
type Copies struct {
	cfg Config

	mu     sync.Mutex // guards the fields below
	groups map[string]*volumeGroup
	closed bool
	open   sync.WaitGroup // loads with connections

	undeleted sync.Map // volumes of which the cluster was told that they cannot be deleted
	failures  failureCounts

	changing sync.RWMutex // held for reading while copies change, and for writing while there are to be views of them
}

// Open begins to serve other nodes. The caller must call Close before it closes cfg.Links.
func Open(cfg Config) *Copies {
	c := &Copies{cfg: cfg, groups: map[string]*volumeGroup{}, failures: failureCounts{count: map[string]int{}}}
	cfg.Links.Handle(replicateProtocol, p2p.Handler{Streams: p2p.NewStreamLimit(1024, 256), Answer: c.serve})
	cfg.Links.Handle(compareProtocol, p2p.Handler{Streams: p2p.NewStreamLimit(64, 16), Answer: c.serveComparison})
	return c
}

// Close ends all transfers to other nodes.
func (c *Copies) Close() {
	c.mu.Lock()
	c.closed = true
	for _, l := range c.groups {
		l.cancel()
	}
	c.mu.Unlock()
	c.open.Wait()
}

// version is what this node says of itself in the first message and in the reply to that. From version 1 on, a node knows
// reply.Names, message.Part, message.Changes and [tree.State.Sparse]. The third release says nothing, which is version 0.
const version = 1

// message is one message to a node that has copies. The first one has Volumes.
type message struct {
	Volumes   []string            // of the load, sorted
	Dirs      []string            // of the node, for volumes that stand for such; "" for others
	Jobs      []string            // whose tasks would start there
	Timelines []timeline.Timeline // of each volume; nil from the third release

	Volume int // in Volumes, to whose copy Step belongs
	Step   dirsync.Step
	Part   map[string]dirsync.Entry // in place of Step: some of the Names that the next moment has for that volume

	// The copies are complete with all steps so far, and show this moment, in ns since 1970. Without Names and Changes, nothing
	// has changed since the last one.
	At      int64
	Names   []map[string]dirsync.Entry // of each volume
	Changes []map[string]dirsync.Entry // in place of Names: those that differ from the last moment, see [tree.Source.Changes]

	Version int // in the first message
}

// reply answers the first message, and each with a moment.
type reply struct {
	Busy bool // this is no answer yet: the node gets images, or reads what it has

	Error   string
	Refused bool  // see ErrRefused
	Newer   bool  // see ErrNewer
	Clock   int64 // the time there, in ns since 1970; 0 from the third release

	Made  []int64 // what the engine has noted with each volume
	Free  int64   // bytes on the disk
	At    int64   // the moment that the copies show, in ns since 1970; 0 or less if they show none
	Has   []dirsync.State
	Names []map[string]dirsync.Entry // of each copy, with its own IDs of files

	Version int
}

func (r reply) err() error {
	if r.Error == "" {
		return nil
	}
	if r.Newer {
		return ErrNewer
	}
	if r.Refused {
		return fmt.Errorf("%w: %.500s", ErrRefused, r.Error)
	}
	return fmt.Errorf("%.500s", r.Error)
}

// ErrRefused is in Updated.Failed for a node that cannot have a first copy: its disk is too small, or it has a volume of that
// name with data of somebody else.
var ErrRefused = errors.New("it can have no copy")

// Update says which copies to bring up to date. The node must be the home of the volumes.
type Update struct {
	Volumes  []string      // all named volumes of a load
	Jobs     []string      // whose tasks would start where the copies are
	To       []peer.ID     // nodes that are to have copies; others get no more differences
	MaxPause time.Duration // how long containers may stand still
	// Last says that the tasks have stopped, and that these copies are about to take the place of the volumes. Then all files are
	// read that are not settled (see package tree), however long that takes.
	Last bool
	Tell func(string) // is told how far a first copy is, often; may be nil
}

// Updated says how an update went.
type Updated struct {
	At     time.Time                    // the moment that the copies show; zero if none is up to date
	Pause  time.Duration                // how long the containers stood still; 0 if nothing had changed
	Sent   int64                        // bytes of compressed changes, for each node whose copies were up to date before
	Made   map[peer.ID]map[string]int64 // what the engines have noted with the volumes, by name
	Failed map[peer.ID]error            // nodes whose copies are older, or not whole yet
}

// Update brings the copies of a load up to date. If no copy is whole yet, it waits for the first one. Later ones are made in the
// background, and Failed says how far they are.
func (c *Copies) Update(ctx context.Context, u Update) (out Updated, err error) {
	l, end, err := c.lockGroup(ctx, u)
	if err != nil {
		return out, err
	}
	defer end()
	if u.Last {
		if err := l.markTransferred(ctx); err != nil {
			return out, err
		}
	}
	l.sent = 0
	l.awaitFirstReplica(ctx, u.Tell)
	if out.At, out.Pause, err = l.update(ctx, u); l.reconnect(u) { // the only copies were there, and their node has started anew
		l.awaitFirstReplica(ctx, u.Tell)
		out.At, out.Pause, err = l.update(ctx, u)
	}
	out.Sent, out.Made, out.Failed = l.sent, map[peer.ID]map[string]int64{}, map[peer.ID]error{}
	for _, id := range u.To {
		r := l.remotes[id]
		if r.isCaughtUp() && r.made != nil {
			out.Made[id] = map[string]int64{}
			for i, name := range l.names {
				out.Made[id][name] = r.made[i]
			}
		}
		if why := r.staleReason(); why != nil {
			out.Failed[id] = why
		} else if err != nil {
			out.Failed[id] = err
		}
	}
	l.dropFailed()
	return out, err
}

// isValidGroup reports whether names can be those of a load.
func isValidGroup(names []string) bool {
	return len(names) > 0 && len(names) <= 256 && slices.IsSorted(names) && len(slices.Compact(slices.Clone(names))) == len(names)
}

var errClosed = errors.New("this node is stopping")
