package identity

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// Forget takes the node out of its cluster, and overwrites the cluster's files on the disk. Only the node's key and the notes about
// pulled images stay, and whatever somebody has mounted below the cluster's directories. The logs of tasks are removed without being
// overwritten, since they may be long.
func (d *Dir) Forget() error {
	points, err := mountinfo.PointsBelow(d.Path)
	if err == nil {
		err = d.forget(points)
	}
	if err != nil {
		return fmt.Errorf("cannot remove this node's cluster data: %w", err)
	}
	return nil
}

// forget is Forget for a directory with these mount points, which are relative to it.
func (d *Dir) forget(points []string) error {
	if err := d.removeAround("tasks", points, os.RemoveAll); err != nil {
		return err
	}
	names := []string{
		"secret", earlierSecretsFile, nextSecretFile, Table, formerTable, QuarantineDir, NetworkTest,
		Peers, settingsFile, Containers, Events, Mounts, Networks, Replaced, Requests, Services, TableLost, cloneFile, hardwareFile,
	}
	for _, name := range append(names, d.DamagedTables()...) {
		if err := d.removeAround(name, points, atomicfile.Wipe); err != nil {
			return err
		}
	}
	return nil
}

// removeAround calls remove for the file or directory name, or for as much of it as lies outside the mount points below it. A directory
// that is a mount point itself is emptied, since the node has written there.
func (d *Dir) removeAround(name string, points []string, remove func(path string) error) error {
	info, err := os.Lstat(d.File(name))
	if err != nil || !info.IsDir() || !slices.ContainsFunc(points, func(p string) bool { return strings.HasPrefix(p+"/", name+"/") }) {
		return remove(d.File(name))
	}
	entries, err := os.ReadDir(d.File(name))
	for _, e := range entries {
		if below := filepath.Join(name, e.Name()); !slices.Contains(points, below) {
			err = errors.Join(err, d.removeAround(below, points, remove))
		}
	}
	return err
}
