package docker

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

var (
	_ runtime.ImageDriver    = (*Driver)(nil)
	_ runtime.RegistryDriver = (*Driver)(nil)
)

// HasImage reports whether the engine had the image at most half a minute ago. It waits at most a tenth of a second for the engine.
func (d *Driver) HasImage(name string) bool { return d.images.Has(name) }

// Prepare pulls the image of spec if it is missing or for another platform, or if spec.Pull is "always". Like Start, it fails if spec
// asks for rights that the node does not allow.
func (d *Driver) Prepare(ctx context.Context, spec runtime.Spec, progress func(api.TaskState, string)) error {
	if err := d.permit(spec.Access); err != nil {
		return err
	}
	if spec.Image == "" {
		return errors.New("driver docker needs an image")
	}
	return d.images.Prepare(ctx, spec.Image, spec.Pull, progress)
}

// Digest returns the digest that the registry has for the name of an image. For an image that came from no registry it returns the
// image's ID if the image was transferred between nodes, and otherwise "".
func (d *Driver) Digest(ctx context.Context, name string) (string, error) {
	return d.images.Digest(ctx, name)
}

// UseLogins sets the function that returns the cluster's login for a registry. The driver uses that login if this node has no
// credentials of its own, or if the registry refuses them.
func (d *Driver) UseLogins(login func(registry string) (api.Login, bool)) {
	d.credentials.UseLogins(login)
}

// FindImage returns the image that a task with that image name would run, or an error that wraps runtime.ErrNoImage.
func (d *Driver) FindImage(ctx context.Context, name string) (runtime.Image, error) {
	return d.images.Find(ctx, name)
}

// SaveImage returns an archive of the image with that ID, as docker save writes it, without tags. The caller closes it.
func (d *Driver) SaveImage(ctx context.Context, id string) (io.ReadCloser, error) {
	return d.images.Save(ctx, id)
}

// LoadImage adds the image with that ID from an archive of SaveImage, and returns the ID that the image has on this engine. It fails
// with runtime.ErrOtherImage if the archive holds anything else.
func (d *Driver) LoadImage(ctx context.Context, id string, archive *os.File) (string, error) {
	return d.images.Load(ctx, id, archive)
}

// NameImage lets tasks use the image i under a name, which may have a tag, a digest or both.
func (d *Driver) NameImage(ctx context.Context, i runtime.Image, name string) error {
	return d.images.Name(ctx, i, name)
}

// AdoptImage lets Tidy remove the image of that name once no job needs it, as if this agent had pulled it.
func (d *Driver) AdoptImage(ctx context.Context, name string) error { return d.images.Adopt(ctx, name) }

// Tidy removes the images that this agent has pulled and that nothing has needed for the duration keep, or sooner if the engine's disk
// is nearly full. needed has the names of the images that jobs need now, and spare those that go only if the disk is still nearly
// full, the last first. Tidy returns how many bytes it freed. Call it every few minutes.
func (d *Driver) Tidy(ctx context.Context, needed, spare []string, keep time.Duration) (freed int64, err error) {
	return d.images.Tidy(ctx, needed, spare, keep)
}

// RemoveFiles removes the images in which orch deploy has packed files to mount, if this agent has brought them. It is for a node that
// leaves its cluster. If other nodes of the cluster have tasks on this engine, the images stay, since those tasks may need them.
func (d *Driver) RemoveFiles(ctx context.Context) error {
	others, err := d.Siblings(ctx)
	if err != nil || len(others) > 0 {
		return err
	}
	return d.images.RemoveFiles(ctx)
}

// useTransferred makes p name its image by the ID under which it was transferred from another node. It reports whether that changed p,
// so that another try at creating the container can succeed.
func (d *Driver) useTransferred(ctx context.Context, p *plan) bool {
	ref, ok := d.images.Resolve(ctx, p.image)
	if !ok || ref == p.config.Image {
		return false
	}
	p.config.Image = ref
	return true
}
