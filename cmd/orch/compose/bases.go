package compose

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/text"
	"github.com/exitae337/orchestergo/runtime"
)

// A build can use an image that another service of the project builds, which is called its base here. The Compose files declare that
// only for an additional context. Otherwise the name is in the Dockerfile.

// readDockerfiles reads the Dockerfile of each service, unless it is in a remote context.
func (p *Project) readDockerfiles() {
	p.dockerfiles = map[string]string{}
	for name, s := range p.AllServices() {
		if s.Build == nil {
			continue
		}

		findDockerfile(s.Build) // dropBuilds has seen only the enabled services
		p.dockerfiles[name] = s.Build.DockerfileInline
		file := dockerfile(s.Build)
		if info, err := os.Stat(file); filepath.IsAbs(file) && err == nil && info.Mode().IsRegular() { // a pipe can be read only once
			content, _ := os.ReadFile(file)               // the build reports the error
			p.dockerfiles[name], _ = text.Decode(content) // Docker accepts any bytes
		}
	}
}

// tagsOf returns the names that the build of a service gives its image. The first is the one that the job uses.
func (m *maker) tagsOf(s types.ServiceConfig) []string {
	return append([]string{cmp.Or(s.Image, JobName(m.Name, s.Name))}, s.Build.Tags...)
}

// findOwnImages lists the images that the project can build.
func (m *maker) findOwnImages() {
	for _, services := range []types.Services{m.Services, m.DisabledServices, m.manualJobs} {
		for _, name := range sorted(services) {
			if s := services[name]; s.Build != nil {
				m.plan.ownImages = append(m.plan.ownImages, m.tagsOf(s)...)
			}
		}
	}
}

// findBases sets the Bases of all builds. The Dockerfile reader does not know all syntax, so an image also counts if a build merely
// mentions its name. A false match only costs a cached build.
func (p *Plan) findBases() {
	builds := slices.DeleteFunc(p.candidates(), func(s *Service) bool { return s.Build == nil })
	slices.SortFunc(builds, func(a, b *Service) int { return cmp.Compare(a.Name, b.Name) })

	graph := baseGraph{builds: builds, producers: map[string][]*Service{}}
	for _, image := range p.ownImages {
		graph.producers[image] = slices.DeleteFunc(slices.Clone(builds), func(s *Service) bool { return !s.Produces(image) })
	}

	for _, s := range builds {
		s.Bases = s.knownBases(p.ownImages)
	}

	// If two builds mention each other, the likelier use has to win over a comment or a label.
	graph.addMentioned(p.ownImages, Service.likelyImageNames)
	graph.addMentioned(p.ownImages, func(s Service) string { return s.instructions })

	for _, s := range builds {
		slices.Sort(s.Bases)
		s.Bases = slices.Compact(s.Bases)
	}
}

// knownBases returns those of the project's own images that the build certainly uses.
func (s Service) knownBases(ownImages []string) []string {
	used := imagesUsed(s.instructions, s.Build.Target, s.Build.Args)

	// An additional context replaces the image of the same name.
	used = slices.DeleteFunc(used, func(name string) bool { return s.Build.AdditionalContexts[name] != "" })
	for _, from := range s.Build.AdditionalContexts {
		if image, ok := strings.CutPrefix(from, "docker-image://"); ok {
			used = append(used, image)
		}
	}
	used = append(used, s.contextImages...)

	// A build that extends the image of its own name would never be up to date if that counted.
	return slices.DeleteFunc(slices.Clone(ownImages), func(image string) bool { return !hasImage(used, image) || s.Produces(image) })
}

// imagePlace matches the parts of a Dockerfile that usually name an image.
var imagePlace = regexp.MustCompile(`(?im)^\s*(FROM|ARG)\s.*|from=\S+`)

// likelyImageNames returns the text of the build's arguments, and of the places where any stage of its Dockerfile can name an image.
func (s Service) likelyImageNames() string {
	places := imagePlace.FindAllString(s.instructions, -1)
	for _, stage := range stagesOf(s.instructions, s.Build.Args) {
		places = append(places, stage.base)
		places = append(places, stage.sources...)
	}
	for _, value := range s.Build.Args.ToMapping() {
		places = append(places, value)
	}
	return strings.Join(places, "\n")
}

// A baseGraph links each build to those that produce its Bases.
type baseGraph struct {
	builds    []*Service
	producers map[string][]*Service // by image
}

// addMentioned adds to the Bases of each build those images whose names occur in its text, unless that makes a cycle.
func (g baseGraph) addMentioned(images []string, textOf func(Service) string) {
	for _, s := range g.builds {
		mentions := textOf(*s)
		for _, image := range images {
			// A variable often supplies the tag, and Docker Hub's part of a name is optional.
			name := strings.TrimPrefix(strings.TrimPrefix(Repository(image), "docker.io/"), "library/")
			isNew := strings.Contains(mentions, name) && !slices.Contains(s.Bases, image)
			if isNew && !g.needs(image, s, map[string]bool{}) {
				s.Bases = append(s.Bases, image)
			}
		}
	}
}

// needs reports whether the image comes from the build of s, directly or through its bases. Seen has the images that were visited.
func (g baseGraph) needs(image string, s *Service, seen map[string]bool) bool {
	if seen[image] {
		return false
	}
	seen[image] = true

	return slices.ContainsFunc(g.producers[image], func(producer *Service) bool {
		return producer.HasSameBuild(*s) || slices.ContainsFunc(producer.Bases, func(base string) bool { return g.needs(base, s, seen) })
	})
}

// hasImage reports whether the image is among the names, in any spelling.
func hasImage(names []string, image string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return runtime.SameTag(name, image) })
}

// Produces reports whether the build of s gives its image that name.
func (s Service) Produces(image string) bool { return hasImage(s.Tags, image) }

// usesImageOf reports whether the build of s needs the image that base builds.
func (s Service) usesImageOf(base Service) bool {
	return s.builtFrom(base.Name) || slices.ContainsFunc(s.Bases, base.Produces)
}

// contextImage returns the image of a service that is an additional context, and reports whether it can be built first. As in recent
// versions of docker compose, a service whose profile is not enabled is built all the same: it is added to the builders of the plan.
func (m *maker) contextImage(service string) (image string, ok bool) {
	for _, s := range m.plan.candidates() {
		if s.Name == service {
			return s.Job.Image, true
		}
	}

	// A disabled service is not part of [maker.order], so it can use a service that the plan does not have yet.
	if later := m.Services[service]; later.Build != nil && len(m.building) > 0 {
		return m.tagsOf(later)[0], true
	}

	c := m.DisabledServices[service]
	if c.Build == nil || slices.Contains(m.building, service) {
		return "", false
	}
	m.building = append(m.building, service)
	defer func() { m.building = m.building[:len(m.building)-1] }()

	s := Service{Name: service, Job: api.NewJob(), Build: c.Build}
	s.Job.Name = JobName(m.Name, service)
	s.Job.Image = m.tagsOf(c)[0]
	s.Job.Labels = map[string]string{}
	p := part{m, c, &s, &s.Job}
	p.platform()
	p.buildInputs()

	m.plan.Builders = append(m.plan.Builders, s)
	return s.Job.Image, true
}

// BuildHashes returns the hash of the inputs of each of [Plan.Builds], by the name of its service. It is that of [Service.BuildHash],
// extended by the hashes of the bases. A hash is "" if the image has to be built every time. That includes a build with an unreadable
// file, because the build either does not need the file or will report the error itself.
func (p *Plan) BuildHashes() map[string]string {
	hashes := map[string]string{}
	builds := p.Builds()
	for i, s := range builds {
		own, _ := s.BuildHash()
		hashes[s.Name] = own
		if own == "" || len(s.Bases) == 0 {
			continue
		}

		// The order of the builds depends on which services were selected, and the hash must not.
		var ofBases []string
		for _, base := range builds[:i] {
			if s.usesImageOf(*base) {
				ofBases = append(ofBases, hashes[base.Name])
			}
		}
		if len(ofBases) == 0 {
			continue // the deploy does not build the bases, so their files are no inputs
		}
		slices.Sort(ofBases)

		sum := sha256.Sum256(fmt.Appendf(nil, "%s%q%q", own, s.Bases, ofBases))
		hashes[s.Name] = hex.EncodeToString(sum[:10])
	}
	return hashes
}
