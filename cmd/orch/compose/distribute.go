package compose

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// A bind mount that tasks only read is distributed: every machine gets its content, so that the service can run anywhere. A file of
// up to [api.MaxSecretSize] becomes a config. Larger files and directories become images, see [Tree], unless they are private.
// [maker.keepMounts] has the exceptions.

// notInNames are characters that names of configs cannot have.
var notInNames = regexp.MustCompile(`[^a-zA-Z0-9_.-]+`)

// bindMount is a file or directory of this machine, source, that a service mounts at target in its containers.
type bindMount struct{ source, target string }

// mountUse is a bind mount with its access. One service may keep data in a file that another only reads at the same target.
type mountUse struct {
	bindMount
	readOnly bool
}

func useOf(v types.ServiceVolumeConfig) mountUse {
	return mountUse{bindMount{path.Clean(v.Source), path.Clean(v.Target)}, v.ReadOnly}
}

// distribution says how the content of a bind mount gets to all machines: as one image, or as a config for each file.
type distribution struct {
	tree  *Tree // nil for configs
	files []config
	isDir bool
}

// config is a file of this machine that tasks get as a config.
type config struct {
	source, target string
	api.SecretFile
}

// findDistributed fills p.distributed with the bind mounts of all services whose content can be sent to other machines, and
// p.private with those that a private file keeps here.
func (p *Project) findDistributed() {
	p.distributed, p.private = map[mountUse]distribution{}, map[bindMount]string{}
	for _, s := range p.Services {
		for i, v := range s.Volumes {
			m := useOf(v).bindMount
			if v.Type != types.VolumeTypeBind || IsSystemPath(m.source) && !isTimeZoneFile(m.source) {
				continue
			}
			if h, ok := p.distributionOf(m, v.ReadOnly, p.relative(s.Name, i, m.source)); ok {
				p.distributed[useOf(v)] = h
			}
		}
	}
}

// isTimeZoneFile reports whether source is a file that says which time zone the machine has. Tasks get that of this machine as
// a config, so that no node has to allow a host mount for it.
func isTimeZoneFile(source string) bool {
	return source == "/etc/localtime" || source == "/etc/timezone"
}

// distributionOf returns how the content of m gets to other machines. Ok is false if it cannot, since it is missing, too large
// or private, or since tasks may write data to it. A directory is distributed only if it belongs to the project, which relative
// says.
func (p *Project) distributionOf(m bindMount, readOnly, relative bool) (h distribution, ok bool) {
	info, err := os.Stat(m.source)
	if err != nil {
		return h, false
	}
	tree := false
	file := info.Mode().IsRegular()
	switch {
	case file && info.Size() <= api.MaxSecretSize:
		ok = readOnly || isTimeZoneFile(m.source) || !isData(m.source, info)
		return distribution{files: []config{{m.source, m.target, fileOf(info)}}}, ok
	case file:
		tree = readOnly
	case info.IsDir():
		tree = readOnly && relative && !p.written(m.source)
	}
	if !tree {
		return h, false
	}
	if private := privateIn(m.source); private != "" {
		files, ok := asConfigs(m)
		if !ok {
			p.private[m] = private
		}
		return distribution{files: files, isDir: info.IsDir()}, ok
	}
	t, err := newTree(m)
	return distribution{tree: &t, isDir: info.IsDir()}, err == nil
}

// relative reports whether a volume of a service belongs to the project: it lies in the project's directory, or
// the file names it from there, as in ../pages.
func (p *Project) relative(service string, volume int, source string) bool {
	at := []string{"services", service, "volumes", strconv.Itoa(volume)}
	written := p.text(at) + p.text(append(at, "source")) // only one of the two is text
	rel, err := filepath.Rel(p.WorkingDir, source)
	return err == nil && filepath.IsLocal(rel) || strings.HasPrefix(written, "../")
}

// written reports whether some service has a writable bind mount of dir, or of a path above or below it.
func (p *Project) written(dir string) bool {
	for _, s := range p.Services {
		if slices.ContainsFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool {
			other := path.Clean(v.Source)
			return v.Type == types.VolumeTypeBind && !v.ReadOnly && (other == dir || areNested(dir, other))
		}) {
			return true
		}
	}
	return false
}

// isData reports whether a file that can be changed looks like one that a program writes, and not a
// person: it is empty, or not text, or nobody but its owner can read it.
func isData(name string, info fs.FileInfo) bool {
	content, err := os.ReadFile(name)
	return err != nil || len(content) == 0 || bytes.IndexByte(content, 0) >= 0 || info.Mode().Perm()&0o077 == 0
}

// fileOf returns the permissions and the owner of the config that stands for a local file. The owner is set only if not
// everybody can read the file, so that deploying as another user usually changes nothing.
func fileOf(info fs.FileInfo) api.SecretFile {
	f := api.SecretFile{Mode: int(info.Mode().Perm())}
	if s, ok := info.Sys().(*syscall.Stat_t); ok && f.Mode&0o004 == 0 {
		f.UID, f.GID = int(s.Uid), int(s.Gid)
	}
	return f
}

// mountDistributed gives the job the image or the configs that replace the bind mount m, and reports whether there are any. At
// is the path of the mount in the Compose file. If a private file keeps m on this machine, it warns.
func (p part) mountDistributed(at []string, m bindMount, readOnly bool) bool {
	h, ok := p.distributed[mountUse{m, readOnly}]
	if !ok {
		if file := p.private[m]; file != "" {
			p.warn(at, "directory %s is not copied to other nodes, because %s has restricted permissions or contains a private key", m.source, file)
		}
		return false
	}
	if h.tree != nil {
		p.made.Trees = append(p.made.Trees, *h.tree)
		p.job.Volumes = append(p.job.Volumes, api.Volume{Type: "image", Source: h.tree.Image, Target: m.target, ReadOnly: true})
	}

	// Changes to a copy would be lost, so a write has to fail, unless the changes are disposable.
	writable := !readOnly && (isTimeZoneFile(m.source) || inOneOf(m.target, p.extension(scratchKey)...))
	var files []string
	for _, f := range h.files {
		files = append(files, f.target)
		f.Secret, f.Path, f.Writable = p.configName(f.source), f.target, writable
		p.job.Secrets = append(p.job.Secrets, f.SecretFile)
		if !slices.ContainsFunc(p.plan.Values, func(v Value) bool { return v.Name == f.Secret }) {
			p.plan.Values = append(p.plan.Values, Value{Name: f.Secret, File: f.source})
		}
	}
	if !isTimeZoneFile(m.source) {
		there, _ := p.onNode(m.source) // a path that the node cannot have is refused if it has to be mounted
		p.made.Copies = append(p.made.Copies, Copy{
			Name: shorten(m.source), Path: there, ReadOnly: readOnly, IsEmpty: h.isDir && isEmpty(m.source),
			bindMount: m, at: at, isDir: h.isDir, isOutside: p.isOutside(m.source), isScratch: writable, files: files,
		})
		p.made.labelCopies()
	}
	return true
}

// configName returns the name in the cluster of the config that stands for the local file source. It does not depend on the
// directory in which the project lies.
func (p *Project) configName(source string) string {
	from, err := filepath.Rel(p.WorkingDir, source)
	if err != nil || isTimeZoneFile(source) {
		from = source
	}
	sum := sha256.Sum256([]byte(from))
	base := notInNames.ReplaceAllString(path.Base(source), "")
	room := max(0, 54-len(p.Name)) // names have at most 64 characters
	return strings.Trim(p.Name+"_"+base[:min(len(base), 20, room)], "_.-") + "_" + hex.EncodeToString(sum[:4])
}

// Copy is a file or directory of this machine of which each task gets a copy, so that it can run anywhere.
type Copy struct {
	Name     string // its path from this directory
	Path     string // the path that a mount would have on the project's node
	ReadOnly bool   // the Compose file marks the mount as read-only
	IsEmpty  bool   // it is a directory without files

	bindMount
	at        []string // the path of the mount in the Compose file
	isDir     bool
	isOutside bool     // it is not in the project's directory
	isScratch bool     // tasks can change the copy, and lose the changes
	files     []string // the paths in the container of its files, if they are configs
}

// Target returns where tasks have the copy.
func (c Copy) Target() string { return c.target }

// Source returns the path of the original on this machine.
func (c Copy) Source() string { return c.source }

// IsDir reports whether the original is a directory.
func (c Copy) IsDir() bool { return c.isDir }

// IsIn reports whether the tasks of job have a copy in the place of c.
func (c Copy) IsIn(job api.Job) bool {
	asImage := func(v api.Volume) bool { return v.OfImage() && v.Target == c.target }
	asConfig := func(f api.SecretFile) bool { return slices.Contains(c.files, f.Path) }
	return slices.ContainsFunc(job.Volumes, asImage) || slices.ContainsFunc(job.Secrets, asConfig)
}

// labelCopies lets the nodes know which files are read-only although the Compose file does not say so.
func (s *Service) labelCopies() {
	var paths []string
	for _, c := range s.Copies {
		if !c.ReadOnly && !c.isScratch {
			paths = append(paths, c.target)
		}
	}
	s.Job.SetReadOnlyCopies(paths)
}

// MountLive replaces the copies of local files and directories in s, a service of the plan, with bind mounts of the originals,
// so that its tasks see later changes. The service has to run on this machine then.
func (p *Plan) MountLive(s *Service) {
	for _, c := range slices.Clone(s.Copies) {
		s.mountLive(c)
	}
	p.dropValues()
}

// mountLive replaces c with a bind mount of its original, which holds no data, see [isData].
func (s *Service) mountLive(c Copy) {
	s.replaceCopy(c, api.Volume{Type: "bind", Source: c.source, Target: c.target, ReadOnly: c.ReadOnly}, !c.ReadOnly)
}

// replaceCopy replaces c with the mount v.
func (s *Service) replaceCopy(c Copy, v api.Volume, scratch bool) {
	s.Copies = slices.DeleteFunc(slices.Clone(s.Copies), func(o Copy) bool { return o.target == c.target })
	s.Trees = slices.DeleteFunc(s.Trees, func(t Tree) bool { return t.Target == c.target })
	s.Job.Volumes = slices.DeleteFunc(s.Job.Volumes, func(o api.Volume) bool { return o.Target == c.target })
	s.Job.Secrets = slices.DeleteFunc(s.Job.Secrets, func(f api.SecretFile) bool { return slices.Contains(c.files, f.Path) })

	s.labelCopies()

	s.Job.Volumes = append(s.Job.Volumes, v)
	if scratch || c.isScratch {
		s.Job.Scratch = append(s.Job.Scratch, c.target)
	}
}

// areNested reports whether one of two clean paths lies below the other.
func areNested(a, b string) bool { return strings.HasPrefix(a, b+"/") || strings.HasPrefix(b, a+"/") }
