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

// A task can mount files and directories of other images. Older engines cannot do that, so each such image mount gets a temporary
// container of that image, which never runs. A directory becomes a new volume of the temporary container, which the engine fills
// from the image. The task mounts that volume too, so it outlives the temporary container and is removed with the task's. A file is
// copied into the task's container. Engines refuse that if the container's root is read-only, and then the file is mounted from memory,
// like a secret.

// maxFileInMemory is the size limit, in bytes, for a file of another image that is mounted from memory, like a secret.
const maxFileInMemory = 64 << 20

// imageMount is a file or directory of another image that a task mounts, with the temporary container through which it is read.
type imageMount struct {
	id   string // the ID of the temporary container
	path string // the same in the image and in the task's container
	file bool   // the path is a file that has yet to be copied into the task's container
}

// mountImages creates a temporary container for each image mount of p, and adds the directories among them to p. The caller must pass
// the result to removeImageMounts once the task's container runs or has failed to start, also after an error.
func (d *Driver) mountImages(ctx context.Context, conn *engine.Conn, p *plan) (mounts []imageMount, err error) {
	host := *p.host
	host.VolumesFrom = slices.Clone(host.VolumesFrom)
	for _, v := range p.imageMounts {
		one, err := d.createImageMount(ctx, conn, v)
		if one.id != "" {
			mounts = append(mounts, one)
		}
		if err != nil {
			return mounts, fmt.Errorf("cannot mount %s from image %s: %w", v.Target, v.Source, plainError(err))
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

// mountFilesAsSecrets reads the files among mounts and adds them to the secrets of p, so that nothing is left to copy into the
// container.
func mountFilesAsSecrets(ctx context.Context, conn *engine.Conn, mounts []imageMount, p *plan) error {
	p.secrets = slices.Clone(p.secrets)
	for i, one := range mounts {
		if !one.file {
			continue
		}
		f, err := readMountedFile(ctx, conn, one)
		if err != nil {
			return fmt.Errorf("cannot mount %s into a container whose root is read-only: %w", one.path, plainError(err))
		}
		p.secrets = append(p.secrets, f)
		mounts[i].file = false
	}
	return nil
}

// readMountedFile reads the file of an image mount into memory, with its owner and mode.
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
		return runtime.SecretFile{}, fmt.Errorf("the file is larger than %d MiB; mount its directory instead", maxFileInMemory>>20)
	}
	value, err := io.ReadAll(in)
	return runtime.SecretFile{Path: one.path, UID: h.Uid, GID: h.Gid, Mode: int(h.Mode), Value: value}, err
}

// createImageMount creates the temporary container for v. Even after an error, the result may name a container to be removed.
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
	defer d.discard(ctx, first.id)

	withVolume, err := create(mount.Mount{Type: mount.TypeVolume, Target: v.Target})
	if err != nil {
		return withVolume, err
	}
	podman, err := isPodman(ctx, conn)
	if err != nil || !podman {
		return withVolume, err
	}
	return withVolume, fillPodmanVolume(ctx, conn, first, withVolume)
}

// copyMountedFiles copies the files among mounts into the container with the ID to, which has not started yet.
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
		r.CloseWithError(errors.New("the docker engine stopped reading"))
		content.Close()
		if err != nil {
			return fmt.Errorf("cannot copy %s into the container: %w", one.path, err)
		}
	}
	return nil
}

// placeAt copies a tar archive of one file, and renames the entry so that it is unpacked at the absolute path file.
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

// removeImageMounts removes the temporary containers of mounts. It logs failures.
func (d *Driver) removeImageMounts(ctx context.Context, mounts []imageMount) {
	for _, one := range mounts {
		d.discard(ctx, one.id)
	}
}
