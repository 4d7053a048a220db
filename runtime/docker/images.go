package docker

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

var (
	_ runtime.StandbyDriver  = (*Driver)(nil)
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
		return errors.New("the docker driver requires an image")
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

// FindImageContent returns a complete image with that content hash, or an error that wraps runtime.ErrNoImage.
func (d *Driver) FindImageContent(ctx context.Context, content string) (runtime.Image, error) {
	return d.images.FindContent(ctx, content)
}

// CountImageLayers returns how many of the lowest of these layers an archive for LoadImage can leave out.
func (d *Driver) CountImageLayers(ctx context.Context, layers []string) (int, error) {
	return d.images.CountLayers(ctx, layers)
}

// AddImageIDs lets jobs pin the image with that ID by the IDs that other engines have for it.
func (d *Driver) AddImageIDs(ctx context.Context, id string, others []string) error {
	return d.images.AddIDs(ctx, id, others)
}

// SaveImage returns an archive of the image with that ID, as docker save writes it, without tags. The caller closes it.
func (d *Driver) SaveImage(ctx context.Context, id string) (io.ReadCloser, error) {
	return d.images.Save(ctx, id)
}

// LoadImage adds the image with that ID from an archive of SaveImage, and returns the ID that the image has on this engine.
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

// MarkStandby implements [runtime.StandbyDriver].
func (d *Driver) MarkStandby(ctx context.Context, names []string, since time.Time) error {
	return d.images.MarkStandby(ctx, names, since)
}

// ListStandby implements [runtime.StandbyDriver].
func (d *Driver) ListStandby(ctx context.Context, names []string) ([]runtime.StandbyCopy, error) {
	return d.images.ListStandby(ctx, names)
}

// RemoveStandby implements [runtime.StandbyDriver].
func (d *Driver) RemoveStandby(ctx context.Context, id string) (removed bool, err error) {
	return d.images.RemoveStandby(ctx, id)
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

// An imageDefaults has the settings of an image that the driver needs before it creates a container.
type imageDefaults struct {
	entrypoint, cmd []string
	volumes         map[string]struct{}
}

// defaultsOf returns the settings of the image that the engine knows by ref. Docker 28 reports none for an image that lacks blobs,
// although it can run it. They are then read from a temporary container, since a task must not miss a VOLUME.
func (d *Driver) defaultsOf(ctx context.Context, conn *engine.Conn, ref string) (imageDefaults, error) {
	in, err := conn.ImageInspect(ctx, ref)
	if err != nil {
		return imageDefaults{}, err
	}

	isHidden := in.Os == "" && in.Descriptor != nil // only the containerd store has a descriptor
	switch {
	case isHidden:
		return d.defaultsOfContainer(ctx, conn, ref)
	case in.Config == nil:
		return imageDefaults{}, nil
	}
	return imageDefaults{in.Config.Entrypoint, in.Config.Cmd, in.Config.Volumes}, nil
}

// defaultsOfContainer returns the settings that a container of the image ref gets from it.
func (d *Driver) defaultsOfContainer(ctx context.Context, conn *engine.Conn, ref string) (imageDefaults, error) {
	config := &container.Config{Image: ref, Labels: map[string]string{labelHelper: d.cfg.Cluster}}
	host := &container.HostConfig{NetworkMode: "none"}
	name := d.secretsName() + "-" + rand.Text()
	created, err := conn.ContainerCreate(ctx, config, host, nil, nil, name)

	hasCommand := !cerrdefs.IsInvalidArgument(err) // the engine creates no container without one
	if !hasCommand {
		config.Cmd = []string{"none"}
		created, err = conn.ContainerCreate(ctx, config, host, nil, nil, name)
	}
	if err != nil {
		return imageDefaults{}, err
	}
	defer func() { _ = conn.ContainerRemove(ctx, created.ID, container.RemoveOptions{RemoveVolumes: true}) }()

	temporary, err := conn.ContainerInspect(ctx, created.ID)
	if err != nil {
		return imageDefaults{}, err
	}
	if !hasCommand {
		temporary.Config.Cmd = nil
	}
	return imageDefaults{temporary.Config.Entrypoint, temporary.Config.Cmd, temporary.Config.Volumes}, nil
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
