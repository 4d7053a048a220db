package state

// This file keeps requests and transfers from using a path on a disk that is not mounted.

import (
	"os"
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
	driver := s.DriverWith[runtime.MountDriver]()
	if path == "" || driver == nil {
		return ""
	}

	disks := s.Get(func(c *core.Core) policy.Disks { return c.Mounts.Disks() })
	missing := disks.Missing(DiskPresence(driver))
	if len(missing) == 0 {
		return ""
	}

	target := followLinks(path)
	for _, point := range []string{disks.Of(path), disks.Of(target)} {
		if slices.Contains(missing, point) && !policy.IsOnNestedDisk(target, point, driver.MountsBelow(point)...) {
			return point
		}
	}
	return ""
}

// DiskPresence returns a function that reports whether tasks need not wait for the disk of a mount point. That is so if it
// is mounted, or if a user has replaced the mount point with a symbolic link to the data's new place.
func DiskPresence(driver runtime.MountDriver) func(point string) bool {
	return func(point string) bool {
		if driver.IsMounted(point) {
			return true
		}
		_, err := os.Readlink(point)
		return err == nil
	}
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
