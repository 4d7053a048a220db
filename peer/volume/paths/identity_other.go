//go:build !linux

package paths

import "errors"

// Identity fails: only Linux has engines whose volumes a node can read.
func (p *Parent) Identity() (string, error) { return "", errors.ErrUnsupported }
