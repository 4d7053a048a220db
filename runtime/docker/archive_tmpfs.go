package docker

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"github.com/exitae337/orchestergo/api"
)

// The engine's archive API sees the volumes and bind mounts of a container, but none of its file systems in memory. There it reads and
// writes the directory that such a file system covers, and reports success. So the driver refuses these paths.

// builtInMemory are the file systems in memory that every container has. They include /dev/shm.
var builtInMemory = []string{"/dev", "/proc", "/sys"}

// mountPoints has the mount points of a container, without symbolic links. The value is true for a file system in memory.
type mountPoints map[string]bool

// memoryAt returns the mount point of the file system in memory that has the path name, or "".
func (t mountPoints) memoryAt(name string) string {
	for ; name != "/"; name = path.Dir(name) {
		inMemory, isMountPoint := t[name]
		if inMemory {
			return name
		}
		if isMountPoint {
			break
		}
	}
	return ""
}

// memoryBelow returns the sorted mount points of the file systems in memory below dir.
func (t mountPoints) memoryBelow(dir string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t)), func(point string) bool {
		return !t[point] || !strings.HasPrefix(point, strings.TrimSuffix(dir, "/")+"/")
	})
}

// errInMemory returns the error for a path in the file system in memory at point.
func errInMemory(name, point string) error {
	return api.Errorf(api.Invalid, "Docker cannot copy %s because %s is in memory (tmpfs)", name, point).
		WithHint("to copy files in a tmpfs, run cat or tar with orch exec")
}

// locate returns where the path of a leads in the container in, and the mounts of that container.
func (x copying) locate(ctx context.Context, in container.InspectResponse, a api.Archive) (resolved string, _ mountPoints) {
	links := map[string]string{}
	name := path.Clean(a.Path)
	if a.Action == api.ArchivePut || strings.HasSuffix(a.Path, "/") || strings.HasSuffix(a.Path, "/.") {
		resolved = x.followLinks(ctx, name, links)
	} else {
		resolved = path.Join(x.followLinks(ctx, path.Dir(name), links), path.Base(name))
	}

	mounts := mountPoints{}
	for _, point := range builtInMemory {
		mounts[point] = true
	}
	for point := range in.HostConfig.Tmpfs {
		mounts[x.followLinks(ctx, point, links)] = true
	}

	// Each link costs a call of the engine, so those of other mounts are followed only if these could be in a tmpfs of the task.
	for _, m := range in.Mounts {
		point := path.Clean(m.Destination)
		if len(in.HostConfig.Tmpfs) > 0 {
			point = path.Join(x.followLinks(ctx, path.Dir(point), links), path.Base(point))
		}
		mounts[point] = m.Type == mount.TypeTmpfs
	}
	return resolved, mounts
}

// followLinks returns the absolute path name without symbolic links. Known has the results of earlier calls.
func (x copying) followLinks(ctx context.Context, name string, known map[string]string) string {
	name = path.Join("/", name)
	if name == "/" {
		return name
	}
	if resolved, ok := known[name]; ok {
		return resolved
	}

	resolved := path.Join(x.followLinks(ctx, path.Dir(name), known), path.Base(name))
	stat, err := x.conn.ContainerStatPath(ctx, x.container, resolved)
	if err == nil && stat.LinkTarget != "" { // a path that is missing is no link, and the copy reports other errors
		resolved = path.Join("/", stat.LinkTarget)
	}
	known[name] = resolved
	return resolved
}

// putChecked is put for a directory with file systems in memory below it. It stops before the content of the first file that belongs in
// one of them.
func (x copying) putChecked(ctx context.Context, dir string, c api.ExecClient) error {
	r, w := io.Pipe()
	checked := make(chan error, 1)
	go func() {
		err := x.forward(w, c)
		w.CloseWithError(err)
		checked <- err
	}()

	err := x.put(ctx, dir, r)
	r.Close()
	if refusal, ok := errors.AsType[*api.Error](<-checked); ok {
		return refusal
	}
	return err
}

// forward copies the archive from c.Stdin to w, and fails at an entry that belongs in a file system in memory.
func (x copying) forward(w io.Writer, c api.ExecClient) error {
	entries := tar.NewReader(io.TeeReader(c.Stdin, w))
	for {
		h, err := entries.Next()
		if err != nil {
			isCompressed := errors.Is(err, tar.ErrHeader) || errors.Is(err, io.ErrUnexpectedEOF) // or broken, which the engine reports
			if isCompressed && c.Stderr != nil {
				fmt.Fprintf(c.Stderr, "any files for %q in the archive will not reach the task: Docker cannot copy into a tmpfs\n",
					x.mounts.memoryBelow(x.resolved))
			}
			_, err = io.Copy(w, c.Stdin)
			return err
		}

		name := path.Join(x.resolved, h.Name)
		point := x.mounts.memoryAt(name)
		isOnlyMountPoint := name == point && h.Typeflag == tar.TypeDir
		if point != "" && !isOnlyMountPoint {
			return errInMemory(name+" or the rest of the archive", point)
		}
	}
}

// isCovered reports whether h, an entry in the archive of the path name, is a file that a file system in memory hides from the task.
func (x copying) isCovered(name string, h *tar.Header) bool {
	below := h.Name
	if path.Base(name) != "." && path.Clean(name) != "/" { // else the names do not begin with that of the directory
		_, below, _ = strings.Cut(h.Name, "/")
	}
	return h.Typeflag != tar.TypeDir && x.mounts.memoryAt(path.Join(x.resolved, below)) != ""
}
