package compose

import (
	"archive/tar"
	"bytes"
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"

	"github.com/docker/docker/api/types/image"
)

// The images differ only in their VOLUME.
const (
	plainImage  = "plain"
	stateImage  = "state"
	nestedImage = "nested"
)

// The paths in containers. All are below /w, and only the name of a file has a dot.
const (
	ownPath   = "/w/own" // never a mount
	dataPath  = "/w/data"
	filesPath = "/w/files"
	cachePath = "/w/cache"
	statePath = "/w/state"
	tmpfsPath = "/w/tmp"
)

// imageVolumes has the VOLUME of each image. That of nestedImage is below the path at which services mount a named volume.
var imageVolumes = map[string]string{plainImage: "", stateImage: statePath, nestedImage: dataPath + "/db"}

// serveScript is the program of a long-running service.
const serveScript = `#!/bin/sh
trap 'exit 0' TERM
sleep 86400 &
wait
`

// visitScript takes a mark and paths. It appends a line to each path, or to the file "log" if the path is a directory. Then it prints
// each line that the container sees as FILE:LINE.
const visitScript = `#!/bin/sh
mark=$1
shift
for path; do
	file=$path
	[ -d "$path" ] && file=$path/log
	echo "$mark $path" 2>/dev/null >>"$file"
done
echo "/environment:RELEASE=$RELEASE"
grep -RH '' /w
exit 0
`

// FindBusybox returns the content of this machine's busybox, which must be linked statically.
func FindBusybox() ([]byte, error) {
	path, err := exec.LookPath("busybox")
	if err != nil {
		return nil, fmt.Errorf("%w: install the package busybox-static", err)
	}
	program, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	file, err := elf.NewFile(bytes.NewReader(program))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if file.Section(".interp") != nil {
		return nil, fmt.Errorf("%s is linked dynamically: install the package busybox-static", path)
	}
	return program, nil
}

// ImportImages creates the images of the generated projects on the machine's engine.
func (m Machine) ImportImages(ctx context.Context, busybox []byte) error {
	layer, err := imageLayer(busybox)
	if err != nil {
		return err
	}

	for name, volume := range imageVolumes {
		options := image.ImportOptions{Changes: []string{`CMD ["serve"]`, "ENV PATH=/bin"}}
		if volume != "" {
			options.Changes = append(options.Changes, "VOLUME "+volume)
		}

		progress, err := m.Engine.ImageImport(ctx, image.ImportSource{Source: bytes.NewReader(layer), SourceName: "-"}, name, options)
		if err != nil {
			return fmt.Errorf("import image %s on %s: %w", name, m.Name, err)
		}
		_, err = io.Copy(io.Discard, progress)
		if err := errors.Join(err, progress.Close()); err != nil {
			return fmt.Errorf("import image %s on %s: %w", name, m.Name, err)
		}
	}
	return nil
}

// imageLayer returns the files of the images as a tar archive. Two directories have content, which Docker copies into a new volume.
func imageLayer(busybox []byte) ([]byte, error) {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	var errs []error

	for _, dir := range []string{"/bin", "/w", ownPath, cachePath, statePath} {
		errs = append(errs, w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: dir[1:] + "/", Mode: 0o755}))
	}
	for _, applet := range []string{"sh", "grep", "sleep"} {
		errs = append(errs, w.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: "bin/" + applet, Linkname: "busybox", Mode: 0o777}))
	}
	for _, file := range []struct{ path, content string }{
		{"/bin/busybox", string(busybox)}, {"/bin/serve", serveScript}, {"/bin/visit", visitScript},
		{cachePath + "/log", "from the image\n"}, {statePath + "/log", "from the image\n"},
	} {
		errs = append(errs, w.WriteHeader(&tar.Header{Name: file.path[1:], Mode: 0o755, Size: int64(len(file.content))}))
		_, err := io.WriteString(w, file.content)
		errs = append(errs, err)
	}

	errs = append(errs, w.Close())
	return archive.Bytes(), errors.Join(errs...)
}
