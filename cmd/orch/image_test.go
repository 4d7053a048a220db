package main

import (
	"context"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// PushImage has one node get the image app:1, and another one fail unless only n2 is asked.
func (f *fake) PushImage(_ context.Context, p api.ImagePush, each func(api.ImageCopy) error) error {
	if p.Image != "app:1" {
		return api.Errorf(api.ImageNotFound, "node n1 has no image %s", p.Image)
	}
	all := []api.ImageCopy{
		{Node: "b", NodeName: "n2", Progress: "10% of 104MiB from n1"}, {Node: "b", NodeName: "n2", Progress: "11% of 104MiB from n1"},
		{Node: "b", NodeName: "n2", Done: true},
	}
	if len(p.Nodes) == 0 {
		all = append(all, api.ImageCopy{Node: "c", NodeName: "n3", Error: "its disk is full"})
	}
	for _, c := range all {
		if err := each(c); err != nil {
			return err
		}
	}
	return nil
}

func TestImagePush(t *testing.T) {
	for line, want := range map[string]struct {
		code int
		says string
	}{
		"image push app:1 n2": {exit.Done, "n2 10% of 104MiB from n1\nn2 has the image\n"},
		"image push app:1":    {exit.Failed, "n3 failed: its disk is full\n1 of 2 nodes did not get app:1"},
		"image push app:2":    {exit.NotFound, "node n1 has no image app:2"},
		"image push":          {exit.Usage, "an image is missing"},
	} {
		orch(&fake{}, strings.Fields(line)...).want(t, want.code, want.says).wantOut(t, "")
	}
}
