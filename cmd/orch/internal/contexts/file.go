package contexts

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/exitae337/orchestergo/api/text"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// A File is the path of the file with a user's contexts. It is "" for a user without a home directory.
type File string

// FileOf returns the file of the user who has these environment variables.
func FileOf(getenv func(string) string) File {
	dir := getenv("XDG_CONFIG_HOME")
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(getenv("HOME"), ".config")
	}
	if !filepath.IsAbs(dir) {
		return ""
	}
	return File(filepath.Join(dir, "orch", "contexts.json"))
}

// Read returns the contexts in f. There are none if the file cannot be found, as in the home directory of another user.
func (f File) Read() (Set, error) {
	var s Set
	if _, err := os.Stat(string(f)); err != nil {
		return s, nil //nolint:nilerr // commands have always worked with any HOME
	}
	content, err := os.ReadFile(string(f))
	if err != nil {
		return s, fmt.Errorf("cannot read contexts: %w", err)
	}
	if err := s.decode(content); err != nil {
		return Set{}, fmt.Errorf("%s is damaged: %w", f, err)
	}
	return s, nil
}

func (s *Set) decode(content []byte) error {
	decoded, err := text.Decode(content)
	if err != nil || strings.TrimSpace(decoded) == "" {
		return err
	}
	if err := json.Unmarshal([]byte(decoded), s); err != nil {
		return err
	}
	for _, c := range s.Contexts {
		if err := CheckName(c.Name); err != nil {
			return errors.New(err.Error()) // the command line is not at fault
		}
		if len(c.Addresses) == 0 {
			return fmt.Errorf("context %s has no address", c.Name)
		}
	}
	return nil
}

// Edit lets edit change the contexts in f, and stores them unless it fails. Edits by several processes take turns. A file that cannot
// be read is left as it is.
func (f File) Edit(edit func(*Set) error) error {
	if f == "" {
		return errors.New("cannot save contexts: neither HOME nor XDG_CONFIG_HOME is set to an absolute path")
	}
	path := string(f)
	if target, err := filepath.EvalSymlinks(path); err == nil { // a link to the file stays one
		path = target
	}
	dir, err := lockDir(filepath.Dir(path))
	if err != nil {
		return fmt.Errorf("cannot save contexts: %w", err)
	}
	defer dir.Close()
	s, err := f.Read()
	if err != nil {
		return err
	}
	if err := edit(&s); err != nil {
		return err
	}
	content, err := json.MarshalIndent(s, "", "  ")
	if err == nil {
		err = atomicfile.Save(path, append(content, '\n'))
	}
	if err != nil {
		return fmt.Errorf("cannot save contexts to %s: %w", f, err)
	}
	return inheritOwner(path)
}

// lockDir makes a directory if it is missing, and locks it until the result is closed.
func lockDir(path string) (*os.File, error) {
	if err := makeDir(path); err != nil {
		return nil, err
	}
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	_ = syscall.Flock(int(dir.Fd()), syscall.LOCK_EX) // directories on NFS have no locks; the file is still written whole there
	return dir, nil
}

// makeDir is like [os.MkdirAll], with [inheritOwner] for each directory that it makes.
func makeDir(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDir(filepath.Dir(path)); err != nil {
		return err
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return inheritOwner(path)
}

// inheritOwner gives what root has made to the owner of the directory around it. Where sudo keeps HOME, that user could otherwise
// not read the contexts any more.
func inheritOwner(path string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	info, err := os.Stat(filepath.Dir(path))
	if err != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || owner.Uid == 0 {
		return nil
	}
	return os.Lchown(path, int(owner.Uid), int(owner.Gid))
}
