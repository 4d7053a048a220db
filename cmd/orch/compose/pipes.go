package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/cli"
)

// compose-go opens the Compose files itself, and reads them to their end, which a pipe or a device may not have. So orch reads these
// within its limit, and passes their content on through pipes of its own.

// pipeOf returns a pipe that yields content. The caller closes it.
func pipeOf(content []byte) (*os.File, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	go func() {
		_, _ = w.Write(content) // fails only if nobody reads any more
		_ = w.Close()
	}()
	return r, nil
}

// feedStdin has os.Stdin yield content until restore is called, since compose-go takes the file "-" from nowhere else.
func feedStdin(content []byte) (restore func(), err error) {
	r, err := pipeOf(content)
	if err != nil {
		return nil, err
	}
	stdin := os.Stdin
	os.Stdin = r
	return func() { os.Stdin = stdin; _ = r.Close() }, nil
}

// withPipes calls load while each Compose file of o that is a pipe or a device is replaced by a pipe with its content.
func withPipes(o *cli.ProjectOptions, load func() error) error {
	paths, givenDir := o.ConfigPaths, o.WorkingDir
	defer func() { o.ConfigPaths, o.WorkingDir = paths, givenDir }()

	dir, err := o.GetWorkingDir()
	if err != nil {
		return err
	}

	var renamed []string // pairs of a substitute and the file's own name
	o.ConfigPaths = slices.Clone(paths)
	for i, name := range paths {
		if !isStream(name) {
			continue
		}

		pipe, err := repipe(name)
		if err != nil {
			return err
		}
		defer pipe.Close()

		o.ConfigPaths[i] = fmt.Sprintf("/dev/fd/%d", pipe.Fd())
		o.WorkingDir = dir // it would follow the first file
		renamed = append(renamed, o.ConfigPaths[i], name)
	}

	err = load()
	if err == nil || len(renamed) == 0 {
		return err
	}
	return renamedError{err, strings.NewReplacer(renamed...)}
}

// repipe reads and checks the named Compose file, and returns a pipe with its content.
func repipe(name string) (*os.File, error) {
	content, err := readNamed(name)
	if err != nil {
		return nil, err
	}
	if _, err := parseYAML(shorten(name), content); err != nil {
		return nil, err
	}
	return pipeOf(content)
}

// A renamedError is an error of compose-go with the names that the user has given to the files.
type renamedError struct {
	cause error
	names *strings.Replacer
}

func (e renamedError) Error() string { return e.names.Replace(e.cause.Error()) }

func (e renamedError) Unwrap() error { return e.cause }

// restoreNames replaces the substitutes of [withPipes] in p.ComposeFiles with the files' own paths.
func (p *Project) restoreNames(paths []string) {
	for i, name := range paths {
		if isStream(name) {
			p.ComposeFiles[i], _ = filepath.Abs(name) // GetWorkingDir would have failed too
		}
	}
}

// isStream reports whether the named Compose file is a pipe or a device, other than the file "-".
func isStream(name string) bool { return name != "-" && hasMode(name, os.ModeNamedPipe|os.ModeDevice) }
