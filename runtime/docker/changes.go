package docker

// This file finds out from the times of files whether a task has written to its data.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

var _ runtime.ChangeFinder = (*Driver)(nil)

// FindChange implements [runtime.ChangeFinder].
func (d *Driver) FindChange(ctx context.Context, mount api.Volume, since time.Time) (string, error) {
	root, err := d.hostPathOf(ctx, mount)
	if err != nil {
		return "", err
	}
	if since.After(time.Now()) {
		return "", errors.New("the node's clock was set back")
	}

	// A disk that hangs blocks the search, whatever its context.
	type result struct {
		file string
		err  error
	}
	done := make(chan result, 1)
	go func() {
		file, err := findChange(ctx, root, mount.Target, since)
		done <- result{file, err}
	}()

	select {
	case found := <-done:
		return found.file, found.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// hostPathOf returns where this agent sees the files of a mount. It fails unless their times are those of this machine's clock.
func (d *Driver) hostPathOf(ctx context.Context, mount api.Volume) (string, error) {
	root := mount.Source
	if mount.Named() {
		files, err := d.VolumeFiles(ctx, mount.Source)
		if err != nil {
			return "", err
		}
		root = files.Dir
	} else if err := d.engine.Do(ctx, engine.CallTime, sharesVolumes); err != nil {
		return "", err
	}

	resolved, ok := withinStatTime(ctx, func() string { return resolveLinks(root) })
	if !ok || notLocal.MatchString(mountTable().Find(resolved).Type) {
		return "", fmt.Errorf("%s is not on a local disk", root)
	}
	return resolved, nil
}

// findChange searches a file or directory that a container has at target. It prefers a file to the directory in which that was created.
func findChange(ctx context.Context, root, target string, since time.Time) (changed string, err error) {
	err = filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		inContainer := path.Join(target, strings.TrimPrefix(name, root))
		if entry.IsDir() && inContainer == runtime.LogDir {
			return fs.SkipDir
		}
		if entry.Type()&(fs.ModeSocket|fs.ModeNamedPipe|fs.ModeDevice) != 0 {
			return nil // using such a file changes its times, but stores nothing
		}

		written, err := isWrittenSince(name, since)
		if written && !entry.IsDir() {
			changed = inContainer
			return fs.SkipAll
		}
		if written && changed == "" {
			changed = inContainer
		}
		return errors.Join(err, ctx.Err())
	})
	if changed != "" {
		return changed, nil
	}
	return "", err
}

// isWrittenSince reports whether a file was created or written, or a directory has gained or lost an entry. Every change renews the ctime,
// but so do chown and chmod. The mtime alone will not do either, because programs can set it.
func isWrittenSince(name string, since time.Time) (bool, error) {
	var stat unix.Stat_t
	if err := unix.Lstat(name, &stat); err != nil {
		return false, &fs.PathError{Op: "lstat", Path: name, Err: err}
	}

	// Some file systems round their times down to one or two seconds.
	if stat.Ctim.Nsec == 0 {
		since = since.Truncate(2 * time.Second)
	}

	if time.Unix(stat.Ctim.Unix()).Before(since) {
		return false, nil
	}
	return !time.Unix(stat.Mtim.Unix()).Before(since) || !birthTime(name).Before(since), nil
}
