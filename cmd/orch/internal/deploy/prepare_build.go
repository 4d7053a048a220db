package deploy

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A builder builds the images of services on this machine, and names them after their content.
type builder struct {
	plan   *plan
	opts   *Options
	site   *site
	engine engine
	notes  noteStore
	report output.Reporter
}

// image returns the name of the image for a service with a build section, and builds the image if necessary. One that a separate build has
// made of the same files comes first. If the build inputs are those of the stored job, and the local engine or (with inCluster) the
// cluster still has its image, that image is kept: a new build could differ, and would replace the tasks.
func (b *builder) image(ctx context.Context, s *compose.Service, inCluster bool) (string, error) {
	hash := hashOf(s)
	if note, ok := b.builtBefore(ctx, s, hash); ok {
		s.Job.Labels[api.LabelBuild] = note.Hash
		return b.tag(ctx, s, note.ID)
	}

	old := b.plan.stored[s.Job.Name]
	if hash != "" {
		s.Job.Labels[api.LabelBuild] = hash
	}

	if hash != "" && old.Labels[api.LabelBuild] == hash && !b.opts.buildsAgain() {
		if inCluster || b.engine.hasName(ctx, old.Image) {
			return old.Image, nil
		}
	}

	id, err := b.build(ctx, s)
	if err != nil {
		return "", err
	}
	return b.tag(ctx, s, id)
}

// buildAhead builds the image of s for a later deploy, and leaves the note by which that finds it. See [builtNote] for ofFiles.
func (b *builder) buildAhead(ctx context.Context, s *compose.Service, ofFiles string, push bool) (note builtNote, err error) {
	note = builtNote{OfFiles: ofFiles, Hash: hashOf(s), Platform: b.site.platformOf(s)}
	note.ID, err = b.build(ctx, s)
	if err == nil && push && s.Job.Image != s.Job.Name {
		err = b.engine.run(ctx, nil, nil, b.engine.env.RawStderr(), "push", s.Job.Image)
	}
	if err != nil {
		return note, err
	}

	b.notes.write(s.Job.Name, note)
	return note, nil
}

// builtBefore returns the note of a separate build that has made the image of s from inputs with that hash, if the image still has its
// name.
func (b *builder) builtBefore(ctx context.Context, s *compose.Service, hash string) (note builtNote, ok bool) {
	if hash == "" || b.opts.Build.Force || b.opts.Build.NoCache || !b.notes.read(s.Job.Name, &note) {
		return note, false
	}
	if hash != note.OfFiles && hash != note.Hash || note.Platform != b.site.platformOf(s) {
		return note, false
	}
	return note, b.engine.hasImage(ctx, s.Job.Image, note.ID)
}

// build runs docker build for a service, and returns the ID of the image.
func (b *builder) build(ctx context.Context, s *compose.Service) (string, error) {
	b.report.Notef("building the image of %s", s.Name)
	args, env := s.BuildArgs()
	if b.site.remote {
		args = slices.Insert(args, 2, "--platform", b.site.platformOf(s))
	}

	if b.opts.Build.NoCache && !s.Build.NoCache {
		args = slices.Insert(args, 2, "--no-cache")
	}
	if b.opts.Build.PullBases && !s.Build.Pull {
		args = slices.Insert(args, 2, "--pull")
	}

	printed, err := b.engine.outputWith(ctx, env, strings.NewReader(s.Build.DockerfileInline), args...)
	if err == nil && printed == "" { // a builder in a container keeps the image, unless it is told to hand it over
		printed, err = b.engine.outputWith(ctx, env, strings.NewReader(s.Build.DockerfileInline), slices.Insert(args, 1, "--load")...)
	}
	if err == nil && printed == "" {
		err = errors.New("the builder did not load the image into Docker; to switch builders, run: docker buildx use default")
	}
	if err != nil {
		return "", err
	}
	return b.engine.imageID(ctx, s.Job.Image) // what build prints can be another hash
}

// tag gives the image of s a name that ends with a prefix of its ID, and returns that. So the job changes exactly when the image does.
// With the containerd store each build has a new ID, because of its attestation. So an image with the content of the deployed one keeps
// that one's name.
func (b *builder) tag(ctx context.Context, s *compose.Service, id string) (string, error) {
	repository := compose.Repository(s.Job.Image)
	hash := strings.TrimPrefix(id, "sha256:")
	name := repository + ":" + hash[:min(12, len(hash))]

	deployed := b.plan.stored[s.Job.Name].Image
	isEarlierBuild := deployed != name && compose.Repository(deployed) == repository && buildTag.MatchString(deployed)
	if isEarlierBuild && b.engine.hasSameContent(ctx, deployed, id) {
		return deployed, nil
	}

	_, err := b.engine.output(ctx, nil, "tag", id, name)
	return name, err
}

// buildTag matches the names that [builder.tag] gives.
var buildTag = regexp.MustCompile(`:[0-9a-f]{12}$`)

// hashOf returns the hash of what the image of s is built from, or "" if it has to be built each time. That is so too if a file cannot
// be read: the build may not need it, or else reports it.
func hashOf(s *compose.Service) string {
	hash, _ := s.BuildHash()
	return hash
}
