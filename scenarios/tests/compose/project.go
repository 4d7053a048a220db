package compose

import (
	"fmt"
	"slices"
	"strings"
)

// A project is the content of a Compose file.
type project struct {
	name     string
	services []service
	nodeDir  bool // orch mounts another directory than the one with the Compose file, as in a deploy from a laptop
}

type service struct {
	name, image string
	mounts      []mount
	volumesFrom string // the service whose mounts it shares, or ""
	waitsFor    string // the one-time service that must complete first, or ""
	inProfile   bool
	oneTime     bool // it appends a line to each of its paths, and exits
	replicas    int
	release     int // the value of an environment variable, which is changed to replace the containers
}

type mountKind int

const (
	named mountKind = iota
	external
	anonymous
	tmpfs
	sharedBind   // ./shared, or a path in it
	readOnlyBind // a file or directory that no container writes
	configFile   // a writable file that has text from the start
	stateFile    // a writable file that starts empty
	secret       // a file under the key secrets
	config       // a file under the key configs
)

type mount struct {
	kind           mountKind
	source, target string
	readOnly       bool
}

func (m mount) isVolume() bool { return m.kind == named || m.kind == external || m.kind == anonymous }

// String returns the mount in the short syntax of Compose.
func (m mount) String() string {
	text := strings.TrimPrefix(m.source+":"+m.target, ":")
	if m.readOnly {
		return text + ":ro"
	}
	return text
}

func (s service) has(kind mountKind) bool {
	return slices.ContainsFunc(s.mounts, func(m mount) bool { return m.kind == kind })
}

func (s service) mountAt(target string) (mount, bool) {
	for _, m := range s.mounts {
		if m.target == target {
			return m, true
		}
	}
	return mount{}, false
}

// dir is the directory of the Compose file, on each side's own machine.
func (p project) dir() string { return "/var/lib/" + p.name }

// dirOnNode is the node directory of a project that has one.
func (p project) dirOnNode() string { return p.dir() + ".node" }

// volumeName returns the engine's name for a volume. Volumes that are not the project's have its prefix too, so that a command which goes
// by the prefix deletes too much.
func (p project) volumeName(key string) string { return p.name + "_" + key }

// mayOwn reports whether the name of a volume contains that of the project.
func (p project) mayOwn(volume string) bool {
	return strings.Contains(volume, p.name+"_") || strings.Contains(volume, p.name+"-")
}

func (p project) clone() project {
	p.services = slices.Clone(p.services)
	for i := range p.services {
		p.services[i].mounts = slices.Clone(p.services[i].mounts)
	}
	return p
}

// service returns the named service, or the zero value.
func (p project) service(name string) service {
	for _, s := range p.services {
		if s.name == name {
			return s
		}
	}
	return service{}
}

// where returns the services that match.
func (p project) where(match func(service) bool) []service {
	return slices.DeleteFunc(slices.Clone(p.services), func(s service) bool { return !match(s) })
}

func (p project) hasService(match func(service) bool) bool {
	return slices.ContainsFunc(p.services, match)
}

// storage returns the mounts of a service, those that it gets through volumes_from, and the VOLUME of its image.
func (p project) storage(s service) []mount {
	mounts := slices.Clone(s.mounts)
	if target := imageVolumes[s.image]; target != "" {
		mounts = append(mounts, mount{kind: anonymous, target: target})
	}
	if s.volumesFrom != "" {
		inherited := p.storage(p.service(s.volumesFrom))
		mounts = append(mounts, slices.DeleteFunc(inherited, func(m mount) bool { return m.kind == tmpfs })...)
	}
	return mounts
}

// paths returns where the containers of a service try to write. Read-only mounts are included, since the attempt must fail on both sides.
func (p project) paths(s service) []string {
	paths := []string{ownPath}
	for _, m := range p.storage(s) {
		paths = append(paths, m.target)
		if m.source == sharedDir {
			paths = append(paths, m.target+"/sub")
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// sources returns the sorted sources of all mounts of these kinds.
func (p project) sources(kinds ...mountKind) []string {
	var sources []string
	for _, s := range p.services {
		for _, m := range s.mounts {
			if slices.Contains(kinds, m.kind) {
				sources = append(sources, m.source)
			}
		}
	}
	slices.Sort(sources)
	return slices.Compact(sources)
}

// isBound reports whether a service is tied to a host path, by its own mounts or through the services with which it shares volumes.
func (p project) isBound(s service) bool {
	group := []service{s}
	for i := 0; i < len(group); i++ {
		if group[i].has(sharedBind) || group[i].has(stateFile) {
			return true
		}
		group = append(group, p.where(func(other service) bool {
			known := slices.ContainsFunc(group, func(member service) bool { return member.name == other.name })
			return !known && shareVolumes(group[i], other)
		})...)
	}
	return false
}

func shareVolumes(a, b service) bool {
	if a.volumesFrom == b.name || b.volumesFrom == a.name {
		return true
	}
	return slices.ContainsFunc(a.mounts, func(m mount) bool {
		hasName := m.kind == named || m.kind == external
		return hasName && slices.ContainsFunc(b.mounts, func(other mount) bool { return other.source == m.source })
	})
}

// needsConstraint reports whether the file must keep a service on the first node. orch does not bring volumes together by itself, so it
// refuses to deploy a service with a host path if another service has already created their shared volume on another node.
func (p project) needsConstraint(s service) bool {
	return p.isBound(s) && p.hasService(func(other service) bool { return other.name != s.name && shareVolumes(s, other) })
}

// mayRefuseMove reports whether orch may refuse to move a task of the service, because it is tied to a host path or has no data.
func (p project) mayRefuseMove(s service) bool {
	hasData := slices.ContainsFunc(p.storage(s), func(m mount) bool { return m.isVolume() && !m.readOnly })
	return !hasData || p.isBound(s)
}

// yaml returns the Compose file. Each service takes one line, so that a report can show a change as the lines that differ.
func (p project) yaml() string {
	var b strings.Builder
	if p.nodeDir {
		fmt.Fprintf(&b, "x-orch-node-directory: %s:%s\n", FirstNode, p.dirOnNode())
	}

	// Without a network and with a short monitor time, a step takes a fraction of the time.
	// The failover delay keeps replicas from spreading again during an unrelated step after a drain.
	b.WriteString("x-deploy: &deploy {update_config: {monitor: 1s}}\n")
	b.WriteString("x-quick: &quick {pull_policy: never, network_mode: none, stop_grace_period: 1s, deploy: *deploy, x-orch-failover-after: 1m}\n")
	b.WriteString("services:\n")
	for _, s := range p.services {
		fmt.Fprintf(&b, "  %s: {%s}\n", s.name, strings.Join(p.keys(s), ", "))
	}

	var volumes []string
	for _, key := range p.sources(named) {
		volumes = append(volumes, key+": {}")
	}
	for _, key := range p.sources(external) {
		volumes = append(volumes, fmt.Sprintf("%s: {external: true, name: %s}", key, p.volumeName(key)))
	}
	fmt.Fprintf(&b, "volumes: {%s}\n", strings.Join(volumes, ", "))

	// A project has at most one secret and one config.
	for _, file := range p.sources(secret) {
		fmt.Fprintf(&b, "secrets: {a-secret: {file: %s}}\n", file)
	}
	for _, file := range p.sources(config) {
		fmt.Fprintf(&b, "configs: {a-config: {file: %s}}\n", file)
	}
	return b.String()
}

// keys returns the entries of a service in the Compose file.
func (p project) keys(s service) []string {
	keys := []string{"<<: *quick", "image: " + s.image, fmt.Sprintf("environment: [RELEASE=%d]", s.release)}

	var volumes []string
	for _, m := range s.mounts {
		switch m.kind {
		case tmpfs:
			keys = append(keys, "tmpfs: "+m.target)
		case secret:
			keys = append(keys, fmt.Sprintf("secrets: [{source: a-secret, target: %s}]", m.target))
		case config:
			keys = append(keys, fmt.Sprintf("configs: [{source: a-config, target: %s}]", m.target))
		default:
			volumes = append(volumes, fmt.Sprintf("%q", m))
		}
	}
	if len(volumes) > 0 {
		keys = append(keys, fmt.Sprintf("volumes: [%s]", strings.Join(volumes, ", ")))
	}

	if s.volumesFrom != "" {
		keys = append(keys, fmt.Sprintf("volumes_from: [%s]", s.volumesFrom))
	}
	if s.waitsFor != "" {
		keys = append(keys, fmt.Sprintf("depends_on: {%s: {condition: service_completed_successfully}}", s.waitsFor))
	}
	if s.inProfile {
		keys = append(keys, "profiles: [tools]")
	}
	if p.needsConstraint(s) {
		keys = append(keys, fmt.Sprintf("deploy: {<<: *deploy, placement: {constraints: [node.hostname==%s]}}", FirstNode))
	}
	if s.replicas > 1 {
		keys = append(keys, fmt.Sprintf("scale: %d", s.replicas))
	}
	if s.oneTime {
		keys = append(keys, fmt.Sprintf("command: [visit, %s, %s]", s.name, strings.Join(p.paths(s), ", ")))
	}
	return keys
}

// initialFiles returns the files that the project's directory has beside the Compose file, by their relative paths.
func (p project) initialFiles() map[string]string {
	files := map[string]string{sharedDir + "/log": "initial\n", sharedDir + "/sub/log": "initial\n", siteDir + "/log": "initial\n"}
	for _, s := range p.services {
		files[configOf(s.name)] = "initial\n"
		files[stateOf(s.name)] = ""
	}
	for _, file := range p.sources(secret, config) {
		files[file] = "initial\n"
	}
	return files
}

// The directories of a project that services mount.
const (
	sharedDir = "./shared" // some service writes it
	siteDir   = "./site"   // only the user writes it
)

func configOf(service string) string { return "./" + service + ".conf" }
func stateOf(service string) string  { return "./" + service + ".state" }
