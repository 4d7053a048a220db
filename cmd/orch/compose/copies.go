package compose

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// This file gives a deployed job the current content of its copies, and nothing else from the Compose files.

// A LocalFile is a file or directory of this machine that a service uses as a bind mount, a config or a secret.
type LocalFile struct {
	Source string // its path on this machine
	Target string // its path in the container

	// PassesPermissions is true for a config or secret whose owner and mode come from its file, because the service sets none.
	PassesPermissions bool

	secret string // its name in the cluster; "" for a bind mount
}

// Name returns the path of f for messages.
func (f LocalFile) Name() string { return shorten(f.Source) }

// LocalFiles returns the local files of the named service. A config or secret without a file is not among them.
func (p *Project) LocalFiles(service string) (files []LocalFile) {
	s := p.AllServices()[service]
	for _, v := range s.Volumes {
		if m := useOf(v); v.Type == types.VolumeTypeBind {
			files = append(files, LocalFile{Source: m.source, Target: m.target})
		}
	}

	add := func(dir string, ref types.FileReferenceConfig, object types.FileObjectConfig) {
		target := cmp.Or(ref.Target, ref.Source)
		if !path.IsAbs(target) {
			target = path.Join(dir, target)
		}
		if object.File != "" {
			setsNone := ref.UID == "" && ref.GID == "" && ref.Mode == nil
			f := LocalFile{Source: object.File, Target: path.Clean(target), PassesPermissions: setsNone, secret: object.Name}
			files = append(files, f)
		}
	}
	for _, ref := range s.Secrets {
		add("/run/secrets", types.FileReferenceConfig(ref), types.FileObjectConfig(p.Secrets[ref.Source]))
	}
	for _, ref := range s.Configs {
		add("/", types.FileReferenceConfig(ref), types.FileObjectConfig(p.Configs[ref.Source]))
	}
	return files
}

// A FileCopy is what a job has in place of a [LocalFile]: an image, or configs. The zero value means that the job has no copy.
type FileCopy struct {
	Image   string
	Configs []api.SecretFile

	// These are set only by [Project.CurrentCopy].
	Tree   *Tree   // the content of Image
	Values []Value // the content of each of Configs
}

// Equal reports whether tasks get the same files from c and other.
func (c FileCopy) Equal(other FileCopy) bool {
	return c.Image == other.Image && slices.Equal(c.Configs, other.Configs)
}

// CopyIn returns the copy of f that the job has, and whether it has one.
func (p *Project) CopyIn(job api.Job, f LocalFile) (c FileCopy, found bool) {
	for _, v := range job.Volumes {
		if f.secret == "" && v.OfImage() && v.Target == f.Target && strings.HasPrefix(v.Source, api.FilesImage) {
			c.Image = v.Source
		}
	}

	// The name of a config tells it apart from another mount in the same directory.
	for _, config := range job.Secrets {
		rel, err := filepath.Rel(f.Target, config.Path)
		if err != nil || !filepath.IsLocal(rel) {
			continue
		}
		if config.Secret == cmp.Or(f.secret, p.configName(filepath.Join(f.Source, rel))) {
			c.Configs = append(c.Configs, config)
		}
	}
	return c, c.Image != "" || len(c.Configs) > 0
}

// UnmatchedCopies returns the paths in the container at which the job has a copy that the named service no longer mounts there.
func (p *Project) UnmatchedCopies(job api.Job, service string) (paths []string) {
	for _, f := range p.LocalFiles(service) {
		if c, found := p.CopyIn(job, f); found {
			ReplaceCopy(&job, f, c, FileCopy{})
		}
	}

	for _, v := range job.Volumes {
		if v.OfImage() && strings.HasPrefix(v.Source, api.FilesImage) {
			paths = append(paths, v.Target)
		}
	}
	for _, config := range job.Secrets {
		if strings.HasPrefix(config.Secret, p.Name+"_") && !p.declaresWithoutFile(config.Secret) {
			paths = append(paths, config.Path)
		}
	}
	return paths
}

// declaresWithoutFile reports whether the config or secret with that name in the cluster is external, inline or from a variable.
func (p *Project) declaresWithoutFile(name string) bool {
	for _, s := range p.Secrets {
		if s.Name == name {
			return s.File == ""
		}
	}
	for _, c := range p.Configs {
		if c.Name == name {
			return c.File == ""
		}
	}
	return false
}

// ErrNowWritable means that a deployed copy cannot be renewed, because its original may hold data by now.
var ErrNowWritable = errors.New("the Compose file now mounts it without :ro")

// CurrentCopy returns the copy of f's current content that would replace the deployed one. The caller must set the versions of its configs.
func (p *Project) CurrentCopy(f LocalFile, deployed FileCopy) (c FileCopy, _ error) {
	file, err := os.Open(f.Source)
	if err != nil {
		return c, err
	}
	file.Close()

	if f.secret != "" {
		for _, config := range deployed.Configs {
			if current := p.permissions[f.Source]; f.PassesPermissions {
				config.UID, config.GID, config.Mode = current.UID, current.GID, current.Mode
			}
			c.Configs = append(c.Configs, config)
			c.Values = append(c.Values, Value{Name: f.secret, File: f.Source})
		}
		return c, nil
	}

	// The deploy has decided that the mount is a copy, so the new content may also look like data.
	const readOnly, belongsToProject = true, true
	m := bindMount{f.Source, f.Target}
	h, ok := p.distributed[mountUse{m, readOnly}]
	if !ok {
		h, ok = p.distributionOf(m, readOnly, belongsToProject)
	}
	if !ok && p.written(f.Source) {
		return c, ErrNowWritable
	}
	if !ok {
		return c, fmt.Errorf("%s can no longer be copied", f.Name())
	}

	if h.tree != nil {
		return FileCopy{Image: h.tree.Image, Tree: h.tree}, nil
	}
	isWritable := slices.ContainsFunc(deployed.Configs, func(old api.SecretFile) bool { return old.Writable })
	for _, config := range h.files {
		config.Secret, config.Path, config.Writable = p.configName(config.source), config.target, isWritable
		c.Configs = append(c.Configs, config.SecretFile)
		c.Values = append(c.Values, Value{Name: config.Secret, File: config.source})
	}
	return c, nil
}

// ReplaceCopy gives the job another copy of f. It keeps the order of mounts and configs, or the next deploy would replace the tasks again.
func ReplaceCopy(job *api.Job, f LocalFile, old, next FileCopy) {
	var mounts []api.Volume
	if next.Image != "" {
		mounts = []api.Volume{{Type: "image", Source: next.Image, Target: f.Target, ReadOnly: true}}
	}

	job.Volumes = replaceAll(job.Volumes, func(v api.Volume) bool { return v.OfImage() && v.Target == f.Target }, mounts)
	job.Secrets = replaceAll(job.Secrets, func(config api.SecretFile) bool { return slices.Contains(old.Configs, config) }, next.Configs)
}

// replaceAll returns a copy of list without the items that match. The new items take the place of the first of those, or else come last.
func replaceAll[T any](list []T, matches func(T) bool, items []T) []T {
	at := slices.IndexFunc(list, matches)
	if at < 0 {
		at = len(list)
	}
	return slices.Insert(slices.DeleteFunc(slices.Clone(list), matches), at, items...)
}
