package api

import (
	"fmt"
	"maps"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/docker/go-units"
)

// ContainerOptions are the docker run options that configure a container and do not require --allow. Names and values follow Compose. Empty
// fields use the image's setting or Docker's default. The process driver supports only WorkingDir.
type ContainerOptions struct {
	User string `json:"user,omitempty"` // the user to run as: a name or UID, optionally followed by a colon and a group
	// WorkingDir is the absolute path of the task's working directory. Docker creates it if it is missing; the process driver does not.
	WorkingDir string `json:"working_dir,omitempty"`
	// Entrypoint overrides the image's entrypoint and command. [""] clears both, and an empty list or null keeps them.
	Entrypoint []string `json:"entrypoint,omitempty"`
	Hostname   string   `json:"hostname,omitempty"` // the host name inside the container
	// ExtraHosts are additional host-to-IP mappings, such as "db:10.0.0.5". The address "host-gateway" resolves to the node.
	ExtraHosts []string `json:"extra_hosts,omitempty"`
	// Init runs an init process as PID 1, which forwards signals and reaps processes.
	Init     bool `json:"init,omitempty"`
	ReadOnly bool `json:"read_only,omitempty"` // make the root file system read-only, so the task can write only to its mounts
	// Tmpfs lists tmpfs mounts, each as a path with optional mount options, such as "/run:size=64m".
	Tmpfs      []string          `json:"tmpfs,omitempty"`
	Ulimits    map[string]Ulimit `json:"ulimits,omitempty"`     // resource limits by name, such as "nofile"
	CapDrop    []string          `json:"cap_drop,omitempty"`    // Linux capabilities to drop, such as "CHOWN", or "ALL"
	StopSignal string            `json:"stop_signal,omitempty"` // the signal that stops the task, such as "SIGINT"
	ShmSize    Bytes             `json:"shm_size,omitempty"`    // the size of /dev/shm
	// Sysctls are kernel parameters to set in the task, such as "net.core.somaxconn": "1024".
	Sysctls  map[string]string `json:"sysctls,omitempty"`
	GroupAdd []string          `json:"group_add,omitempty"` // additional groups for the user
	// StdinOpen keeps standard input open, without sending any input, so that a shell does not exit immediately.
	StdinOpen bool `json:"stdin_open,omitempty"`
	// TTY allocates a pseudo-terminal with no client attached. Most programs then write line-buffered, coloured output.
	TTY     bool    `json:"tty,omitempty"`
	Logging Logging `json:"logging,omitzero"`
	// NetworkMode is "none" to disable networking, or "job:NAME" to join the network namespace of another job's tasks. To use the host
	// network, see Job.HostNamespaces.
	NetworkMode string `json:"network_mode,omitempty"`
	// PidsLimit is the maximum number of processes and threads in the task. 0 means the default of 16384, and -1 means unlimited.
	PidsLimit int64 `json:"pids_limit,omitempty"`
	// NewPrivileges lets programs such as sudo gain root privileges inside the task.
	NewPrivileges bool `json:"new_privileges,omitempty"`
	// Attended makes the container wait until a client starts its command by sending an [Exec] with Main set. The container exits when the
	// command exits, or after five minutes if no client attaches.
	Attended bool     `json:"attended,omitempty"`
	GPUs     GPUs     `json:"gpus,omitzero"`     // the GPUs to expose to the task
	Aliases  []string `json:"aliases,omitempty"` // additional DNS names for the service within its project, such as "db.local"
	// ContainerLabels are set on the container, for tools that query the node's container engine, such as a proxy. For labels that orch and
	// its users read, see Job.Labels.
	ContainerLabels map[string]string `json:"container_labels,omitempty"`
	// UnsetEnv lists variables of the image that the task does not get. It does not affect those in Job.Env.
	UnsetEnv []string `json:"unset_env,omitempty"`
	// NoCopy lists mount targets whose volume, if it is empty, is not populated with the image's files at that path.
	NoCopy []string `json:"no_copy,omitempty"`
	// Propagation is the mount propagation of bind mounts, by target: "slave", "rslave", "shared" or "rshared".
	Propagation map[string]string `json:"propagation,omitempty"`
}

// Logging configures how the container engine stores a task's output.
type Logging struct {
	Driver  string            `json:"driver,omitempty"`  // "json-file", "local" or "none"; empty for the engine's default
	Options map[string]string `json:"options,omitempty"` // logging driver options, such as "max-size": "50m"
}

// Ulimit is a per-process resource limit. -1 means unlimited.
type Ulimit struct {
	Soft int64 `json:"soft"` // the limit that the kernel enforces
	Hard int64 `json:"hard"` // the ceiling for the soft limit
}

var (
	userName   = regexp.MustCompile(`^[^:[:cntrl:]]{0,128}(:[^:[:cntrl:]]{0,128})?$`) // as in Docker, user and group can be empty
	extraName  = regexp.MustCompile(`^[A-Za-z0-9_.-]{1,253}$`)
	groupName  = regexp.MustCompile(`^[^:[:cntrl:]]{1,128}$`)
	signalName = regexp.MustCompile(`^((SIG)?[A-Z][A-Z0-9]{1,9}([+-][0-9]{1,2})?|[0-9]{1,2})$`)
	sysctlName = regexp.MustCompile(
		`^((net|fs\.mqueue)\.[A-Za-z0-9_./-]{1,200}|kernel\.(domainname|msg(max|mnb|mni)|sem|shm(all|max|mni|_rmid_forced)))$`)
	tmpfsOption = regexp.MustCompile(
		`^(defaults|r[ow]|(no)?(suid|dev|exec|atime|diratime|relatime|strictatime)|a?sync|dirsync|r?(private|shared|slave|unbindable)|size=\d+[kmgtKMGT%]?|mode=[0-7]+|(uid|gid)=\d+|nr_(inodes|blocks)=\d+[kmgKMG]?|mpol=[a-z0-9:=-]+)$`)
)

// cleanUnlessEmpty returns [path.Clean] of dir, but "" for "".
func cleanUnlessEmpty(dir string) string {
	if dir == "" {
		return ""
	}
	return path.Clean(dir)
}

// extraHostSpec normalizes an ExtraHosts entry to NAME:ADDRESS. An invalid entry is returned unchanged.
func extraHostSpec(word string) string {
	if host, err := parseExtraHost(word); err == nil {
		return host
	}
	return word
}

// tmpfsSpec normalizes a Tmpfs entry: it cleans the path, and drops the colon if there are no options.
func tmpfsSpec(word string) string {
	target, flags, _ := strings.Cut(word, ":")
	switch {
	case target == "":
		return word
	case flags == "":
		return path.Clean(target)
	default:
		return path.Clean(target) + ":" + flags
	}
}

// ParseSecurityOpt parses a value of docker run --security-opt. The gain result is the value for [ContainerOptions.NewPrivileges]. The
// known result is false for any option other than no-new-privileges.
func ParseSecurityOpt(option string) (gain, known bool) {
	switch strings.Replace(option, "=", ":", 1) {
	case "no-new-privileges", "no-new-privileges:true":
		return false, true
	case "no-new-privileges:false":
		return true, true
	}
	return false, false
}

// parseExtraHost parses NAME:ADDRESS or NAME=ADDRESS, where an IPv6 address can be in brackets. It returns NAME:ADDRESS, the form that
// Docker's API expects.
func parseExtraHost(s string) (string, error) {
	name, address, ok := strings.Cut(s, "=")
	if !ok {
		name, address, ok = strings.Cut(s, ":")
	}
	if !ok || !extraName.MatchString(name) {
		return "", fmt.Errorf("invalid host entry %.80q: expected NAME:IP, such as db:10.0.0.5", s)
	}
	if address == "host-gateway" {
		return name + ":" + address, nil
	}
	if inside, ok := strings.CutPrefix(address, "["); ok {
		address = strings.TrimSuffix(inside, "]")
	}
	ip, err := netip.ParseAddr(address)
	if err != nil || ip.Zone() != "" {
		return "", fmt.Errorf("%.80q is not an IP address or host-gateway (the node's address)", address)
	}
	return name + ":" + ip.String(), nil
}

func (j Job) validateWorkingDir(bad *fieldErrors) {
	if j.WorkingDir != "" {
		checkPath(bad, "working_dir", j.WorkingDir)
	}
}

// validateProcessOptions rejects all ContainerOptions except WorkingDir if the job uses the process driver.
func (j Job) validateProcessOptions(bad *fieldErrors) {
	if j.Driver == "process" {
		j.WorkingDir = ""
		for _, name := range slices.Sorted(maps.Keys(jsonFields(j.ContainerOptions))) { // only the non-empty fields
			bad.add(name, "not supported by the process driver; the only container option it supports is working_dir")
		}
	}
}

func (j Job) validateUser(bad *fieldErrors) {
	if !userName.MatchString(j.User) {
		bad.add("user", "invalid user %.80q: expected a name or ID, such as www-data, 1000 or 1000:1000", j.User)
	}
}

func (j Job) validateHostname(bad *fieldErrors) {
	if j.Hostname != "" && !ValidNodeName(j.Hostname) {
		bad.add("hostname", "%.80q is not a host name: %s", j.Hostname, hostnameRules)
	}
}

func (j Job) validateExtraHosts(bad *fieldErrors) {
	for i, word := range j.ExtraHosts {
		if _, err := parseExtraHost(word); err != nil {
			bad.add(fmt.Sprintf("extra_hosts/%d", i), "%s", err)
		}
	}
}

func (j Job) validateAttended(bad *fieldErrors) {
	if j.Attended && !j.Once() {
		bad.add("attended",
			"attaching a client requires a batch job with the restart policy \"no\"")
	}
}

func (j Job) validateStopSignal(bad *fieldErrors) {
	if j.StopSignal != "" && !signalName.MatchString(j.StopSignal) {
		bad.add("stop_signal", "invalid signal %.40q: expected a name such as SIGINT", j.StopSignal)
	}
}

func (j Job) validateShmSize(bad *fieldErrors) {
	if j.ShmSize < 0 || j.ShmSize > 1<<50 || j.ShmSize > 0 && j.ShmSize < 4<<10 {
		bad.add("shm_size", "must be from 4KiB to 1PiB, or 0 for the default")
	}
}

// maxPids is the maximum number of processes and threads on a host.
const maxPids = 1 << 22

func (j Job) validatePidsLimit(bad *fieldErrors) {
	if j.PidsLimit < -1 || j.PidsLimit > maxPids {
		bad.add("pids_limit", "must be from 1 to %d, 0 for the default, or -1 for no limit", maxPids)
	}
}

// validateShmOfNode rejects ShmSize if the task uses the host's IPC namespace.
func (j Job) validateShmOfNode(bad *fieldErrors) {
	if j.ShmSize > 0 && slices.Contains(j.HostNamespaces, "ipc") {
		bad.add("shm_size", "cannot be set when the task uses the host's shared memory")
	}
}

func (j Job) validateSysctls(bad *fieldErrors) {
	for _, name := range slices.Sorted(maps.Keys(j.Sysctls)) {
		at := "sysctls/" + PointerToken(name)
		value := j.Sysctls[name]
		switch {
		case !sysctlName.MatchString(name):
			bad.add(at,
				"sysctl %.80q cannot be set per container; supported: net.*, fs.mqueue.*, kernel.sem, kernel.shm*, kernel.msg*",
				name)
		case strings.HasPrefix(name, "net.") && slices.Contains(j.HostNamespaces, "network"):
			bad.add(at, "cannot be set when the task uses the host network")
		case len(value) > 1024 || strings.ContainsRune(value, 0):
			bad.add(at, "a value can have at most 1024 bytes and no NUL byte")
		}
	}
}

func (j Job) validateContainerLabels(bad *fieldErrors) {
	for _, key := range slices.Sorted(maps.Keys(j.ContainerLabels)) {
		at := "container_labels/" + PointerToken(key)
		value := j.ContainerLabels[key]
		if key == "" || len(key) > 1024 || len(value) > maxWord || strings.ContainsRune(key+value, 0) {
			bad.add(at, "a label must have a key of 1 to 1024 bytes, a value of at most %d bytes, and no NUL byte", maxWord)
		} else if strings.HasPrefix(key, "orch.") {
			bad.add(at, "the label prefix \"orch.\" is reserved")
		}
	}
}

func (j Job) validateAliases(bad *fieldErrors) {
	bad.atMost("aliases", len(j.Aliases), 64)
	for i, name := range j.Aliases {
		if !extraName.MatchString(name) {
			bad.add(fmt.Sprintf("aliases/%d", i), "%.80q is not a host name", name)
		}
	}
}

func (j Job) validateGroups(bad *fieldErrors) {
	for i, group := range j.GroupAdd {
		if !groupName.MatchString(group) {
			bad.add(fmt.Sprintf("group_add/%d", i), "%.80q is not a valid group name or ID", group)
		}
	}
}

func (j Job) validateUnsetEnv(bad *fieldErrors) {
	for i, name := range j.UnsetEnv {
		if msg := checkVariable(j.Driver, name, ""); msg != "" {
			bad.add(fmt.Sprintf("unset_env/%d", i), "%s", msg)
		}
	}
}

func (j Job) validateNoCopy(bad *fieldErrors) {
	for i, target := range j.NoCopy {
		checkPath(bad, fmt.Sprintf("no_copy/%d", i), target)
	}
}

func (j Job) validatePropagation(bad *fieldErrors) {
	for _, target := range slices.Sorted(maps.Keys(j.Propagation)) {
		at := "propagation/" + PointerToken(target)
		checkPath(bad, at, target)
		checkChoice(bad, at, j.Propagation[target], "slave", "rslave", "shared", "rshared")
	}
}

// NetworkOf returns the name of the job whose network namespace the containers join as sidecars, or "" if there is none.
func (o ContainerOptions) NetworkOf() string {
	if name, ok := strings.CutPrefix(o.NetworkMode, "job:"); ok {
		return name
	}
	return ""
}

// validateNetworkMode checks NetworkMode. As with Docker, a sidecar, which joins the network of another job, cannot have ports,
// a host name or extra hosts of its own.
func (j Job) validateNetworkMode(bad *fieldErrors) {
	owner := j.NetworkOf()
	onNode := slices.Contains(j.HostNamespaces, "network")
	switch {
	case j.NetworkMode == "":
		return
	case j.NetworkMode == "none" && (len(j.Ports) > 0 || onNode):
		bad.add("network_mode", "\"none\" cannot be combined with ports or the host network")
		return
	case j.NetworkMode == "none":
		return
	case !ValidJobName(owner):
		bad.add("network_mode",
			"invalid mode %.80q: expected none or job:NAME, such as job:vpn; for the host network, use \"host_namespaces\": [\"network\"]",
			j.NetworkMode)
		return
	case owner == j.Name:
		bad.add("network_mode", "cannot refer to the job itself")
	case onNode:
		bad.add("network_mode", "cannot use both the host network and the network of job %s", owner)
	}
	if len(j.Ports) > 0 {
		bad.add("ports", "the task uses the network of job %s: publish the ports on that job", owner)
	}
	if j.Hostname != "" {
		bad.add("hostname", "cannot be set: the task shares the network and host name of job %s", owner)
	}
	if len(j.ExtraHosts) > 0 {
		bad.add("extra_hosts", "the task uses the network of job %s: set extra hosts on that job", owner)
	}
}

// logOptions are the options of the log drivers that keep logs on the node.
var logOptions = []string{
	"compress", "env", "env-regex", "labels", "labels-regex", "max-buffer-size", "max-file", "max-size", "mode", "tag",
}

func (l Logging) validate(bad *fieldErrors) {
	if !slices.Contains([]string{"", "json-file", "local", "none"}, l.Driver) {
		bad.add("logging/driver",
			"%.40q must be one of json-file, local, none; other drivers can be set for a whole node in Docker's daemon.json",
			l.Driver)
	}
	if l.Driver == "" && len(l.Options) > 0 || l.Driver == "none" && len(l.Options) > 0 {
		bad.add("logging/options", "options require the json-file or local driver")
		return
	}
	for _, key := range slices.Sorted(maps.Keys(l.Options)) {
		if !slices.Contains(logOptions, key) || len(l.Options[key]) > 1024 {
			bad.add("logging/options/"+PointerToken(key), "must be one of %s, with a value of at most 1024 bytes",
				strings.Join(logOptions, ", "))
		}
	}
}

func (j Job) validateEntrypoint(bad *fieldErrors) {
	checkWords(bad, "entrypoint", j.Entrypoint)
	switch {
	case len(j.Entrypoint) == 0 || j.Entrypoint[0] != "":
	case len(j.Entrypoint) > 1:
		bad.add("entrypoint/0", "the name of the program is missing")
	case len(j.Command) == 0:
		bad.add("command", "a command is required, because an empty entrypoint also clears the image's command")
	}
}

func (j Job) validateTmpfs(bad *fieldErrors) {
	bad.atMost("tmpfs", len(j.Tmpfs), maxMounts)
	seen := map[string]bool{"/": true}
	for _, v := range j.Volumes {
		seen[v.Target] = true
	}
	for i, word := range j.Tmpfs {
		at := fmt.Sprintf("tmpfs/%d", i)
		target, flags, some := strings.Cut(word, ":")
		checkPath(bad, at, target)
		if seen[target] {
			bad.add(at, "cannot mount at %.80s: the path is the root directory or the target of another mount", target)
		}
		seen[target] = true
		for option := range strings.SplitSeq(flags, ",") {
			if some && !tmpfsOption.MatchString(option) {
				bad.add(at, "invalid tmpfs option %.80q (examples: size=64m, mode=1777, uid=1000, gid=1000, exec, ro)",
					option)
			}
		}
	}
}

func (j Job) validateUlimits(bad *fieldErrors) {
	for _, name := range slices.Sorted(maps.Keys(j.Ulimits)) {
		at, l := "ulimits/"+PointerToken(name), j.Ulimits[name]
		if _, err := (&units.Ulimit{Name: name}).GetRlimit(); err != nil {
			bad.add(at, "unknown ulimit %.40q: expected a name such as nofile, nproc, core, memlock or stack", name)
		}
		softAboveHard := l.Hard != -1 && (l.Soft == -1 || l.Soft > l.Hard)
		if l.Soft < -1 || l.Hard < -1 || softAboveHard {
			bad.add(at, "the soft limit must be from 0 to the hard limit; -1 is no limit")
		}
	}
}
