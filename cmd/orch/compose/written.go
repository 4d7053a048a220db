package compose

import (
	"cmp"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// A writer is a service that writes to a path of the project's node.
type writer struct {
	job      string
	at       location
	volume   api.Volume // the named volume through which it writes; zero for a bind mount
	moves    bool       // the volume can move to another node, which empties the directory here
	scratch  bool       // what it writes is not data, as with a configuration file that merely lacks :ro
	inactive bool       // the service is neither enabled nor deployed
}

// affects reports whether a copy of the file or directory at l would miss what w writes.
func (w writer) affects(l location, isDir bool) bool {
	switch {
	case w.at.is(l):
		return isDir || !w.scratch && !w.inactive
	case w.inactive: // a profile for development often mounts the whole project
		return false
	}
	return w.at.contains(l) || !w.scratch && l.contains(w.at)
}

// writerOf returns the writer that decides how the file or directory at l is mounted: one of that very path, or else one whose directory
// moves, or else any that affects it.
func writerOf(writers []writer, l location, isDir bool) (w writer, found bool) {
	writers = slices.DeleteFunc(slices.Clone(writers), func(w writer) bool { return !w.affects(l, isDir) })
	if len(writers) == 0 {
		return w, false
	}

	i := slices.IndexFunc(writers, func(w writer) bool { return w.at.is(l) })
	if i < 0 {
		i = slices.IndexFunc(writers, func(w writer) bool { return w.moves })
	}
	return writers[max(0, i)], true
}

// writers lists the writers among the enabled services, then among the deployed ones and, with a node directory, among all others.
func (m *maker) writers() (all []writer) {
	for _, s := range m.plan.Services {
		all = append(all, m.writersIn(s.Job)...)
	}

	for _, name := range sorted(m.deployed.Jobs) {
		for _, w := range m.writersIn(m.deployed.Jobs[name]) {
			if m.plan.Has(name) { // the files say whether the directory is still a volume
				w.volume, w.moves = api.Volume{}, false
			}
			all = append(all, w)
		}
	}
	for _, file := range sorted(m.deployed.Data) {
		all = append(all, writer{job: m.deployed.Data[file], at: m.locate(file)})
	}

	if !m.hasNodeDir() {
		return all
	}
	inactive := types.Services{}
	maps.Copy(inactive, m.DisabledServices)
	maps.Copy(inactive, m.manualJobs)
	for _, name := range sorted(inactive) {
		all = append(all, m.inactiveWriters(inactive[name])...)
	}
	return all
}

// writersIn returns a writer for each path of its node that job can write to.
func (m *maker) writersIn(job api.Job) (all []writer) {
	for _, v := range job.Volumes {
		source := mountedPath(v)
		if source == "" || v.ReadOnly {
			continue
		}

		w := writer{job: job.Name, at: m.locate(source)}
		if v.Named() {
			w.volume, w.moves = v, job.Copies > 0 || v.Source == volumeOf(source)
		} else {
			w.scratch = !slices.Contains(job.Data(), source)
		}
		all = append(all, w)
	}
	return all
}

// inactiveWriters returns a writer for each path that s, a service which is not enabled, would write to.
func (m *maker) inactiveWriters(s types.ServiceConfig) (all []writer) {
	volumes := slices.Clone(s.Volumes)
	for _, step := range s.PreStart {
		volumes = append(volumes, step.Volumes...)
	}

	for _, v := range volumes {
		isBind := v.Type == types.VolumeTypeBind
		source := v.Source
		if !isBind {
			source = api.Volume{Type: v.Type, Options: m.Volumes[v.Source].DriverOpts}.Directory()
		}
		if source == "" || v.ReadOnly {
			continue
		}

		there, _ := m.onNode(path.Clean(source)) // a path that the node cannot have is refused once the service is enabled
		w := writer{job: JobName(m.Name, s.Name), at: m.locate(there), inactive: true}
		if isBind && s.Extensions[copiesKey] != nil {
			w.volume, w.moves = api.NamedVolume(volumeOf(there), there), true
		}
		all = append(all, w)
	}
	return all
}

// volumesWantedHere returns [Plan.WantedHere].
func (m *maker) volumesWantedHere() (names []string) {
	for _, name := range sorted(m.DisabledServices) {
		s := m.DisabledServices[name]
		if len(m.inactiveWriters(s)) == 0 {
			continue
		}

		mounts := slices.Clone(s.Volumes)
		for _, text := range s.VolumesFrom {
			from, _, _ := strings.Cut(text, ":")
			mounts = append(mounts, m.Services[from].Volumes...)
		}
		for _, v := range mounts {
			if v.Type == types.VolumeTypeVolume && !isAnonymous(v) {
				names = append(names, cmp.Or(m.Volumes[v.Source].Name, m.Name+"_"+v.Source))
			}
		}
	}
	return names
}

// mountedPath returns the path of its node that v mounts, directly or as a volume. It returns "" if there is none, or if all nodes have it.
func mountedPath(v api.Volume) string {
	source := cmp.Or(v.Directory(), v.Source)
	if !v.OfNode() && v.Directory() == "" || IsSystemPath(source) {
		return ""
	}
	return source
}

// A location is a path of the project's node.
type location struct {
	path     string
	resolved string // the local file that stands for it, with symbolic links followed; "" if there is none
}

// locate returns the location of a path of the project's node. The links below a node directory are taken to be those of the local one.
func (m *maker) locate(there string) location {
	local := there
	if m.plan.NodeDir.Node != "" {
		rel, err := filepath.Rel(m.plan.NodeDir.Dir, there)
		if err != nil || !filepath.IsLocal(rel) {
			return location{path: there}
		}
		local = filepath.Join(m.WorkingDir, rel)
	}

	resolved, _ := filepath.EvalSymlinks(local) // a missing file is compared only by its path
	return location{path: there, resolved: resolved}
}

func (l location) is(o location) bool {
	return l.path == o.path || l.resolved != "" && l.resolved == o.resolved
}

// contains reports whether o is below l.
func (l location) contains(o location) bool {
	return strings.HasPrefix(o.path, l.path+"/") || l.resolved != "" && strings.HasPrefix(o.resolved, l.resolved+"/")
}
