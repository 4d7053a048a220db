package dirsync

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/peer/volumes/erase"
)

// An export, like tar -cC DIR ., has an entry for the top of the volume. Many backup recipes have none, and put the files into a wrapper:
// the path at which the volume was mounted. This file finds and removes that wrapper.

// backupDir is where docker-volume-backup mounts volumes, each under a name that its user chooses.
const backupDir = "backup"

// versionDir matches the directories in which databases keep the files of one version, such as 18 for Postgres.
var versionDir = regexp.MustCompile(`^\d{1,2}(\.\d+)*$`)

// A Destination is what is known about the volume that an archive is meant for.
type Destination struct {
	MountPaths []string // where jobs mount the volume
	Present    fs.FS    // the volume's files, or nil if it does not exist yet
}

// An UnclearLayoutError says that an archive may have the volume's files in a directory that [ReadArchive] must not strip.
type UnclearLayoutError struct{ Dir string }

func (e UnclearLayoutError) Error() string {
	return fmt.Sprintf("cannot tell whether the archive's directory %.300q is a part of the data, or only contains the data", e.Dir)
}

// mountDirs returns the mount paths as names in an archive.
func (d Destination) mountDirs() (dirs []string) {
	for _, mountPath := range d.MountPaths {
		dirs = append(dirs, path.Clean(strings.TrimLeft(mountPath, "/")))
	}
	return dirs
}

// dataDirIn returns the directory that becomes the top of the volume, given the files of an archive that has no entry for its top.
func (d Destination) dataDirIn(archive fs.FS) (string, error) {
	top, lone, err := outline(archive)
	if err != nil {
		return "", err
	}
	present, presentLone, err := outline(d.Present)
	if err != nil {
		return "", err
	}

	suspects := d.suspectsIn(archive, lone)
	hasSameShape := len(lone) > 0 && slices.Equal(lone, presentLone)
	if len(suspects) == 0 || hasSameShape {
		return ".", nil
	}

	// The present files decide between the readings, since a volume at /data may have a directory data of its own.
	wrappers := d.wrappersAmong(lone)
	best, shared, err := mostSimilar(archive, slices.Concat(wrappers, []string{"."}, suspects), present)
	switch {
	case err != nil:
		return "", err
	case slices.Contains(wrappers, best):
		return best, nil
	case best != ".":
		return "", UnclearLayoutError{best}
	}

	hasFile := slices.ContainsFunc(top, func(entry fs.DirEntry) bool { return !entry.IsDir() })
	if shared > 0 || hasFile || versionDir.MatchString(suspects[0]) {
		return ".", nil
	}
	return "", UnclearLayoutError{suspects[0]}
}

// outline returns the entries at the top of a tree, and the directories that each contain all of the tree, from the top down.
func outline(tree fs.FS) (top []fs.DirEntry, lone []string, err error) {
	if tree == nil {
		return nil, nil, nil
	}

	top, err = fs.ReadDir(tree, ".")
	for dir, entries := ".", top; err == nil && len(entries) == 1 && entries[0].IsDir() && fs.ValidPath(entries[0].Name()); {
		dir = path.Join(dir, entries[0].Name())
		lone = append(lone, dir)
		entries, err = fs.ReadDir(tree, dir)
	}
	return top, lone, err
}

// suspectsIn returns the directories of an archive that may be the top of a volume. An archive can have several volumes side by side.
func (d Destination) suspectsIn(archive fs.FS, lone []string) []string {
	others := d.mountDirs()
	if slices.Equal(lone, []string{backupDir}) {
		volumes, _ := fs.Glob(archive, backupDir+"/*") // the pattern is valid
		others = append(others, volumes...)
	}

	others = slices.DeleteFunc(others, func(dir string) bool {
		info, err := fs.Lstat(archive, dir)
		return err != nil || !info.IsDir()
	})
	return slices.Concat(lone, others)
}

// wrappersAmong returns those of an archive's lone directories that may be stripped, the likeliest first.
func (d Destination) wrappersAmong(lone []string) (wrappers []string) {
	for _, dir := range slices.Backward(lone) {
		if slices.Contains(d.mountDirs(), dir) {
			wrappers = append(wrappers, dir)
		}
	}
	if len(lone) > 1 && lone[0] == backupDir && !versionDir.MatchString(path.Base(lone[1])) {
		wrappers = append(wrappers, lone[1])
	}
	return wrappers
}

// mostSimilar returns the first of the directories that share the most names with a sorted listing, and the number of those names.
func mostSimilar(archive fs.FS, dirs []string, listing []fs.DirEntry) (best string, most int, err error) {
	compareName := func(entry fs.DirEntry, name string) int { return strings.Compare(entry.Name(), name) }
	best = dirs[0]
	for _, dir := range dirs {
		entries, err := fs.ReadDir(archive, dir)
		if err != nil {
			return "", 0, err
		}

		shared := 0
		for _, entry := range entries {
			if _, found := slices.BinarySearchFunc(listing, entry.Name(), compareName); found {
				shared++
			}
		}
		if shared > most {
			best, most = dir, shared
		}
	}
	return best, most, nil
}

// unwrap replaces a lone directory, and those above it, with its content.
func unwrap(root *os.Root, wrapper string) error {
	// The content may have the wrapper's name.
	outer, rest, _ := strings.Cut(wrapper, "/")
	aside := rand.Text()
	source := path.Join(aside, rest)
	if err := errors.Join(root.Rename(outer, aside), root.Chmod(source, 0o700)); err != nil {
		return err
	}

	entries, err := fs.ReadDir(root.FS(), source)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if err := root.Rename(path.Join(source, entry.Name()), entry.Name()); err != nil {
			return err
		}
	}

	for dir := source; dir != "."; dir = path.Dir(dir) {
		if err := erase.File(erase.Scratch, root, dir); err != nil {
			return err
		}
	}
	return nil
}
