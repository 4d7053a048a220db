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
)

const (
	retryPause = time.Second // after a transfer broke, or while the sources are busy
	maxBreaks  = 5           // in a row without any data
)

// errBusy says that a node sends as many archives as it can.
var errBusy = errors.New("it sends images to other nodes already")

// transfer is an image that is on its way to this node.
type transfer struct {
	done   chan struct{}
	detail atomic.Value // a string: how far it is
	here   string       // the ID that the image has got; like err, only to be read when done is closed
	err    error
}

// Copy gets an image for the engine from one of the sources, and lets tasks use it under a name. Sources
// of another image than the first one are not used. If the image is on its way already, Copy waits for
// that. It calls tell often while there is progress.
func (i *Images) Copy(ctx context.Context, name string, from []Source, tell func(string)) error {
	image := from[0].Image
	from = slices.DeleteFunc(slices.Clone(from), func(s Source) bool { return s.ID != image.ID })
	here, err := i.share(ctx, from, tell)
	if err != nil {
		return err
	}
	image.ID = here
	return i.cfg.Engine.NameImage(ctx, image, name)
}

// share calls fetch, or waits for a call for the same image that is under way.
func (i *Images) share(ctx context.Context, from []Source, tell func(string)) (here string, err error) {
	id := from[0].ID
	for {
		i.mu.Lock()
		t, exists := i.underWay[id]
		if !exists {
			t = &transfer{done: make(chan struct{})}
			i.underWay[id] = t
		}
		i.mu.Unlock()
		if !exists {
			t.here, t.err = i.fetch(ctx, from, func(detail string) {
				t.detail.Store(detail)
				tell(detail)
			})
			i.mu.Lock()
			delete(i.underWay, id)
			i.mu.Unlock()
			close(t.done)
			return t.here, t.err
		}
		if err := t.wait(ctx, tell); err != nil {
			return "", err
		}
		if !errors.Is(t.err, context.Canceled) { // else whoever had begun it does not want it any more
			return t.here, t.err
		}
	}
}

// wait returns when t has ended or, with an error, when ctx has. It passes on the progress of t.
func (t *transfer) wait(ctx context.Context, tell func(string)) error {
	tick := time.NewTicker(tellEvery)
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

// fetch gets an image from the sources, which all have the same. When the connection with one breaks, it
// goes on with the next.
func (i *Images) fetch(ctx context.Context, from []Source, tell func(string)) (here string, err error) {
	if here, err := i.cfg.Engine.FindImage(ctx, from[0].ID); err == nil {
		return here.ID, nil
	}
	for breaks := 0; ; {
		s := from[0]
		name := i.cfg.NameOf(s.Node)
		here, got, err := i.fetchFrom(ctx, s, func(detail string) { tell(detail + " from " + name) })
		switch {
		case err == nil:
			return here, nil
		case ctx.Err() != nil:
			time.AfterFunc(partKept, i.tidy)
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
			if breaks++; got > 0 {
				breaks = 0
			}
			if breaks == maxBreaks {
				time.AfterFunc(partKept, i.tidy)
				return "", err
			}
			log.Info("an image did not arrive yet, trying again")
		}
		from = append(from, s)
		select {
		case <-ctx.Done():
		case <-time.After(retryPause):
		}
	}
}

// fetchFrom gets an image from one source. Got is how many bytes came from there.
func (i *Images) fetchFrom(ctx context.Context, s Source, tell func(string)) (here string, got int64, err error) {
	if err := os.MkdirAll(i.cfg.Dir, 0o700); err != nil {
		return "", 0, err
	}
	part, err := os.OpenFile(i.part(s.ID), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return "", 0, err
	}
	defer part.Close()
	if got, err = i.receive(ctx, part, s, tell); err != nil {
		return "", got, err
	}
	tell("unpacking " + api.Bytes(s.Size).String())
	defer func() { _ = os.Remove(part.Name()) }() // if that fails, tidy tries again
	here, err = i.cfg.Engine.LoadImage(ctx, s.ID, part)
	return here, got, err
}

// receive gets the archive of an image, except for what part has of it.
func (i *Images) receive(ctx context.Context, part *os.File, s Source, tell func(string)) (got int64, err error) {
	sum := sha256.New()
	have, err := io.Copy(sum, part)
	if err != nil {
		return 0, err
	}
	if free, err := freeDisk(i.cfg.Dir); err == nil && free < s.Size-have {
		return 0, fmt.Errorf("%s has only %s free, and the image needs %s", i.cfg.Dir, api.Bytes(free), api.Bytes(s.Size-have))
	}
	stream, err := i.cfg.Links.Open(ctx, s.Node, frameLimits, fetchProtocol)
	if err != nil {
		return 0, err
	}
	defer stream.Bind(ctx)(&err)
	if err := stream.Send(fetchQuestion{ID: s.ID, Have: have, Sum: hex.EncodeToString(sum.Sum(nil))}); err != nil {
		return 0, err
	}
	var a fetchAnswer
	_ = stream.SetReadDeadline(time.Now().Add(silence))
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
		_ = stream.SetReadDeadline(time.Now().Add(silence))
		b, err := stream.NextBytes()
		if err != nil || len(b) == 0 { // an empty frame is the end
			return got, err
		}
		if _, err := part.Write(b); err != nil {
			return got, err
		}
		got += int64(len(b))
		if now := time.Now(); now.Sub(told) >= tellEvery {
			told = now
			tell(progress(have+got, s.Size))
		}
	}
}

// progress is how much of an image has arrived. Its archive is a little larger than the image.
func progress(have, size int64) string {
	return fmt.Sprintf("%d%% of %s", min(99, 100*have/max(1, size)), api.Bytes(size))
}

// freeDisk returns how many bytes the disk with a folder has free.
func freeDisk(dir string) (int64, error) {
	room, err := disk.RoomAt(dir)
	return room.Free, err
}
