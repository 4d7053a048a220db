package docker

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// An engine mounts all that a container has once more to copy files, and fails since the files of its secrets are deleted. So each gets a
// placeholder for that time. The driver does not know the values any more, and leaves the placeholders out of archives.

// A copying is one call of the engine's archive API.
type copying struct {
	conn        *engine.Conn
	container   string
	placeholder []byte // the content of the placeholders; random, since links can give their paths other names
	resolved    string // the path that is copied, without symbolic links
	mounts      mountPoints
}

// archive does what a asks for with the files of the container in.
func (d *Driver) archive(ctx context.Context, in container.InspectResponse, a api.Archive, c api.ExecClient) error {
	return d.engine.Do(ctx, 0, func(ctx context.Context, conn *engine.Conn) error {
		x := copying{conn: conn, container: in.ID, placeholder: []byte(rand.Text())}
		helper, err := d.writePlaceholders(ctx, conn, in, x.placeholder)
		if err != nil {
			return err
		}
		defer d.dropSecrets(context.WithoutCancel(ctx), conn, helper)

		x.resolved, x.mounts = x.locate(ctx, in, a)
		if point := x.mounts.memoryAt(x.resolved); point != "" {
			return errInMemory(a.Path, point)
		}

		switch {
		case a.Action == api.ArchivePut && len(x.mounts.memoryBelow(x.resolved)) > 0:
			err = x.putChecked(ctx, a.Path, c)
		case a.Action == api.ArchivePut:
			err = x.put(ctx, a.Path, c.Stdin)
		case a.Action == api.ArchiveGet:
			err = x.get(ctx, a.Path, c)
		default:
			err = x.stat(ctx, a.Path, c.Stdout)
		}
		if cerrdefs.IsNotFound(err) || cerrdefs.IsInvalidArgument(err) || cerrdefs.IsPermissionDenied(err) {
			return api.Errorf(api.Invalid, "%s", engine.Readable(err))
		}
		return err
	})
}

// writePlaceholders has the engine write content to the files that the container in mounts as secrets. The caller has to call dropSecrets.
func (d *Driver) writePlaceholders(
	ctx context.Context, conn *engine.Conn, in container.InspectResponse, content []byte,
) (*secretHelper, error) {
	number, targets := d.secretMounts(in)
	files := map[string]runtime.SecretFile{}
	for name := range targets {
		files[name] = runtime.SecretFile{Value: content}
	}
	return d.rewriteSecrets(ctx, conn, in, number, files)
}

// stat writes the api.FileStat of a path.
func (x copying) stat(ctx context.Context, name string, to io.Writer) error {
	stat, err := x.conn.ContainerStatPath(ctx, x.container, name)
	if cerrdefs.IsInternal(err) { // the answer to HEAD has no reason
		content, _, reason := x.conn.CopyFromContainer(ctx, x.container, name)
		if reason != nil {
			return reason
		}
		content.Close()
	}
	if err != nil && !cerrdefs.IsNotFound(err) {
		return err
	}
	return json.NewEncoder(to).Encode(api.FileStat{Exists: err == nil, IsDir: stat.Mode.IsDir(), Link: stat.LinkTarget})
}

// put extracts an archive in a directory. The engine also writes into a container that is paused or has stopped, whose volumes may be on
// their way to another node without these files. So put succeeds only if the container runs afterwards.
func (x copying) put(ctx context.Context, dir string, archive io.Reader) error {
	if err := x.conn.CopyToContainer(ctx, x.container, dir, archive, container.CopyToContainerOptions{}); err != nil {
		return err
	}
	for {
		in, err := x.conn.ContainerInspect(ctx, x.container)
		switch {
		case err != nil && !cerrdefs.IsNotFound(err):
			return err
		case err != nil || !in.State.Running:
			return api.Errorf(api.NotRunning, "the task stopped during the copy, so files may be missing").
				WithHint("copy the files again when the task is running")
		case !in.State.Paused:
			return nil
		}
		if !timing.Sleep(ctx, execEndPoll) {
			return ctx.Err()
		}
	}
}

// get writes the archive of a path to c.Stdout, and names on c.Stderr the secrets and file systems in memory that it leaves out. It fails
// if the path is a secret.
func (x copying) get(ctx context.Context, name string, c api.ExecClient) error {
	content, stat, err := x.conn.CopyFromContainer(ctx, x.container, name)
	if err != nil {
		return err
	}
	defer content.Close()

	for _, point := range x.mounts.memoryBelow(x.resolved) {
		fmt.Fprintf(c.Stderr, "skipping the files in %q: Docker cannot copy from a tmpfs\n", point)
	}

	from, to := tar.NewReader(content), tar.NewWriter(c.Stdout)
	for {
		h, err := from.Next()
		if errors.Is(err, io.EOF) {
			return to.Close()
		}
		if err != nil {
			return err
		}
		if x.isCovered(name, h) {
			continue
		}
		copied, err := x.copyEntry(to, h, from)
		switch {
		case err != nil:
			return err
		case copied:
		case stat.Mode.IsDir():
			fmt.Fprintf(c.Stderr, "skipping %q: it is a secret, a config or an uploaded file\n", path.Join(path.Dir(name), h.Name))
		default:
			return api.Errorf(api.Invalid, "%s is a secret, a config or an uploaded file, which only the task can read", name).
				WithHint("to print the file, run: orch exec TASK cat FILE")
		}
	}
}

// copyEntry copies an entry of an archive, unless it is a placeholder.
func (x copying) copyEntry(to *tar.Writer, h *tar.Header, content io.Reader) (copied bool, _ error) {
	if h.Size == int64(len(x.placeholder)) {
		whole, err := io.ReadAll(content)
		if err != nil || bytes.Equal(whole, x.placeholder) {
			return false, err
		}
		content = bytes.NewReader(whole)
	}
	if err := to.WriteHeader(h); err != nil {
		return false, err
	}
	_, err := io.Copy(to, content)
	return true, err
}
