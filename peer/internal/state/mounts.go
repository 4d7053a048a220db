package state

// This file keeps requests and transfers from using a path on a disk that is not mounted.

import (
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/runtime"
)

// MissingDisk returns the mount point of the disk that should hold the host path if nothing is
// mounted there, or "".
func (s *State) MissingDisk(path string) string {
	driver := DriverWith[runtime.MountDriver](s)
	if path == "" || driver == nil {
		return ""
	}

	point := Get(s, func(c *core.Core) string { return c.Mounts.Disks().Of(path) })
	if point == "" || driver.IsMounted(point) {
		return ""
	}
	return point
}

// CheckDisk returns an error with advice if the host path, which may be "", is on a missing disk.
func (s *State) CheckDisk(path string) error {
	if point := s.MissingDisk(path); point != "" {
		return reason.New(reason.BelowMissingDisk, point, s.Config.Name).Err()
	}
	return nil
}
