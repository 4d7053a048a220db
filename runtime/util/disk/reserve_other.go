//go:build !linux

package disk

import (
	"errors"
	"os"
)

// Reserve returns errors.ErrUnsupported, since only Linux is asked for room ahead of a write.
func Reserve(*os.File, int64) error { return errors.ErrUnsupported }
