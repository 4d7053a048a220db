package deploy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/runtime/oci"
)

// An engine is the Docker engine of this machine, which is reached through the docker command.
type engine struct {
	env *console.Env
}

// output runs the docker command with args, and returns its stdout without surrounding white space.
func (e engine) output(ctx context.Context, stdin io.Reader, args ...string) (string, error) {
	var out strings.Builder
	err := e.run(ctx, stdin, &out, args...)
	return strings.TrimSpace(out.String()), err
}

// run runs the docker command, and writes its output to stdout.
func (e engine) run(ctx context.Context, stdin io.Reader, stdout io.Writer, args ...string) error {
	return e.runWith(ctx, nil, stdin, stdout, e.env.RawStderr(), args...)
}

// runWith is like run, adds env to the environment of the command, and writes its messages to stderr.
func (e engine) runWith(ctx context.Context, env []string, stdin io.Reader, stdout, stderr io.Writer, args ...string) error {
	name, err := exec.LookPath("docker")
	if err != nil {
		return errors.New("docker command not found; install Docker, or deploy from a host that has it")
	}

	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdin = stdin
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	cmd.Env = slices.Concat(e.env.Environ(), env)
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("docker %s: %w", args[0], err)
	}
	return nil
}

// buildFeatures is what docker build supports, which depends on its version, its plugins and DOCKER_BUILDKIT.
type buildFeatures struct {
	load         bool // the flag --load, without which a containerized builder keeps the image to itself
	jsonProgress bool
}

// readBuildFeatures reads the features of docker build from its help.
func (e engine) readBuildFeatures(ctx context.Context) (*buildFeatures, error) {
	var out bytes.Buffer
	if err := e.runWith(ctx, nil, nil, &out, &out, "image", "build", "--help"); err != nil {
		_, _ = out.WriteTo(e.env.RawStderr())
		return nil, err
	}

	help := out.String()
	return &buildFeatures{load: strings.Contains(help, " --load "), jsonProgress: strings.Contains(help, "rawjson")}, nil
}

// importTree turns a directory that a service mounts read-only into a local Docker image, which can then be sent to the
// nodes. It does nothing if an image with the same content exists.
func (e engine) importTree(ctx context.Context, tree compose.Tree) error {
	existingID, err := e.output(ctx, nil, "images", "--quiet", tree.Image)
	if err != nil {
		return err
	}
	if existingID != "" {
		return nil
	}

	reader, writer := io.Pipe()
	defer reader.Close()
	go func() { writer.CloseWithError(tree.Archive(writer)) }()
	_, err = e.output(ctx, reader, "import", "--change", "LABEL "+api.LabelFiles+"=1", "-", tree.Image)
	return err
}

// hasName reports whether the local engine has an image of that name. Unlike docker image inspect, it prints no error if not.
func (e engine) hasName(ctx context.Context, name string) bool {
	if compose.Repository(name) == name {
		name += ":latest" // docker images would list every tag
	}
	known, err := e.output(ctx, nil, "images", "--quiet", name)
	return err == nil && known != ""
}

// hasImage reports whether the name refers to the image with the given ID in the local engine.
func (e engine) hasImage(ctx context.Context, name, id string) bool {
	if !e.hasName(ctx, name) {
		return false
	}
	actualID, err := e.imageID(ctx, name)
	return err == nil && actualID == id
}

// imageID returns the ID of the image that has this name in the local engine.
func (e engine) imageID(ctx context.Context, name string) (string, error) {
	return e.output(ctx, nil, "image", "inspect", "--format", "{{.Id}}", name)
}

// imageContent returns the content of the image that has this name in the local engine.
func (e engine) imageContent(ctx context.Context, name string) (oci.Content, error) {
	inspected, err := e.output(ctx, nil, "image", "inspect", "--format", "{{json .}}", name)
	if err != nil {
		return oci.Content{}, err
	}
	return oci.ContentOf([]byte(inspected))
}

// taggedAt returns when the local engine last gave a name to the image that has this one, or the zero time if that is unknown.
func (e engine) taggedAt(ctx context.Context, name string) time.Time {
	var image struct {
		Metadata struct{ LastTagTime time.Time }
	}
	inspected, _ := e.output(ctx, nil, "image", "inspect", "--format", "{{json .}}", name)
	_ = json.Unmarshal([]byte(inspected), &image) // after either error, the time is unknown
	return image.Metadata.LastTagTime
}

// hasSameContent reports whether the named image exists in the local engine and is known to have
// the same content as the image with the given ID.
func (e engine) hasSameContent(ctx context.Context, name, id string) bool {
	if !e.hasName(ctx, name) {
		return false
	}
	named, err := e.imageContent(ctx, name)
	if err != nil {
		return false
	}

	built, err := e.imageContent(ctx, id)
	return err == nil && built.Same(named)
}

// saveTo writes the image with the given ID to the file using docker save, and opens the result as an archive.
func (e engine) saveTo(ctx context.Context, id string, file *os.File) (*oci.Archive, error) {
	if err := e.run(ctx, nil, file, "save", id); err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	return oci.ReadArchive(file, info.Size())
}
