package deploy

import (
	"context"
	"fmt"
	"io"
	"maps"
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

	targets  buildTargets
	hashes   map[string]string // see [compose.Plan.BuildHashes]
	chosen   []chosenImage     // in the order of the builds
	built    []builtImage      // the results of docker build so far
	features *buildFeatures    // nil until the first build
}

// A builtImage is the result of one run of docker build.
type builtImage struct {
	service  compose.Service
	platform string
	id       string
}

// image returns the image name for a service that has a build section, building the image only if necessary. It also labels the job with
// the hash of the build inputs. The inCluster flag indicates that the cluster still has the deployed images. In that case, the name is ""
// for an image that is only a base of others, and that this machine lacks.
func (b *builder) image(ctx context.Context, s *compose.Service, inCluster bool) (image string, err error) {
	defer func() { b.chosen = append(b.chosen, chosenImage{service: *s, image: image}) }()
	hash := b.hashes[s.Name]

	// Prefer an image that a standalone build produced from the same inputs.
	if note, ok := b.reusableBuild(ctx, s, hash); ok {
		s.Job.Labels[api.LabelBuild] = buildLabel(note.Hash, note.Bases)
		return b.tag(ctx, s, note.ID)
	}

	// Reuse the deployed image if its inputs are unchanged. A rebuild could produce a different image and replace the tasks.
	old := b.plan.stored[s.Job.Name]
	if isBuiltFrom(old, hash) && !b.opts.forcesRebuild() && !b.hasNewBase(ctx, s, old) {
		available := inCluster || b.engine.hasName(ctx, old.Image)
		if available && b.suitsDeployed(ctx, s) {
			s.Job.Labels[api.LabelBuild] = old.Labels[api.LabelBuild]
			return old.Image, nil
		}
	}
	if inCluster && !b.plan.runsImageOf(s) {
		return "", nil
	}

	id, err := b.build(ctx, s)
	if err != nil {
		return "", err
	}
	if hash != "" {
		s.Job.Labels[api.LabelBuild] = buildLabel(hash, b.baseContents(ctx, s.Bases))
	}
	return b.tag(ctx, s, id)
}

// runsImageOf reports whether a service of the plan runs the image that s builds. Otherwise the image is only a base of others.
func (p *plan) runsImageOf(s *compose.Service) bool {
	return slices.ContainsFunc(p.Services, func(other compose.Service) bool { return other.Job.Image == s.Job.Image })
}

// isBuiltFrom reports whether the job's image was built from inputs with the given hash. An empty hash never matches.
func isBuiltFrom(job api.Job, hash string) bool {
	ofInputs, _, _ := strings.Cut(job.Labels[api.LabelBuild], "-") // see [buildLabel]
	return hash != "" && ofInputs == hash
}

// buildAhead builds the service's image for "orch compose build", and optionally pushes it. It saves a note on this machine,
// so that a later deploy can reuse the image. The filesHash is the hash of the build inputs without the command line's build
// arguments.
func (b *builder) buildAhead(ctx context.Context, s *compose.Service, filesHash string, push bool) (builtNote, error) {
	note := builtNote{HashWithoutArgs: filesHash, Hash: b.hashes[s.Name], Platform: b.platformOf(s)}
	id, err := b.build(ctx, s)
	if err != nil {
		return note, err
	}
	note.ID = id
	note.Bases = b.baseContents(ctx, s.Bases)

	namedInFile := s.Job.Image != s.Job.Name // by default, an image is named after its job
	if push && namedInFile {
		progress := b.engine.env.RawStderr()
		if b.progress() == ProgressQuiet {
			progress = io.Discard
		}
		if err := b.engine.run(ctx, nil, progress, "push", s.Job.Image); err != nil {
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

	// The note may name other bases than the files do, because a build argument can choose them.
	for base, content := range b.baseContents(ctx, slices.Collect(maps.Keys(note.Bases))) {
		if content != "" && content != note.Bases[base] {
			return note, false
		}
	}

	stillTagged := b.engine.hasImage(ctx, s.Job.Image, note.ID)
	return note, stillTagged
}

// build gives the service's names to a newly built image, and returns its ID. Services with the same build share one image.
func (b *builder) build(ctx context.Context, s *compose.Service) (string, error) {
	platform := b.platformOf(s)
	i := slices.IndexFunc(b.built, func(image builtImage) bool { return image.platform == platform && image.service.HasSameBuild(*s) })
	if i < 0 {
		id, err := b.runBuild(ctx, s)
		if err == nil {
			b.built = append(b.built, builtImage{service: *s, platform: platform, id: id})
		}
		return id, err
	}

	for _, name := range s.Tags {
		if _, err := b.engine.output(ctx, nil, "tag", b.built[i].id, name); err != nil {
			return "", err
		}
	}
	return b.built[i].id, nil
}

// runBuild runs docker build for a service, and returns the ID of the image.
func (b *builder) runBuild(ctx context.Context, s *compose.Service) (string, error) {
	if err := b.provideBases(ctx, s); err != nil {
		return "", err
	}

	if b.features == nil {
		features, err := b.engine.readBuildFeatures(ctx)
		if err != nil {
			return "", err
		}
		b.features = features
	}

	progress := b.progress()
	if progress == ProgressJSON && !b.features.jsonProgress {
		progress = ProgressPlain
	}

	b.notef("building the image of %s", s.Name)
	args, env := b.buildCommand(s)
	err := b.engine.build(ctx, progress, env, strings.NewReader(s.Build.DockerfileInline), args...)
	if platform := b.platformOf(s); err != nil && platform != ownPlatform {
		return "", fmt.Errorf("%w (the build is for %s: RUN steps need an emulator, or a host with that platform)", err, platform)
	}
	if err != nil {
		return "", err
	}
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
	if b.features.load {
		flags = append(flags, "--load")
	}

	const flagsPosition = 1 // after "build"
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
