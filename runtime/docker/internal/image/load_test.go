package image

import (
	"fmt"
	"strings"
	"testing"
)

func TestFailureIsReadFromEitherField(t *testing.T) {
	for _, answer := range []string{`{"error":"no space"}`, `{"errorDetail":{"message":"no space"}}`} {
		_, loadErr := readLoad(strings.NewReader(`{"stream":"Loaded image ID: sha256:ab"}` + answer))
		pullErr := readPull(strings.NewReader(answer), func(string) {})
		if got, want := fmt.Sprint(loadErr, ", ", pullErr), "no space, no space"; got != want {
			t.Errorf("%s: got %q, want %q", answer, got, want)
		}
	}
}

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
