// Package tinyimage makes a container image of one static program. The gateway of the tasks'
// network has one, and so do demonstrations and tests where no registry can be reached.
package tinyimage

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"
)

// Import creates an image with this tag on the engine at host, or at DOCKER_HOST or the
// default socket if host is "". The image has only the program at path, and runs it with
// the container's command as arguments. The program must be static, and built for the
// engine's system. If another image had the tag, it loses it.
func Import(ctx context.Context, host, tag, path string) error {
	opts := []client.Opt{client.WithTLSClientConfigFromEnv(), client.WithHostFromEnv(), client.WithAPIVersionNegotiation()}
	if host != "" {
		opts = append(opts, client.WithHost(host))
	}
	cli, err := client.NewClientWithOpts(opts...)
	if err != nil {
		return fmt.Errorf("import image %s: %w", tag, err)
	}
	defer cli.Close()
	program, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("import image %s: %w", tag, err)
	}
	defer program.Close()
	return ImportProgram(ctx, cli, tag, filepath.Base(path), program, nil)
}

// ImportProgram is like Import, but takes a client of the engine and the open file of the program, positioned at its beginning. In the
// image the program is /name. others has further files, such as the program's dynamic libraries: it maps their paths in the image to
// those on this machine.
func ImportProgram(ctx context.Context, cli *client.Client, tag, name string, program *os.File, others map[string]string) error {
	if err := importProgram(ctx, cli, tag, name, program, others); err != nil {
		return fmt.Errorf("import image %s: %w", tag, err)
	}
	return nil
}

func importProgram(ctx context.Context, cli *client.Client, tag, name string, program *os.File, others map[string]string) error {
	entry, err := json.Marshal([]string{"/" + name})
	if err != nil {
		return err
	}
	files, in := io.Pipe()
	defer files.Close() // if the engine does not read it all
	go func() { in.CloseWithError(layer(in, name, program, others)) }()
	body, err := cli.ImageImport(ctx, image.ImportSource{Source: files, SourceName: "-"}, tag,
		image.ImportOptions{Changes: []string{"ENTRYPOINT " + string(entry)}})
	if err != nil {
		return err
	}
	defer body.Close()
	return answer(body)
}

// layer writes the archive in gzip format, but without compression. With the containerd image store, Docker compresses a plain archive
// before it unpacks it again, which doubles the time of the import, and delays the first task of a node.
func layer(to io.Writer, name string, program *os.File, others map[string]string) error {
	wrapped, err := gzip.NewWriterLevel(to, gzip.NoCompression)
	if err != nil {
		return err
	}
	if err := archive(wrapped, name, program, others); err != nil {
		return err
	}
	return wrapped.Close()
}

// archive writes a tar file with the program and the other files in it.
func archive(to io.Writer, name string, program *os.File, others map[string]string) error {
	w := tar.NewWriter(to)
	if err := add(w, name, program); err != nil {
		return err
	}
	for _, dir := range parents(others) {
		if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: dir + "/", Mode: 0o755}); err != nil {
			return err
		}
	}
	for name, path := range others {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		if err := errors.Join(add(w, name, f), f.Close()); err != nil {
			return err
		}
	}
	return w.Close()
}

// parents returns the directories above the files, the outer ones first. The archive has to list them: some engines
// make missing ones with a mode that keeps the program from its libraries.
func parents(files map[string]string) []string {
	dirs := map[string]bool{}
	for name := range files {
		for dir := filepath.Dir(strings.TrimLeft(name, "/")); dir != "."; dir = filepath.Dir(dir) {
			dirs[dir] = true
		}
	}
	return slices.Sorted(maps.Keys(dirs))
}

func add(w *tar.Writer, name string, f *os.File) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if err := w.WriteHeader(&tar.Header{Name: strings.TrimPrefix(name, "/"), Mode: 0o755, Size: info.Size()}); err != nil {
		return err
	}
	_, err = io.Copy(w, f)
	return err
}

// answer reads the engine's answer to its end, and returns the error in it, if there is
// one.
func answer(body io.Reader) error {
	for in := json.NewDecoder(body); ; {
		var m struct {
			Error string `json:"error"`
		}
		err := in.Decode(&m)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if m.Error != "" {
			return errors.New(m.Error)
		}
	}
}
