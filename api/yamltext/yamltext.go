// Package yamltext parses YAML that people write, and explains its syntax errors.
package yamltext

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"go.yaml.in/yaml/v4"
	"go.yaml.in/yaml/v4/plugin/aliasdata"
)

// An Error is a fault in one line of a file.
type Error struct {
	Line int
	Text string
	Kind error // for errors.Is; nil for most faults
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Text) }

func (e *Error) Unwrap() error { return e.Kind }

// ErrTooLarge is the kind of an [Error] about aliases that expand to too much.
var ErrTooLarge = errors.New("too large")

// Documents returns the root of each document in content, up to the first error. An alias may refer to an earlier document.
func Documents(content []byte) (roots []*yaml.Node, err error) {
	anchors, err := aliasdata.New(aliasdata.WithStream(true))
	if err != nil {
		return nil, err
	}
	loader, err := yaml.NewLoader(bytes.NewReader(content), yaml.WithPlugin(anchors))
	if err != nil {
		return nil, err
	}

	for {
		var doc yaml.Node
		err := loader.Load(&doc)
		if errors.Is(err, io.EOF) {
			return roots, nil
		}
		if err != nil {
			return roots, err
		}
		roots = append(roots, doc.Content...)
	}
}

// maxDepth is far above the nesting of real files. An anchor that contains its own alias exceeds any depth.
const maxDepth = 100

// CheckAliases fails if root is endless, or larger than about limit bytes, once its aliases are expanded. Call it before following aliases.
func CheckAliases(root *yaml.Node, limit int) error {
	size := 0
	var visit func(n *yaml.Node, depth int) error
	visit = func(n *yaml.Node, depth int) error {
		if depth > maxDepth {
			return &Error{Line: n.Line, Text: fmt.Sprintf("the value contains itself, or is nested more than %d levels deep", maxDepth)}
		}

		n = cmp.Or(n.Alias, n)
		size += len(n.Value) + len(", ")
		if size > limit {
			return &Error{n.Line, fmt.Sprintf("the file is larger than %d MiB with its aliases expanded", limit>>20), ErrTooLarge}
		}

		for _, below := range n.Content {
			if err := visit(below, depth+1); err != nil {
				return err
			}
		}
		return nil
	}
	return visit(root, 0)
}
