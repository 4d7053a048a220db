package rest_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// verified is how a node finds a damaged file, and repairs it.
func verified() []api.Verification {
	return []api.Verification{
		{Volume: "pgdata", Node: nodeB, NodeName: "n2", State: api.CopyReading, Read: 1 << 20, Size: 1 << 30},
		{Volume: "pgdata", Node: nodeB, NodeName: "n2", State: api.CopyRepaired,
			Read: 1 << 30, Size: 1 << 30, Damaged: 1, Files: []string{"base/5/1259"}},
	}
}

func (f *fake) VerifyVolume(_ context.Context, name, node string, each func(api.Verification) error) error {
	if name == "none" {
		return api.Errorf(api.VolumeNotFound, "volume none has no copies")
	}
	err := f.call("verifyvolume ", name, " ", node)
	for _, v := range verified() {
		if err == nil {
			err = each(v)
		}
	}
	return err
}

func TestContractVerifyVolume(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		var got []api.Verification
		err := svc.VerifyVolume(t.Context(), "pgdata", "n 2", func(v api.Verification) error {
			got = append(got, v)
			return nil
		})
		equal(t, "reports", got, verified())
		equal(t, "error", err, nil)
		equal(t, "asked", f.called(), []string{"verifyvolume pgdata n 2"})
		equal(t, "without copies", api.CodeOf(svc.VerifyVolume(t.Context(), "none", "", nil)), api.VolumeNotFound)
	})
}
