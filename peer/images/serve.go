package images

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	frameSize    = 256 << 10
	writeTimeout = time.Minute // a transfer is aborted if the receiver reads nothing for this long
)

// fetchRequest asks for the archive of an image.
type fetchRequest struct {
	ID   string `json:"id"`
	Have int64  `json:"have,omitempty"` // how many bytes of it the other node has already
	Sum  string `json:"sum,omitempty"`  // SHA-256 of those bytes, in hex

	Skip int `json:"skip,omitempty"` // how many of the lowest layers the receiver has
}

// fetchResponse precedes the archive of an image, which follows as frames of bytes. An empty frame ends it.
type fetchResponse struct {
	From  int64  `json:"from,omitempty"` // offset at which the archive is resumed: the request's Have, or 0
	Size  int64  `json:"size,omitempty"` // of an archive from which layers were left out; 0 for the whole image
	Busy  bool   `json:"busy,omitempty"`
	Error string `json:"error,omitempty"`
}

// serveFetch sends an archive.
func (i *Images) serveFetch(ctx context.Context, s *p2p.Stream) error {
	if _, ok := i.cfg.Tunnel.NodeOf(s); !ok {
		return errors.New("images are only sent on data connections that belong to a node")
	}
	var q fetchRequest
	if err := s.Receive(&q); err != nil {
		return err
	}
	archive, from, err := i.resume(ctx, q)
	if err != nil {
		return s.Send(fetchResponse{Error: err.Error()})
	}
	defer archive.Close()
	if err := s.Send(fetchResponse{From: from, Size: archive.size}); err != nil {
		return err
	}
	buf := make([]byte, frameSize)
	for {
		n, err := archive.Read(buf)
		_ = s.SetWriteDeadline(time.Now().Add(writeTimeout))
		if n > 0 {
			if err := s.SendBytes(buf[:n]); err != nil {
				return err
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return s.SendBytes(nil)
		case err != nil:
			return err
		}
	}
}

// resume opens the archive that q asks for, after the part that the other node has. If that part is not from the same archive, it begins
// at the start.
func (i *Images) resume(ctx context.Context, q fetchRequest) (archive outgoingArchive, from int64, err error) {
	if !strings.HasPrefix(q.ID, "sha256:") {
		return archive, 0, fmt.Errorf("invalid image ID %.80q", q.ID)
	}
	archive, err = i.openArchive(ctx, q.ID, q.Skip)
	if err != nil || q.Have <= 0 {
		return archive, 0, err
	}

	sum := sha256.New()
	if _, err := io.CopyN(sum, archive, q.Have); err == nil && hex.EncodeToString(sum.Sum(nil)) == q.Sum {
		return archive, q.Have, nil
	}

	_ = archive.Close()
	archive, err = i.openArchive(ctx, q.ID, q.Skip)
	return archive, 0, err
}

// takeRequest asks a node to get an image from the node that asks.
type takeRequest struct {
	Name  string        `json:"name"`
	Image runtime.Image `json:"image"`
}

// takeResponse reports the progress of the transfer that a takeRequest began. The last one has Done or Error.
type takeResponse struct {
	Progress string `json:"progress,omitempty"`
	Done     bool   `json:"done,omitempty"`
	Error    string `json:"error,omitempty"`
}

// Push has another node get an image of this one, and returns when tasks can use it there under the
// name. If ctx ends earlier, the other node stops too.
func (i *Images) Push(ctx context.Context, node peer.ID, name string, image runtime.Image, tell func(string)) (err error) {
	s, err := i.cfg.Tunnel.Open(ctx, node, frameLimits, takeProtocol)
	if err != nil {
		return err
	}
	defer s.Bind(ctx)(&err)
	if err := s.Send(takeRequest{name, image}); err != nil {
		return err
	}
	for {
		var a takeResponse
		_ = s.SetReadDeadline(time.Now().Add(2 * idleTimeout))
		err := s.Receive(&a)
		switch {
		case err != nil:
			return fmt.Errorf("the connection to the node was lost: %w", err)
		case a.Error != "":
			return fmt.Errorf("%.300s", a.Error)
		case a.Done:
			return nil
		}
		tell(a.Progress)
	}
}

func (i *Images) serveTake(ctx context.Context, s *p2p.Stream) error {
	from, ok := i.cfg.Tunnel.NodeOf(s)
	if !ok {
		return errors.New("images are only accepted on data connections that belong to a node")
	}
	var q takeRequest
	if err := s.Receive(&q); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := i.take(ctx, from, q, func(detail string) {
		if s.Send(takeResponse{Progress: detail}) != nil {
			cancel() // the other node has gone, or its user has given up
		}
	})
	if err != nil {
		return s.Send(takeResponse{Error: err.Error()})
	}
	return s.Send(takeResponse{Done: true})
}

func (i *Images) take(ctx context.Context, from peer.ID, q takeRequest, tell func(string)) error {
	if !q.Image.For(i.cfg.Arch) {
		return fmt.Errorf("the image is for %.20s, but this node is %s", q.Image.Arch, i.cfg.Arch)
	}

	// The name of an image of files is a hash of them. Its content differs, since each node that packs them adds the time.
	if api.IsFilesImage(q.Name) {
		if local, err := i.cfg.Engine.FindImage(ctx, q.Name); err == nil && !local.Incomplete {
			return nil
		}
	}
	return i.Transfer(ctx, q.Name, []Source{{from, q.Image}}, tell)
}
