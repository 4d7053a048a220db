package paths

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"path/filepath"
	"syscall"

	"github.com/exitae337/orchestergo/api"
)

// DiskUsage returns the disk space allocated to the regular files under a directory.
func DiskUsage(ctx context.Context, dir string) (api.Bytes, error) {
	return DiskUsageUpTo(ctx, math.MaxInt64, dir)
}

// DiskUsageUpTo is like [DiskUsage] for several directories, but stops counting once the sum exceeds a limit. With an error, it returns
// the sum so far.
func DiskUsageUpTo(ctx context.Context, limit api.Bytes, dirs ...string) (api.Bytes, error) {
	var total api.Bytes
	count := func(_ string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // a running task may delete files during the walk
			return nil
		}
		if err != nil {
			return err
		}

		if info.Mode().IsRegular() {
			total += allocatedSize(info)
		}
		if total > limit {
			return filepath.SkipAll
		}
		return ctx.Err()
	}

	for _, dir := range dirs {
		if err := filepath.Walk(dir, count); err != nil {
			return total, err
		}
	}
	return total, nil
}

// allocatedSize returns the disk space allocated to a file, divided among its hard links.
func allocatedSize(info fs.FileInfo) api.Bytes {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0
	}

	const blockSize = 512
	links := max(1, int64(stat.Nlink))
	return api.Bytes(stat.Blocks * blockSize / links)
}
