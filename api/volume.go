package api

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// A named volume is unique in the cluster and stored in one place. Every task that mounts it, from any job, runs on a node that has it. The
// exceptions are volumes on network storage (see [Volume.Anywhere]) and disposable volumes mounted under a Job.Scratch path.

// VolumeCopy is a named volume on one container engine. Several engines can have a volume with the same name, for example if both sides of
// a network partition created it. Tasks use one of them, the primary. The others are kept until a user removes them.
type VolumeCopy struct {
	Name      string    `json:"name"`
	Node      NodeID    `json:"node"` // a node whose engine stores the volume
	NodeName  string    `json:"node_name"`
	Engine    string    `json:"engine"`           // the engine ID assigned by orch; several nodes can share an engine
	CreatedAt time.Time `json:"created_at"`       // when the cluster first used the volume on this engine
	Used      bool      `json:"used"`             // whether tasks use this copy, rather than another copy or a new volume
	Shared    bool      `json:"shared"`           // whether the data is on network storage, so tasks can run on any node
	Adopted   bool      `json:"adopted"`          // whether the volume was created outside orch; if so, orch does not delete its data
	Jobs      []string  `json:"jobs"`             // the jobs that mount volumes of this name
	Path      string    `json:"path,omitempty"`   // the mount path in the task, for an anonymous volume
	Reason    string    `json:"reason,omitempty"` // why tasks cannot use this copy, or use a different one

	// Origin records how the volume was created, which determines the removal operations that delete it: "project", "manual", "adopted" or
	// "unknown". It is the same in all entries of a named volume. It is empty if Path is set.
	Origin  string `json:"origin,omitempty"`
	Project string `json:"project,omitempty"` // the project that used the volume first; it owns the volume if Origin is "project"
	// DeployedFrom is where the project that last wrote to the volume was deployed from, as in the label orch.origin.
	DeployedFrom string `json:"deployed_from,omitempty"`
	// LateWrites is true for a former primary with writes that the current primary may lack. If the volume is removed from this node only,
	// those writes are preserved in a separate volume.
	LateWrites    bool     `json:"late_writes,omitempty"`
	Directory     string   `json:"directory,omitempty"`      // the host directory that stores the files; kept when the volume is removed
	DirectoryJobs []string `json:"directory_jobs,omitempty"` // the jobs that mount Directory by its path
	// SetAside is true if the volume holds data preserved for recovery, such as unreplicated writes of a former primary. It is false while
	// a job mounts the volume or its node is unreachable.
	SetAside bool `json:"set_aside,omitempty"`
	// FormerJob and FormerPath are set for a restored anonymous volume, and say which job mounted it, and where.
	FormerJob  string `json:"former_job,omitempty"`
	FormerPath string `json:"former_path,omitempty"`

	// Copy is true for a standby copy, which is kept in case the primary is lost. Shows is the time of its snapshot, and is omitted if the
	// copy is incomplete or its node does not report a time. In the result of CreateVolume, Shows is the time of the restored snapshot.
	Copy  bool       `json:"copy,omitempty"`
	Shows *time.Time `json:"shows,omitempty"`
	// Past lists the times of the snapshots that VolumeCreation.From can restore from this copy, oldest first. It is included only when a
	// single volume is requested.
	Past []time.Time `json:"past,omitempty"`
}

// VolumeCreation is a request to create a named volume.
type VolumeCreation struct {
	Name    string            `json:"name"`
	Node    string            `json:"node,omitempty"`    // the node's ID, short ID or name; defaults to the responding node
	Driver  string            `json:"driver,omitempty"`  // the volume driver; defaults to Docker's local driver
	Options map[string]string `json:"options,omitempty"` // driver-specific options
	Project string            `json:"project,omitempty"` // the project whose tokens can use the volume; if empty, the name decides

	// From names a replicated volume (see Job.Copies) to restore from. The new volume is created on the node that has the copy. It gets the
	// latest snapshot taken no later than At, or the newest snapshot if At is omitted. See VolumeCopy.Past. From can also be the name
	// of a DeletedVolume.
	From string     `json:"from,omitempty"`
	At   *time.Time `json:"at,omitempty"`
	// Replace allows a restore to replace the data of an existing volume. Its tasks are restarted, and its former data is kept as a
	// DeletedVolume.
	Replace bool `json:"replace,omitempty"`
}

// Volume returns the volume that c creates as a mount of a job, with "/" for its target.
func (c VolumeCreation) Volume() Volume {
	return Volume{Type: "volume", Source: c.Name, Target: "/", Driver: c.Driver, Options: c.Options}.spec()
}

// Validate returns an Invalid error if c is not a valid request.
func (c VolumeCreation) Validate() error {
	var bad fieldErrors
	if strings.Contains(c.Name, "{{") || !ValidVolumeName(c.Name) {
		bad.add("name", "%.80q is not a valid volume name: use 2 to 128 letters, digits, - _ or ., beginning with a letter or digit",
			c.Name)
	} else {
		c.Volume().validateNamed(&bad, "")
	}
	if c.Project != "" && !ValidProjectName(c.Project) {
		bad.add("project", "%.80q is not a valid project name", c.Project)
	}
	switch {
	case c.From != "" && c.Project != "":
		bad.add("project", "cannot be set for a volume that is created from a copy")
	case c.From == "" && c.At != nil:
		bad.add("at", "requires \"from\", the volume whose snapshot to use")
	case c.From != "" && !ValidVolumeName(c.From) && !IsDeletedVolumeName(c.From):
		bad.add("from", "%.80q is not a valid volume name", c.From)
	case c.From != "" && (c.Driver != "" || len(c.Options) > 0):
		bad.add("from", "cannot be combined with a driver or options: the new volume is stored next to the copy")
	}
	return bad.invalid("the volume is not valid")
}

// CopyMark is the volume name suffix that mounts a copy of the volume, as in pgdata@copy:/data:ro.
const CopyMark = "@copy"

// slotMark matches the placeholder for the task index in a volume name, as in Swarm.
var slotMark = regexp.MustCompile(`\{\{ *\.Task\.Slot *\}\}`)

// volumeName matches the names of volumes that Docker accepts, up to 128 characters.
var volumeName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.-]{1,127}$`)

// ValidVolumeName reports whether s is a valid volume name.
func ValidVolumeName(s string) bool { return volumeName.MatchString(s) }

// Named reports whether v is a named volume.
func (v Volume) Named() bool { return v.Type == "volume" }

// OfImage reports whether v mounts a file or directory from another image. Each task gets its own copy. Directories are read-only, and
// changes to a file are discarded with the task.
func (v Volume) OfImage() bool { return v.Type == "image" }

// OfCopy reports whether v mounts a copy of a named volume (see Job.Copies). A task sees the copy as it was when the task started.
func (v Volume) OfCopy() bool { return v.Type == "copy" }

// OfNode reports whether v is a bind mount of a file or directory of the node.
func (v Volume) OfNode() bool { return !v.Named() && !v.OfImage() && !v.OfCopy() }

// Images returns the images that j requires: the image that it runs, followed by the images that it mounts.
func (j Job) Images() []string {
	images := []string{j.PinnedImage()}
	for _, v := range j.Volumes {
		if v.OfImage() && !slices.Contains(images, v.Source) {
			images = append(images, v.Source)
		}
	}
	return images
}

// For returns v as the task with that index mounts it: the index replaces {{.Task.Slot}} in the name of the volume.
func (v Volume) For(index int) Volume {
	if (v.Named() || v.OfCopy()) && strings.Contains(v.Source, "{{") {
		v.Source = slotMark.ReplaceAllLiteralString(v.Source, fmt.Sprint(index))
	}
	return v
}

// NamedVolumes returns the named volumes of the task with the given index, in specification order and without duplicates.
func (j Job) NamedVolumes(index int) []Volume {
	var out []Volume
	for _, v := range j.Volumes {
		v = v.For(index)
		if v.Named() && !slices.ContainsFunc(out, func(o Volume) bool { return o.Source == v.Source }) {
			out = append(out, v)
		}
	}
	return out
}

// BindingVolumes returns the names of the volumes that pin the task with the given index to the nodes that store them.
func (j Job) BindingVolumes(index int) []string {
	if j.Type == GlobalJob {
		return nil // each node has its own task, and its own volumes
	}
	var out []string
	for _, v := range j.Volumes {
		v = v.For(index)
		if v.Named() && !v.Anywhere() && !j.isScratch(v) && !slices.Contains(out, v.Source) {
			out = append(out, v.Source)
		}
	}
	return out
}

// CopiesRead returns the sorted names of the volumes whose copies are mounted by the task with the given index.
func (j Job) CopiesRead(index int) (names []string) {
	for _, v := range j.Volumes {
		if v.OfCopy() {
			names = append(names, v.For(index).Source)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Mounts reports whether any task of j mounts the named volume.
func (j Job) Mounts(name string) bool {
	return slices.ContainsFunc(j.Volumes, func(v Volume) bool { return v.Named() && v.matchesName(name) })
}

// ReadsCopy reports whether any task of j mounts a copy of the named volume.
func (j Job) ReadsCopy(name string) bool {
	return slices.ContainsFunc(j.Volumes, func(v Volume) bool { return v.OfCopy() && v.matchesName(name) })
}

// matchesName reports whether name is the Source of v, with any number in place of {{.Task.Slot}}.
func (v Volume) matchesName(name string) bool {
	parts := slotMark.Split(v.Source, -1)
	if len(parts) == 1 {
		return v.Source == name
	}
	for i := range parts {
		parts[i] = regexp.QuoteMeta(parts[i])
	}
	ok, _ := regexp.MatchString("^"+strings.Join(parts, "[0-9]+")+"$", name) // the pattern is valid
	return ok
}

// exposesNode reports whether v can expose host files to a task. With Docker's local driver, this depends on the mount options.
func (v Volume) exposesNode() bool {
	if v.OfImage() || v.OfCopy() {
		return false
	}
	if v.OfNode() || v.hasPlugin() {
		return true
	}
	free := len(v.Options) == 0 || v.Options["type"] == "tmpfs" || slices.Contains(networkTypes, v.Options["type"])
	return !free || slices.ContainsFunc(strings.Split(v.Options["o"], ","), func(o string) bool {
		return slices.Contains([]string{"bind", "rbind", "move", "remount"}, strings.TrimSpace(o)) // these override the type
	})
}

// spec returns v with defaults in place of empty values. It shares nothing with v.
func (v Volume) spec() Volume {
	v.Type = cmp.Or(v.Type, "bind")
	v.ReadOnly = v.ReadOnly || v.OfImage()
	if !v.hasPlugin() {
		v.Driver = ""
	}
	v.Options = maps.Clone(v.Options)
	if len(v.Options) == 0 {
		v.Options = nil
	}
	return v
}

// maxOptions is the maximum number of options for a named volume.
const maxOptions = 32

func (v Volume) validateName(bad *fieldErrors, at string) {
	if rest := v.For(MaxReplicas - 1).Source; strings.Contains(rest, "{{") {
		bad.add(at+"/source", "%.80q: the only supported template is {{.Task.Slot}}, the index of the task", v.Source)
	} else if !ValidVolumeName(rest) {
		bad.add(at+"/source", "%.80q is not a valid volume name: use 2 to 128 letters, digits, - _ or ., beginning with a letter or digit",
			v.Source)
	}
}

// validateNamed checks the named volume v and reports errors under the given JSON pointer.
func (v Volume) validateNamed(bad *fieldErrors, at string) {
	v.validateName(bad, at)
	checkChoice(bad, at+"/data", cmp.Or(v.Data, DataOnNode), DataOnNode, DataOnNetwork)
	if len(v.Options) > maxOptions || len(v.Driver) > 128 || strings.ContainsRune(v.Driver, 0) {
		bad.add(at, "a volume can have a driver name of at most 128 bytes and at most %d options", maxOptions)
	}
	for _, key := range slices.Sorted(maps.Keys(v.Options)) {
		if len(key)+len(v.Options[key]) > 4096 || strings.ContainsRune(key+v.Options[key], 0) {
			bad.add(at+"/options/"+PointerToken(key), "an option can have at most 4096 bytes and no NUL byte")
		}
	}
}

// validateImage checks a mount of another image.
func (v Volume) validateImage(bad *fieldErrors, at string) {
	if msg := checkImage(v.Source); v.Source == "" || msg != "" {
		bad.add(at+"/source", "%s", cmp.Or(msg, "the image is missing"))
	}
	v.validatePlain(bad, at)
}

// validateCopy checks a mount of a volume copy and reports errors under the given JSON pointer.
func (v Volume) validateCopy(bad *fieldErrors, at string) {
	v.validateName(bad, at)
	v.validatePlain(bad, at)
	if !v.ReadOnly {
		bad.add(at+"/read_only", "a copy must be mounted read-only: use %s%s:%s:ro", v.Source, CopyMark, v.Target)
	}
}

// validatePlain checks that v, which is not a named volume, has no Driver, Options or Data.
func (v Volume) validatePlain(bad *fieldErrors, at string) {
	if v.Driver != "" || len(v.Options) > 0 || v.Data != "" {
		bad.add(at, "only named volumes can have a driver or options")
	}
}

// creationOptions returns the options with which the volume v has to be created, and its driver under the key "driver".
func (v Volume) creationOptions() map[string]string {
	out := maps.Clone(v.Options)
	if out == nil {
		out = map[string]string{}
	}
	out["driver"] = strings.TrimSuffix(cmp.Or(v.Driver, "local"), ":latest")
	return out
}

// Unlike compares the driver and options of v with those of an existing volume. It returns "" if they match, or a description such as "the
// volume has o=addr=10.0.0.1, but the job specifies o=addr=10.0.0.2". Credentials are masked.
func (v Volume) Unlike(has Volume) string {
	want, got := v.creationOptions(), has.creationOptions()
	all := maps.Clone(want)
	maps.Copy(all, got)
	var is, asks []string
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if want[key] == got[key] {
			continue
		}
		old := withoutSecrets(key, got[key])
		next := withoutSecrets(key, want[key])
		if old == next {
			next += " (another value)"
		}
		if got[key] != "" {
			is = append(is, key+"="+old)
		}
		if want[key] != "" {
			asks = append(asks, key+"="+next)
		}
	}
	if len(is)+len(asks) == 0 {
		return ""
	}
	return fmt.Sprintf("the volume has %s, but the job specifies %s", cmp.Or(strings.Join(is, " "), "no such options"),
		cmp.Or(strings.Join(asks, " "), "no such options"))
}

var (
	secretKey   = regexp.MustCompile(`(?i)pass|pwd|secret|token|key|cred|auth`)
	secretInURL = regexp.MustCompile(`(://[^/:@]*:)[^/@]*@`)
)

// withoutSecrets returns an option value with credentials replaced by ***. The value can be a list, such as "username=me,password=x".
func withoutSecrets(key, value string) string {
	if value == "" {
		return ""
	}
	if secretKey.MatchString(key) {
		return "***"
	}
	parts := strings.Split(value, ",")
	for i, part := range parts {
		name, _, ok := strings.Cut(part, "=")
		if ok && secretKey.MatchString(name) {
			parts[i] = name + "=***"
		}
	}
	return secretInURL.ReplaceAllString(strings.Join(parts, ","), "$1***@")
}
