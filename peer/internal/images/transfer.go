package images

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/disk"
	"github.com/exitae337/orchestergo/runtime/timing"
)

const (
	retryDelay  = time.Second // after a transfer broke, or while the sources are busy
	maxFailures = 5           // failed transfers in a row without any data, before giving up
)

// errBusy means that the source node is at its limit of concurrent image transfers.
var errBusy = errors.New("it sends images to other nodes already")

// transfer is an image that is on its way to this node.
type transfer struct {
	done    chan struct{}
	detail  atomic.Value // the latest progress message, a string
	localID string       // the image's ID in the local engine; like err, valid only once done is closed
	err     error
}

// Transfer fetches an image into the local engine from one of the sources, and lets tasks use it under name.
// Sources whose image differs from that of the first are not used. If a transfer of the image is in progress,
// Transfer waits for that one. It calls tell often with progress messages.
func (i *Images) Transfer(ctx context.Context, name string, from []Source, tell func(string)) error {
	image := from[0].Image
	from = slices.DeleteFunc(slices.Clone(from), func(s Source) bool { return s.ID != image.ID })
	localID, err := i.fetchOnce(ctx, from, tell)
	if err != nil {
		return err
	}
	image.ID = localID
	return i.cfg.Engine.NameImage(ctx, image, name)
}

// fetchOnce calls fetch, or waits for a transfer of the same image that is in progress. It returns the image's
// local ID.
func (i *Images) fetchOnce(ctx context.Context, from []Source, tell func(string)) (localID string, err error) {
	id := from[0].ID
	for {
		i.mu.Lock()
		t, exists := i.transfers[id]
		if !exists {
			t = &transfer{done: make(chan struct{})}
			i.transfers[id] = t
		}
		i.mu.Unlock()
		if !exists {
			t.localID, t.err = i.fetch(ctx, from, func(detail string) {
				t.detail.Store(detail)
				tell(detail)
			})
			i.mu.Lock()
			delete(i.transfers, id)
			i.mu.Unlock()
			close(t.done)
			return t.localID, t.err
		}
		if err := t.wait(ctx, tell); err != nil {
			return "", err
		}
		if !errors.Is(t.err, context.Canceled) { // else the caller that began it has given up, and this one retries
			return t.localID, t.err
		}
	}
}

// wait returns when t has ended or, with an error, when ctx has. It passes on the progress of t.
func (t *transfer) wait(ctx context.Context, tell func(string)) error {
	tick := time.NewTicker(progressInterval)
	defer tick.Stop()
	var last any
	for {
		select {
		case <-t.done:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
			if now := t.detail.Load(); now != last {
				last = now
				tell(now.(string))
			}
		}
	}
}

// fetch gets an image from the sources, which all have the same one, and returns its local ID. When a transfer
// breaks, it resumes with the next source.
func (i *Images) fetch(ctx context.Context, from []Source, tell func(string)) (localID string, err error) {
	if localID, err := i.cfg.Engine.FindImage(ctx, from[0].ID); err == nil {
		return localID.ID, nil
	}
	for failures := 0; ; {
		s := from[0]
		name := i.cfg.NameOf(s.Node)
		localID, got, err := i.fetchFrom(ctx, s, func(detail string) { tell(detail + " from " + name) })
		switch {
		case err == nil:
			return localID, nil
		case ctx.Err() != nil:
			time.AfterFunc(partRetention, i.removeStaleParts)
			return "", ctx.Err()
		}
		err = fmt.Errorf("get the image from %s: %w", name, err)
		log := i.cfg.Log.WithError(err).WithField("image", s.ID)
		from = from[1:]
		switch {
		case errors.Is(err, runtime.ErrOtherImage):
			log.Warn("a node has sent another image than it was asked for")
			if len(from) == 0 {
				return "", err
			}
			continue
		case errors.Is(err, errBusy):
			tell("waiting for " + name + ", which sends images to other nodes")
		default:
			failures++
			if got > 0 {
				failures = 0
			}
			if failures == maxFailures {
				time.AfterFunc(partRetention, i.removeStaleParts)
				return "", err
			}
			log.Info("an image did not arrive yet, trying again")
		}
		from = append(from, s)
		timing.Sleep(ctx, retryDelay)
	}
}

// fetchFrom gets an image from one source and loads it into the engine. It returns the image's local ID, and how
// many bytes came from that source.
func (i *Images) fetchFrom(ctx context.Context, s Source, tell func(string)) (localID string, got int64, err error) {
	if err := os.MkdirAll(i.cfg.Dir, 0o700); err != nil {
		return "", 0, err
	}
	part, err := os.OpenFile(i.partPath(s.ID), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return "", 0, err
	}
	defer part.Close()
	got, err = i.receive(ctx, part, s, tell)
	if err != nil {
		return "", got, err
	}
	tell("unpacking " + api.Bytes(s.Size).String())
	defer func() { _ = os.Remove(part.Name()) }() // if that fails, removeStaleParts tries again
	localID, err = i.cfg.Engine.LoadImage(ctx, s.ID, part)
	return localID, got, err
}

// receive downloads the archive of an image into part, resuming after the bytes that part has already.
func (i *Images) receive(ctx context.Context, part *os.File, s Source, tell func(string)) (got int64, err error) {
	sum := sha256.New()
	have, err := io.Copy(sum, part)
	if err != nil {
		return 0, err
	}
	if free, err := freeDisk(i.cfg.Dir); err == nil && free < s.Size-have {
		return 0, fmt.Errorf("%s has only %s free, and the image needs %s", i.cfg.Dir, api.Bytes(free), api.Bytes(s.Size-have))
	}
	stream, err := i.cfg.Tunnel.Open(ctx, s.Node, frameLimits, fetchProtocol)
	if err != nil {
		return 0, err
	}
	defer stream.Bind(ctx)(&err)
	if err := stream.Send(fetchRequest{ID: s.ID, Have: have, Sum: hex.EncodeToString(sum.Sum(nil))}); err != nil {
		return 0, err
	}
	var a fetchResponse
	_ = stream.SetReadDeadline(time.Now().Add(idleTimeout))
	switch err := stream.Receive(&a); {
	case err != nil:
		return 0, err
	case a.Busy:
		return 0, errBusy
	case a.Error != "":
		return 0, fmt.Errorf("%.300s", a.Error)
	case a.From != have:
		if _, err := part.Seek(0, io.SeekStart); err != nil {
			return 0, err
		}
		if err := part.Truncate(0); err != nil {
			return 0, err
		}
		have = 0
	}
	var told time.Time
	for {
		_ = stream.SetReadDeadline(time.Now().Add(idleTimeout))
		b, err := stream.NextBytes()
		if err != nil || len(b) == 0 { // an empty frame is the end
			return got, err
		}
		if _, err := part.Write(b); err != nil {
			return got, err
		}
		got += int64(len(b))
		if now := time.Now(); now.Sub(told) >= progressInterval {
			told = now
			tell(progress(have+got, s.Size))
		}
	}
}

// progress returns the progress message of a transfer. It stops at 99%, since an archive is a little larger than
// its image.
func progress(have, size int64) string {
	return fmt.Sprintf("%d%% of %s", min(99, 100*have/max(1, size)), api.Bytes(size))
}

// freeDisk returns how many bytes the disk with a folder has free.
func freeDisk(dir string) (int64, error) {
	room, err := disk.RoomAt(dir)
	return room.Free, err
}
