package docker

import (
	"archive/tar"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// A task can mount files and directories of other images. Older engines cannot do that, so each image
// gets a container for a moment, the lender, that is never started. A directory is a new volume of the
// lender, which the engine fills with what the image has there. The task mounts it too, so it stays when
// the lender goes, and goes with the task. A file is copied into the task's container. Engines refuse that if
// the root of the container is read-only, and then it is mounted as secrets are.

// maxFileInMemory is how many bytes a file can have that is mounted as secrets are, in memory.
const maxFileInMemory = 64 << 20

// imageMount is a container with something that a task mounts.
type imageMount struct {
	id   string
	path string // in both containers
	file bool   // the path is a file, and has to be copied
}

// mountImages makes the mounts of p, and mounts their directories in p. The caller has to call removeImageMounts once the
// container runs, or if it does not start, also after an error.
func (d *Driver) mountImages(ctx context.Context, conn *engine.Conn, p *plan) (mounts []imageMount, err error) {
	host := *p.host
	host.VolumesFrom = slices.Clone(host.VolumesFrom)
	for _, v := range p.imageMounts {
		one, err := d.createImageMount(ctx, conn, v)
		if one.id != "" {
			mounts = append(mounts, one)
		}
		if err != nil {
			return mounts, fmt.Errorf("mount %s of the image %s: %w", v.Target, v.Source, plainError(err))
		}
		if !one.file {
			host.VolumesFrom = append(host.VolumesFrom, one.id+":ro")
		}
	}
	p.host = &host
	if host.ReadonlyRootfs {
		err = mountFilesAsSecrets(ctx, conn, mounts, p)
	}
	return mounts, err
}

// mountFilesAsSecrets makes the files of mounts secrets of p, so that nothing is left to copy.
func mountFilesAsSecrets(ctx context.Context, conn *engine.Conn, mounts []imageMount, p *plan) error {
	p.secrets = slices.Clone(p.secrets)
	for i, one := range mounts {
		if !one.file {
			continue
		}
		f, err := readMountedFile(ctx, conn, one)
		if err != nil {
			return fmt.Errorf("mount %s into a container whose root is read-only: %w", one.path, plainError(err))
		}
		p.secrets = append(p.secrets, f)
		mounts[i].file = false
	}
	return nil
}

func readMountedFile(ctx context.Context, conn *engine.Conn, one imageMount) (runtime.SecretFile, error) {
	content, _, err := conn.CopyFromContainer(ctx, one.id, one.path)
	if err != nil {
		return runtime.SecretFile{}, err
	}
	defer content.Close()
	in := tar.NewReader(content)
	h, err := in.Next()
	if err != nil {
		return runtime.SecretFile{}, err
	}
	if h.Size > maxFileInMemory {
		return runtime.SecretFile{}, fmt.Errorf("it has more than %d MiB; mount its directory", maxFileInMemory>>20)
	}
	value, err := io.ReadAll(in)
	return runtime.SecretFile{Path: one.path, UID: h.Uid, GID: h.Gid, Mode: int(h.Mode), Value: value}, err
}

func (d *Driver) createImageMount(ctx context.Context, conn *engine.Conn, v api.Volume) (imageMount, error) {
	in, err := d.images.Inspect(ctx, conn, v.Source)
	if err != nil {
		return imageMount{}, err
	}
	create := func(mounts ...mount.Mount) (imageMount, error) {
		id, err := d.createIdle(ctx, conn, d.secretsName()+"-"+rand.Text(), in.ID, mounts...)
		return imageMount{id: id, path: v.Target, file: len(mounts) == 0}, err
	}
	first, err := create()
	if err != nil {
		return first, err
	}
	stat, err := conn.ContainerStatPath(ctx, first.id, v.Target)
	if err != nil || !stat.Mode.IsDir() {
		return first, err
	}
	d.discard(ctx, first.id)
	return create(mount.Mount{Type: mount.TypeVolume, Target: v.Target})
}

// copyMountedFiles copies the files of mounts into a container that has not started yet.
func copyMountedFiles(ctx context.Context, conn *engine.Conn, mounts []imageMount, to string) error {
	for _, one := range mounts {
		if !one.file {
			continue
		}
		content, _, err := conn.CopyFromContainer(ctx, one.id, one.path)
		if err != nil {
			return err
		}
		r, w := io.Pipe()
		go func() { w.CloseWithError(placeAt(one.path, content, w)) }()
		err = conn.CopyToContainer(ctx, to, "/", r, container.CopyToContainerOptions{})
		r.CloseWithError(errors.New("the engine takes no more"))
		content.Close()
		if err != nil {
			return fmt.Errorf("copy %s into the container: %w", one.path, err)
		}
	}
	return nil
}

// placeAt writes the archive of one file so that it is unpacked at that path.
func placeAt(file string, from io.Reader, to io.Writer) error {
	in, out := tar.NewReader(from), tar.NewWriter(to)
	h, err := in.Next()
	if err != nil {
		return err
	}
	h.Name = path.Clean(file)[1:]
	if err := out.WriteHeader(h); err != nil {
		return err
	}
	if _, err := io.Copy(out, in); err != nil {
		return err
	}
	return out.Close()
}

func (d *Driver) removeImageMounts(ctx context.Context, mounts []imageMount) {
	for _, one := range mounts {
		d.discard(ctx, one.id)
	}
}
