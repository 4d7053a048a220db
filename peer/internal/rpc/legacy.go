package rpc

import (
	"errors"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// This file reads the sentences in the responses of earlier releases, which lack the fields that say the same.

// IsUnknown reports whether err comes from a node that does not know the operation.
func IsUnknown(err error) bool {
	if errors.As(err, new(unknownOpError)) {
		return true
	}
	return api.CodeOf(err) == api.BadRequest && strings.Contains(err.Error(), "does not know the question")
}

// IsSetAside returns the SetAside of an entry in a response to [CheckDiverged].
func IsSetAside(v api.VolumeCopy) bool {
	return v.SetAside || strings.HasPrefix(v.Reason, "set aside:")
}
