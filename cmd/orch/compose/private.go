package compose

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// An image is in clear on every machine that has it. So a directory with a private file, such as a key, becomes no
// [Tree]: its files are configs, which are encrypted. If that cannot be, the directory stays on this machine.

// maxPrivateFiles is how many files a directory with a private file can have and still be distributed, as one config for each.
// A job can have 64 secrets and configs.
const maxPrivateFiles = 16

// privateIn returns the path of the first private file or directory at or below source, or "" if there is none. If something
// cannot be read, it returns source.
func privateIn(source string) (found string) {
	root, err := filepath.EvalSymlinks(source)
	if err != nil {
		return source
	}
	err = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err == nil && isPrivate(name, info) {
			found = name
			return filepath.SkipAll
		}
		return err
	})
	if err != nil {
		return source
	}
	return found
}

// isPrivate reports whether only some users of this machine may read a file or directory, or whether it has a
// private key.
func isPrivate(name string, info fs.FileInfo) bool {
	switch {
	case info.IsDir():
		return info.Mode().Perm()&0o001 == 0
	case !info.Mode().IsRegular():
		return false
	case info.Mode().Perm()&0o004 == 0:
		return true
	case info.Size() > api.MaxSecretSize:
		return false
	}
	f, err := os.Open(name)
	if err != nil {
		return true
	}
	defer f.Close()
	begin := []byte("-----BEGIN ")
	first := make([]byte, len(begin))
	if n, _ := f.Read(first); !bytes.Equal(first[:n], begin) {
		return false
	}
	content, err := os.ReadFile(name)
	return err != nil || bytes.Contains(content, []byte("PRIVATE KEY-----"))
}

// asConfigs returns a config for each file of the bind mount m. Ok is false if there are too many, or one is too large, is no
// regular file, has a colon in its path or links outside of m.
func asConfigs(m bindMount) (files []config, ok bool) {
	root, err := filepath.EvalSymlinks(m.source)
	if err != nil {
		return nil, false
	}
	ok = true
	err = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		target, err := filepath.EvalSymlinks(name)
		if err != nil {
			return err
		}
		info, err := os.Stat(target)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, name)
		source := filepath.Join(m.source, rel) // links stay unresolved, because the config is named after its path from the project
		files = append(files, config{source, path.Join(m.target, filepath.ToSlash(rel)), fileOf(info)})
		within := target == root || strings.HasPrefix(target, root+"/")
		fitsSecret := info.Mode().IsRegular() && info.Size() <= api.MaxSecretSize
		if !within || !fitsSecret || len(files) > maxPrivateFiles || strings.Contains(rel, ":") {
			ok = false
			return filepath.SkipAll
		}
		return err
	})
	return files, ok && err == nil
}
