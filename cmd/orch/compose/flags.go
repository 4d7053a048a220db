package compose

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// This file has what the keys of a service have in common with the flags of orch run, so that both do and say the same.

// What orch says of values that it refuses or ignores.
const (
	RefusedLogDriver   = "not supported: expected json-file, local or none; configure other drivers in each node's Docker engine"
	RefusedProfile     = "not supported: tasks use the default seccomp and AppArmor profiles of Docker; remove the option"
	ignoredSecurityOpt = "ignored: the task keeps the default security settings, which may block some operations"
)

// Unsupported returns what orch says of a key of a service that it does not honour, such as "dns" or "volumes.bind.selinux",
// and whether it refuses the service for that. The text is "" for other keys.
func Unsupported(path string) (text string, refuse bool) {
	k, _ := lookUp("services." + path)
	switch k.verdict {
	case isIgnored:
		return "ignored: " + k.note, false
	case isRefused:
		return "not supported: " + k.note, true
	}
	return "", false
}

// Logging returns the logging of a job for a log driver of Docker and its options. Ok is false for a driver that orch refuses.
func Logging(driver string, options map[string]string) (l api.Logging, ok bool) {
	switch {
	case driver == "" && len(options) > 0:
		return api.Logging{Driver: "json-file", Options: options}, true // as Docker has it by default
	case driver == "none":
		return api.Logging{Driver: driver}, true
	case slices.Contains([]string{"", "json-file", "local"}, driver):
		return api.Logging{Driver: driver, Options: options}, true
	}
	return api.Logging{}, false
}

// SetPropagation sets the propagation of the job's bind mount at target, and reports whether that differs from Docker's default.
func SetPropagation(job *api.Job, target, mode string) bool {
	if slices.Contains([]string{"", "private", "rprivate"}, mode) {
		delete(job.Propagation, target)
		return false
	}

	if job.Propagation == nil {
		job.Propagation = map[string]string{}
	}
	job.Propagation[target] = mode
	return true
}

// architectures maps other names that Docker accepts for an architecture to the name that nodes report.
var architectures = map[string]string{
	"x86_64": "amd64", "x86-64": "amd64", "aarch64": "arm64", "armhf": "arm", "armel": "arm", "i386": "386",
}

// Platform returns the constraints that select the machines of a platform, such as linux/arm/v7, linux or arm64.
func Platform(platform string) (constraints []string) {
	for i, name := range strings.Split(strings.ToLower(platform), "/") {
		switch {
		case name == "" || i > 1: // a variant, such as v7, is for the engine
		case i == 0 && (strings.Contains(platform, "/") || slices.Contains([]string{"linux", "windows", "darwin", "freebsd"}, name)):
			constraints = append(constraints, "node.platform.os=="+name)
		default:
			constraints = append(constraints, "node.platform.arch=="+cmp.Or(architectures[name], name))
		}
	}
	return constraints
}

// cdiName matches the name of a device in the Container Device Interface: VENDOR/CLASS=NAME.
var cdiName = regexp.MustCompile(`^[A-Za-z][\w.-]*/([A-Za-z][\w.-]*)=[\w.-]+$`)

// SplitDevices separates the devices that are GPUs, such as nvidia.com/gpu=all, from those that have a path. It fails for
// other classes of the Container Device Interface, since no node says whether it has them.
func SplitDevices(all []api.Device) (paths []api.Device, gpus api.GPUs, err error) {
	for _, d := range all {
		m := cdiName.FindStringSubmatch(d.Source)
		switch {
		case m == nil:
			paths = append(paths, d)
		case m[1] == "gpu":
			gpus.Driver, gpus.IDs = "cdi", append(gpus.IDs, d.Source)
		default:
			return nil, api.GPUs{},
				fmt.Errorf("%s is not supported: expected a GPU, such as nvidia.com/gpu=all, or a device path, such as /dev/fuse", d.Source)
		}
	}
	return paths, gpus, nil
}

// IsSecurityProfile reports whether a security option names a seccomp or AppArmor profile other than Docker's default. Without that
// profile, a task could do more than the user has allowed.
func IsSecurityProfile(option string) bool {
	option = strings.Replace(option, "=", ":", 1)
	switch option {
	case "seccomp:unconfined", "seccomp:builtin", "apparmor:unconfined", "apparmor:docker-default":
		return false
	}
	return strings.HasPrefix(option, "seccomp:") || strings.HasPrefix(option, "apparmor:")
}

// SecurityOptWarning returns the warning for an ignored security option. Privileged is how the user would ask for a privileged task.
func SecurityOptWarning(option, privileged string) string {
	if strings.HasPrefix(option, "label") {
		return ignoredSecurityOpt + ". If SELinux denies access to a bind mount, run on its node: chcon -R -t container_file_t DIR"
	}
	return ignoredSecurityOpt + ". To disable confinement, use " + privileged
}
