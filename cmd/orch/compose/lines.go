package compose

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api/text"
	"github.com/exitae337/orchestergo/api/yamltext"
)

// file is a Compose file as it is written. It tells on which line something is.
type file struct {
	name string
	root *yaml.Node
}

// stdinName is what messages call the file "-".
const stdinName = "the standard input"

// readFile returns the first document of the named Compose file.
func readFile(name string) (file, error) {
	content, err := readRegular(name)
	if err != nil {
		return file{}, err
	}
	docs, _ := parseYAML(shorten(name), content) // an error may be in a later document
	if len(docs) == 0 {
		return file{}, fmt.Errorf("%s is empty", name)
	}
	return docs[0], nil
}

// documents returns all documents of the named Compose file, which can be "-". The error is for the user, and says why it is not YAML. A
// file that cannot be read has no documents and no error, since compose-go says why.
func (p *Project) documents(name string) ([]file, error) {
	if name == "-" {
		return parseYAML(stdinName, p.stdin)
	}
	content, _ := readRegular(name)
	return parseYAML(shorten(name), content)
}

// allDocuments returns the documents of the named files, leaving errors to compose-go.
func (p *Project) allDocuments(names []string) (all []file) {
	for _, name := range names {
		docs, _ := p.documents(name)
		all = append(all, docs...)
	}
	return all
}

// parseYAML returns the documents in the content of the named file, up to the first error.
func parseYAML(name string, content []byte) (docs []file, err error) {
	roots, err := yamltext.Documents(content)
	for _, root := range roots {
		if err := yamltext.CheckAliases(root, 2*maxFile); err != nil {
			return docs, inFile(name, err)
		}
		docs = append(docs, file{name, root})
	}
	if err == nil {
		return docs, nil
	}

	decoded, notText := text.Decode(content)
	return docs, inFile(name, cmp.Or(notText, yamltext.Explain(decoded, err)))
}

// inFile prefixes err with the name of a file, and with the line if it has one.
func inFile(name string, err error) error {
	if fault, ok := errors.AsType[*yamltext.Error](err); ok {
		return fmt.Errorf("%s:%d: %s", name, fault.Line, fault.Text)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// isRegular reports whether the named file exists and can be read more than once, unlike a pipe.
func isRegular(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

// readRegular returns the content of a regular file that is not too large.
func readRegular(name string) ([]byte, error) {
	if !isRegular(name) {
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	return readNamed(name)
}

// shorten returns the path of a file relative to the working directory, if the file is below that. Otherwise it returns name.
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

// where returns FILE:LINE of the value at that path of keys, from the last Compose file that has it. If none has it, it returns
// the place of the nearest key above it, or "".
func (p *Project) where(path []string) string {
	path = p.asWritten(path)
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
	path = p.asWritten(path)
	return slices.ContainsFunc(p.files, func(f file) bool {
		_, _, depth := p.find(f, path)
		return depth == len(path)
	})
}

// text returns the scalar at that path of keys as a Compose file has it, before variables are replaced, or "".
func (p *Project) text(path []string) string {
	path = p.asWritten(path)
	for _, f := range p.files {
		if _, value, depth := p.find(f, path); depth == len(path) && value.Kind == yaml.ScalarNode {
			return value.Value
		}
	}
	return ""
}

// find follows a path of keys in f. It returns the last node that it reaches, its line, and how many keys of the path it has
// followed. It stops at a list whose length differs from that in the loaded project, since the indexes then differ: the list is
// merged from several places, or one line stands for several ports.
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

// merged reports whether the list at that path has another length in the loaded project than length, which is what one file
// has.
func (p *Project) merged(path []string, length int) bool {
	if p.Project == nil {
		return false
	}
	n := count(reflect.ValueOf(p.Project), path)
	return n >= 0 && n != length
}

// resolved returns what n stands for if it is an alias, and else n.
func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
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
