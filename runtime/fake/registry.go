package fake

import (
	"context"
	"errors"
	"slices"
	"time"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

var _ runtime.RegistryDriver = (*Driver)(nil)

// Registry is a fake image registry. One registry can serve several engines. The zero value has no image.
type Registry struct {
	Takes   time.Duration         // how long it takes to answer
	Err     error                 // the answer to every request, unless it is nil
	Digests map[string]string     // by the name of the image
	Pulled  []runtime.ListedImage // what each of its engines lists
}

// Digest returns the digest that d.Registry has for an image, after that registry's delay. Without a registry, all images are local.
func (d *Driver) Digest(ctx context.Context, image string) (string, error) {
	if d.Registry == nil {
		return "", nil
	}
	if !timing.Sleep(ctx, d.Registry.Takes) {
		return "", ctx.Err()
	}
	if d.Registry.Err != nil {
		return "", d.Registry.Err
	}
	digest, ok := d.Registry.Digests[image]
	if !ok {
		return "", cerrdefs.ErrNotFound.WithMessage("the registry does not have the image " + image)
	}
	return digest, nil
}

// UseLogins does nothing: this registry needs no login.
func (d *Driver) UseLogins(func(registry string) (api.Login, bool)) {}

var _ runtime.CatalogDriver = (*Driver)(nil)

// ListImages returns d.Registry.Pulled, or none without a registry.
func (d *Driver) ListImages(context.Context) ([]runtime.ListedImage, error) {
	if d.Registry == nil {
		return nil, nil
	}
	return slices.Clone(d.Registry.Pulled), nil
}

// TagDigest is [Driver.Digest], but fails without a registry.
func (d *Driver) TagDigest(ctx context.Context, image string) (string, error) {
	if d.Registry == nil {
		return "", errors.New("there is no registry")
	}
	return d.Digest(ctx, image)
}
