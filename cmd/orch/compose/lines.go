package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// file is a Compose file as it is written. It tells on which line something is.
type file struct {
	name string
	root *yaml.Node
}

func readFile(name string) (file, error) {
	if err := checkSizes(name); err != nil {
		return file{}, err
	}
	b, err := os.ReadFile(name)
	if err != nil {
		return file{}, err
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(b, &doc); err != nil || len(doc.Content) == 0 {
		return file{}, fmt.Errorf("%s has no content: %w", name, err)
	}
	return file{shorten(name), doc.Content[0]}, nil
}

// shorten returns the path of a file from this directory, if the file is in it.
func shorten(name string) string {
	dir, err := os.Getwd()
	if err != nil {
		return name
	}
	if short, err := filepath.Rel(dir, name); err == nil && !strings.HasPrefix(short, "..") {
		return short
	}
	return name
}

// where returns FILE:LINE of the value with that path. If several files have it, it is that of the
// last one. If none has, it is that of the part above it which a file has, and if there is none, "".
func (p *Project) where(path []string) string {
	best, found := 0, ""
	for _, f := range p.files {
		if line, _, depth := p.find(f, path); depth > 0 && depth >= best {
			best, found = depth, fmt.Sprintf("%s:%d", f.name, line)
		}
	}
	return found
}

// has reports whether a file has the value with that path.
func (p *Project) has(path []string) bool {
	return slices.ContainsFunc(p.files, func(f file) bool {
		_, _, depth := p.find(f, path)
		return depth == len(path)
	})
}

// text returns the text with that path as it is written, or "".
func (p *Project) text(path []string) string {
	for _, f := range p.files {
		if _, value, depth := p.find(f, path); depth == len(path) && value.Kind == yaml.ScalarNode {
			return value.Value
		}
	}
	return ""
}

// find returns the value with that path and its line, and how much of the path the file has. It has no item
// of a list that differs in length from the list of the project: that one comes from several places, or one
// line stands for several ports.
func (p *Project) find(f file, path []string) (line int, at *yaml.Node, depth int) {
	at = f.root
	for i, key := range path {
		name, value := child(at, key)
		if value == nil || at.Kind == yaml.SequenceNode && p.merged(path[:i], len(at.Content)) {
			return line, at, i
		}
		line, at = name.Line, value
	}
	return line, at, len(path)
}

// merged reports whether the list with that path has another length in the project than the given one.
func (p *Project) merged(path []string, length int) bool {
	if p.Project == nil {
		return false
	}
	n := count(reflect.ValueOf(p.Project), path)
	return n >= 0 && n != length
}

// child returns the value of a key, or the item with that index, and where it begins. An item can also
// be KEY=VALUE. It follows aliases and merged mappings.
func child(n *yaml.Node, key string) (name, value *yaml.Node) {
	switch n.Kind {
	case yaml.AliasNode:
		return child(n.Alias, key)
	case yaml.SequenceNode:
		for i, item := range n.Content {
			if strconv.Itoa(i) == key || strings.HasPrefix(item.Value, key+"=") {
				return item, item
			}
		}
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			if n.Content[i].Value == key {
				return n.Content[i], n.Content[i+1]
			}
		}
		for i := 0; i+1 < len(n.Content); i += 2 {
			if n.Content[i].Value != "<<" {
				continue
			}
			from := []*yaml.Node{n.Content[i+1]}
			if from[0].Kind == yaml.SequenceNode {
				from = from[0].Content
			}
			for _, one := range from {
				if name, value := child(one, key); value != nil {
					return name, value
				}
			}
		}
	}
	return nil, nil
}
