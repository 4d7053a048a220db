package compose

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"
)

// YAML reads 1.10 as a number, and compose-go makes the text 1.1 of that. docker compose deploys the same, and a database may have such a
// password by now, so the value stays and gets a warning. The warning does not repeat the value.

// A pair is an entry of a mapping of text, such as a variable, as the loaded project has it.
type pair struct{ name, value string }

// warnOfSpellings warns of each value without quotes that reaches a service in another spelling than it has in the file.
func (p *Project) warnOfSpellings() {
	const warning = "%s:%d: the value of %s is altered, because YAML reads it as %s; put the value in quotes. %s"
	used := p.pairs()
	for _, name := range slices.Concat(p.ComposeFiles, sorted(p.others)) {
		docs, _ := p.documents(name) // compose-go has parsed those that it needs
		for _, f := range docs {
			eachEntry(f.root, func(key, value *yaml.Node) {
				if read, as := respelt(value); as != "" && used[pair{key.Value, read}] {
					p.warnOnce(fmt.Sprintf(warning, f.name, value.Line, key.Value, as, changesValues))
				}
			})
		}
	}
}

// pairs returns the entries of those mappings of the project whose values are text, but can be written as numbers.
func (p *Project) pairs() map[pair]bool {
	var all []map[string]string
	for _, s := range p.Services {
		all = append(all, s.Environment.ToMapping(), s.Labels, s.Sysctls)
		for _, h := range slices.Concat(s.PostStart, s.PreStop) {
			all = append(all, h.Environment.ToMapping())
		}
		if s.Build != nil {
			all = append(all, s.Build.Args.ToMapping(), s.Build.Labels)
		}
		if s.Deploy != nil {
			all = append(all, s.Deploy.Labels)
		}
		if s.Logging != nil {
			all = append(all, s.Logging.Options)
		}
	}
	for _, v := range p.Volumes {
		all = append(all, v.DriverOpts)
	}
	pairs := map[pair]bool{}
	for _, mapping := range all {
		for name, value := range mapping {
			pairs[pair{name, value}] = true
		}
	}
	return pairs
}

// eachEntry calls each for the entries of all mappings at and below n. The value of an alias is what it stands for.
func eachEntry(n *yaml.Node, each func(key, value *yaml.Node)) {
	for i, below := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 1 {
			each(n.Content[i-1], resolved(below))
		}
		eachEntry(below, each)
	}
}

// respelt returns the text that compose-go makes of n, and what YAML takes n for. As is "" if n keeps its spelling, or is no scalar.
func respelt(n *yaml.Node) (read, as string) {
	var value any
	if n.Kind != yaml.ScalarNode || n.Decode(&value) != nil || value == nil {
		return "", ""
	}
	read = fmt.Sprint(value)
	_, isBool := value.(bool)
	_, isTime := value.(time.Time)
	switch {
	case n.Style&yaml.TaggedStyle != 0 && !strings.HasPrefix(n.Tag, "!!") && n.Tag != "!override" && n.Tag != "!reset":
		return read, "a tag, up to the first space"
	case read == n.Value:
		return read, ""
	case isBool:
		return read, "a boolean and converts it to lower case"
	case isTime:
		return read, "a date, and adds a time and a zone"
	}
	return read, "a number (2.50 becomes 2.5, and 010 becomes 8)"
}
