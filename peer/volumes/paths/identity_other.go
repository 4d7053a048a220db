//go:build !linux

package paths

import "errors"

// Identity fails: a node can read the volumes of its engine only on Linux.
func (p *Parent) Identity() (string, error) { return "", errors.ErrUnsupported }
