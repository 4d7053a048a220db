package oci

import (
	"bytes"
	"io"
	"maps"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

func read(t *testing.T, r io.Reader) (*Archive, int64) {
	t.Helper()
	content, err := io.ReadAll(r)
	testkit.Must(t, err)
	a, err := ReadArchive(bytes.NewReader(content), int64(len(content)))
	testkit.Must(t, err)
	return a, int64(len(content))
}

// TestWithoutLayers has an image whose first and third layers are the same file.
func TestWithoutLayers(t *testing.T) {
	const config = `{"rootfs":{"diff_ids":["sha256:a","sha256:b","sha256:a"]}}`
	whole, _ := read(t, archive(t, map[string]string{
		"a": "first", "b": "second", "c.json": config, "manifest.json": `[{"Config":"c.json","Layers":["a","b","a"]}]`,
	}))

	for count, want := range map[int][]string{0: nil, 1: nil, 2: {"b"}, 3: {"a", "b"}, 99: {"a", "b"}} {
		body, announced, err := whole.WithoutLayers(count)
		testkit.Must(t, err)
		partial, size := read(t, body)

		got := slices.DeleteFunc(slices.Sorted(maps.Keys(whole.sizes)), func(name string) bool { return partial.sizes[name] > 0 })
		if !slices.Equal(got, want) || size != announced || partial.IsPartial() != (want != nil) {
			t.Errorf("without %d layers: %q are left out of %d bytes, want %q and %d bytes", count, got, size, want, announced)
		}
		if err := partial.Check(hashOf([]byte(config))); err != nil {
			t.Errorf("without %d layers: %v", count, err)
		}

		// The ID on the containerd store must not depend on which layers were sent.
		fromPartial, err := partial.makeManifest()
		testkit.Must(t, err)
		fromWhole, err := whole.makeManifest()
		testkit.Must(t, err)
		if !bytes.Equal(fromPartial, fromWhole) {
			t.Errorf("without %d layers: got the manifest %s, want %s", count, fromPartial, fromWhole)
		}
	}
}

func TestContentOf(t *testing.T) {
	hash := func(inspect string) string {
		content, err := ContentOf([]byte(inspect))
		testkit.Must(t, err)
		return content.Hash
	}
	const common = `"Os":"linux","Architecture":"amd64","RootFS":{"Layers":["sha256:a"]}`
	base := hash(`{` + common + `,"Id":"sha256:1","Config":{"Cmd":["sh"]}}`)

	for inspect, wantSame := range map[string]bool{
		`"Id":"sha256:2","Size":7,"Config":{"Cmd":["sh"]}`:                                true,
		`"Created":"0001-01-01T00:00:00Z","Config":{"Cmd":["sh"],"Env":null,"Labels":{}}`: true,
		`"Created":"2026-01-01T00:00:00Z","Config":{"Cmd":["sh"]}`:                        false,
		`"Config":{"Cmd":["bash"]}`:                                                       false,
		`"Config":{"Cmd":["sh"],"Volumes":{"/data":{}}}`:                                  false,
		`"Config":{"Cmd":["sh"],"Healthcheck":{"Retries":1}}`:                             false,
	} {
		if got := hash(`{`+common+`,`+inspect+`}`) == base; got != wantSame {
			t.Errorf("%s: the content is the same: got %t, want %t", inspect, got, wantSame)
		}
	}

	if got := hash(`{"Id":"sha256:1","Config":{},"RootFS":{}}`); got != "" {
		t.Errorf("an image without a configuration: got the hash %s, want none", got)
	}
}
