package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/runtime/oci"
)

// askForProcessor is how long a [Build] waits for a node to say which processor it has.
const askForProcessor = 5 * time.Second

// buildFlags say how images are built.
type buildFlags struct {
	args           []string // NAME or NAME=VALUE
	again          bool     // also those whose files have not changed
	noCache, bases bool     // the flags --no-cache and --pull of docker build
}

// A Build builds the images of a project on this machine, and changes no job. The next deploy from here runs these very images, as long
// as their files stay the same.
type Build struct {
	Source           compose.Source
	Args             []string // NAME=VALUE, or NAME for the value of that variable
	NoCache          bool
	Pull             bool // ask the registry for the images with which the builds begin
	WithDependencies bool // also build the services on which those of Source depend
	Push             bool // send each image that the files name to its registry
}

// Run builds the images: for the processor of the cluster if a node answers, and else for that of this machine.
func (b Build) Run(env *cli.Env, cmd *cobra.Command) error {
	ctx := cmd.Context()
	d := &command{env: env, source: b.Source, noDeps: !b.WithDependencies, builds: buildFlags{noCache: b.NoCache, bases: b.Pull}}
	if err := d.readFor(ctx, "build", "build"); err != nil {
		return err
	}
	builds := d.plan.Builds()
	if len(builds) == 0 {
		d.say("nothing to build: no service has the key build")
		return nil
	}
	_ = cli.WithClient(env, cmd, func(ctx context.Context, c cli.Client) error { // a build needs no cluster
		ctx, cancel := context.WithTimeout(ctx, askForProcessor)
		defer cancel()
		return d.findSelf(ctx, c)
	})
	ofFiles := cli.Texts(builds, hashOf)
	d.plan.SetBuildArgs(b.Args, d.project.Environment)
	for i, s := range builds {
		note := builtNote{OfFiles: ofFiles[i], Hash: hashOf(s), Platform: d.platformOf(s)}
		id, err := d.build(ctx, s)
		if err == nil && b.Push && s.Job.Image != s.Job.Name {
			err = d.dockerTo(ctx, nil, nil, env.RawStderr(), "push", s.Job.Image)
		}
		if err != nil {
			return fmt.Errorf("cannot build the image of %s: %w", s.Name, err)
		}
		note.ID = id
		d.writeNote(s.Job.Name, note)
		if note.Hash == "" && len(b.Args) > 0 {
			d.say("warning: each deploy without --no-build builds %s again, and needs these arguments too", s.Name)
		}
		d.say("%s has the image %s", s.Name, s.Job.Image)
	}
	return nil
}

// hashOf returns the hash of what the image of s is built from, or "" if it has to be built each time. That is so too if a file cannot
// be read: the build may not need it, or else reports it.
func hashOf(s *compose.Service) string {
	hash, _ := s.BuildHash()
	return hash
}

// buildsAgain reports whether the flags ask for builds of which nothing has changed.
func (d *command) buildsAgain() bool {
	return d.builds.again || d.builds.noCache || d.pull.policy == pullAlways
}

// prepareImages builds the images of the plan, hands them to the nodes, and writes their names into the jobs.
func (d *command) prepareImages(ctx context.Context, c cli.Client) error {
	inCluster := d.clusterHasBuilds(ctx, c)
	built, err := d.sendPrebuilt(ctx, c) // maps an image name of the Compose file to the name that the built image got
	if err != nil {
		return err
	}
	for _, s := range d.plan.Builds() {
		image, err := d.image(ctx, s, inCluster)
		if err != nil {
			return fmt.Errorf("cannot build the image of %s: %w", s.Name, err)
		}
		built[s.Job.Image], s.Job.Image = image, image
		if err := d.distributeImage(ctx, c, image, s.Name); err != nil {
			return fmt.Errorf("cannot hand out the image of %s: %w", s.Name, err)
		}
	}
	for i := range d.plan.Services { // one service is built, and others run the same image
		if job := &d.plan.Services[i].Job; built[job.Image] != "" {
			job.Image, job.Pull = built[job.Image], "never"
		}
	}
	return nil
}

// image returns the name of the image for a service with a build section, and builds the image if necessary. One that a [Build] has
// made of the same files comes first. If the build inputs are those of the stored job, and the local engine or (with inCluster) the
// cluster still has its image, that image is kept: a new build could differ, and would replace the tasks.
func (d *command) image(ctx context.Context, s *compose.Service, inCluster bool) (string, error) {
	hash := hashOf(s)
	if note, ok := d.builtBefore(ctx, s, hash); ok {
		s.Job.Labels[api.LabelBuild] = note.Hash
		return d.tag(ctx, s, note.ID)
	}
	old := d.jobs[s.Job.Name]
	if hash != "" {
		s.Job.Labels[api.LabelBuild] = hash
	}
	if hash != "" && old.Labels[api.LabelBuild] == hash && !d.buildsAgain() {
		if inCluster || d.hasName(ctx, old.Image) {
			return old.Image, nil
		}
	}
	id, err := d.build(ctx, s)
	if err != nil {
		return "", err
	}
	return d.tag(ctx, s, id)
}

// builtBefore returns the note of a [Build] that has made the image of s from inputs with that hash, if the image still has its name.
func (d *command) builtBefore(ctx context.Context, s *compose.Service, hash string) (note builtNote, ok bool) {
	if hash == "" || d.builds.again || d.builds.noCache || !d.readNote(s.Job.Name, &note) {
		return note, false
	}
	if hash != note.OfFiles && hash != note.Hash || note.Platform != d.platformOf(s) {
		return note, false
	}
	return note, d.hasImage(ctx, s.Job.Image, note.ID)
}

// hasName reports whether the local engine has an image of that name. Unlike docker image inspect, it prints no error if not.
func (d *command) hasName(ctx context.Context, name string) bool {
	known, err := d.docker(ctx, nil, "images", "--quiet", name)
	return err == nil && known != ""
}

// hasImage reports whether name means the image with that ID in the local engine.
func (d *command) hasImage(ctx context.Context, name, id string) bool {
	if !d.hasName(ctx, name) {
		return false
	}
	has, err := d.imageID(ctx, name)
	return err == nil && has == id
}

// platformOf returns the platform for which the image of s is built. A laptop often has another processor than the nodes.
func (d *command) platformOf(s *compose.Service) string {
	if d.remote {
		return cmp.Or(s.Platform, "linux/"+d.self.Arch)
	}
	return "linux/" + runtime.GOARCH
}

// build runs docker build for a service, and returns the ID of the image.
func (d *command) build(ctx context.Context, s *compose.Service) (string, error) {
	d.say("building the image of %s", s.Name)
	args, env := s.BuildArgs()
	if d.remote {
		args = slices.Insert(args, 2, "--platform", d.platformOf(s))
	}
	if d.builds.noCache && !s.Build.NoCache {
		args = slices.Insert(args, 2, "--no-cache")
	}
	if d.builds.bases && !s.Build.Pull {
		args = slices.Insert(args, 2, "--pull")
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
	return d.imageID(ctx, s.Job.Image) // what build prints can be another hash
}

// imageID returns the ID of the image that has this name in the local engine.
func (d *command) imageID(ctx context.Context, name string) (string, error) {
	return d.docker(ctx, nil, "image", "inspect", "--format", "{{.Id}}", name)
}

// imageContent returns the content of the image that has this name in the local engine.
func (d *command) imageContent(ctx context.Context, name string) (oci.Content, error) {
	inspected, err := d.docker(ctx, nil, "image", "inspect", "--format", "{{json .}}", name)
	if err != nil {
		return oci.Content{}, err
	}
	return oci.ContentOf([]byte(inspected))
}

// tag gives the image of s a name that ends with a prefix of its ID, and returns that. So the job changes exactly when the image does.
// With the containerd store each build has a new ID, because of its attestation. So an image with the content of the deployed one keeps
// that one's name.
func (d *command) tag(ctx context.Context, s *compose.Service, id string) (string, error) {
	repository := compose.Repository(s.Job.Image)
	hash := strings.TrimPrefix(id, "sha256:")
	name := repository + ":" + hash[:min(12, len(hash))]

	deployed := d.jobs[s.Job.Name].Image
	isEarlierBuild := deployed != name && compose.Repository(deployed) == repository && buildTag.MatchString(deployed)
	if isEarlierBuild && d.hasSameContent(ctx, deployed, id) {
		return deployed, nil
	}

	_, err := d.docker(ctx, nil, "tag", id, name)
	return name, err
}

// buildTag matches the names that [command.tag] gives.
var buildTag = regexp.MustCompile(`:[0-9a-f]{12}$`)

// hasSameContent reports whether the local engine has an image of that name with the same content as the image id.
func (d *command) hasSameContent(ctx context.Context, name, id string) bool {
	if !d.hasName(ctx, name) {
		return false
	}
	named, err := d.imageContent(ctx, name)
	if err != nil {
		return false
	}

	built, err := d.imageContent(ctx, id)
	return err == nil && built.Hash == named.Hash
}
