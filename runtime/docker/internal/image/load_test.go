package image

import (
	"strings"
	"testing"
)

func TestReadLoad(t *testing.T) {
	for answer, want := range map[string]string{
		`{"stream":"Loaded image ID: sha256:ab\n"}`: "sha256:ab",
		`{"stream":"Loaded image: sha256:ab"}`:      "sha256:ab", // Podman
		`{"stream":"Loaded image: app:1\n"}`:        "",
	} {
		got, err := readLoad(strings.NewReader(answer))
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v, want %q", answer, got, err, want)
		}
	}
}
