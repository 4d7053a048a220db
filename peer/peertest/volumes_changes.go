package peertest

// This file lets a [VolumeEngine] find changed files. Their times are not in virtual time, so it compares listings instead.

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

var _ runtime.ChangeFinder = (*VolumeEngine)(nil)

// A listing has the files that a mount had when a container started.
type listing struct {
	at    time.Time
	dir   string
	files map[string]string // by relative path, the size and the time of the last write
}

// listMounts remembers the files of a starting container's mounts.
func (e *VolumeEngine) listMounts(mounts []Mount) {
	for _, mount := range mounts {
		if mount.ReadOnly || mount.OfCopy() {
			continue
		}

		taken := listing{at: time.Now(), dir: mount.Dir, files: listFiles(mount.Dir)}
		e.mu.Lock()
		e.listings = append(e.listings, taken)
		e.mu.Unlock()
	}
}

func listFiles(dir string) map[string]string {
	files := map[string]string{}
	_ = filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error { // a directory of the node may be missing
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			files[strings.TrimPrefix(name, dir)] = fmt.Sprint(info.Size(), info.ModTime().UnixNano())
		}
		return err
	})
	return files
}

// FindChange compares a mount's files with those that the first container found there since that time.
func (e *VolumeEngine) FindChange(ctx context.Context, mount api.Volume, since time.Time) (string, error) {
	if err := e.answers(ctx, "FindChange"); err != nil {
		return "", err
	}
	dir := filepath.Join(e.root, mount.Source)
	if mount.Named() {
		dir = e.DirOf(mount.Source)
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	i := slices.IndexFunc(e.listings, func(l listing) bool { return l.dir == dir && !l.at.Before(since) })
	if i < 0 {
		return "", fmt.Errorf("no container has mounted %s since %s", mount.Source, since)
	}

	before, now := e.listings[i].files, listFiles(dir)
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(now)), slices.Sorted(maps.Keys(before))) {
		if before[name] != now[name] {
			return path.Join(mount.Target, name), nil
		}
	}
	return "", nil
}
