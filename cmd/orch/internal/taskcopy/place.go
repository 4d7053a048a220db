package taskcopy

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// A Place is an argument of orch cp.
type Place struct {
	Name string // of a job, task or service; "" for this machine
	Path string
}

// String returns p as [ParsePlace] takes it.
func (p Place) String() string {
	if p.Name == "" {
		return p.Path
	}
	return p.Name + ":" + p.Path
}

// ParsePlaces parses the arguments of orch cp, of which exactly one has a name.
func ParsePlaces(args []string) (from, to Place, _ error) {
	if len(args) != 2 {
		return from, to, exit.Usagef("expected a source and a destination, as in: cp web:/etc/hosts .")
	}
	from, to = ParsePlace(args[0]), ParsePlace(args[1])
	switch {
	case from.Path == "" || to.Path == "":
		return from, to, exit.Usagef("path must not be empty: use . for the current directory, or / for the root of a task")
	case from.Name == "" && to.Name == "":
		return from, to, exit.Usagef("both %.80q and %.80q are local paths: one must be a path in a task, such as web:/PATH", args[0], args[1])
	case from.Name != "" && to.Name != "":
		return from, to, &exit.UsageError{Text: "files cannot be copied from one task to another",
			Hint: "prefix a local path that contains a colon with ./; to copy between tasks, run: orch cp A:PATH - | orch cp - B:DIRECTORY"}
	}
	return from, to, nil
}

// ParsePlace parses PATH or NAME:PATH.
func ParsePlace(arg string) Place {
	name, rest, ok := strings.Cut(arg, ":")
	if !ok || name == "" || strings.HasPrefix(name, ".") || strings.Contains(name, "/") {
		return Place{Path: arg}
	}
	return Place{name, rest}
}

// A file is what lies at a path that the user has written, in a task or on this machine.
type file struct {
	written       string
	resolved      string // clean, and where a symbolic link at its end leads if that is followed
	exists, isDir bool
}

// meansContent reports whether a path is written as DIR/., which stands for what a directory has.
func meansContent(written string) bool {
	base := path.Base(written)
	return base == "." || base == ".." || base == "/"
}

// meansDirectory reports whether a path is written as only that of a directory can be. A link at its end is then followed.
func meansDirectory(written string) bool {
	return strings.HasSuffix(written, "/") || meansContent(written)
}

// findLocal returns the file of this machine at a path.
func findLocal(written string, followLink bool) (file, error) {
	f := file{written: written, resolved: filepath.Clean(written)}
	if followLink || meansDirectory(written) {
		if resolved, err := filepath.EvalSymlinks(written); err == nil {
			f.resolved = resolved
		}
	}
	info, err := os.Lstat(f.resolved)
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	if err != nil {
		return f, err
	}
	if info.Mode().Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 {
		return f, invalid("%s is not a regular file, directory or link; use - for stdin or stdout", written)
	}
	f.exists, f.isDir = true, info.IsDir()
	return f, nil
}

func (f file) checkAsSource() error {
	switch {
	case !f.exists:
		return invalid("%s: no such file or directory", f.written)
	case !f.isDir && meansDirectory(f.written):
		return invalid("%s is not a directory", f.written)
	}
	return nil
}

// archivePath returns the path for which the engine writes the archive of f, with or without the directory itself.
func (f file) archivePath() string {
	if meansContent(f.written) {
		return strings.TrimSuffix(f.resolved, "/") + "/."
	}
	return f.resolved
}

// A target says where a copy goes.
type target struct {
	dir  string // has to exist
	name string // of the copy in dir; "." is dir itself
}

// targetOf applies the rules of docker cp.
func targetOf(source, destination file) (target, error) {
	switch {
	case destination.isDir && meansContent(source.written):
		return target{destination.resolved, "."}, nil
	case destination.isDir:
		return target{destination.resolved, path.Base(source.written)}, nil
	case destination.exists && source.isDir:
		return target{}, invalid("cannot overwrite file %s with directory %s", destination.written, source.written)
	case !source.isDir && meansDirectory(destination.written):
		return target{}, invalid("directory %s not found", destination.written)
	}
	return target{path.Dir(destination.resolved), path.Base(destination.resolved)}, nil
}

func invalid(format string, args ...any) error { return api.Errorf(api.Invalid, format, args...) }
