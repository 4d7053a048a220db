package lab

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// If [Config] asks for disks, each node has a file system in a file of its directory.
const (
	imageFile = "disk.img"
	diskDir   = "disk"    // the mount point; the data directory is in it
	fillFile  = "filling" // the file or directory that FillDisk and FillInodes create
)

// newDisk creates an ext4 file system of size bytes in a file of the node's directory, and mounts it.
func (n *Node) newDisk(ctx context.Context, size int64) error {
	image := filepath.Join(n.dir, imageFile)
	err := os.WriteFile(image, nil, 0o600)
	if err == nil {
		err = os.Truncate(image, size)
	}
	if err == nil {
		err = os.Mkdir(filepath.Join(n.dir, diskDir), 0o700)
	}
	if err == nil { // no blocks are reserved for root, and an error makes it read-only
		err = runCommand(exec.CommandContext(ctx, "mkfs.ext4", "-q", "-F", "-m", "0", "-e", "remount-ro", image))
	}
	if err == nil {
		err = n.mount(ctx)
	}
	if err != nil {
		return fmt.Errorf("create the disk of %s: %w", n.Name, err)
	}
	return nil
}

func (n *Node) mount(ctx context.Context) error {
	return runCommand(exec.CommandContext(ctx, "mount", "-o", "loop", filepath.Join(n.dir, imageFile), filepath.Join(n.dir, diskDir)))
}

// unmountBelow unmounts the disks below dir.
func unmountBelow(ctx context.Context, dir string) error {
	all, err := mountsBelow(dir)
	for _, m := range all {
		err = errors.Join(err, runCommand(exec.CommandContext(ctx, "umount", "--lazy", m.at)))
	}
	return err
}

type mounted struct{ device, at string }

// mountsBelow returns the file systems that are mounted below dir.
func mountsBelow(dir string) ([]mounted, error) {
	table, err := os.ReadFile("/proc/self/mounts")
	if errors.Is(err, fs.ErrNotExist) { // not Linux, where no lab has mounts
		return nil, nil
	}
	var all []mounted
	for line := range strings.Lines(string(table)) {
		if f := strings.Fields(line); len(f) > 2 && below(f[1], dir) {
			all = append(all, mounted{f[0], f[1]})
		}
	}
	return all, err
}

// FillDisk fills a node's disk and leaves that many bytes free.
func (l *Lab) FillDisk(n *Node, leave int64) error {
	l.logf("%s: fill the disk", n.Name)
	if err := n.fill(leave); err != nil {
		return fmt.Errorf("fill the disk of %s: %w", n.Name, err)
	}
	return nil
}

func (n *Node) fill(leave int64) error {
	if n.lab.cfg.Disk == 0 {
		return errOwnDisk
	}
	f, err := os.Create(filepath.Join(n.dir, diskDir, fillFile))
	if err != nil {
		return err
	}
	defer f.Close() // Sync has reported what matters
	var size int64
	block := make([]byte, 64<<10)
	for len(block) > 0 {
		written, err := f.Write(block)
		size += int64(written)
		if errors.Is(err, syscall.ENOSPC) {
			block = block[:len(block)/2] // less than a block is left
		} else if err != nil {
			return err
		}
	}
	return errors.Join(f.Truncate(max(0, size-leave)), f.Sync())
}

// FillInodes uses up the inodes of a node's disk with empty files.
func (l *Lab) FillInodes(n *Node) error {
	l.logf("%s: use up the inodes", n.Name)
	if n.lab.cfg.Disk == 0 {
		return errOwnDisk
	}
	dir := filepath.Join(n.dir, diskDir, fillFile)
	err := os.Mkdir(dir, 0o700)
	for i := 0; err == nil; i++ {
		err = os.WriteFile(filepath.Join(dir, strconv.Itoa(i)), nil, 0o600)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("use up the inodes of %s: %w", n.Name, err)
	}
	return nil
}

var errOwnDisk = errors.New("the node has no separate disk")

// FreeDisk undoes FillDisk or FillInodes.
func (l *Lab) FreeDisk(n *Node) error {
	l.logf("%s: free the disk", n.Name)
	return os.RemoveAll(filepath.Join(n.dir, diskDir, fillFile))
}

// FailDisk makes a node's disk read-only, as the kernel does after an error. Files that are
// open for writing cannot be written to either.
func (l *Lab) FailDisk(n *Node) error {
	l.logf("%s: the disk becomes read-only", n.Name)
	disks, err := mountsBelow(n.dir)
	if err == nil && len(disks) != 1 {
		err = errOwnDisk
	}
	if err == nil {
		err = os.WriteFile(filepath.Join("/sys/fs/ext4", filepath.Base(disks[0].device), "trigger_fs_error"), []byte("a lab"), 0)
	}
	if err != nil {
		return fmt.Errorf("fail the disk of %s: %w", n.Name, err)
	}
	return nil
}

// MendDisk repairs a disk after [Lab.FailDisk], as its owner does with fsck. The node's host
// must be down ([Lab.KillHost]).
func (l *Lab) MendDisk(ctx context.Context, n *Node) error {
	l.logf("%s: repair the disk", n.Name)
	err := runCommand(exec.CommandContext(ctx, "umount", filepath.Join(n.dir, diskDir)))
	image := filepath.Join(n.dir, imageFile)
	if err == nil { // another mount namespace may still hold the failed file system, so a copy is mounted
		err = errors.Join(runCommand(exec.CommandContext(ctx, "cp", "--sparse=always", image, image+".new")),
			os.Rename(image+".new", image))
	}
	if err == nil {
		check := exec.CommandContext(ctx, "e2fsck", "-fy", image)
		const corrected = 1 // exit code: there were errors, and they are corrected
		if err = runCommand(check); err != nil && check.ProcessState.ExitCode() == corrected {
			err = nil
		}
	}
	if err == nil {
		err = n.mount(ctx)
	}
	if err != nil {
		return fmt.Errorf("repair the disk of %s: %w", n.Name, err)
	}
	return nil
}

// SnapshotDisk takes a snapshot of a node's data directory for [Lab.RestoreDisk]. The agent is suspended meanwhile.
func (l *Lab) SnapshotDisk(ctx context.Context, n *Node) error {
	l.logf("%s: keep a copy of the disk", n.Name)
	err := os.RemoveAll(n.snapshotDir())
	if err != nil {
		return fmt.Errorf("copy the disk of %s: %w", n.Name, err)
	}
	if err := n.signalIfRunning(syscall.SIGSTOP); err != nil {
		return err
	}
	err = runCommand(exec.CommandContext(ctx, "cp", "-a", n.DataDir, n.snapshotDir()))
	return errors.Join(err, n.signalIfRunning(syscall.SIGCONT))
}

func (n *Node) snapshotDir() string { return filepath.Join(n.dir, "copy") }

// RestoreDisk restores a node's data directory from the snapshot. The node's host must be down.
func (l *Lab) RestoreDisk(ctx context.Context, n *Node) error {
	l.logf("%s: restore the copy of the disk", n.Name)
	if err := n.emptyDisk(nil); err != nil {
		return err
	}
	return runCommand(exec.CommandContext(ctx, "cp", "-aT", n.snapshotDir(), n.DataDir))
}

// WipeDisk removes everything from a node's data directory except the files in keep. The
// node's host must be down, and the node has to join again ([Lab.Rejoin]). Without the file
// "key" it joins as a new node with the same name.
func (l *Lab) WipeDisk(n *Node, keep ...string) error {
	l.logf("%s: wipe the disk, except %v", n.Name, keep)
	return n.emptyDisk(keep)
}

// emptyDisk removes the contents of the node's data directory, except the files in keep, and forgets the node's ID. It fails while
// the node's agent or one of its tasks runs.
func (n *Node) emptyDisk(keep []string) error {
	if n.Running() {
		return fmt.Errorf("change the disk of %s: its agent is running", n.Name)
	}
	procs, err := procsIn(n.DataDir)
	if err == nil && len(procs) > 0 {
		err = fmt.Errorf("change the disk of %s: %d of its tasks are running", n.Name, len(procs))
	}
	if err != nil {
		return err
	}
	n.setID("")
	files, err := os.ReadDir(n.DataDir)
	for _, f := range files {
		if !slices.Contains(keep, f.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(n.DataDir, f.Name())))
		}
	}
	return err
}
