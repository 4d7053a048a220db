package api

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

// Kinds of access to its node that a container has only if the node was started with --allow for
// it. With any of them except AllowNetRaw, a container can become root on the node.
const (
	AllowCapabilities   = "capabilities"    // capabilities that Docker does not give a container by default
	AllowDevices        = "devices"         // devices of the node
	AllowEngineSocket   = "engine-socket"   // the socket of the container engine, which can start any container
	AllowHostMounts     = "host-mounts"     // files and directories of the node
	AllowHostNamespaces = "host-namespaces" // the node's network, which includes the API on loopback, its processes, or its shared memory
	AllowNetRaw         = "net-raw"         // the capability NET_RAW, which all containers on the node then have
	AllowPrivileged     = "privileged"      // privileged containers
)

// NoNetworkVolumes is a value of --allow that takes something away: volumes on NFS and CIFS. The engine mounts them as
// root, and file servers often trust the address of the node.
const NoNetworkVolumes = "no-network-volumes"

// Allowances returns the values of --allow that give something.
func Allowances() []string {
	return []string{AllowCapabilities, AllowDevices, AllowEngineSocket, AllowHostMounts, AllowHostNamespaces, AllowNetRaw, AllowPrivileged}
}

// Volume is something that is mounted into a task: a file or directory of the node, a named volume or a copy of one, or a
// file or directory of another image.
type Volume struct {
	Type string `json:"type"` // "bind", "volume" for a named volume, "copy" for a copy of one, or "image"
	// Source is the path on the node, the name of the volume, or the image. In the name of a volume, {{.Task.Slot}} stands for the
	// index of the task.
	Source   string            `json:"source"`
	Target   string            `json:"target"` // the path in the task and, for the type image, also in that image
	ReadOnly bool              `json:"read_only"`
	Driver   string            `json:"driver,omitempty"`  // the volume driver that makes a named volume; "" is Docker's own
	Options  map[string]string `json:"options,omitempty"` // for that driver, such as "type": "nfs"
	// Data says where the data of a named volume is, if the driver and options do not tell: "network" if
	// every node can mount it, or "node" if it stays on the node that made the volume.
	Data string `json:"data,omitempty"`
	// External says that a named volume has data which is not the job's own: orch rm --volumes keeps it.
	External bool `json:"external,omitempty"`
}

// Device is a device of the node that a task can use.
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

// Access says what the tasks of a job can use of their node.
type Access struct {
	Privileged     bool
	HostNamespaces []string // "ipc", "network", "pid"
	Volumes        []Volume
	Devices        []Device
	CapAdd         []string `json:",omitempty"` // capabilities; privileged tasks have all of them anyway
	// ByName says that Job.GPUs names a CDI device that is no GPU, which needs [AllowDevices]. It is left out of JSON, since
	// [Job.TemplateHash] covers Job.GPUs itself.
	ByName bool `json:"-"`
	// PrivilegedHook says that a hook runs with all capabilities, which needs [AllowPrivileged] although the container has no more.
	PrivilegedHook bool `json:"-"`
}

// Access returns what the tasks of j can use of their node.
func (j Job) Access() Access {
	s := j.Spec()
	return Access{
		Privileged: s.Privileged, HostNamespaces: s.HostNamespaces, Volumes: s.Volumes, Devices: s.Devices, CapAdd: s.CapAdd,
		ByName: s.GPUs.namesOtherDevices(), PrivilegedHook: s.hasPrivilegedHook(),
	}
}

// For returns the access of the task with that index: in the names of its volumes, the index replaces {{.Task.Slot}}.
func (a Access) For(index int) Access {
	a.Volumes = slices.Clone(a.Volumes)
	for i, v := range a.Volumes {
		a.Volumes[i] = v.For(index)
	}
	return a
}

// Needs returns, sorted, the values that --allow must have on a node for a task to get this access. The exception is
// [NoNetworkVolumes]: if the result has it, the node must not. Sockets are the paths of sockets of container engines on the
// node, besides the usual ones.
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

// mountsFile reports whether v mounts that file of the node, or a directory above it.
func (v Volume) mountsFile(file string) bool {
	source, file := runDir(v.Source), runDir(path.Clean(file))
	return v.OfNode() && (source == file || strings.HasPrefix(file, strings.TrimSuffix(source, "/")+"/"))
}

// runDir replaces /var/run, which is a link to /run on today's machines, with /run.
func runDir(file string) string {
	if rest, ok := strings.CutPrefix(file, "/var/run"); ok && (rest == "" || rest[0] == '/') {
		return "/run" + rest
	}
	return file
}

// Lacks compares what a task needs with what its node allows. It returns a message that says what is
// missing and how to allow it, or "" if nothing is missing.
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

// validateProcessAccess refuses the fields that give a container access to its node in a job of the driver process.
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
		} else if slices.Contains(j.HostNamespaces[:i], name) {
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

// maxMounts is how many volumes a job can have, and how many devices.
const maxMounts = 64

func (j Job) validateVolumes(bad *fieldErrors) {
	bad.atMost("volumes", len(j.Volumes), maxMounts)
	seen := map[string]bool{}
	for i, v := range j.Spec().Volumes {
		at := fmt.Sprintf("volumes/%d", i)
		switch v.Type {
		case "bind":
			checkPath(bad, at+"/source", v.Source)
			v.validatePlain(bad, at)
		case "volume":
			v.validateNamed(bad, at)
		case "copy":
			v.validateReplica(bad, at)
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

// checkPath adds an error for the field at the JSON pointer at, unless file is an absolute path in its shortest form.
func checkPath(bad *fieldErrors, at, file string) {
	if !path.IsAbs(file) || path.Clean(file) != file || len(file) > 4096 || strings.ContainsRune(file, 0) {
		bad.add(at, "%.80q must be an absolute path without .. or a trailing slash, such as /srv/data", file)
	}
}

const (
	allCapabilities = "ALL" // stands for all capabilities in a list
	netRaw          = "NET_RAW"
)

// defaultCapabilities are the Linux capabilities that Docker gives each container, without NET_RAW, which orch gives only on
// nodes that allow it.
var defaultCapabilities = strings.Fields(`
	AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE SETFCAP SETGID SETPCAP
	SETUID SYS_CHROOT`)

// specialCapabilities are the Linux capabilities that Docker does not give a container by default.
var specialCapabilities = strings.Fields(`
	AUDIT_CONTROL AUDIT_READ BLOCK_SUSPEND BPF CHECKPOINT_RESTORE DAC_READ_SEARCH IPC_LOCK
	IPC_OWNER LEASE LINUX_IMMUTABLE MAC_ADMIN MAC_OVERRIDE NET_ADMIN NET_BROADCAST PERFMON SYSLOG
	SYS_ADMIN SYS_BOOT SYS_MODULE SYS_NICE SYS_PACCT SYS_PTRACE SYS_RAWIO SYS_RESOURCE SYS_TIME
	SYS_TTY_CONFIG WAKE_ALARM`)

// capabilities returns names of capabilities as the kernel's documentation has them, but without
// CAP_, sorted and each once. As with Docker, they can be given in any case and with CAP_.
func capabilities(names []string) []string {
	var out []string
	for _, name := range names {
		out = append(out, strings.TrimPrefix(strings.ToUpper(name), "CAP_"))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// capabilityNeeds returns the values that --allow must have on a node for a task to get these
// capabilities.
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
