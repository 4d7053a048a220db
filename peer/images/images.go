package images

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	findProtocol  protocol.ID = "/orch/images/find/1"  // on the main connection: who has an image
	fetchProtocol protocol.ID = "/orch/images/fetch/1" // on a data connection: an archive
	idsProtocol   protocol.ID = "/orch/images/ids/1"   // on the main connection: the IDs that engines have for an image
	takeProtocol  protocol.ID = "/orch/images/take/1"  // on a data connection: asks the receiver to fetch an image from the sender

	describeProtocol protocol.ID = "/orch/images/describe/1" // on the main connection: the platforms of an image, and the node's emulators
)

const (
	maxSavesPerNode = 2 // archives that a node sends at once to one node
	maxSaves        = 4 // archives that it sends at once to all nodes, since each keeps the engine and the disk busy

	findTimeout      = 2 * time.Second        // for an answer whether a node has an image
	idleTimeout      = 10 * time.Minute       // without data, before a transfer is given up; an engine packs a large image first
	progressInterval = 500 * time.Millisecond // between progress messages
	partRetention    = time.Hour              // how long a part of an archive stays after a transfer broke
)

var frameLimits = wire.Limits{Bytes: wire.MaxFrame, Elements: 4096}

// Config configures Images. All fields are needed.
type Config struct {
	Dir    string // for partial archives; created when needed
	Arch   string // the processor of this node, such as amd64
	Engine runtime.ImageDriver
	Tunnel *tunnel.Tunnel
	NameOf func(peer.ID) string       // the name of a node, for people
	Nodes  func(job string) []peer.ID // the other nodes that are alive, those first that may have the images of a job
	Log    logrus.FieldLogger
}

// Images transfers images from and to other nodes. It stops serving when cfg.Tunnel is closed.
type Images struct {
	cfg       Config
	roomMaker atomic.Pointer[RoomMaker]

	mu        sync.Mutex               // guards the maps
	transfers map[string]*transfer     // incoming, by [transferKey]
	saved     map[string]*savedArchive // outgoing, by the ID of the image
}

// Open begins to serve other nodes.
func Open(cfg Config) *Images {
	i := &Images{cfg: cfg, transfers: map[string]*transfer{}, saved: map[string]*savedArchive{}}
	i.removeStaleParts()
	cfg.Tunnel.Handle(findProtocol, p2p.Handler{
		Streams: p2p.NewStreamLimit(1024, 64), Limits: frameLimits, Timeout: 2 * findTimeout, Serve: i.serveFind,
	})
	cfg.Tunnel.Handle(describeProtocol, p2p.Handler{
		Streams: p2p.NewStreamLimit(1024, 64), Limits: frameLimits, Timeout: 2 * findTimeout, Serve: i.serveDescribe,
	})
	cfg.Tunnel.Handle(idsProtocol, p2p.Handler{
		Streams: p2p.NewStreamLimit(1024, 64), Limits: frameLimits, Timeout: 2 * findTimeout, Serve: i.serveIDs,
	})
	cfg.Tunnel.Handle(fetchProtocol, p2p.Handler{
		Streams: p2p.NewStreamLimit(maxSaves, maxSavesPerNode), Limits: frameLimits, Serve: i.serveFetch,
		Refusal: fetchResponse{Busy: true}, RefusalStreams: p2p.NewStreamLimit(1024, 64),
	})
	cfg.Tunnel.Handle(takeProtocol, p2p.Handler{Streams: p2p.NewStreamLimit(64, 16), Limits: frameLimits, Serve: i.serveTake})
	return i
}

// Source is a node that has an image.
type Source struct {
	Node peer.ID
	runtime.Image
}

type findRequest struct {
	Name string `json:"name"`
	Arch string `json:"arch"`
}

type findResponse struct {
	Image    *runtime.Image `json:"image,omitempty"`
	Ordinary bool           `json:"ordinary,omitempty"` // the image is no standby copy
}

// Find asks nodes at the same time whether they have an image for the processor of this one. The
// result has the order of nodes.
func (i *Images) Find(ctx context.Context, name string, nodes []peer.ID) []Source {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	answers := make([]findResponse, len(nodes))
	var asking sync.WaitGroup
	for at, node := range nodes {
		asking.Go(func() {
			err := i.cfg.Tunnel.Request(ctx, node, frameLimits, findProtocol, findRequest{name, i.cfg.Arch}, &answers[at])
			if err != nil {
				i.cfg.Log.WithError(err).WithField("peer", node).Debug("failed to query a node for an image")
			}
		})
	}
	asking.Wait()
	var found []Source
	for at, a := range answers {
		if a.Image != nil {
			a.Image.Standby = !a.Ordinary
			found = append(found, Source{nodes[at], *a.Image})
		}
	}
	return found
}

func (i *Images) serveFind(ctx context.Context, s *p2p.Stream) error {
	var q findRequest
	if err := s.Receive(&q); err != nil {
		return err
	}
	found, err := i.cfg.Engine.FindImage(ctx, q.Name)
	if err != nil || !found.For(q.Arch) {
		return s.Send(findResponse{})
	}
	return s.Send(findResponse{Image: &found, Ordinary: !found.Standby})
}

// partPath returns the path of the file into which the transfer with that key downloads.
func (i *Images) partPath(key string) string {
	return filepath.Join(i.cfg.Dir, filepath.Base(key)+".tar")
}

// removeStaleParts removes partial archives that no transfer has resumed within partRetention. If files remain, it
// schedules itself again.
func (i *Images) removeStaleParts() {
	i.mu.Lock()
	defer i.mu.Unlock()
	entries, _ := os.ReadDir(i.cfg.Dir) // without the folder there are none
	left := false
	for _, e := range entries {
		path := filepath.Join(i.cfg.Dir, e.Name())
		info, err := e.Info()
		if err != nil || time.Since(info.ModTime()) < partRetention || i.isTransferring(path) {
			left = true
		} else if err := os.Remove(path); err != nil {
			i.cfg.Log.WithError(err).Warn("failed to remove a partial image download")
		}
	}
	if left {
		time.AfterFunc(partRetention, i.removeStaleParts)
	}
}

// isTransferring reports whether a transfer writes the file at path. The caller holds i.mu.
func (i *Images) isTransferring(path string) bool {
	for key := range i.transfers {
		if i.partPath(key) == path {
			return true
		}
	}
	return false
}
