package deploy

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime/oci"
)

// checkUpload fails if an image is built on this machine and has to be uploaded to a node, but the token is not that of an admin.
func (d *command) checkUpload(ctx context.Context, c cli.Client) error {
	builds := d.plan.Builds()
	if len(builds) == 0 || !d.remote || !notAdmin(ctx, c) {
		return nil
	}
	return d.needsAdmin(builds[0].Name)
}

// needsAdmin returns the error for a token that may not send the image of that service.
func (d *command) needsAdmin(service string) error {
	return api.Errorf(api.Forbidden, "%s cannot be deployed, and nothing was changed: the image of %s is built on this machine, and sending it to %s needs the token of an admin",
		d.plan.Project, service, d.self.Name).
		WithHint("use a token with the role admin. Or push the image to a registry, name it as image in the file, and run orch deploy --no-build")
}

// distributeTree distributes a directory that a service mounts read-only to all nodes, as an image. If this machine is a node, the
// image is imported with the docker command; otherwise the directory is uploaded as an archive.
func (d *command) distributeTree(ctx context.Context, c cli.Client, t compose.Tree, service string) error {
	if !d.remote {
		if err := d.importTree(ctx, t); err != nil {
			return err
		}
	}
	return d.distribute(ctx, c, t.Image, "what "+service+" mounts",
		func() error { return upload(ctx, c, api.ImageLoad{Image: t.Image}, t.Archive) })
}

// distributeImage distributes the image that was built for a service to all nodes.
func (d *command) distributeImage(ctx context.Context, c cli.Client, image, service string) error {
	return d.distribute(ctx, c, image, "the image of "+service, func() error {
		id, err := d.imageID(ctx, image)
		if err != nil {
			return err
		}

		load := api.ImageLoad{Image: image, ID: id}
		if d.uploadNewLayers(ctx, c, load) {
			return nil
		}
		return upload(ctx, c, load, func(w io.Writer) error { return d.dockerTo(ctx, nil, nil, w, "save", id) })
	})
}

// uploadNewLayers uploads an image without the layers that the node has, and reports whether that has worked. It does not if the node has
// none of them, runs an earlier release, or needs them after all. The whole image has to be sent then, which also reports any lasting error.
func (d *command) uploadNewLayers(ctx context.Context, c cli.Client, load api.ImageLoad) bool {
	present, all, err := d.presentLayers(ctx, c, load.ID)
	if err != nil || present == 0 {
		return false
	}

	file, err := os.CreateTemp("", "orch-image-")
	if err != nil {
		return false
	}
	defer file.Close()
	_ = os.Remove(file.Name()) // so that nothing is left if the command is killed

	archive, err := d.saveTo(ctx, load.ID, file)
	if err != nil {
		return false
	}
	if uploadWithout(ctx, c, load, archive, present) == nil {
		return true
	}

	// After a change was reverted, the node has all layers. But it may have got the top one from another node, in another compression.
	if present == all && all > 1 && uploadWithout(ctx, c, load, archive, all-1) == nil {
		return true
	}

	d.say("%s could not complete the image from the layers that it has, so all of it is sent", d.self.Name)
	return false
}

// presentLayers returns how many of the lowest layers of the local image id the node has, and how many the image has.
func (d *command) presentLayers(ctx context.Context, c cli.Client, id string) (present, all int, err error) {
	counter, err := cli.As[api.ImageLayerCounter](c)
	if err != nil {
		return 0, 0, err
	}
	content, err := d.imageContent(ctx, id)
	if err != nil {
		return 0, 0, err
	}

	layers, err := counter.CountImageLayers(ctx, api.ImageLayers{Layers: content.Layers})
	return layers.Present, len(content.Layers), err
}

// saveTo saves the local image id to a file, and returns the archive in it.
func (d *command) saveTo(ctx context.Context, id string, file *os.File) (*oci.Archive, error) {
	if err := d.dockerTo(ctx, nil, nil, file, "save", id); err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	return oci.ReadArchive(file, info.Size())
}

// uploadWithout uploads an archive without its lowest count layers.
func uploadWithout(ctx context.Context, c cli.Client, load api.ImageLoad, archive *oci.Archive, count int) error {
	partial, _, err := archive.WithoutLayers(count)
	if err != nil {
		return err
	}
	return upload(ctx, c, load, func(w io.Writer) error {
		_, err := io.Copy(w, partial)
		return err
	})
}

// distribute has the node that answers transfer an image to all other nodes. If that node lacks the image, as when deploy runs on a
// laptop, it calls upload first. Only a failed upload is an error, since the other nodes can fetch the image later. What describes
// the image in messages.
func (d *command) distribute(ctx context.Context, c cli.Client, image, what string, upload func() error) error {
	push := api.ImagePush{Image: image, Temporary: true}
	err := cli.NewWaiter(d.env, c, 0).PushImage(ctx, push, what)
	if api.CodeOf(err) == api.ImageNotFound || d.remote && err != nil && !errors.As(err, new(exit.Status)) {
		d.say("sending %s to %s", what, d.self.Name)
		if err := upload(); api.CodeOf(err) == api.NotFound {
			return api.Errorf(api.NotSupported, "%s runs an earlier release of orch, to which nothing can be sent", d.self.Name).
				WithHint("upgrade it, or run orch deploy on a node")
		} else if err != nil {
			return err
		}
		err = cli.NewWaiter(d.env, c, 0).PushImage(ctx, push, what)
	}
	if err != nil {
		d.say("not all machines have %s yet: the others copy it when they need it", what)
	}
	return nil
}

// upload streams the archive that write produces to the node that answers, which loads it as an image.
func upload(ctx context.Context, c cli.Client, load api.ImageLoad, write func(io.Writer) error) error {
	r, w := io.Pipe()
	defer r.Close()
	written := make(chan error, 1)
	go func() {
		err := write(w)
		written <- err
		w.CloseWithError(err)
	}()
	archive := bufio.NewReader(r)
	if _, err := archive.Peek(1); err != nil { // docker save can take longer to begin than the node would wait
		return fmt.Errorf("cannot pack it: %w", err)
	}
	loader, err := cli.As[api.ImageLoader](c)
	if err != nil {
		return err
	}
	err = loader.LoadImage(ctx, load, archive)
	select {
	case fault := <-written:
		if fault != nil {
			return fmt.Errorf("cannot pack it: %w", fault)
		}
	default:
	}
	return err
}

// clusterHasBuilds reports whether this machine is not a node, and the node that answers has the image of every service with a build
// section, built from the same inputs. Then a machine that never built them, as in CI, need not build: a new build could differ, and
// would replace the tasks. It is all or none, since one image can be built from another.
func (d *command) clusterHasBuilds(ctx context.Context, c cli.Client) bool {
	return d.remote && !d.buildsAgain() && !slices.ContainsFunc(d.plan.Builds(), func(s *compose.Service) bool {
		old := d.jobs[s.Job.Name]
		hash := hashOf(s)
		return hash == "" || hash != old.Labels[api.LabelBuild] ||
			c.PushImage(ctx, api.ImagePush{Image: old.Image, Nodes: []string{"self"}}, func(api.ImageCopy) error { return nil }) != nil
	})
}
