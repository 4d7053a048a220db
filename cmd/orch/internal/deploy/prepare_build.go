package deploy

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/runtime"
)

// A builder builds the images of services on this machine, and names them after their content.
type builder struct {
	plan   *plan
	opts   *Options
	site   *site
	engine engine
	notes  noteStore
	report output.Reporter

	targets buildTargets
}

// image returns the image name for a service that has a build section, building the image only if necessary. It also labels the job with
// the hash of the build inputs. The inCluster flag indicates that the cluster still has the deployed image.
func (b *builder) image(ctx context.Context, s *compose.Service, inCluster bool) (string, error) {
	hash := buildInputsHash(s)

	// Prefer an image that a standalone build produced from the same inputs.
	if note, ok := b.reusableBuild(ctx, s, hash); ok {
		s.Job.Labels[api.LabelBuild] = note.Hash
		return b.tag(ctx, s, note.ID)
	}

	if hash != "" {
		s.Job.Labels[api.LabelBuild] = hash
	}

	// Reuse the deployed image if its inputs are unchanged. A rebuild could produce a different image and replace the tasks.
	old := b.plan.stored[s.Job.Name]
	if isBuiltFrom(old, hash) && !b.opts.forcesRebuild() {
		available := inCluster || b.engine.hasName(ctx, old.Image)
		if available && b.suitsDeployed(ctx, s) {
			return old.Image, nil
		}
	}

	id, err := b.build(ctx, s)
	if err != nil {
		return "", err
	}
	return b.tag(ctx, s, id)
}

// isBuiltFrom reports whether the job's image was built from inputs with the given hash. An empty hash never matches.
func isBuiltFrom(job api.Job, hash string) bool {
	return hash != "" && job.Labels[api.LabelBuild] == hash
}

// buildAhead builds the service's image for "orch compose build", and optionally pushes it. It saves a note on this machine,
// so that a later deploy can reuse the image. The filesHash is the hash of the build inputs without the command line's build
// arguments.
func (b *builder) buildAhead(ctx context.Context, s *compose.Service, filesHash string, push bool) (builtNote, error) {
	note := builtNote{HashWithoutArgs: filesHash, Hash: buildInputsHash(s), Platform: b.platformOf(s)}
	id, err := b.build(ctx, s)
	if err != nil {
		return note, err
	}
	note.ID = id

	namedInFile := s.Job.Image != s.Job.Name // by default, an image is named after its job
	if push && namedInFile {
		if err := b.engine.run(ctx, nil, nil, b.engine.env.RawStderr(), "push", s.Job.Image); err != nil {
			return note, err
		}
	}

	b.notes.write(s.Job.Name, note)
	return note, nil
}

// reusableBuild returns the record of an earlier "orch compose build" of the service, and reports whether that image can be
// reused. The hash identifies the current build inputs.
func (b *builder) reusableBuild(ctx context.Context, s *compose.Service, hash string) (builtNote, bool) {
	mustRebuild := hash == "" || b.opts.Build.Force || b.opts.Build.NoCache
	if mustRebuild {
		return builtNote{}, false
	}

	var note builtNote
	found := b.notes.read(s.Job.Name, &note)
	if !found {
		return note, false
	}

	sameInputs := hash == note.HashWithoutArgs || hash == note.Hash
	samePlatform := note.Platform == b.platformOf(s)
	if !sameInputs || !samePlatform {
		return note, false
	}

	stillTagged := b.engine.hasImage(ctx, s.Job.Image, note.ID)
	return note, stillTagged
}

// build runs docker build for a service, and returns the ID of the image.
func (b *builder) build(ctx context.Context, s *compose.Service) (string, error) {
	b.report.Notef("building the image of %s", s.Name)
	args, env := b.buildCommand(s)
	printedHash, err := b.engine.outputWith(ctx, env, strings.NewReader(s.Build.DockerfileInline), args...)
	if platform := b.platformOf(s); err != nil && platform != ownPlatform {
		return "", fmt.Errorf("%w (the build is for %s: RUN steps need an emulator, or a host with that platform)", err, platform)
	}
	if err != nil {
		return "", err
	}

	// A containerized builder exports the image only with --load.
	if printedHash == "" {
		withLoad := slices.Insert(args, 1, "--load")
		printedHash, err = b.engine.outputWith(ctx, env, strings.NewReader(s.Build.DockerfileInline), withLoad...)
		if err != nil {
			return "", err
		}
	}
	if printedHash == "" {
		return "", errors.New("the builder did not load the image into Docker; to switch builders, run: docker buildx use default")
	}

	// The hash that docker build prints is not always the image ID.
	return b.engine.imageID(ctx, s.Job.Image)
}

// buildCommand returns the arguments and environment of the docker command that builds the service's image.
func (b *builder) buildCommand(s *compose.Service) (args, env []string) {
	// Add the flags that the Compose file does not already ask for.
	var flags []string
	if b.opts.Build.PullBases && !s.Build.Pull {
		flags = append(flags, "--pull")
	}
	if b.opts.Build.NoCache && !s.Build.NoCache {
		flags = append(flags, "--no-cache")
	}
	if platform := b.platformOf(s); b.site.remote || platform != ownPlatform {
		flags = append(flags, "--platform", platform)
	}

	const flagsPosition = 2 // after "build --quiet"
	args, env = s.BuildArgs()
	return slices.Insert(args, flagsPosition, flags...), env
}

// tag tags the service's image with a prefix of the image ID and returns the new name, so that the job changes exactly
// when the image does.
func (b *builder) tag(ctx context.Context, s *compose.Service, id string) (string, error) {
	hash := strings.TrimPrefix(id, "sha256:")
	shortHash := hash[:min(12, len(hash))]
	name := compose.Repository(s.Job.Image) + ":" + shortHash

	// With the containerd image store, every build gets a new ID because of its attestation.
	// Keep the deployed name if the content is identical.
	deployed := b.plan.stored[s.Job.Name].Image
	isEarlierBuild := deployed != name && runtime.SameRepository(deployed, s.Job.Image) && buildTag.MatchString(deployed)
	if isEarlierBuild && b.engine.hasSameContent(ctx, deployed, id) {
		return deployed, nil
	}

	_, err := b.engine.output(ctx, nil, "tag", id, name)
	return name, err
}

// buildTag matches the image names generated by [builder.tag].
var buildTag = regexp.MustCompile(`:[0-9a-f]{12}$`)

// buildInputsHash returns the hash of the service's build inputs, or "" if the image must be rebuilt every time. An
// unreadable file also yields "", because the build either does not need the file or will report the error itself.
func buildInputsHash(s *compose.Service) string {
	hash, _ := s.BuildHash()
	return hash
}
