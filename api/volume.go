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

// A named volume is one thing, and lives in one place: all tasks that mount it, of all jobs, run on
// a node that has it. There are two exceptions. The data of some volumes is on the network, see
// [Volume.Anywhere], and that below a mount of Job.Scratch may be lost.

// VolumeCopy is a named volume as one container engine has it. There can be several of one name,
// for instance if both sides of a partition made it. Tasks use one of them; nobody removes the
// others but a user.
type VolumeCopy struct {
	Name      string    `json:"name"`
	Node      NodeID    `json:"node"` // one of the nodes whose engine has it
	NodeName  string    `json:"node_name"`
	Engine    string    `json:"engine"`           // the id that orch gave the engine; several agents can share one
	CreatedAt time.Time `json:"created_at"`       // when the cluster first used it there
	Used      bool      `json:"used"`             // tasks use this copy; false if they use another one, or start with a new one
	Shared    bool      `json:"shared"`           // its data is on the network, so that tasks can run on any node
	Adopted   bool      `json:"adopted"`          // orch did not make it, and will not delete its data
	Jobs      []string  `json:"jobs"`             // the jobs that mount volumes of this name
	Path      string    `json:"path,omitempty"`   // where a task has it, if its image keeps data there and the job does not name a volume
	Reason    string    `json:"reason,omitempty"` // why tasks cannot use it now, or use another one

	// Origin says for whom the volume was created, and so which removals delete it: "project", "manual", "adopted" or "unknown". All
	// entries of a named volume have the same. It is empty for an entry with a Path, and in the answers of earlier releases.
	Origin  string `json:"origin,omitempty"`
	Project string `json:"project,omitempty"` // the project that used the volume first; it owns the volume if Origin is "project"
	// LateWrites says that this is a former primary with writes that the present one may lack. If it is removed from its node
	// alone, these are set aside.
	LateWrites    bool     `json:"late_writes,omitempty"`
	Directory     string   `json:"directory,omitempty"`      // the directory of the node that has the files, and outlasts the volume
	DirectoryJobs []string `json:"directory_jobs,omitempty"` // the jobs that mount Directory by its path
	// SetAside says that the volume preserves data that was set aside, such as the late writes of a former primary. It is false while
	// a job mounts the volume, or its node is unreachable.
	SetAside bool `json:"set_aside,omitempty"`

	// Copy says that the node has a copy of the volume that tasks use, in case that is lost. Shows is the moment that the copy
	// shows; null if its node does not say so, or if the copy is not whole. When CreateVolume returns, it is the moment whose data
	// the new volume has.
	Copy  bool       `json:"copy,omitempty"`
	Shows *time.Time `json:"shows,omitempty"`
	// Past has the moments that VolumeCreation.From can bring back from this copy, the oldest first. Only answers about one volume
	// have it.
	Past []time.Time `json:"past,omitempty"`
}

// VolumeCreation says which named volume to make.
type VolumeCreation struct {
	Name    string            `json:"name"`
	Node    string            `json:"node,omitempty"`    // id, short id or name; empty for the node that answers
	Driver  string            `json:"driver,omitempty"`  // empty for that of Docker
	Options map[string]string `json:"options,omitempty"` // for the driver
	Project string            `json:"project,omitempty"` // whose tokens may use it; empty leaves that to its name

	// From is a volume with copies (Job.Copies). The new one gets the data of a copy, on the node that has it: as they were At
	// the latest moment that is not after this, or the last one if At is null. See VolumeCopy.Past.
	From string     `json:"from,omitempty"`
	At   *time.Time `json:"at,omitempty"`
}

// Volume returns the volume that c creates as a mount of a job, with "/" for its target.
func (c VolumeCreation) Volume() Volume {
	return Volume{Type: "volume", Source: c.Name, Target: "/", Driver: c.Driver, Options: c.Options}.spec()
}

// Validate returns an Invalid error unless c can be made.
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
	case c.From != "" && !ValidVolumeName(c.From):
		bad.add("from", "%.80q is not a valid volume name", c.From)
	case c.From != "" && (c.Driver != "" || len(c.Options) > 0):
		bad.add("from", "cannot be combined with a driver or options: the new volume is stored next to the copy")
	}
	return bad.invalid("the volume is not valid")
}

// CopyMark follows the name of a volume where users mount a replica of it, as in pgdata@copy:/data:ro.
const CopyMark = "@copy"

// slotMark stands for the index of a task in the name of a volume, as in Swarm.
var slotMark = regexp.MustCompile(`\{\{ *\.Task\.Slot *\}\}`)

// volumeName matches the names of volumes that Docker accepts, up to 128 characters.
var volumeName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.-]{1,127}$`)

// ValidVolumeName reports whether s can be the name of a volume.
func ValidVolumeName(s string) bool { return volumeName.MatchString(s) }

// Named reports whether v is a named volume.
func (v Volume) Named() bool { return v.Type == "volume" }

// OfImage reports whether v is a file or directory of another image. Each task has a copy of its own. It
// cannot change a directory; what it changes in a file is lost with the task.
func (v Volume) OfImage() bool { return v.Type == "image" }

// OfCopy reports whether v mounts a replica of a named volume, see Job.Copies. A task reads what the replica had when the task
// started.
func (v Volume) OfCopy() bool { return v.Type == "copy" }

// OfNode reports whether v is a bind mount of a file or directory of the node.
func (v Volume) OfNode() bool { return !v.Named() && !v.OfImage() && !v.OfCopy() }

// Images returns the images that the tasks of j need: first the one that they run, then those of which
// they mount something.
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
	if v.Named() || v.OfCopy() {
		v.Source = slotMark.ReplaceAllString(v.Source, fmt.Sprint(index))
	}
	return v
}

// NamedVolumes returns the named volumes of the task with that index, each once, in the order of
// the job.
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

// BindingVolumes returns the names of the volumes that bind the task with that index to the nodes
// that have them.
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

// CopiesRead returns the names of the volumes of which the task with that index mounts a replica, sorted.
func (j Job) CopiesRead(index int) (names []string) {
	for _, v := range j.Volumes {
		if v.OfCopy() {
			names = append(names, v.For(index).Source)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Mounts reports whether some task of j mounts the volume of that name.
func (j Job) Mounts(name string) bool {
	return slices.ContainsFunc(j.Volumes, func(v Volume) bool { return v.Named() && v.matchesName(name) })
}

// ReadsCopy reports whether some task of j mounts a replica of the volume of that name.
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

// exposesNode reports whether v can show files of the node to a task. A volume that Docker's own
// driver makes does so only with options that mount something of the node.
func (v Volume) exposesNode() bool {
	if v.OfImage() || v.OfCopy() {
		return false
	}
	if v.OfNode() || v.hasPlugin() {
		return true
	}
	free := len(v.Options) == 0 || v.Options["type"] == "tmpfs" || slices.Contains(networkTypes, v.Options["type"])
	return !free || slices.ContainsFunc(strings.Split(v.Options["o"], ","), func(o string) bool {
		return slices.Contains([]string{"bind", "rbind", "move", "remount"}, strings.TrimSpace(o)) // these make the type void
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

// maxOptions is how many options a named volume can have.
const maxOptions = 32

func (v Volume) validateName(bad *fieldErrors, at string) {
	if rest := v.For(MaxReplicas - 1).Source; strings.Contains(rest, "{{") {
		bad.add(at+"/source", "%.80q: the only supported template is {{.Task.Slot}}, the index of the task", v.Source)
	} else if !ValidVolumeName(rest) {
		bad.add(at+"/source", "%.80q is not a valid volume name: use 2 to 128 letters, digits, - _ or ., beginning with a letter or digit",
			v.Source)
	}
}

// validateNamed checks v, a named volume, which is at the JSON pointer at.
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

// validateReplica checks v, a mount of a replica of a volume, which is at the JSON pointer at.
func (v Volume) validateReplica(bad *fieldErrors, at string) {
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

// keepVolumeDrivers gives each volume of j the Driver, Options and External of the same mount in old, where it has none.
func keepVolumeDrivers(j *Job, old Job) {
	j.Volumes = slices.Clone(j.Volumes)
	for i := range j.Volumes {
		v := &j.Volumes[i]
		at := slices.IndexFunc(old.Volumes, func(o Volume) bool { return o.Type == v.Type && o.Source == v.Source && o.Target == v.Target })
		if v.Driver == "" && len(v.Options) == 0 && at >= 0 {
			v.Driver, v.Options = old.Volumes[at].Driver, old.Volumes[at].Options
		}
		v.External = v.External || at >= 0 && old.Volumes[at].External
	}
}

// keepVolumeData gives each volume of j the field Data of the same volume in old.
func keepVolumeData(j *Job, old Job) {
	j.Volumes = slices.Clone(j.Volumes)
	for i := range j.Volumes {
		v := &j.Volumes[i]
		at := slices.IndexFunc(old.Volumes, func(o Volume) bool { return o.Type == v.Type && o.Source == v.Source && o.Driver == v.Driver })
		if at >= 0 {
			v.Data = old.Volumes[at].Data
		}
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

// Unlike compares the driver and options of v with those of has, a volume that exists. It returns "" if they are
// the same, and otherwise what differs: "it has o=addr=10.0.0.1, and the job asks for o=addr=10.0.0.2". It leaves
// out passwords and the like.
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

// withoutSecrets returns the value of an option, which can be a list as in "username=me,password=x", with *** in place
// of what only the owner should know.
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
