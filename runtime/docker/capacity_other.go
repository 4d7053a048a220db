//go:build !linux

package docker

import (
	"context"
	"errors"
)

// socketOwner is not needed on a system without cgroups.
func socketOwner(context.Context, string) (pid, uid int, err error) {
	return 0, 0, errors.ErrUnsupported
}
