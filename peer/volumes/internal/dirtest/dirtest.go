//go:build linux

// Package dirtest helps tests to mutate directory trees at random, to compare them, and to set up mounts and slow writes.
package dirtest

import (
	"bytes"
	"fmt"
	"hash/crc64"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
)

// Describe returns, for each path of a tree except sockets, a line with its metadata and a checksum of its content.
func Describe(t testing.TB, root string) map[string]string {
	t.Helper()
	out, first := map[string]string{}, map[[2]uint64]string{}
	testkit.Must(t, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.Type()&fs.ModeSocket != 0 {
			return err
		}
		name, _ := filepath.Rel(root, path)
		info, err := d.Info()
		if err != nil {
			return err
		}
		st := info.Sys().(*syscall.Stat_t)
		var line strings.Builder
		fmt.Fprint(&line, info.Mode(), " ", st.Uid, " ", st.Gid, " ", st.Rdev, " ", info.ModTime().UnixNano())
		switch {
		case info.Mode()&fs.ModeSymlink != 0:
			to, _ := os.Readlink(path)
			line.WriteString(" -> " + to)
		case info.Mode().IsRegular():
			b, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			inode := [2]uint64{st.Dev, st.Ino}
			if first[inode] == "" {
				first[inode] = name
			}
			fmt.Fprintf(&line, " links %d, as %s, %d bytes, sum %x",
				st.Nlink, first[inode], len(b), crc64.Checksum(b, crc64.MakeTable(crc64.ECMA)))
		}
		if info.IsDir() || info.Mode().IsRegular() {
			for _, key := range []string{"user.a", "security.capability", "system.posix_acl_access"} {
				value := make([]byte, 1024)
				if n, err := unix.Lgetxattr(path, key, value); err == nil {
					fmt.Fprintf(&line, " %s=%x", key, value[:n])
				}
			}
		}
		out[name] = line.String()
		return nil
	}))
	return out
}

// Age waits until the ctimes of files that were just written are old enough for a sync round to trust them. It spins for 30 ms: the
// kernel sets ctimes from the real clock.
func Age() {
	for written := time.Now(); time.Since(written) < 30*time.Millisecond; {
		runtime.Gosched()
	}
}

// Mutate makes one random change to the tree at root. It ignores errors, since the random path may be missing or of the wrong type.
func Mutate(root string, rng *rand.Rand) {
	name := func() string {
		parts := []string{root}
		for range 1 + rng.IntN(3) {
			parts = append(parts, string('a'+rune(rng.IntN(4))))
		}
		return strings.Join(parts, "/")
	}
	a, b := name(), name()
	switch rng.IntN(13) {
	case 0, 1:
		_ = os.Mkdir(a, 0o700)
	case 2:
		_ = os.Rename(a, b)
	case 3:
		_ = os.Link(a, b)
	case 4:
		_ = os.RemoveAll(a)
	case 5:
		_ = os.Symlink("b", a)
	case 6:
		_ = os.Chmod(a, fs.FileMode(0o700+rng.IntN(64)))
	case 7:
		_ = os.Truncate(a, rng.Int64N(100_000))
	case 8:
		_ = unix.Lsetxattr(a, "user.a", []byte{'a' + byte(rng.IntN(3))}, 0)
	case 9:
		_ = os.Chtimes(a, time.Time{}, time.Unix(rng.Int64N(1e9), 5))
	default:
		f, err := os.OpenFile(a, os.O_CREATE|os.O_WRONLY|syscall.O_NOFOLLOW, 0o600)
		if err != nil {
			return
		}
		_, _ = f.WriteAt(bytes.Repeat([]byte{byte(rng.IntN(256))}, 1+rng.IntN(20_000)), rng.Int64N(100_000))
		_ = f.Close()
	}
}
