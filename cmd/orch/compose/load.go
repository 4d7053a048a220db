package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
)

// Source says which files to read, and how.
type Source struct {
	Files    []string // later ones change earlier ones; none stands for the usual names in Dir and above it
	Dir      string   // where to look for them
	Project  string   // the name of the project; "" is as Compose finds it
	Profiles []string
	Services []string  // services whose profiles are enabled too
	EnvFiles []string  // "" is .env beside the first file
	Environ  []string  // KEY=VALUE
	Stdin    io.Reader // the file "-"
	NoBuild  bool      // use images as they are
	OneOff   bool      // Services are to run once, and can be jobs without a schedule

	ProjectDir string // where relative paths begin, .env lies and the files are looked for; "" is the directory of the first file
	NodeDir    string // NODE:DIR, which replaces the key x-orch-node-directory
	AsWritten  bool   // stop before orch derives or changes anything; such a project is only to be printed
	MustBuild  bool   // the user has asked for builds, so an image cannot stand in for a missing Dockerfile
}

// Project is the content of the Compose files, merged and with variables replaced, and what [Load] has found out about the
// local files that they name.
type Project struct {
	*types.Project
	Warnings []string // about the files as a whole, such as a variable that is not set
	Named    bool     // somebody has chosen its name, which is otherwise that of its directory

	noBuild     bool
	nodeDir     string                    // see [Source.NodeDir]
	files       []file                    // the Compose files, and those that they include themselves
	others      map[string]bool           // the files that include and extends name, at any depth
	stdin       []byte                    // the file "-"
	expansion   expansion                 // of all variables so far
	derived     map[string]derivation     // by the name of the service
	manualJobs  types.Services            // the jobs without a schedule that the command does not need
	distributed map[mountUse]distribution // the bind mounts whose content can be sent to all machines
	private     map[bindMount]string      // for a bind mount that is not distributed, the private file that prevents it
	dockerfiles map[string]string         // the content of each service's Dockerfile
	missing     map[string]bool           // files of secrets and configs that do not exist
	permissions map[string]api.SecretFile // the owner and mode that tasks see, for each of the other files of secrets and configs
}

// libraryMu lets one caller at a time use compose-go, which has state for the whole process: its formats, the standard logger
// and os.Stdin.
var libraryMu sync.Mutex

func newProject() *Project {
	return &Project{
		derived: map[string]derivation{}, manualJobs: types.Services{}, others: map[string]bool{},
		expansion: expansion{garbled: map[string]error{}},
	}
}

// Load reads the files as docker compose does. Its errors are for the user.
func Load(ctx context.Context, s Source) (*Project, error) {
	libraryMu.Lock()
	defer libraryMu.Unlock()
	p := newProject()
	restore := p.collectWarnings()
	defer restore()
	var included []string
	o, restoreStdin, err := p.open(s)
	if err != nil {
		return nil, err
	}
	defer restoreStdin()
	o.WithListeners(func(event string, about map[string]any) {
		paths, _ := about["path"].(types.StringList)
		dir, _ := about["workingdir"].(string)
		for _, path := range paths {
			if event == "include" && !filepath.IsAbs(path) {
				path = filepath.Join(dir, path)
			}
			included = append(included, path)
		}
	})
	p.Named = s.Project != "" || o.Environment[consts.ComposeProjectName] != ""
	p.Project, err = loadFiles(ctx, p, o, o.LoadProject)
	if err == nil {
		p.restoreNames(o.ConfigPaths)
		err = p.resolve(ctx, s)
	}
	if err := p.checkGarbled(o.ConfigPaths); err != nil {
		return nil, err
	}

	var hint error
	if dir, dirErr := o.GetWorkingDir(); dirErr == nil && len(s.EnvFiles) == 0 {
		hint = p.missingEnv(filepath.Join(dir, ".env"), err)
	}
	if err != nil {
		return nil, errors.Join(p.explain(err, slices.Concat(o.ConfigPaths, included)), hint)
	}
	if hint != nil {
		p.Warnings = append(p.Warnings, hint.Error())
	}
	p.Named = p.Named || p.Name != loader.NormalizeProjectName(filepath.Base(p.WorkingDir))
	p.readFiles(included)
	p.warnOfSpellings()
	if !s.AsWritten {
		p.adapt(s)
	}
	return p, nil
}

// adapt prepares the loaded project for [Make].
func (p *Project) adapt(s Source) {
	p.noBuild = s.NoBuild
	p.nodeDir = s.NodeDir
	p.readDrives()
	p.shareVolumes()
	p.findDistributed()
	p.findValues()
	p.dropBuilds(s.MustBuild)
	p.readDockerfiles()
	p.dropDefaults()
}

// open finds the files of s, and returns the options that load them. The file "-" is there until restore is called.
func (p *Project) open(s Source, more ...cli.ProjectOptionsFn) (o *cli.ProjectOptions, restore func(), err error) {
	o, err = p.options(s, more...)
	if err != nil {
		return nil, nil, p.explain(err, s.Files)
	}
	if err := s.checkFound(o.ConfigPaths); err != nil {
		return nil, nil, err
	}
	if !slices.Contains(o.ConfigPaths, "-") {
		return o, func() {}, nil
	}
	p.stdin, err = readLimited(s.Stdin, stdinName)
	if err != nil {
		return nil, nil, err
	}
	restore, err = feedStdin(p.stdin)
	return o, restore, err
}

// resolve enables the services that s asks for, reads their files of variables, and adds the derived services.
func (p *Project) resolve(ctx context.Context, s Source) (err error) {
	if s.AsWritten {
		p.Project, err = p.WithServicesEnabled(s.Services...)
		if err != nil {
			return err
		}
		return p.readEnvFiles()
	}
	if err := p.enable(s); err != nil {
		return err
	}
	if err := p.readEnvFiles(); err != nil {
		return err
	}
	if err := p.deriveSteps(); err != nil {
		return err
	}
	return p.resolveCopyMounts(ctx)
}

// checkFound returns an error if there are no files, or one does not exist.
func (s Source) checkFound(files []string) error {
	if len(files) == 0 {
		return fmt.Errorf("no Compose file found in %s or its parent directories (%s); specify one with -f FILE",
			cmp.Or(s.ProjectDir, s.Dir), strings.Join(cli.DefaultFileNames, ", "))
	}
	for _, name := range files {
		if _, err := os.Stat(name); name != "-" && errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("file not found: %s", name)
		}
	}
	return nil
}

// readFiles parses the Compose files and those that they include, and notes whether one of the former names the project.
func (p *Project) readFiles(included []string) {
	for i, name := range slices.Concat(p.ComposeFiles, included) {
		if f, err := readFile(name); err == nil { // it serves to find what is written, and where
			p.files = append(p.files, f)
			_, given := child(f.root, "name")
			p.Named = p.Named || given != nil && i < len(p.ComposeFiles)
		}
	}
}

// options returns the options with which compose-go loads the files of s.
func (p *Project) options(s Source, more ...cli.ProjectOptionsFn) (*cli.ProjectOptions, error) {
	usual := []cli.ProjectOptionsFn{
		cli.WithWorkingDirectory(s.ProjectDir), cli.WithEnv(s.Environ), cli.WithEnvFiles(s.EnvFiles...), p.withDotEnv,
		cli.WithConfigFileEnv, cli.WithDefaultConfigPath,
		cli.WithEnvFiles(s.EnvFiles...), withSizes, p.withDotEnv, // again, since the files may lie in another directory
		cli.WithDefaultProfiles(s.Profiles...), cli.WithName(s.Project),
		cli.WithLoadOptions(p.expansion.limitInterpolation, allowCopyMounts),
		p.withSizesOfOthers, cli.WithoutEnvironmentResolution, cli.WithoutLabelsResolution, // see readEnvFiles
	}
	return cli.NewProjectOptions(s.Files, slices.Concat(usual, more)...)
}

// Uninterpolated returns the content of the Compose files of s, merged but with each ${VARIABLE} as it is written. That is no project,
// since a variable can stand for a number.
func Uninterpolated(ctx context.Context, s Source) (map[string]any, error) {
	libraryMu.Lock()
	defer libraryMu.Unlock()
	p := newProject()
	restore := p.collectWarnings()
	defer restore()
	o, restoreStdin, err := p.open(s, cli.WithInterpolation(false))
	if err != nil {
		return nil, err
	}
	defer restoreStdin()
	model, err := loadFiles(ctx, p, o, o.LoadModel)
	if err != nil {
		return nil, p.explain(err, o.ConfigPaths)
	}
	return model, nil
}

// Name returns the name of the project that the Compose files of s describe, or "" if there are no files. If they have errors,
// it returns the name that their directory gives.
func Name(ctx context.Context, s Source) string {
	libraryMu.Lock()
	defer libraryMu.Unlock()
	p := newProject()
	restore := p.collectWarnings()
	defer restore()
	o, err := p.options(s)
	if err != nil || len(o.ConfigPaths) == 0 {
		return ""
	}
	if loaded, err := loadFiles(ctx, p, o, o.LoadProject); err == nil {
		return loaded.Name
	}
	dir, _ := o.GetWorkingDir() // "" has no name either
	return loader.NormalizeProjectName(filepath.Base(dir))
}

// dropBuilds removes the key build from services that also name an image: from all with NoBuild, and otherwise from those whose
// Dockerfile is missing. Compose files are often copied without the rest of their repository, and docker compose pulls the
// image then, unless it is told to build.
func (p *Project) dropBuilds(mustBuild bool) {
	for _, name := range p.ServiceNames() {
		s := p.Services[name]
		if s.Build == nil {
			continue
		}

		canBuild := findDockerfile(s.Build)
		switch {
		case s.Image == "":
		case p.noBuild:
			s.Build = nil
		case !canBuild && !mustBuild && s.PullPolicy != types.PullPolicyBuild:
			p.Warnings = append(p.Warnings, fmt.Sprintf("services.%s.build: %s not found; using image %s without building",
				name, dockerfile(s.Build), s.Image))
			s.Build = nil
		}
		p.Services[name] = s
	}
}

// dropDefaults clears runtime, isolation and cgroup where they have Docker's default, so that orch does not refuse these keys.
func (p *Project) dropDefaults() {
	for name, s := range p.Services {
		for _, v := range []struct {
			value *string
			usual string
		}{{&s.Runtime, "runc"}, {&s.Isolation, "default"}, {&s.Cgroup, "private"}} {
			if *v.value == v.usual {
				*v.value = ""
			}
		}
		p.Services[name] = s
	}
}

// collectWarnings has the warnings of compose-go written to p.Warnings, until restore is called. The
// library writes them to the standard logger.
func (p *Project) collectWarnings() (restore func()) {
	l := logrus.StandardLogger()
	out, hooks := l.Out, l.ReplaceHooks(logrus.LevelHooks{})
	l.SetOutput(io.Discard)
	l.AddHook(warnings{p})
	return func() {
		l.ReplaceHooks(hooks)
		l.SetOutput(out)
	}
}

// warnings is a hook of logrus that adds the warnings of compose-go to a project.
type warnings struct{ *Project }

func (warnings) Levels() []logrus.Level { return []logrus.Level{logrus.WarnLevel} }

func (w warnings) Fire(e *logrus.Entry) error {
	if !strings.Contains(e.Message, "`version`") { // old files have it, and nothing needs it
		w.warnOnce(e.Message)
	}
	return nil
}

// warnOnce adds a warning about the files, unless p has it.
func (p *Project) warnOnce(warning string) {
	if !slices.Contains(p.Warnings, warning) {
		p.Warnings = append(p.Warnings, warning)
	}
}
