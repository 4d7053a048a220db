package dashboard_test

import (
	"bytes"
	"compress/gzip"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// The page has to open at once over a phone or a tunnel, and to stay simple.
const (
	maxBytes  = 145_000
	maxZipped = 44_000
)

func TestSize(t *testing.T) {
	var all []byte
	for _, pattern := range []string{"*.html", "*.css", "*.js"} {
		names, err := filepath.Glob(pattern)
		if err != nil || len(names) == 0 {
			t.Fatalf("Glob(%q) = %v, %v", pattern, names, err)
		}
		for _, name := range names {
			all = append(all, testkit.Read(t, name)...)
		}
	}
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	_, err := z.Write(all)
	testkit.Must(t, err)
	testkit.Must(t, z.Close())
	if len(all) > maxBytes || zipped.Len() > maxZipped {
		t.Errorf("templates, styles and scripts have %d bytes, %d with gzip; want at most %d and %d",
			len(all), zipped.Len(), maxBytes, maxZipped)
	}
}
