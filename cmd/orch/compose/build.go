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

// BuildArgs returns the arguments of the docker command that builds the image of s, and variables to add to its environment.
// The values of build arguments go into the environment, since all users of the machine see the arguments of a program.
func (s Service) BuildArgs() (args, env []string) {
	b := s.Build
	args = []string{"build", "--quiet", "--tag", s.Job.Image}
	add := func(flag string, values ...string) {
		for _, v := range values {
			args = append(args, flag, v)
		}
	}
	add("--tag", b.Tags...)
	for _, name := range sorted(b.Args) {
		if value := b.Args[name]; value != nil && dockerReads.MatchString(name) {
			name += "=" + *value
		} else if value != nil {
			env = append(env, name+"="+*value)
		}
		add("--build-arg", name)
	}
	for _, name := range sorted(b.Labels) {
		add("--label", name+"="+b.Labels[name])
	}
	add("--add-host", b.ExtraHosts.AsList(":")...)
	add("--no-cache-filter", b.NoCacheFilter...)
	add("--allow", b.Entitlements...)
	for _, key := range b.SSH {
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
// or NAME for the value of that variable in environment.
func (p *Plan) SetBuildArgs(args []string, environment types.Mapping) {
	given := types.NewMappingWithEquals(args).Resolve(environment.Resolve).RemoveEmpty()
	for _, s := range p.Builds() {
		b := *s.Build
		b.Args = types.MappingWithEquals{}.OverrideBy(b.Args).OverrideBy(given)
		s.Build = &b
	}
}

// buildInputs notes the arguments of docker build for what the build reads besides its context: secrets, and additional
// contexts.
func (p part) buildInputs() {
	for i, secret := range p.Build.Secrets {
		from := p.Project.Secrets[secret.Source]
		id := "id=" + cmp.Or(secret.Target, secret.Source)
		switch {
		case from.File != "":
			p.made.inputs = append(p.made.inputs, "--secret", id+",src="+from.File)
		case from.Environment != "":
			p.made.inputs = append(p.made.inputs, "--secret", id+",env="+from.Environment)
		default:
			p.refuse(p.at("build", "secrets", fmt.Sprint(i)), "the build reads secrets only from a file or an environment variable")
		}
	}
	for _, name := range sorted(p.Build.AdditionalContexts) {
		from := p.Build.AdditionalContexts[name]
		if service, ok := strings.CutPrefix(from, types.ServicePrefix); ok {
			i := slices.IndexFunc(p.plan.Services, func(s Service) bool { return s.Name == service })
			if i < 0 {
				p.refuse(p.at("build", "additional_contexts", name), "service %s must be built before the service that uses it as a build context", service)
				continue
			}
			from = "docker-image://" + p.plan.Services[i].Job.Image
		}
		p.made.inputs = append(p.made.inputs, "--build-context", name+"="+from)
	}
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

// BuildHash returns a hash of what the image of s is built from: the files that docker build would read, and all options. It
// returns "" if the image always has to be built: the context is remote, there are additional contexts, or no_cache or pull is
// set. It fails if files cannot be read or have more than 1 GiB; the build itself may still work then.
func (s Service) BuildHash() (string, error) {
	b := s.Build
	if !filepath.IsAbs(b.Context) || len(b.AdditionalContexts) > 0 || b.NoCache || b.Pull {
		return "", nil
	}
	sum := sha256.New()
	args, env := s.BuildArgs()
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
