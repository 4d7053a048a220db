package compose

import (
	"path/filepath"
	"slices"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"
)

// checkIncluded runs [Project.checkVariables] for the files of variables of all that the Compose files of o include, at any depth.
// compose-go has no hook for these files, and would read one of any size. Other faults of an include are left to it.
func (p *Project) checkIncluded(o *cli.ProjectOptions) error {
	dir, err := o.GetWorkingDir()
	if err != nil {
		return err
	}
	return p.checkIncludes(o.ConfigPaths, dir, o.Environment, map[string]bool{})
}

// checkIncludes checks what the named files include. Their paths are relative to dir, and have the variables of env. Seen has the files
// that are checked already.
func (p *Project) checkIncludes(names []string, dir string, env types.Mapping, seen map[string]bool) error {
	for _, entry := range p.includesOf(names, seen) {
		files := p.pathsIn(entry, dir, env)
		if _, path := child(entry, "path"); path != nil {
			files = p.pathsIn(path, dir, env)
		}
		if len(files) == 0 {
			continue
		}
		_, given := child(entry, "project_directory")
		ownDir := append(p.pathsIn(given, dir, env), filepath.Dir(files[0]))[0]
		_, given = child(entry, "env_file")
		envFiles := p.pathsIn(given, dir, env)
		if len(envFiles) == 0 {
			envFiles = []string{filepath.Join(ownDir, ".env")}
		}
		if err := p.checkVariables(envFiles, env); err != nil {
			return err
		}
		envFiles = slices.DeleteFunc(envFiles, func(name string) bool { return !isRegular(name) })
		own, _ := dotenv.GetEnvFromFile(env, envFiles)
		if err := p.checkIncludes(files, ownDir, env.Clone().Merge(own), seen); err != nil {
			return err
		}
	}
	return nil
}

// includesOf returns the entries of include in those of the named files that are not in seen, and adds them to that.
func (p *Project) includesOf(names []string, seen map[string]bool) (entries []*yaml.Node) {
	for _, name := range names {
		if seen[name] {
			continue
		}
		seen[name] = true
		docs, _ := p.documents(name) // compose-go fails too then
		for _, f := range docs {
			if _, list := child(f.root, "include"); list != nil {
				entries = append(entries, resolved(list).Content...)
			}
		}
	}
	return entries
}

// pathsIn returns the paths in n, which is one, a list of them or nil, with the variables of env and joined to dir.
func (p *Project) pathsIn(n *yaml.Node, dir string, env types.Mapping) (paths []string) {
	if n == nil {
		return nil
	}
	items := []*yaml.Node{n}
	if resolved(n).Kind == yaml.SequenceNode {
		items = resolved(n).Content
	}
	for _, item := range items {
		path, err := template.SubstituteWithOptions(resolved(item).Value, p.expansion.count(env.Resolve), template.WithoutLogging)
		if err != nil || path == "" {
			continue
		}
		if !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
		paths = append(paths, path)
	}
	return paths
}
