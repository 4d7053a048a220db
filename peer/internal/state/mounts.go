package state

// This file keeps requests and transfers from using a path on a disk that is not mounted.

import (
	"path/filepath"
	"slices"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/runtime"
)

// MissingDisk returns the mount point of the disk that should hold the host path if nothing is
// mounted there, or "".
func (s *State) MissingDisk(path string) string {
	driver := DriverWith[runtime.MountDriver](s)
	if path == "" || driver == nil {
		return ""
	}

	disks := Get(s, func(c *core.Core) policy.Disks { return c.Mounts.Disks() })
	missing := disks.Missing(driver.IsMounted)
	if len(missing) == 0 {
		return ""
	}

	for _, point := range []string{disks.Of(path), disks.Of(followLinks(path))} {
		if slices.Contains(missing, point) {
			return point
		}
	}
	return ""
}

// followLinks resolves the symbolic links in the part of a path that exists.
func followLinks(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(followLinks(parent), filepath.Base(path))
	}
	return path
}

// CheckDisk returns an error with advice if the host path, which may be "", is on a missing disk.
func (s *State) CheckDisk(path string) error {
	if point := s.MissingDisk(path); point != "" {
		return reason.New(reason.BelowMissingDisk, point, s.Config.Name).Err()
	}
	return nil
}
