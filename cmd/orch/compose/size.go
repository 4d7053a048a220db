package compose

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/loader"
	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api/yamltext"
)

// maxFile is how many bytes a Compose file or a file with variables can have. compose-go reads them whole, and needs many
// times their size.
const maxFile = 16 << 20

func tooLarge(name string) error {
	return fmt.Errorf("%s is larger than the limit of %d MiB", name, maxFile>>20)
}

// checkSizes fails if one of the files is larger than maxFile. It leaves other errors, such as a missing file, to compose-go.
func checkSizes(names ...string) error {
	for _, name := range names {
		if info, err := os.Stat(name); err == nil && info.Size() > maxFile {
			return tooLarge(shorten(name))
		}
	}
	return nil
}

// hasMode reports whether the named file exists and has one of the bits of mode.
func hasMode(name string, mode os.FileMode) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode()&mode != 0
}

// checkNoDevice refuses a device, which may have no end, in place of a file that compose-go reads by itself.
func checkNoDevice(name string) error {
	if name != os.DevNull && hasMode(name, os.ModeDevice) {
		return fmt.Errorf("%s is a device, not a file", shorten(name))
	}
	return nil
}

// readNamed returns the content of a file, pipe or device, and fails if that is more than maxFile.
func readNamed(name string) ([]byte, error) {
	r, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return readLimited(r, shorten(name))
}

// readLimited reads all of r, and fails if that is more than maxFile. Name is for the error.
func readLimited(r io.Reader, name string) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(r, maxFile+1))
	if len(content) > maxFile {
		return nil, tooLarge(name)
	}
	return content, err
}

// withSizes is an option of compose-go that checks the sizes of the Compose files which the options before it have found.
func withSizes(o *cli.ProjectOptions) error {
	return checkSizes(o.ConfigPaths...)
}

// withSizesOfOthers is an option of compose-go that checks the sizes of the files which the keys include and extends name, and notes
// them in p.others.
func (p *Project) withSizesOfOthers(o *cli.ProjectOptions) error {
	dir, _ := o.GetWorkingDir() // if that fails, so does the loading
	checker := &sizeChecker{dirs: []string{dir}, found: p.others}
	return cli.WithLoadOptions(func(l *loader.Options) { l.ResourceLoaders = append(l.ResourceLoaders, checker) })(o)
}

// sizeChecker is a [loader.ResourceLoader] that accepts only files which are too large, and fails to load them. compose-go
// does not tell it to which directory a path is relative, so it tries those of all files so far.
type sizeChecker struct {
	dirs  []string
	found map[string]bool // the files that it has checked
}

// Accept reports whether path names a file that is too large.
func (g *sizeChecker) Accept(path string) bool {
	_, err := g.Load(context.Background(), path)
	return err != nil
}

// Load fails if path names a device, or a file that is too large, also with its aliases expanded, and else returns path.
func (g *sizeChecker) Load(_ context.Context, path string) (string, error) {
	for _, dir := range g.dirs {
		name := path
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		if err := checkSizes(name); err != nil {
			return "", err
		}
		if err := checkNoDevice(name); err != nil {
			return "", err
		}
		if info, err := os.Stat(name); err != nil || info.IsDir() {
			continue
		}
		if !g.found[name] {
			content, _ := readRegular(name) // compose-go reports other faults
			roots, _ := yamltext.Documents(content)
			if err := yamltext.CheckAliases(&yaml.Node{Content: roots}, 2*maxFile); err != nil {
				return "", inFile(shorten(name), err)
			}
		}
		g.found[name] = true
		if !slices.Contains(g.dirs, filepath.Dir(name)) {
			g.dirs = append(g.dirs, filepath.Dir(name))
		}
	}
	return path, nil
}

// Dir returns the directory of path.
func (g *sizeChecker) Dir(path string) string { return filepath.Dir(path) }
