package jobspec

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/go-units"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// setMounts sets the mounts. Those of -v and --mount together replace the volumes of the job, and those of --tmpfs and
// --mount type=tmpfs its tmpfs.
func (f *Flags) setMounts(job *api.Job) error {
	var mounts []mount
	if err := parseAll("-v", valueOf[[]string](f, "volume"), f.parseVolume, &mounts); err != nil {
		return err
	}
	tmpfs := filled(valueOf[[]string](f, "tmpfs"))
	for _, word := range valueOf[[]string](f, "mount") {
		m, err := f.parseMount(word)
		switch {
		case err != nil:
			return exit.Usagef("--mount %q: %s", word, err)
		case m.Type == "tmpfs":
			tmpfs = append(tmpfs, m.Target+":"+strings.Join(m.tmpfsOptions, ","))
		default:
			mounts = append(mounts, m)
		}
	}
	if len(mounts) > 0 {
		replaceVolumes(job, mounts)
	}
	if len(tmpfs) > 0 || f.Given("tmpfs") {
		job.Tmpfs = tmpfs
	}
	return nil
}

// replaceVolumes gives job these mounts in place of its volumes. Options for other targets stay, since orch run --like adds those mounts.
func replaceVolumes(job *api.Job, mounts []mount) {
	job.Volumes = nil
	job.NoCopy = slices.Clone(job.NoCopy)
	job.Propagation = maps.Clone(job.Propagation)

	for _, m := range mounts {
		job.Volumes = append(job.Volumes, m.Volume)
		job.NoCopy = slices.DeleteFunc(job.NoCopy, func(target string) bool { return target == m.Target })
		if m.noCopy {
			job.NoCopy = append(job.NoCopy, m.Target)
		}
		compose.SetPropagation(job, m.Target, m.propagation)
	}
}

// parseVolume reads a value of -v: SOURCE:TARGET[:OPTION,...]. A source without a slash names a volume or, as NAME@copy, a
// replica of one.
func (f *Flags) parseVolume(s string) (v mount, err error) {
	parts := strings.Split(s, ":")
	if len(parts) == 1 && path.IsAbs(s) {
		return v, fmt.Errorf("expected SOURCE:TARGET; for a volume with disposable data, use -v NAME:%[1]s --scratch %[1]s", s)
	}
	if len(parts) < 2 || len(parts) > 3 || parts[0] == "" || parts[1] == "" {
		return v, errors.New("expected SOURCE:TARGET or SOURCE:TARGET:ro")
	}
	v.Volume = api.Volume{Type: "bind", Source: parts[0], Target: parts[1]}
	if !strings.Contains(v.Source, "/") && !strings.HasPrefix(v.Source, ".") {
		v.Type = "volume"
	}
	var options []string
	if len(parts) == 3 {
		options = strings.Split(parts[2], ",")
	}
	for _, option := range options {
		switch option {
		case "ro", "rw", "cached", "delegated", "consistent":
		case "nocopy":
			v.noCopy = true
		case "private", "rprivate", "shared", "rshared", "slave", "rslave":
			v.propagation = option
		case "z", "Z":
			if err := f.unsupportedLike("-v with "+option, "volumes.bind.selinux"); err != nil {
				return v, err
			}
		default:
			return v, fmt.Errorf("invalid option %q: must be ro or rw", option)
		}
	}
	v.ReadOnly = slices.Contains(options, "ro")
	if v.ReadOnly && slices.Contains(options, "rw") {
		return v, errors.New("ro and rw cannot be used together")
	}
	v.Volume, err = finishVolume(v.Volume)
	return v, err
}

// finishVolume cleans the paths of v, and gives it the type "copy" if its source is NAME@copy. It fails for a bind mount with a
// relative source, and for a replica that is not read-only.
func finishVolume(v api.Volume) (api.Volume, error) {
	v.Target = path.Clean(v.Target)
	if v.Type == "bind" {
		if !path.IsAbs(v.Source) {
			return v, errors.New("the source must be an absolute path on the task's node, such as /srv/data")
		}
		v.Source = path.Clean(v.Source)
	} else if name, copied := strings.CutSuffix(v.Source, api.CopyMark); copied {
		if !v.ReadOnly {
			return v, fmt.Errorf("a copy must be mounted read-only: use %s:%s:ro", v.Source, v.Target)
		}
		v.Type, v.Source = "copy", name
	}
	return v, nil
}

// mount is a value of -v or --mount.
type mount struct {
	api.Volume
	tmpfsOptions []string
	noCopy       bool
	propagation  string
}

// mountKeys has the keys of --mount that orch ignores or refuses, each with the key of a Compose file that means the same.
var mountKeys = map[string]string{
	"volume-label": "volumes.volume.labels", "volume-subpath": "volumes.volume.subpath",
}

// parseMount reads KEY=VALUE,... as docker run does: a field with a comma stands in double quotes.
func (f *Flags) parseMount(s string) (mount, error) {
	m := mount{Type: "volume"}
	fields, err := csv.NewReader(strings.NewReader(s)).Read()
	if err != nil {
		return m, errors.New("expected type=volume,source=NAME,target=PATH; put fields that contain a comma in double quotes")
	}
	var kinds []string // the types for which the keys are
	for _, field := range fields {
		key, value, _ := strings.Cut(field, "=")
		key = strings.ToLower(key)
		if kind, _, ok := strings.Cut(key, "-"); ok {
			kinds = append(kinds, kind)
		}
		if like, ok := mountKeys[key]; ok {
			err = f.unsupportedLike("--mount with "+key, like)
		} else {
			err = m.set(key, value)
		}
		if err != nil {
			return m, err
		}
	}
	other := slices.IndexFunc(kinds, func(kind string) bool { return kind != m.Type })
	switch {
	case !slices.Contains([]string{"volume", "bind", "tmpfs"}, m.Type):
		return m, fmt.Errorf("unsupported type %s: must be volume, bind or tmpfs", m.Type)
	case other >= 0:
		return m, fmt.Errorf("type %s does not accept %s options", m.Type, kinds[other])
	case m.Target == "":
		return m, errors.New("target=PATH is missing")
	case m.Type == "tmpfs" && m.Source != "":
		return m, errors.New("a tmpfs cannot have a source")
	case m.Type == "tmpfs" && m.ReadOnly:
		m.tmpfsOptions = append(m.tmpfsOptions, "ro")
	case m.Type == "volume" && m.Source == "":
		return m, fmt.Errorf("source=NAME is missing; for a volume with disposable data, also add --scratch %s", m.Target)
	case m.Type == "bind" && m.Source == "":
		return m, errors.New("source=PATH is missing")
	}
	m.Volume, err = finishVolume(m.Volume)
	return m, err
}

// set stores one field KEY=VALUE of --mount in m.
func (m *mount) set(key, value string) (err error) {
	switch key {
	case "type":
		m.Type = strings.ToLower(value)
	case "source", "src":
		m.Source = value
	case "target", "destination", "dst":
		m.Target = value
	case "readonly", "ro":
		m.ReadOnly, err = strconv.ParseBool(cmp.Or(value, "true"))
		if err != nil {
			return fmt.Errorf("%s must be true or false", key)
		}
	case "volume-nocopy":
		m.noCopy, err = strconv.ParseBool(cmp.Or(value, "true"))
		if err != nil {
			return fmt.Errorf("%s must be true or false", key)
		}
	case "bind-propagation":
		m.propagation = value
	case "bind-recursive", "bind-nonrecursive":
		if value != "enabled" && value != "false" {
			return fmt.Errorf("%s is not supported: bind mounts are always recursive", key)
		}
	case "volume-driver":
		m.Driver = value
	case "volume-opt":
		if m.Options == nil {
			m.Options = map[string]string{}
		}
		name, value, _ := strings.Cut(value, "=")
		m.Options[name] = value
	case "tmpfs-size":
		size, err := units.RAMInBytes(value)
		if err != nil {
			return fmt.Errorf("invalid tmpfs-size %q: expected a size, such as 64m", value)
		}
		m.tmpfsOptions = append(m.tmpfsOptions, fmt.Sprint("size=", size))
	case "tmpfs-mode":
		m.tmpfsOptions = append(m.tmpfsOptions, "mode="+value)
	case "consistency": // only Docker Desktop knows it
	default:
		return fmt.Errorf("unknown key %q: must be one of type, source, target, readonly, volume-driver, volume-opt, tmpfs-size, tmpfs-mode", key)
	}
	return nil
}

// withCopies returns the setter for the flag of that name, which sets a time of the replication of volumes. The setter fails for
// a job without replicas.
func withCopies(name string, set func(*api.Job, api.Duration)) func(*Flags, *api.Job, Seconds) error {
	return func(_ *Flags, job *api.Job, value Seconds) error {
		if job.Copies == 0 {
			return exit.Usagef("--%s requires volume copies: add --copies 1", name)
		}
		set(job, api.Duration(value))
		return nil
	}
}
