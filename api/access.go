package api

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

// Kinds of host access that a node grants to containers only if they are listed in its --allow flag. All of them except AllowNetRaw let a
// container become root on the node.
const (
	AllowCapabilities   = "capabilities"    // capabilities that Docker does not give a container by default
	AllowDevices        = "devices"         // host devices
	AllowEngineSocket   = "engine-socket"   // the container engine's socket, which can be used to start any container
	AllowHostMounts     = "host-mounts"     // bind mounts of host files and directories
	AllowHostNamespaces = "host-namespaces" // the host's network, PID or IPC namespace; the network includes the API on loopback
	AllowNetRaw         = "net-raw"         // the NET_RAW capability, which every container on the node then gets
	AllowPrivileged     = "privileged"      // privileged containers
)

// NoNetworkVolumes is a value of --allow that forbids NFS and CIFS volumes. These are a risk because the engine mounts them as root, and
// file servers often trust the node's address.
const NoNetworkVolumes = "no-network-volumes"

// Allowances returns the values of --allow that grant access.
func Allowances() []string {
	return []string{AllowCapabilities, AllowDevices, AllowEngineSocket, AllowHostMounts, AllowHostNamespaces, AllowNetRaw, AllowPrivileged}
}

// Volume is a mount in a task: a bind mount, a named volume, a copy of a named volume, or a file or directory from another image.
type Volume struct {
	Type string `json:"type"` // "bind" (the default), "volume" for a named volume, "copy" for a copy of one, or "image"
	// Source is the host path, volume name or image name. In a volume name, {{.Task.Slot}} is replaced with the task's index.
	Source string `json:"source"`
	Target string `json:"target"` // the mount path in the task; for the "image" type, also the path in the source image

	ReadOnly bool              `json:"read_only"`         // prevent the task from writing to the mount
	Driver   string            `json:"driver,omitempty"`  // the volume driver of a named volume; empty for Docker's default
	Options  map[string]string `json:"options,omitempty"` // volume driver options, such as "type": "nfs"
	// Data specifies where a named volume's data is stored, if this cannot be inferred from the driver and options: "network" if every node
	// can mount it, or "node" if it is local to the node that created the volume.
	Data string `json:"data,omitempty"`
	// External marks a named volume that the job does not own. Tasks wait until it exists, and orch rm --volumes does not remove it.
	External bool `json:"external,omitempty"`
}

// Device is a host device that is exposed to a task.
type Device struct {
	Source      string `json:"source"`      // the path on the node
	Target      string `json:"target"`      // the path in the task
	Permissions string `json:"permissions"` // any of "r" (read), "w" (write) and "m" (create device files), such as "rw"
}

// spec returns d with defaults in place of empty values.
func (d Device) spec() Device {
	d.Target = cmp.Or(d.Target, d.Source)
	d.Permissions = cmp.Or(d.Permissions, "rwm")
	return d
}

// Access describes the host access of a job's tasks.
type Access struct {
	Privileged     bool
	HostNamespaces []string // "ipc", "network", "pid"
	Volumes        []Volume
	Devices        []Device
	CapAdd         []string `json:",omitempty"` // added capabilities; privileged tasks already have all capabilities
	// ByName is set if Job.GPUs names a CDI device other than a GPU, which requires [AllowDevices]. It is omitted from JSON because
	// [Job.TemplateHash] already covers Job.GPUs.
	ByName bool `json:"-"`
	// PrivilegedHook is set if a hook runs with all capabilities. This requires [AllowPrivileged] even if the container is unprivileged.
	PrivilegedHook bool `json:"-"`
}

// Access returns the host access that the tasks of j request.
func (j Job) Access() Access {
	j.Domains, j.Ports = nil, nil // Spec would copy them, and they can be many
	s := j.Spec()
	return Access{
		Privileged: s.Privileged, HostNamespaces: s.HostNamespaces, Volumes: s.Volumes, Devices: s.Devices, CapAdd: s.CapAdd,
		ByName: s.GPUs.namesOtherDevices(), PrivilegedHook: s.hasPrivilegedHook(),
	}
}

// For returns a copy of a in which {{.Task.Slot}} in volume names is replaced with the given task index.
func (a Access) For(index int) Access {
	a.Volumes = slices.Clone(a.Volumes)
	for i, v := range a.Volumes {
		a.Volumes[i] = v.For(index)
	}
	return a
}

// Needs returns the sorted --allow values that a node must have to grant this access. [NoNetworkVolumes] is the exception: if the result
// includes it, the node must not have it. The sockets argument lists the node's container engine sockets, in addition to the standard
// paths.
func (a Access) Needs(sockets ...string) []string {
	var needs []string
	if !a.Privileged {
		needs = capabilityNeeds(a.CapAdd)
	}
	if len(a.Devices) > 0 || a.ByName {
		needs = append(needs, AllowDevices)
	}
	sockets = append(sockets, "/run/docker.sock", "/run/containerd/containerd.sock", "/run/podman/podman.sock")
	if slices.ContainsFunc(a.Volumes, func(v Volume) bool { return slices.ContainsFunc(sockets, v.mountsFile) }) {
		needs = append(needs, AllowEngineSocket)
	}
	if slices.ContainsFunc(a.Volumes, Volume.exposesNode) {
		needs = append(needs, AllowHostMounts)
	}
	if len(a.HostNamespaces) > 0 {
		needs = append(needs, AllowHostNamespaces)
	}
	if a.Privileged || a.PrivilegedHook {
		needs = append(needs, AllowPrivileged)
	}
	if slices.ContainsFunc(a.Volumes, func(v Volume) bool { return slices.Contains(networkTypes, v.Options["type"]) }) {
		needs = append(needs, NoNetworkVolumes)
	}
	slices.Sort(needs)
	return needs
}

// mountsFile reports whether v mounts the given host file or one of its parent directories.
func (v Volume) mountsFile(file string) bool {
	source, file := runDir(v.Source), runDir(path.Clean(file))
	return v.OfNode() && (source == file || strings.HasPrefix(file, strings.TrimSuffix(source, "/")+"/"))
}

// runDir replaces a leading /var/run with /run. On modern systems, /var/run is a symbolic link to /run.
func runDir(file string) string {
	if rest, ok := strings.CutPrefix(file, "/var/run"); ok && (rest == "" || rest[0] == '/') {
		return "/run" + rest
	}
	return file
}

// Lacks compares the --allow values that a task needs with a node's values. It returns a message that names the missing access and how to
// allow it, or "" if nothing is missing.
func Lacks(needs, allowed []string) string {
	if slices.Contains(needs, NoNetworkVolumes) && slices.Contains(allowed, NoNetworkVolumes) {
		return "does not allow NFS or CIFS volumes (its --allow or ORCH_ALLOW includes " + NoNetworkVolumes + ")"
	}
	missing := slices.DeleteFunc(slices.Clone(needs),
		func(what string) bool { return slices.Contains(allowed, what) || what == NoNetworkVolumes })
	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("does not allow %s (missing from its --allow or ORCH_ALLOW)", strings.Join(missing, ","))
}

// validateProcessAccess rejects the host access fields if the job uses the process driver.
func (j Job) validateProcessAccess(bad *fieldErrors) {
	for _, f := range []struct {
		name  string
		given bool
	}{
		{"privileged", j.Privileged}, {"host_namespaces", len(j.HostNamespaces) > 0}, {"volumes", len(j.Volumes) > 0},
		{"devices", len(j.Devices) > 0}, {"cap_add", len(j.CapAdd) > 0}, {"scratch", len(j.Scratch) > 0},
	} {
		if f.given && j.Driver == "process" {
			bad.add(f.name, "not supported by the process driver, whose tasks run with the permissions of its user")
		}
	}
}

func (j Job) validateHostNamespaces(bad *fieldErrors) {
	for i, name := range j.HostNamespaces {
		at := fmt.Sprintf("host_namespaces/%d", i)
		if !slices.Contains([]string{"ipc", "network", "pid"}, name) {
			bad.add(at, "%.40q must be one of ipc, network, pid", name)
		} else if !bad.isFull() && slices.Contains(j.HostNamespaces[:i], name) {
			bad.add(at, "%s is given twice", name)
		}
	}
}

func (j Job) validateDevices(bad *fieldErrors) {
	bad.atMost("devices", len(j.Devices), maxMounts)
	for i, d := range j.Spec().Devices {
		at := fmt.Sprintf("devices/%d", i)
		checkPath(bad, at+"/source", d.Source)
		checkPath(bad, at+"/target", d.Target)
		if rest := strings.Trim(d.Permissions, "rwm"); rest != "" || len(d.Permissions) > 3 {
			bad.add(at+"/permissions", "%.20q must be a combination of r, w and m", d.Permissions)
		}
	}
}

// maxMounts is the maximum number of volumes in a job. Devices and tmpfs mounts each have the same limit.
const maxMounts = 64

func (j Job) validateVolumes(bad *fieldErrors) {
	bad.atMost("volumes", len(j.Volumes), maxMounts)
	seen := map[string]bool{}
	for i, v := range j.Spec().Volumes {
		at := fmt.Sprintf("volumes/%d", i)
		switch v.Type {
		case "bind":
			named := Volume{Type: "volume", Source: v.Source}
			if ValidVolumeName(named.For(0).Source) {
				bad.add(at+"/source", `%.80q must be an absolute path, such as /srv/data; for a named volume, set type to "volume"`, v.Source)
			} else {
				checkPath(bad, at+"/source", v.Source)
			}
			v.validatePlain(bad, at)
		case "volume":
			v.validateNamed(bad, at)
		case "copy":
			v.validateCopy(bad, at)
		case "image":
			v.validateImage(bad, at)
		default:
			bad.add(at+"/type", "%.40q must be one of bind, volume, copy, image", v.Type)
		}
		checkPath(bad, at+"/target", v.Target)
		if v.Target == "/" || seen[v.Target] {
			bad.add(at+"/target", "cannot mount at %.80s: the path is the root directory or the target of another volume", v.Target)
		}
		seen[v.Target] = true
	}
}

// checkPath adds an error for the field at the given JSON pointer, unless file is a clean absolute path.
func checkPath(bad *fieldErrors, at, file string) {
	if !path.IsAbs(file) || path.Clean(file) != file || len(file) > 4096 || strings.ContainsRune(file, 0) {
		bad.add(at, "%.80q must be an absolute path without .. or a trailing slash, such as /srv/data", file)
	}
}

const (
	allCapabilities = "ALL" // stands for all capabilities in a list
	netRaw          = "NET_RAW"
)

// defaultCapabilities are Docker's default Linux capabilities, except NET_RAW, which orch grants only on nodes that allow it.
var defaultCapabilities = strings.Fields(`
	AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE SETFCAP SETGID SETPCAP
	SETUID SYS_CHROOT`)

// specialCapabilities are the Linux capabilities that Docker does not give a container by default.
var specialCapabilities = strings.Fields(`
	AUDIT_CONTROL AUDIT_READ BLOCK_SUSPEND BPF CHECKPOINT_RESTORE DAC_READ_SEARCH IPC_LOCK
	IPC_OWNER LEASE LINUX_IMMUTABLE MAC_ADMIN MAC_OVERRIDE NET_ADMIN NET_BROADCAST PERFMON SYSLOG
	SYS_ADMIN SYS_BOOT SYS_MODULE SYS_NICE SYS_PACCT SYS_PTRACE SYS_RAWIO SYS_RESOURCE SYS_TIME
	SYS_TTY_CONFIG WAKE_ALARM`)

// capabilities normalizes capability names: upper case, without the CAP_ prefix, sorted and deduplicated. As in Docker, the input is
// case-insensitive and the prefix is optional.
func capabilities(names []string) []string {
	var out []string
	for _, name := range names {
		out = append(out, strings.TrimPrefix(strings.ToUpper(name), "CAP_"))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// capabilityNeeds returns the --allow values that a node must have to grant the named capabilities.
func capabilityNeeds(names []string) (needs []string) {
	names = capabilities(names)
	if slices.ContainsFunc(names, func(name string) bool { return name != netRaw && !slices.Contains(defaultCapabilities, name) }) {
		needs = append(needs, AllowCapabilities)
	}
	if slices.Contains(names, netRaw) || slices.Contains(names, allCapabilities) {
		needs = append(needs, AllowNetRaw)
	}
	return needs
}

func validateCapabilities(bad *fieldErrors, at string, names []string) {
	for _, name := range names {
		if name != allCapabilities && name != netRaw && !slices.Contains(defaultCapabilities, name) &&
			!slices.Contains(specialCapabilities, name) {
			bad.add(at, "unknown capability %.40q: expected a name such as NET_ADMIN, or ALL", name)
		}
	}
}
