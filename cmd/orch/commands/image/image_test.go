package image_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestImagePush(t *testing.T) {
	for line, want := range map[string]struct {
		code int
		says string
	}{
		"image push app:1 n2": {exit.Done, "n2 10% of 104MiB from n1\nn2 has the image\n"},
		"image push app:1":    {exit.Failed, "n3 failed: its disk is full\n1 of 2 nodes did not receive image app:1"},
		"image push app:2":    {exit.NotFound, "node n1 has no image app:2"},
		"image push":          {exit.Usage, "missing image"},
	} {
		clitest.Orch(&clitest.Fake{}, strings.Fields(line)...).Want(t, want.code, want.says).WantOut(t, "")
	}
}
