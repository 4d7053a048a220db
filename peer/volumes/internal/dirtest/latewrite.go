//go:build linux

package dirtest

import (
	"os"
	"sync"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
)

// The constants of userfaultfd(2), which package unix lacks.
const (
	uffdVersion  = 0xaa
	uffdAPI      = 0xc018aa3f
	uffdRegister = 0xc020aa00
	uffdMissing  = 1
)

// LateWrite starts a direct write of one page of zeros to the beginning of a longer file, and returns the function that lets the write
// complete. As on a slow disk, the file's times have already changed when LateWrite returns, and only its content changes later. The
// write is blocked on a page fault that userfaultfd holds back. LateWrite skips the test unless userfaultfd is available and the file is
// on ext4, which lets others read meanwhile.
func LateWrite(t testing.TB, name string) (land func()) {
	t.Helper()
	var on unix.Statfs_t
	testkit.Must(t, unix.Statfs(name, &on))
	if on.Type != unix.EXT4_SUPER_MAGIC {
		t.Skip("the directories of tests are not on ext4")
	}
	fd, _, errno := unix.Syscall(unix.SYS_USERFAULTFD, unix.O_CLOEXEC, 0, 0)
	if errno != 0 {
		t.Skipf("userfaultfd: %v", errno)
	}
	page, err := unix.Mmap(-1, 0, os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	testkit.Must(t, err)
	ioctl := func(request uintptr, words [4]uint64) {
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, request, uintptr(unsafe.Pointer(&words))); errno != 0 {
			t.Fatalf("ioctl %#x of userfaultfd: %v", request, errno)
		}
	}
	ioctl(uffdAPI, [4]uint64{uffdVersion})
	ioctl(uffdRegister, [4]uint64{uint64(uintptr(unsafe.Pointer(&page[0]))), uint64(len(page)), uffdMissing})
	f, err := os.OpenFile(name, os.O_WRONLY|unix.O_DIRECT, 0)
	testkit.Must(t, err)
	testkit.Must(t, f.Sync()) // a write to unallocated blocks would lock the file
	written := make(chan error, 1)
	go func() {
		_, err := f.WriteAt(page, 0)
		written <- err
	}()
	land = sync.OnceFunc(func() {
		testkit.Must(t, unix.Close(int(fd)))
		testkit.Must(t, <-written)
		testkit.Must(t, f.Close())
		testkit.Must(t, unix.Munmap(page))
	})
	t.Cleanup(land)
	_, err = unix.Read(int(fd), make([]byte, 32)) // returns when the write faults on the page
	testkit.Must(t, err)
	Age()
	return land
}
