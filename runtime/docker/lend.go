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

// mostHeld is how many bytes a file can have that is mounted as secrets are, in memory.
const mostHeld = 64 << 20

// lender is a container with something that a task mounts.
type lender struct {
	id   string
	path string // in both containers
	file bool   // the path is a file, and has to be copied
}

// lend makes the lenders of p, and mounts their directories in p. The caller has to call takeBack once the
// container runs, or if it does not start, also after an error.
func (d *Driver) lend(ctx context.Context, l *engine.Conn, p *plan) (lenders []lender, err error) {
	host := *p.host
	host.VolumesFrom = slices.Clone(host.VolumesFrom)
	for _, v := range p.lent {
		one, err := d.makeLender(ctx, l, v)
		if one.id != "" {
			lenders = append(lenders, one)
		}
		if err != nil {
			return lenders, fmt.Errorf("mount %s of the image %s: %w", v.Target, v.Source, plainError(err))
		}
		if !one.file {
			host.VolumesFrom = append(host.VolumesFrom, one.id+":ro")
		}
	}
	p.host = &host
	if host.ReadonlyRootfs {
		err = holdLent(ctx, l, lenders, p)
	}
	return lenders, err
}

// holdLent makes the files of lenders secrets of p, so that nothing is left to copy.
func holdLent(ctx context.Context, l *engine.Conn, lenders []lender, p *plan) error {
	p.secrets = slices.Clone(p.secrets)
	for i, one := range lenders {
		if !one.file {
			continue
		}
		f, err := readLent(ctx, l, one)
		if err != nil {
			return fmt.Errorf("mount %s into a container whose root is read-only: %w", one.path, plainError(err))
		}
		p.secrets = append(p.secrets, f)
		lenders[i].file = false
	}
	return nil
}

func readLent(ctx context.Context, l *engine.Conn, one lender) (runtime.SecretFile, error) {
	content, _, err := l.CopyFromContainer(ctx, one.id, one.path)
	if err != nil {
		return runtime.SecretFile{}, err
	}
	defer content.Close()
	in := tar.NewReader(content)
	h, err := in.Next()
	if err != nil {
		return runtime.SecretFile{}, err
	}
	if h.Size > mostHeld {
		return runtime.SecretFile{}, fmt.Errorf("it has more than %d MiB; mount its directory", mostHeld>>20)
	}
	value, err := io.ReadAll(in)
	return runtime.SecretFile{Path: one.path, UID: h.Uid, GID: h.Gid, Mode: int(h.Mode), Value: value}, err
}

func (d *Driver) makeLender(ctx context.Context, l *engine.Conn, v api.Volume) (lender, error) {
	in, err := d.images.Inspect(ctx, l, v.Source)
	if err != nil {
		return lender{}, err
	}
	create := func(mounts ...mount.Mount) (lender, error) {
		id, err := d.createIdle(ctx, l, d.secretsName()+"-"+rand.Text(), in.ID, mounts...)
		return lender{id: id, path: v.Target, file: len(mounts) == 0}, err
	}
	first, err := create()
	if err != nil {
		return first, err
	}
	stat, err := l.ContainerStatPath(ctx, first.id, v.Target)
	if err != nil || !stat.Mode.IsDir() {
		return first, err
	}
	d.discard(ctx, first.id)
	return create(mount.Mount{Type: mount.TypeVolume, Target: v.Target})
}

// copyLent copies the files of lenders into a container that has not started yet.
func copyLent(ctx context.Context, l *engine.Conn, lenders []lender, to string) error {
	for _, one := range lenders {
		if !one.file {
			continue
		}
		content, _, err := l.CopyFromContainer(ctx, one.id, one.path)
		if err != nil {
			return err
		}
		r, w := io.Pipe()
		go func() { w.CloseWithError(placeAt(one.path, content, w)) }()
		err = l.CopyToContainer(ctx, to, "/", r, container.CopyToContainerOptions{})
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

func (d *Driver) takeBack(ctx context.Context, lenders []lender) {
	for _, one := range lenders {
		d.discard(ctx, one.id)
	}
}
