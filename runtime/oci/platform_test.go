package oci

import (
	"fmt"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestForArchitecture(t *testing.T) {
	files := map[string]string{}
	add := func(format string, args ...any) string {
		content := fmt.Sprintf(format, args...)
		digest := hashOf([]byte(content))
		files[blobFile(digest)] = content
		return digest
	}
	config := func(arch string) string { return add(`{"os":"linux","architecture":%q}`, arch) }
	layer := func(arch string) string { return add("files for %s", arch) }
	variant := func(arch string) string {
		return add(`{"config":{"digest":%q},"layers":[{"digest":%q}]}`, config(arch), layer(arch))
	}

	id := add(`{"manifests":[{"digest":%q},{"digest":%q},{"digest":%q}]}`, variant("amd64"), variant("arm"), variant("arm64"))
	files[manifestFile] = fmt.Sprintf(`[{"Config":%q,"Layers":[%q]}]`, blobFile(config("amd64")), blobFile(layer("amd64")))
	saved, _ := read(t, archive(t, files))

	for want, archs := range map[string][]string{"arm64": {"arm64", "arm"}, "arm": {"mips", "arm"}, "amd64": nil} {
		rewritten, err := saved.ForArchitecture(id, archs)
		testkit.Must(t, err)
		got, _ := read(t, rewritten)
		if err := got.Check(config(want)); err != nil || !slices.Equal(got.layerFiles(), []string{blobFile(layer(want))}) {
			t.Errorf("for %v: got %+v (%v), want the variant for %s", archs, got.images, err, want)
		}
	}
}
