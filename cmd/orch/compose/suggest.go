package compose

import (
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
	"go.yaml.in/yaml/v4"
)

// adviceOnKey returns what to append to the error that Compose files have no key with that path, or "".
func (p *Project) adviceOnKey(path []string) string {
	if meant := meantKey(kindOf(path)); meant != "" && !p.isService(path) {
		return ": did you mean " + meant + "?"
	}
	if len(path) == 1 {
		return " at the top level; services belong under services:"
	}
	return ""
}

// isService reports whether a file has a service at that path, as one of the first version of Compose has at its top.
func (p *Project) isService(path []string) bool {
	return len(path) == 1 && slices.ContainsFunc(p.files, func(f file) bool {
		_, value, depth := p.find(f, path)
		_, image := child(value, "image")
		return depth == 1 && image != nil && image.Kind == yaml.ScalarNode
	})
}

// isJob reports whether f has the fields of a job instead of services. orch inspect prints a job in a list.
func (f file) isJob() bool {
	root := f.root
	if root.Kind == yaml.SequenceNode && len(root.Content) > 0 {
		root = root.Content[0]
	}
	_, services := child(root, "services")
	return services == nil && slices.ContainsFunc([]string{"image", "driver", "domains", "command"}, func(key string) bool {
		_, value := child(root, key)
		return value != nil && value.Kind != yaml.MappingNode
	})
}

// kindOf returns the path of an unknown key without the names and indexes before it, as the table of keys has paths. Jobs and the steps of
// pre_start count as services.
func kindOf(path []string) string {
	if len(path) < 3 {
		return strings.Join(path, ".")
	}
	kind := path[0]
	if kind == "jobs" && path[2] != "triggers" {
		kind = "services"
	}
	for _, name := range path[2 : len(path)-1] {
		if name != "pre_start" && slices.ContainsFunc(keys, func(k key) bool { return k.path == kind+"."+name }) {
			kind += "." + name
		}
	}
	return kind + "." + path[len(path)-1]
}

// meantKey returns the key that somebody may have meant by the unknown one of that kind, or "". That is one beside it with almost the same
// name, or else one further down with the same name, such as deploy.replicas for replicas.
func meantKey(kind string) string {
	parent := kind[:strings.LastIndexByte(kind, '.')+1]
	word := strings.ToLower(kind[len(parent):])
	var beside, below []string
	if parent == "" {
		beside = []string{"include", "version"} // they are gone from a loaded project, so the table lacks them
	}
	for _, k := range keys {
		name, ok := strings.CutPrefix(k.path, parent)
		switch {
		case !ok || k.path == kind:
		case !strings.Contains(name, "."):
			beside = append(beside, name)
		case parent != "" && strings.HasSuffix(name, "."+word):
			below = append(below, name)
		}
	}
	best, least := "", min(2, len(word)/3)+1
	for _, name := range beside {
		d := levenshtein.ComputeDistance(word, name)
		isShortened := len(word) > 2 && strings.HasPrefix(name, word) && !strings.HasPrefix("x-orch-", word)
		if isShortened || name == "x-orch-"+strings.TrimPrefix(word, "orch-") {
			d = min(d, 1)
		}
		if d < least {
			best, least = name, d
		}
	}
	if len(below) > 0 && least > 1 {
		return below[0]
	}
	return best
}
