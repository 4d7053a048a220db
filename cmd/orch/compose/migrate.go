package compose

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// copiesKey is the key with which a service or a volume asks for a number of copies of its data.
const copiesKey = "x-orch-copies"

// findMigratable fills m.migratable with the local directories that services with the key x-orch-copies mount. Each becomes a
// named volume in all services that mount it, so that it can be replicated and migrated. It refuses files, mount points and
// directories that lie in each other.
func (m *maker) findMigratable() {
	m.migratable = map[string]api.Volume{}
	for _, name := range m.ServiceNames() {
		s := m.Services[name]
		if s.Extensions[copiesKey] == nil || s.Deploy != nil && s.Deploy.Mode == "global" {
			continue
		}
		for i, v := range s.Volumes {
			dir := path.Clean(v.Source)
			at := []string{"services", name, "volumes", fmt.Sprint(i)}
			_, distributed := m.distributed[useOf(v)]
			if v.Type != types.VolumeTypeBind || distributed || IsSystemPath(dir) {
				continue
			}
			info, err := os.Stat(dir)
			other := m.nested(dir)
			there, _ := m.onNode(dir) // the mount refuses what has no path there
			switch {
			case err == nil && !info.IsDir():
				m.refuse(at,
					"%s is a file, which pins the service to this host; with %s, mount a directory that contains it",
					dir, copiesKey)
			case other != "" && m.migratable[other].Source != "": // the overlap was refused at the other directory
			case other != "":
				m.refuse(at, "the mounts %s and %s are nested; with %s, mount only the outer directory", dir, other, copiesKey)
			case m.plan.NodeDir.Node == "" && isMountPoint(dir):
				m.refuse(at, "%s", mountPointText(dir))
			}
			m.migratable[dir] = api.NamedVolume(volumeOf(there), there) // also if it is refused, which avoids a second refusal
		}
	}
}

// isMountPoint reports whether a file system is mounted at dir, or at where its symbolic links lead. If that cannot be told, the
// node finds out when it copies the directory.
func isMountPoint(dir string) bool {
	points, _ := mountinfo.PointsIn(dir)
	return slices.Contains(points, ".")
}

// mountPointText returns the message that dir cannot be migrated since it is a mount point: a replica lies beside its
// directory, and takes its place by a rename.
func mountPointText(dir string) string {
	return fmt.Sprintf("%s is a mount point, which orch cannot replace with a copy; with %s, "+
		"move the data into a subdirectory and mount that instead: %s",
		dir, copiesKey, path.Join(dir, "data"))
}

// refuseMountPoints refuses each named volume of the service that binds a mount point, if the service or the volume asks for
// replicas.
func (p part) refuseMountPoints() {
	for _, c := range p.Volumes {
		named := p.Project.Volumes[c.Source]
		if c.Type != types.VolumeTypeVolume || p.job.Copies == 0 && p.Extensions[copiesKey] == nil && named.Extensions[copiesKey] == nil {
			continue
		}
		dir := api.Volume{Type: "volume", Driver: named.Driver, Options: named.DriverOpts}.Directory()
		if dir != "" && p.plan.NodeDir.Node == "" && isMountPoint(dir) {
			p.refuse([]string{"volumes", c.Source, "driver_opts", "device"}, "%s", mountPointText(dir))
		}
	}
}

// warnOfOwnFiles warns if a replicated directory of the service contains one of the Compose files, since a migration empties
// the directory on the old primary.
func (p part) warnOfOwnFiles() {
	for _, v := range p.job.Volumes {
		if p.job.Copies == 0 || v.Directory() == "" || !slices.Contains(p.job.BindingVolumes(0), v.Source) {
			continue
		}
		if i := slices.IndexFunc(p.ComposeFiles, func(name string) bool { return liesIn(name, v.Directory()) }); i >= 0 {
			p.warn(p.at("volumes"), "directory %s contains %s, and will be emptied on this host when the service moves to another node; "+
				"to keep the project files here, mount a subdirectory such as ./data", v.Directory(), filepath.Base(p.ComposeFiles[i]))
		}
	}
}

// liesIn reports whether the name of a file is in dir or below it, wherever symbolic links to the directories lead.
func liesIn(name, dir string) bool {
	above, err := filepath.EvalSymlinks(filepath.Dir(name))
	dir, dirErr := filepath.EvalSymlinks(dir)
	return err == nil && dirErr == nil && strings.HasPrefix(above+"/", dir+"/")
}

// nested returns the source of another bind mount in the project that lies above or below dir, or "". Mounts that are
// distributed, and paths that every machine has, do not count.
func (m *maker) nested(dir string) string {
	for _, s := range m.Services {
		for _, v := range s.Volumes {
			other := path.Clean(v.Source)
			_, distributed := m.distributed[useOf(v)]
			if v.Type == types.VolumeTypeBind && !distributed && !IsSystemPath(other) && areNested(dir, other) {
				return other
			}
		}
	}
	return ""
}

// volumeOf returns the name of the volume that stands for a directory: srv_shop_data for /srv/shop/data. If that could also be
// the name for another directory, it ends with a hash.
func volumeOf(dir string) string {
	name := notInNames.ReplaceAllString(strings.ReplaceAll(strings.Trim(dir, "/"), "/", "_"), "-")
	name = strings.TrimLeft(name[max(0, len(name)-100):], "_.-")
	if "/"+strings.ReplaceAll(name, "_", "/") == dir && len(name) > 1 {
		return name
	}
	sum := sha256.Sum256([]byte(dir))
	return strings.TrimLeft(name+"-"+hex.EncodeToString(sum[:4]), "-")
}

// mountMigratable replaces the bind mount v with the named volume that stands for the local directory dir, and reports whether there is
// one.
func (p part) mountMigratable(v *api.Volume, dir string) bool {
	volume, ok := p.migratable[dir]
	if !ok {
		return false
	}
	volume.Target, volume.ReadOnly = v.Target, v.ReadOnly
	*v = volume
	p.made.Dirs = append(p.made.Dirs, volume.Directory())
	p.made.Adopts = append(p.made.Adopts, volume)
	return true
}

// askForCopies raises the copies of the job to value, that of the key x-orch-copies below the path at, or nil. It refuses
// what is not a number.
func (p part) askForCopies(at []string, value any) {
	if value == nil {
		return
	}
	n, err := strconv.Atoi(fmt.Sprint(value))
	if err != nil {
		p.refuse(slices.Concat(at, []string{copiesKey}), "%.40q is not a number of copies", fmt.Sprint(value))
	}
	p.job.Copies = max(p.job.Copies, n)
	p.made.NamesCopies = true
}
