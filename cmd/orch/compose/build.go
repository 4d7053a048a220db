package compose

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
)

// dockerReads matches the variables with which docker itself works. A build argument of such a name cannot be in its
// environment.
var dockerReads = regexp.MustCompile(`^(PATH|HOME|TMPDIR|SSH_AUTH_SOCK|SSL_CERT_(FILE|DIR)|LD_\w+|GODEBUG|(BUILDX|BUILDKIT|OTEL)_\w+` +
	`|DOCKER_(HOST|CONFIG|CONTEXT|API_VERSION|TLS\w*|CERT_PATH|BUILDKIT|DEFAULT_PLATFORM|CONTENT_TRUST\w*))$`)

// proxyVariable matches the variables that would send docker's own requests through a proxy that is meant for the steps of the build.
var proxyVariable = regexp.MustCompile(`(?i)^(HTTPS?|ALL|NO)_PROXY$`)

// BuildArgs returns the arguments of the docker command that builds the image of s, and variables to add to its environment. The values
// of secrets and build arguments go into the environment, since all users of the machine see the arguments of a program.
func (s Service) BuildArgs() (args, env []string) {
	args, env = s.buildOptions(func(name, value string) bool {
		hasLogin := strings.Contains(value, "@")
		return dockerReads.MatchString(name) || proxyVariable.MatchString(name) && !hasLogin
	})

	// A secret gets a variable of its own, because a build argument or docker itself may use the name that it has in the files.
	for i, arg := range args {
		if value, isSecret := s.secrets[arg]; isSecret {
			id, _, _ := strings.Cut(arg, ",env=")
			variable := fmt.Sprint("ORCH_BUILD_SECRET_", i)
			args[i] = id + ",env=" + variable
			env = append(env, variable+"="+value)
		}
	}
	return args, env
}

// buildOptions is like [Service.BuildArgs], without the values of secrets. The function inline reports whether the value of a build
// argument goes on the command line.
func (s Service) buildOptions(inline func(name, value string) bool) (args, env []string) {
	b := s.Build
	args = []string{"build", "--tag", s.Job.Image}
	add := func(flag string, values ...string) {
		for _, v := range values {
			args = append(args, flag, v)
		}
	}
	add("--tag", b.Tags...)
	for _, name := range sorted(b.Args) {
		if value := b.Args[name]; value != nil && inline(name, *value) {
			name += "=" + *value
		} else if value != nil {
			env = append(env, name+"="+*value)
		}
		add("--build-arg", name)
	}
	for _, name := range sorted(b.Labels) {
		add("--label", name+"="+b.Labels[name])
	}
	for _, host := range sorted(b.ExtraHosts) {
		add("--add-host", types.HostsList{host: b.ExtraHosts[host]}.AsList(":")...)
	}
	add("--no-cache-filter", b.NoCacheFilter...)
	add("--allow", b.Entitlements...)
	if b.Privileged {
		add("--allow", "security.insecure")
	}
	for _, key := range slices.SortedFunc(slices.Values(b.SSH), func(a, b types.SSHKey) int { return cmp.Compare(a.ID, b.ID) }) {
		add("--ssh", strings.TrimSuffix(key.ID+"="+key.Path, "="))
	}
	for _, name := range sorted(b.Ulimits) {
		soft, hard := softAndHard(b.Ulimits[name])
		add("--ulimit", fmt.Sprintf("%s=%d:%d", name, soft, hard))
	}
	args = append(args, s.inputs...)
	for _, f := range []struct{ flag, value string }{{"--target", b.Target}, {"--network", b.Network}} {
		if f.value != "" {
			add(f.flag, f.value)
		}
	}
	if b.ShmSize > 0 {
		add("--shm-size", fmt.Sprint(int64(b.ShmSize)))
	}
	if b.NoCache {
		args = append(args, "--no-cache")
	}
	if b.Pull {
		args = append(args, "--pull")
	}
	return append(args, "--file", dockerfile(b), b.Context), env
}

// SetBuildArgs gives all builds of the plan these arguments, which replace those of the same names in the files. Each is NAME=VALUE,
// or NAME for the value of that variable in environment. If the variable is not set, the default in the Dockerfile applies.
func (p *Plan) SetBuildArgs(args []string, environment types.Mapping) {
	given := types.NewMappingWithEquals(args).Resolve(environment.Resolve)
	for _, s := range p.candidates() {
		if s.Build == nil {
			continue
		}

		b := *s.Build
		b.Args = types.MappingWithEquals{}.OverrideBy(b.Args).OverrideBy(given).RemoveEmpty()
		s.Build = &b
	}
	p.findBases() // an argument can name a base image
}

// HasSameBuild reports whether the builds of s and other differ at most in the names of their images.
func (s Service) HasSameBuild(other Service) bool {
	withoutNames := func(b types.BuildConfig) types.BuildConfig {
		b.Tags = nil
		b.Dockerfile = filepath.Clean(dockerfile(&b))
		return b
	}
	return s.Platform == other.Platform && reflect.DeepEqual(withoutNames(*s.Build), withoutNames(*other.Build))
}

// buildInputs notes what the build reads besides its context: secrets, additional contexts, and the project's own images.
func (p part) buildInputs() {
	p.made.secrets = map[string]string{}
	for i, secret := range p.Build.Secrets {
		from := p.Project.Secrets[secret.Source]
		id := "id=" + cmp.Or(secret.Target, secret.Source)
		switch {
		case from.File != "":
			p.made.inputs = append(p.made.inputs, "--secret", id+",src="+from.File)
		case from.Environment != "":
			option := id + ",env=" + from.Environment
			p.made.inputs = append(p.made.inputs, "--secret", option)
			p.made.secrets[option] = cmp.Or(p.Project.Environment[from.Environment], from.Content) // Content covers an included .env
		default:
			p.refuse(p.at("build", "secrets", fmt.Sprint(i)), "the build reads secrets only from a file or an environment variable")
		}
	}

	for _, name := range sorted(p.Build.AdditionalContexts) {
		from := p.Build.AdditionalContexts[name]
		if service, ok := strings.CutPrefix(from, types.ServicePrefix); ok {
			image, ok := p.contextImage(service)
			if !ok {
				p.refuse(p.at("build", "additional_contexts", name), "service %s must be built before the service that uses it as a build context", service)
				continue
			}
			from = "docker-image://" + image
			p.made.contextImages = append(p.made.contextImages, image)
		}
		p.made.inputs = append(p.made.inputs, "--build-context", name+"="+from)
	}

	p.made.Tags = p.tagsOf(p.ServiceConfig)
	p.made.instructions = p.dockerfiles[p.Name]
}

// dockerfile returns where docker build finds the Dockerfile; - is stdin. A relative path begins at the
// context, which can also be a repository.
func dockerfile(b *types.BuildConfig) string {
	file := cmp.Or(b.Dockerfile, "Dockerfile")
	switch {
	case b.DockerfileInline != "":
		return "-"
	case strings.HasPrefix(file, "/") || !strings.HasPrefix(b.Context, "/"):
		return file
	}
	return b.Context + "/" + file
}

// findDockerfile reports whether docker compose could have a Dockerfile for b. If that has another path than [dockerfile] returns, it
// sets b.Dockerfile.
func findDockerfile(b *types.BuildConfig) bool {
	exists := func(name string) bool {
		_, err := os.Stat(name)
		return !errors.Is(err, fs.ErrNotExist) // the build reports other errors
	}
	if b.DockerfileInline != "" || !filepath.IsAbs(b.Context) || exists(dockerfile(b)) {
		return true
	}

	// Compose resolves .. before links, and Docker also accepts the default name in lower case.
	cleaned := filepath.Clean(dockerfile(b))
	others := []string{cleaned}
	if dir, name := filepath.Split(cleaned); name == "Dockerfile" {
		others = append(others, dir+"dockerfile")
	}

	i := slices.IndexFunc(others, exists)
	if i >= 0 {
		b.Dockerfile = others[i]
	}
	return i >= 0
}

// BuildHash returns a hash of what the image of s is built from: the files that docker build would read, and all options. It
// returns "" if the image always has to be built: the context is remote, there are additional contexts, or no_cache or pull is
// set. It fails if files cannot be read or have more than 1 GiB; the build itself may still work then.
func (s Service) BuildHash() (string, error) {
	b := s.Build
	if !filepath.IsAbs(b.Context) || len(b.AdditionalContexts) > 0 || b.NoCache || b.Pull {
		return "", nil
	}
	sum := sha256.New()

	// Deployed jobs carry this hash, so any change to these words rebuilds their images. That is why --quiet is still among them.
	args, env := s.buildOptions(func(name, _ string) bool { return dockerReads.MatchString(name) })
	args = slices.Insert(args, 1, "--quiet")
	for _, word := range append(args, env...) { // the directory itself can be another one
		fmt.Fprintf(sum, "%q", strings.ReplaceAll(word, b.Context, "."))
	}
	if b.DockerfileInline != "" {
		fmt.Fprintf(sum, "%q", b.DockerfileInline)
	} else {
		content, err := os.ReadFile(dockerfile(b)) // it may be outside of the context, or left out of it
		if err != nil {
			return "", err
		}
		fmt.Fprintf(sum, "%q", content)
	}
	if err := addContext(sum, b.Context, dockerfile(b)); err != nil {
		return "", err
	}
	return hex.EncodeToString(sum.Sum(nil)[:10]), nil
}

// addContext writes to w, as a tar archive, the files below root that docker build would read.
func addContext(w io.Writer, root, dockerfile string) error {
	ignored, err := ignoredFiles(root, dockerfile)
	if err != nil {
		return err
	}
	return archive(w, root, false, func(rel string, info fs.FileInfo) (string, bool, error) {
		if rel == "." {
			return rel, true, nil
		}
		skip, err := ignored.MatchesOrParentMatches(rel)
		if err == nil && skip && info.IsDir() && !ignored.Exclusions() { // nothing below it is read again
			err = filepath.SkipDir
		}
		return rel, !skip, err
	})
}

// ignoredFiles returns the patterns of the files that docker build leaves out: those of DOCKERFILE.dockerignore if that exists,
// or else those of .dockerignore in root.
func ignoredFiles(root, dockerfile string) (*patternmatcher.PatternMatcher, error) {
	for _, name := range []string{dockerfile + ".dockerignore", filepath.Join(root, ".dockerignore")} {
		content, err := os.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		patterns, err := ignorefile.ReadAll(bytes.NewReader(content))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		return patternmatcher.New(patterns)
	}
	return patternmatcher.New(nil)
}
