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

// image returns the image name for a service that has a build section, building the image only if necessary. It also labels the job with
// the hash of the build inputs. The inCluster flag indicates that the cluster still has the deployed image.
func (b *builder) image(ctx context.Context, s *compose.Service, inCluster bool) (string, error) {
	hash := hashOf(s)

	// Prefer an image that a standalone build produced from the same inputs.
	if note, ok := b.builtBefore(ctx, s, hash); ok {
		s.Job.Labels[api.LabelBuild] = note.Hash
		return b.tag(ctx, s, note.ID)
	}

	old := b.plan.stored[s.Job.Name]
	if hash != "" {
		s.Job.Labels[api.LabelBuild] = hash
	}

	// Reuse the deployed image if its inputs are unchanged. A rebuild could produce a different image and replace the tasks.
	if hash != "" && old.Labels[api.LabelBuild] == hash && !b.opts.forcesRebuild() {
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

// buildAhead builds the service's image and saves a note from which a later deploy can find it. The filesHash is the hash of the build
// inputs without the command line's build arguments. If push is set and the Compose file names the image, it is also pushed to its
// registry.
func (b *builder) buildAhead(ctx context.Context, s *compose.Service, filesHash string, push bool) (note builtNote, err error) {
	note = builtNote{OfFiles: filesHash, Hash: hashOf(s), Platform: b.site.platformOf(s)}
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

// builtBefore looks up an earlier standalone build of the service's image and reports whether it can be reused. The input hash and the
// platform must match, the image must still be tagged locally, and the user must not have forced a rebuild.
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
	if err == nil && printed == "" { // a containerized builder exports the image only with --load
		printed, err = b.engine.outputWith(ctx, env, strings.NewReader(s.Build.DockerfileInline), slices.Insert(args, 1, "--load")...)
	}
	if err == nil && printed == "" {
		err = errors.New("the builder did not load the image into Docker; to switch builders, run: docker buildx use default")
	}
	if err != nil {
		return "", err
	}
	return b.engine.imageID(ctx, s.Job.Image) // the hash that docker build prints is not always the image ID
}

// tag tags the service's image with a prefix of the image ID and returns the new name, so that the job changes exactly when the image does.
//
// With the containerd image store, every build gets a new ID because of its attestation. If the content is identical to the deployed image,
// tag therefore returns the deployed name instead.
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

// buildTag matches the image names generated by [builder.tag].
var buildTag = regexp.MustCompile(`:[0-9a-f]{12}$`)

// hashOf returns the hash of the service's build inputs, or "" if the image must be rebuilt every time. An unreadable file also yields "",
// because the build either does not need the file or will report the error itself.
func hashOf(s *compose.Service) string {
	hash, _ := s.BuildHash()
	return hash
}
