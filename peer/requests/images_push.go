package requests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// pushesAtOnce is how many nodes get an image at the same time. More would not be faster, since it all
// comes from this one.
const pushesAtOnce = 4

// PushImage hands an image of this node to others, see api.Service.
func (rq *Requests) PushImage(ctx context.Context, push api.ImagePush, each func(api.ImageCopy) error) error {
	if err := rq.Ready(ctx); err != nil {
		return err
	}
	d := rq.state.DriverWith[runtime.ImageDriver]()
	if d == nil || rq.parts.Images == nil {
		return api.Errorf(api.NotSupported, "node %s does not run containers", rq.cfg.Name)
	}
	to, err := rq.nodesToPushTo(ctx, d, push.Nodes)
	if err != nil {
		return err
	}
	image, err := d.FindImage(ctx, push.Image)
	if err == nil && !rq.mayUseImage(ctx, push.Image) {
		// All versions of orch deploy respond to this code by uploading the files.
		return api.Errorf(api.ImageNotFound, "token %s has not uploaded %s", api.CallerOf(ctx).Name, push.Image)
	}
	if errors.Is(err, runtime.ErrNoImage) {
		return api.Errorf(api.ImageNotFound, "node %s has no image %s", rq.cfg.Name, push.Image).
			WithHint("build the image there, or connect to a node that has it; to copy it from another host, run: "+
				"docker save %s | ssh NODE docker load", push.Image)
	}
	if err == nil {
		err = d.NameImage(ctx, image, push.Image) // from now on, jobs name this image by its ID too
	}
	if err == nil && push.Temporary {
		err = d.AdoptImage(ctx, push.Image)
	}
	if err != nil {
		return err
	}
	var telling sync.Mutex
	work, ctx := errgroup.WithContext(ctx)
	work.SetLimit(pushesAtOnce)
	for _, n := range to {
		tell := func(c api.ImageCopy) error {
			telling.Lock()
			defer telling.Unlock()
			c.Node, c.NodeName = n.ID, n.Name
			return each(c)
		}
		work.Go(func() error {
			if !image.For(n.Arch) {
				why := fmt.Sprintf("the image is for %s, but the node's platform is linux/%s", image.Architectures(), n.Arch)
				return tell(api.ImageCopy{Error: why, WrongPlatform: true})
			}

			// Errors of reports of progress are ignored: the last report shows whether anybody listens.
			err := rq.pushTo(ctx, n, push.Image, image, func(detail string) { _ = tell(api.ImageCopy{Progress: detail}) })
			if err != nil {
				return tell(api.ImageCopy{Error: err.Error()})
			}
			return tell(api.ImageCopy{Done: true})
		})
	}
	return work.Wait()
}

// CountImageLayers returns how many layers of an image the engine of this node has, see api.Service.
func (rq *Requests) CountImageLayers(ctx context.Context, image api.ImageLayers) (api.PresentLayers, error) {
	d := rq.state.DriverWith[runtime.ImageDriver]()
	if d == nil {
		return api.PresentLayers{}, api.Errorf(api.NotSupported, "node %s does not run containers", rq.cfg.Name)
	}

	count, err := d.CountImageLayers(ctx, image.Layers)
	return api.PresentLayers{Present: count}, err
}

// LoadImage gives the engine of this node an image of a client, see api.Service.
func (rq *Requests) LoadImage(ctx context.Context, load api.ImageLoad, archive io.Reader) error {
	if err := load.Validate(); err != nil {
		return err
	}
	if err := rq.Ready(ctx); err != nil {
		return err
	}
	if rq.state.DriverWith[runtime.ImageDriver]() == nil || rq.parts.Images == nil {
		return api.Errorf(api.NotSupported, "node %s does not run containers", rq.cfg.Name).WithHint("connect to a node that runs containers")
	}
	if err := rq.parts.Images.Load(ctx, load, archive); err != nil {
		return err
	}
	rq.uploads.add(uploadBy(api.CallerOf(ctx), load.Image))
	return nil
}

// nodesToPushTo returns the other nodes of those names, or all that are alive and can run containers.
func (rq *Requests) nodesToPushTo(ctx context.Context, d runtime.Driver, names []string) (to []api.Node, err error) {
	for _, name := range names {
		n, err := rq.Node(ctx, name)
		if err != nil {
			return nil, err
		}
		to = append(to, n)
	}
	if len(names) == 0 {
		all, err := rq.Nodes(ctx)
		if err != nil {
			return nil, err
		}
		to = slices.DeleteFunc(all, func(n api.Node) bool { return n.Status == api.NodeFailed || !slices.Contains(n.Drivers, d.Name()) })
	}
	return slices.DeleteFunc(to, func(n api.Node) bool { return n.Self }), nil
}

func (rq *Requests) pushTo(ctx context.Context, n api.Node, name string, image runtime.Image, tell func(string)) error {
	pid, err := rq.state.RPC.PeerID(n.ID)
	if err != nil || n.Status == api.NodeFailed {
		return fmt.Errorf("node %s is unreachable", n.Name)
	}
	if !slices.Contains(n.Drivers, rq.state.DriverWith[runtime.ImageDriver]().Name()) {
		return fmt.Errorf("node %s has no working container engine", n.Name)
	}
	return rq.parts.Images.Push(ctx, pid, name, image, tell)
}
