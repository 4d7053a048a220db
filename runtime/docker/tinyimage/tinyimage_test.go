package tinyimage

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestArchiveListsDirectories(t *testing.T) {
	file := filepath.Join(t.TempDir(), "program")
	testkit.Write(t, file, "text")
	program, err := os.Open(file)
	testkit.Must(t, err)
	defer program.Close()
	var b bytes.Buffer
	testkit.Must(t, archive(&b, "orch", program, map[string]string{"/lib/gnu/libc.so": file}))

	var got []string
	r := tar.NewReader(&b)
	for {
		h, err := r.Next()
		if err == io.EOF {
			break
		}
		testkit.Must(t, err)
		got = append(got, fmt.Sprint(h.FileInfo().Mode(), " ", h.Name))
	}
	want := []string{"-rwxr-xr-x orch", "drwxr-xr-x lib/", "drwxr-xr-x lib/gnu/", "-rwxr-xr-x lib/gnu/libc.so"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
