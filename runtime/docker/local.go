package docker

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// statTime bounds how long to wait for a file system. If the server behind it is gone, it
// may never answer.
const statTime = 2 * time.Second

// notLocal matches the types of file systems that other machines can see, and of those that
// hold no data.
var notLocal = regexp.MustCompile(`^(nfs4?|cifs|smb3?|smbfs|ceph|afs|lustre|gpfs|beegfs|ocfs2|gfs2|orangefs|pvfs2|glusterfs` +
	`|fuse\.(glusterfs|ceph|ceph-fuse|sshfs|s3fs|rclone|juicefs|JuiceFS|mfs|gcsfuse|goofys|seaweedfs|weed|davfs2?|nfs)|davfs2?` +
	`|proc|sysfs|devtmpfs|devpts|cgroup2?|debugfs|tracefs|securityfs|bpf|mqueue|configfs)$`)

// Local reports whether the data at a host path is on this machine alone: not on a network file system or one of the kernel, and not a
// socket. It reads the mount table first, since that works even if the server of a network file system does not answer.
func (d *Driver) Local(ctx context.Context, path string) bool {
	mounts := mountTable()
	if notLocal.MatchString(mounts.Find(path).Type) {
		return false
	}
	to, ok := withinStatTime(ctx, func() string {
		to := resolveLinks(path)
		if info, err := os.Stat(to); err == nil && info.Mode()&fs.ModeSocket != 0 {
			return ""
		}
		return to
	})
	kind := mounts.Find(to).Type
	return ok && to != "" && !notLocal.MatchString(kind) // only a network file system can be so slow
}

// withinStatTime calls ask in a goroutine, and returns its result and true if it returns within statTime and before ctx ends.
func withinStatTime[T any](ctx context.Context, ask func() T) (result T, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, statTime)
	defer cancel()
	answer := make(chan T, 1)
	go func() { answer <- ask() }()
	select {
	case s := <-answer:
		return s, true
	case <-ctx.Done():
		return result, false
	}
}

var _ runtime.MountDriver = (*Driver)(nil)

// MountPoint returns the mount point of the file system that has dir, after following symbolic links. It returns "" if the file system
// does not answer within two seconds.
func (d *Driver) MountPoint(ctx context.Context, dir string) string {
	to, ok := withinStatTime(ctx, func() string { return resolveLinks(dir) })
	if !ok {
		return ""
	}
	return mountTable().Find(to).Point
}

// IsMounted reports whether a file system is mounted at dir. It reads only the mount table, so a file system that hangs does not block
// it.
func (d *Driver) IsMounted(dir string) bool {
	return mountTable().Find(dir).Point == filepath.Clean(dir)
}

// MountsBelow implements [runtime.MountDriver]. It reads only the mount table.
func (d *Driver) MountsBelow(dir string) (points []string) {
	for _, mount := range mountTable() {
		if strings.HasPrefix(mount.Point, dir+"/") {
			points = append(points, mount.Point)
		}
	}
	return points
}

// InspectDir implements [runtime.MountDriver].
func (d *Driver) InspectDir(ctx context.Context, dir string) runtime.DirState {
	state, _ := withinStatTime(ctx, func() runtime.DirState {
		mount := mountTable().Find(resolveLinks(dir))
		if notLocal.MatchString(mount.Type) || mount.Type == "tmpfs" || mount.Type == "ramfs" {
			return runtime.DirState{}
		}
		return runtime.DirState{Disk: diskID(mount.Point), Empty: isEmptyDir(dir)}
	})
	return state
}

// isEmptyDir reports whether a directory is missing, or has at most the entry that mkfs creates.
func isEmptyDir(dir string) bool {
	file, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe must not block
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	defer file.Close()

	names, err := file.Readdirnames(2)
	return errors.Is(err, io.EOF) || slices.Equal(names, []string{"lost+found"})
}

// mountTable returns the mount table of this process, which is empty on systems without one.
func mountTable() mountinfo.Table {
	mounts, _ := mountinfo.Read()
	return mounts
}
