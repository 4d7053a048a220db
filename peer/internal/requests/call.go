package requests

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// volumesIn is the list function of state.ListFromAll for responses with volumes.
func volumesIn(resp rpc.VolumesResponse) []api.VolumeCopy { return resp.Volumes }

// orZero returns *v, or the zero value for a field that a response lacks.
func orZero[T any](v *T) (out T) {
	if v != nil {
		out = *v
	}
	return out
}
