package compose

import (
	"slices"
	"strings"
)

// verdict says what orch does with a key of a Compose file.
type verdict int

const (
	isHonoured verdict = iota // orch does what the key says
	isNeedless                // leaving the key out changes nothing
	isIgnored                 // the project runs without the key, and the user is warned
	isRefused                 // the project would not work without the key, so it is not deployed
)

// key is a row of the table of keys: a key that Compose files can have. One that is not honoured stands for all keys below it.
type key struct {
	path    string // without the names that users give, such as that of a service: "services.ports.mode"
	verdict verdict
	note    string     // for users: what orch does with the key, or what to do instead
	reason  string     // see [key.because]
	set     func(part) // see [key.sets]
	fields  []string   // see [key.becomes]
	selinux bool       // see [key.ifSELinux]

	places func(*Project) [][]string // see [key.onlyAt]
}

func honoured(path, note string) key { return key{path: path, verdict: isHonoured, note: note} }

func needless(path, note string) key { return key{path: path, verdict: isNeedless, note: note} }

func ignored(path, note string) key { return key{path: path, verdict: isIgnored, note: note} }

func refused(path, note string) key { return key{path: path, verdict: isRefused, note: note} }

// The usual reasons for which a key may be ignored.
const (
	onlyTunes     = "it only tunes"
	onlyDescribes = "it is only metadata"
	notInCompose  = "Docker Compose ignores it too"
)

// tuning is an ignored key that affects a service's speed or resources, but not its result.
func tuning(path, note string) key { return ignored(path, note).because(onlyTunes) }

// metadata is an ignored key that only describes something to other tools.
func metadata(path, note string) key { return ignored(path, note).because(onlyDescribes) }

// because gives the reason why a key, or some of its values, may be ignored. A key that changes the result under Docker Compose has to
// work or be refused, unless widely used files have it and run without it.
func (k key) because(reason string) key {
	k.reason = reason
	return k
}

// sets gives a key of a service its setter, which copies the value from the service to its job. Setters run in the order of the
// table, and also for a service that lacks the key. Keys that depend on each other, such as those of ports or of mounts, have no
// setter: [maker.service] reads them in a fixed order.
func (k key) sets(set func(p part)) key {
	k.set = set
	return k
}

// becomes names the fields of a job that a key of a service fills, as JSON pointers without "#/". With them, an error about such a
// field shows the line of the key. A key that has the name of its field needs none. If a service has several keys for one field,
// the error shows the one that is last in the table.
func (k key) becomes(fields ...string) key {
	k.fields = fields
	return k
}

// ifSELinux marks an ignored key whose warning matters only on a machine that enforces SELinux.
func (k key) ifSELinux() key {
	k.selinux = true
	return k
}

// onlyAt marks an ignored key that needs a warning only for some values. Places returns the paths of those.
func (k key) onlyAt(places func(*Project) [][]string) key {
	k.places = places
	return k
}

// lookUp returns the row of keys whose path is kind, and whether there is one. An extension (x-…) without a row is needless, as
// Compose has it. One that looks like ours gets a warning, unless it may only hold an anchor at the top of the file.
func lookUp(kind string) (key, bool) {
	for _, k := range keys {
		if k.path == kind {
			return k, true
		}
	}
	name := kind[strings.LastIndexByte(kind, '.')+1:]
	if meant := meantKey(kind); strings.HasPrefix(name, "x-") && strings.HasPrefix(meant, "x-orch-") {
		return ignored(kind, "unknown key: did you mean "+meant+"?"), true
	}
	if at := slices.IndexFunc(keys, func(k key) bool { return strings.HasSuffix(k.path, "."+name) }); strings.HasPrefix(name, "x-orch-") {
		if at >= 0 {
			parent, _, _ := strings.Cut(keys[at].path, ".")
			return ignored(kind, "this key must be set directly on one of the "+parent), true
		}
		if slices.ContainsFunc(keys, func(k key) bool { return k.path == name }) {
			return ignored(kind, "this key must be at the top level of the file"), true
		}
		if name != kind {
			return ignored(kind, "unknown key"), true
		}
	}
	if name == "x-orch" && name != kind {
		return ignored(kind, "write each setting as a separate key, such as x-orch-copies"), true
	}
	if strings.HasPrefix(name, "x-") {
		return needless(kind, ""), true
	}
	return key{}, false
}
