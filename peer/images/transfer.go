package images

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/distribution/reference"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/runtime"
)

// transfer is an image that is on its way to this node.
type transfer struct {
	done      chan struct{}
	isStandby bool         // it fetches a standby copy, and so makes no room
	detail    atomic.Value // the latest progress message, a string
	localID   string       // the image's ID in the local engine; like err, valid only once done is closed
	err       error
}

// transferKey returns the key under which concurrent transfers of an image are merged.
func transferKey(image runtime.Image) string { return cmp.Or(image.Content, image.ID) }

// canSend reports whether the node's engine can save the image.
func (s Source) canSend() bool { return !s.Incomplete }

// Transfer fetches an image into the local engine from one of the sources, and lets tasks use it under name.
// Sources whose image differs from that of the first are not used. If a transfer of the image is in progress,
// Transfer waits for that one. It calls tell often with progress messages.
func (i *Images) Transfer(ctx context.Context, name string, from []Source, tell func(string)) error {
	image, err := i.fetchOnce(ctx, from, tell)
	if err != nil {
		return err
	}
	return i.name(ctx, image, name, from[0])
}

// name lets tasks use a transferred image under a name, and exchanges its IDs with the other nodes.
func (i *Images) name(ctx context.Context, image runtime.Image, name string, source Source) error {
	if err := i.cfg.Engine.NameImage(ctx, image, name); err != nil {
		return err
	}
	i.exchangeIDs(ctx, image, source)
	return nil
}

// withConfirmedTag returns the pinned name under which to keep an image from the source. A job can put any tag before a digest, even
// one that another project runs, so the tag stays only if the source has it on that image. Otherwise the image gets a tag of its own,
// since docker image prune removes images without one.
func (i *Images) withConfirmedTag(ctx context.Context, pinned string, source Source) string {
	tag, digest, _ := strings.Cut(pinned, "@")
	named, err := reference.ParseNormalizedNamed(tag)
	if err != nil {
		return pinned // the engine refuses this name
	}

	found := i.Find(ctx, tag, []peer.ID{source.Node})
	if len(found) > 0 && found[0].ID == source.ID {
		return pinned
	}
	return fmt.Sprintf("%s:orch-%.12s@%s", reference.FamiliarName(named), strings.TrimPrefix(source.ID, "sha256:"), digest)
}

// fetchOnce gets the image of the first source, or waits for a transfer of it that is in progress. It returns the image with its local
// ID, and with those of the sources as other IDs.
func (i *Images) fetchOnce(ctx context.Context, from []Source, tell func(string)) (runtime.Image, error) {
	image := from[0].Image
	from = slices.DeleteFunc(slices.Clone(from), func(s Source) bool { return !s.Same(image) })

	localID, err := i.merge(ctx, transferKey(image), tell, func(tell func(string)) (string, error) { return i.fetch(ctx, from, tell) })
	if err != nil {
		return runtime.Image{}, err
	}

	image.ID = localID
	image.OtherIDs = nil
	for _, s := range from {
		image.OtherIDs = append(image.OtherIDs, s.IDs()...)
	}
	slices.Sort(image.OtherIDs)
	image.OtherIDs = slices.Compact(image.OtherIDs)
	return image, nil
}

// merge calls fetch and returns its result, unless a transfer with that key is in progress. Then it returns the result of that one.
func (i *Images) merge(ctx context.Context, key string, tell func(string), fetch func(tell func(string)) (string, error)) (string, error) {
	for {
		i.mu.Lock()
		t, exists := i.transfers[key]
		if !exists {
			t = &transfer{done: make(chan struct{}), isStandby: isForStandby(ctx)}
			i.transfers[key] = t
		}
		i.mu.Unlock()

		if !exists {
			t.localID, t.err = fetch(func(detail string) {
				t.detail.Store(detail)
				tell(detail)
			})
			i.mu.Lock()
			delete(i.transfers, key)
			i.mu.Unlock()
			close(t.done)
			return t.localID, t.err
		}

		if err := t.wait(ctx, tell); err != nil {
			return "", err
		}

		// This caller retries if the one that began the transfer has given up.
		if gaveUp := errors.Is(t.err, context.Canceled) || t.isStandby && IsFull(t.err); !gaveUp {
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

// fetch gets an image from the sources, which all have the same one, and returns its local ID. It downloads nothing if the engine has
// the image, under whichever ID.
func (i *Images) fetch(ctx context.Context, from []Source, tell func(string)) (localID string, err error) {
	// The content and the layers of a multi-platform image describe only the sender's variant.
	image := from[0].Image
	if len(image.OtherArchs) > 0 {
		image.Content = ""
		image.Layers = nil
	}

	if local, ok := i.findSame(ctx, image); ok {
		return local.ID, nil
	}

	d := &download{images: i, path: i.partPath(transferKey(image)), tell: tell}
	d.sources = slices.DeleteFunc(slices.Clone(from), func(s Source) bool { return !s.canSend() })
	if len(d.sources) == 0 {
		return "", fmt.Errorf("cannot get the image from node %s: %w", i.cfg.NameOf(from[0].Node), runtime.ErrIncomplete)
	}

	if len(image.Layers) > 0 {
		d.skip, _ = i.cfg.Engine.CountImageLayers(ctx, image.Layers) // after an error, all layers are sent
	}
	return d.run(ctx)
}

// findSame returns a complete image of the local engine that has the same content as image.
func (i *Images) findSame(ctx context.Context, image runtime.Image) (runtime.Image, bool) {
	local, err := i.cfg.Engine.FindImage(ctx, image.ID)
	if err == nil && !local.Incomplete && local.For(i.cfg.Arch) {
		return local, true
	}
	if image.Content == "" {
		return runtime.Image{}, false
	}

	local, err = i.cfg.Engine.FindImageContent(ctx, image.Content)
	return local, err == nil
}
