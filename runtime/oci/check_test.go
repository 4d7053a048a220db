package oci

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// TestCheck has archives that are not the image that was asked for.
func TestCheck(t *testing.T) {
	const config, manifest = `{"os":"linux"}`, `[{"Config":"c.json","RepoTags":null,"Layers":[]}]`
	hash := func(s string) string { return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(s))) }
	list := fmt.Sprintf(`{"config":{"digest":%q}}`, hash(config)) // as engines have it that store images in containerd
	index := fmt.Sprintf(`{"manifests":[{"digest":%q}]}`, hash(list))
	blob := func(s string) string { return "blobs/sha256/" + strings.TrimPrefix(hash(s), "sha256:") }
	signed := func(name string) string {
		return fmt.Sprintf(`{"manifests":[{"digest":%q},`+
			`{"digest":%q,"annotations":{"io.containerd.manifest.subject":%q,"io.containerd.image.name":%q}}]}`,
			hash(list), hash("signature"), hash(list), name)
	}
	for name, tt := range map[string]struct {
		id    string
		files map[string]string
		want  string // in the error; "" if the engine gets the archive
	}{
		"the image":    {hash(config), map[string]string{"c.json": config, "manifest.json": manifest}, ""},
		"its manifest": {hash(list), map[string]string{"c.json": config, "manifest.json": manifest, blob(list): list}, ""},
		"its index": {
			hash(index), map[string]string{"c.json": config, "manifest.json": manifest, blob(list): list, blob(index): index}, "",
		},
		"a signed image": {
			hash(list), map[string]string{"c.json": config, "manifest.json": manifest, blob(list): list, "index.json": signed("")}, "",
		},
		"a named signature": {
			hash(list),
			map[string]string{"c.json": config, "manifest.json": manifest, blob(list): list, "index.json": signed("nginx:latest")},
			"2 images",
		},
		"another image": {hash("other"), map[string]string{"c.json": config, "manifest.json": manifest},
			"found image " + hash(config)},
		"another index": {
			hash("other"), map[string]string{"c.json": config, "manifest.json": manifest, blob("other"): index, blob(list): list},
			"found image",
		},
		"a missing layer": {
			hash(config), map[string]string{"c.json": config, "manifest.json": `[{"Config":"c.json","Layers":["l.tar"]}]`}, "missing some image layers",
		},
		"a missing configuration": {hash(list), map[string]string{"manifest.json": manifest, blob(list): list}, "missing some image layers"},
		"no image":                {hash(config), map[string]string{"c.json": config}, "manifest.json"},
		"a second image": {
			hash(config), map[string]string{"c.json": config, "manifest.json": `[{"Config":"c.json"},{"Config":"c.json"}]`}, "2 images",
		},
		"a tag": {
			hash(config), map[string]string{"c.json": config, "manifest.json": `[{"Config":"c.json","RepoTags":["nginx:latest"]}]`}, "tags",
		},
	} {
		t.Run(name, func(t *testing.T) {
			file := archive(t, tt.files)
			a, err := ReadArchive(bytes.NewReader(file.Bytes()), int64(file.Len()))
			if err == nil {
				err = a.Check(tt.id)
			}
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
		})
	}
}

// archive returns a tar archive of files, which are given by their names.
func archive(t *testing.T, files map[string]string) *bytes.Buffer {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for name, text := range files {
		testkit.Must(t, w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(text))}))
		_, err := io.WriteString(w, text)
		testkit.Must(t, err)
	}
	testkit.Must(t, w.Close())
	return &b
}
