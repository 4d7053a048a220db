package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// Reserve allocates room for the first size bytes of f, so that they can be written even when the disk is full. The length of f
// stays as it is. File systems that never overwrite a block, such as Btrfs and ZFS, may need more room all the same.
func Reserve(f *os.File, size int64) error {
	return os.NewSyscallError("fallocate", unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, size))
}
