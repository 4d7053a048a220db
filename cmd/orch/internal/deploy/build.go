package deploy

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// image returns the name of the image for a service with a build section, and builds the image if necessary. If the build inputs are
// those of the stored job, and the local engine or (with inCluster) the cluster still has its image, that image is kept: a new build
// could differ, and would replace the tasks.
func (d *command) image(ctx context.Context, s *compose.Service, inCluster bool) (string, error) {
	hash, err := s.BuildHash()
	if err != nil { // the build may not need the unreadable file, or else reports it
		return d.build(ctx, *s)
	}
	old := d.jobs[s.Job.Name]
	if hash != "" {
		s.Job.Labels[api.LabelBuild] = hash
	}
	if hash != "" && old.Labels[api.LabelBuild] == hash && !d.rebuild && !d.pull {
		if inCluster {
			return old.Image, nil
		}
		if known, err := d.docker(ctx, nil, "images", "--quiet", old.Image); err == nil && known != "" {
			return old.Image, nil
		}
	}
	return d.build(ctx, *s)
}

// build runs docker build for a service, tags the image with a prefix of its ID, and returns that name. So the job changes exactly
// when the image does.
func (d *command) build(ctx context.Context, s compose.Service) (string, error) {
	d.say("building the image of %s", s.Name)
	args, env := s.BuildArgs()
	if d.remote { // a laptop often has another processor than the nodes
		args = slices.Insert(args, 2, "--platform", cmp.Or(s.Platform, "linux/"+d.self.Arch))
	}
	said, err := d.dockerWith(ctx, env, strings.NewReader(s.Build.DockerfileInline), args...)
	if err == nil && said == "" { // a builder in a container keeps the image, unless it is told to hand it over
		said, err = d.dockerWith(ctx, env, strings.NewReader(s.Build.DockerfileInline), slices.Insert(args, 1, "--load")...)
	}
	if err == nil && said == "" {
		err = errors.New("the builder has kept the image: choose another with docker buildx use default")
	}
	if err != nil {
		return "", err
	}
	id, err := d.docker(ctx, nil, "image", "inspect", "--format", "{{.Id}}", s.Job.Image) // what build prints can be another hash
	if err != nil {
		return "", err
	}
	hash := strings.TrimPrefix(id, "sha256:")
	name := compose.Repository(s.Job.Image) + ":" + hash[:min(12, len(hash))]
	_, err = d.docker(ctx, nil, "tag", id, name)
	return name, err
}
