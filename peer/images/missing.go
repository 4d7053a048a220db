package images

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// registryTimeout is how long Missing waits for a registry, before its images count as unavailable.
// If the caller stops waiting earlier, the image is not reported as missing.
const registryTimeout = 25 * time.Second

// errMayHave ends the search for an image when a node has it, or does not respond.
var errMayHave = errors.New("a node may have the image")

// Missing reports whether this node and all others confirm that they lack an image, and no registry has it either.
// others maps each other node to its CPU architecture. With pull "never", no registry is asked.
func (i *Images) Missing(ctx context.Context, name, pull string, others map[peer.ID]string) bool {
	_, err := i.cfg.Engine.FindImage(ctx, name)
	return errors.Is(err, runtime.ErrNoImage) && i.MissingElsewhere(ctx, name, pull, others)
}

// MissingElsewhere is like [Images.Missing], whether or not this node has the image.
func (i *Images) MissingElsewhere(ctx context.Context, name, pull string, others map[peer.ID]string) bool {
	if !i.allLack(ctx, name, others) {
		return false
	}
	registry, ok := i.cfg.Engine.(runtime.RegistryDriver)
	if !ok || pull == "never" || strings.HasPrefix(name, api.FilesImage) {
		return true
	}
	asking, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	_, err := registry.Digest(asking, name)
	return err != nil && ctx.Err() == nil
}

// allLack reports whether all of the nodes answer that they lack an image for their processor.
func (i *Images) allLack(ctx context.Context, name string, nodes map[peer.ID]string) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*findTimeout)
	defer cancel()
	asking, ctx := errgroup.WithContext(ctx)
	asking.SetLimit(maxFindRequests)
	for node, arch := range nodes {
		asking.Go(func() error {
			var a findResponse
			if i.cfg.Tunnel.Request(ctx, node, frameLimits, findProtocol, findRequest{name, arch}, &a) != nil || a.Image != nil {
				return errMayHave
			}
			return nil
		})
	}
	return asking.Wait() == nil
}

// Advice tells the user how to restore an image of a job that no node and no registry has. A job that names a
// digest does not accept a rebuilt image, so it has to be updated too.
func Advice(job, image string) string {
	name, _, pinned := strings.Cut(image, "@")
	switch {
	case strings.HasPrefix(image, api.FilesImage):
		return "run orch deploy again"
	case pinned:
		return fmt.Sprintf("push it again with orch image push %[1]s; "+
			"if the image was rebuilt, also run orch update %[2]s --image %[1]s or orch deploy", name, job)
	}
	return fmt.Sprintf("if this is your own image, build it and run: orch image push %s; if a Compose file builds it, run: orch deploy", name)
}
