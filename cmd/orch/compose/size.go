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
	"github.com/compose-spec/compose-go/v2/types"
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

// withSizes is an option of compose-go that checks the sizes of the Compose files and env files which the options before it
// have found.
func withSizes(o *cli.ProjectOptions) error {
	return checkSizes(slices.Concat(o.ConfigPaths, o.EnvFiles)...)
}

// withSizesOfOthers is an option of compose-go that checks the sizes of the files which the keys include and extends name.
func withSizesOfOthers(o *cli.ProjectOptions) error {
	dir, _ := o.GetWorkingDir() // if that fails, so does the loading
	checker := &sizeChecker{dirs: []string{dir}}
	return cli.WithLoadOptions(func(l *loader.Options) { l.ResourceLoaders = append(l.ResourceLoaders, checker) })(o)
}

// sizeChecker is a [loader.ResourceLoader] that accepts only files which are too large, and fails to load them. compose-go
// does not tell it to which directory a path is relative, so it tries those of all files so far.
type sizeChecker struct {
	dirs []string
}

// Accept reports whether path names a file that is too large.
func (g *sizeChecker) Accept(path string) bool {
	_, err := g.Load(context.Background(), path)
	return err != nil
}

// Load fails if path names a file that is too large, and else returns path.
func (g *sizeChecker) Load(_ context.Context, path string) (string, error) {
	for _, dir := range g.dirs {
		name := path
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		if err := checkSizes(name); err != nil {
			return "", err
		}
		if info, err := os.Stat(name); err == nil && !info.IsDir() && !slices.Contains(g.dirs, filepath.Dir(name)) {
			g.dirs = append(g.dirs, filepath.Dir(name))
		}
	}
	return path, nil
}

// Dir returns the directory of path.
func (g *sizeChecker) Dir(path string) string { return filepath.Dir(path) }

// limitStdin reads in as the standard input, and fails if that is too long. Until restore is called, os.Stdin yields the same
// bytes again, since compose-go takes the file "-" from nowhere else.
func limitStdin(in io.Reader) (restore func(), err error) {
	content, err := io.ReadAll(io.LimitReader(in, maxFile+1))
	if err != nil {
		return nil, err
	}
	if len(content) > maxFile {
		return nil, tooLarge("the standard input")
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	go func() {
		_, _ = w.Write(content) // fails only if nobody reads any more
		_ = w.Close()
	}()
	stdin := os.Stdin
	os.Stdin = r
	return func() { os.Stdin = stdin; _ = r.Close() }, nil
}

// readEnvFiles returns p with the variables and labels that its services have from env_file and label_file.
func readEnvFiles(p *types.Project) (*types.Project, error) {
	for _, s := range p.AllServices() {
		names, envFiles := slices.Clone(s.LabelFiles), slices.Clone(s.EnvFiles)
		for _, step := range s.PreStart {
			names = append(names, step.LabelFiles...)
			envFiles = append(envFiles, step.EnvFiles...)
		}
		for _, f := range envFiles {
			names = append(names, f.Path)
		}
		if err := checkSizes(names...); err != nil {
			return nil, err
		}
	}
	p, err := p.WithServicesEnvironmentResolved(false)
	if err != nil {
		return nil, err
	}
	return p.WithServicesLabelsResolved(false)
}
