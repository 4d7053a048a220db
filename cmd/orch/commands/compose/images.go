package compose

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
)

func newBuildCommand(s *session) *cobra.Command {
	var b deploy.BuildOptions
	var push, withDependencies bool
	cmd := &cobra.Command{
		Use:   "build [SERVICE...]",
		Short: "Build the images of services on this host",
		Long: `Build service images with the local Docker engine, without changing any service. The next up or run
from this host uses these images, unless their source files have changed.`,
		Example: "  orch compose build\n  orch compose build --no-cache --build-arg VERSION=1.2 web",
	}
	f := cmd.Flags()
	f.StringArrayVar(&b.Args, "build-arg", nil, "set a build argument: `NAME=VALUE`, or NAME to read it from the environment")
	f.BoolVar(&b.NoCache, "no-cache", false, "do not use the build cache")
	f.BoolVar(&b.PullBases, "pull", false, "pull newer base images")
	f.BoolVar(&push, "push", false, "push the images to their registries")
	f.BoolVar(&withDependencies, "with-dependencies", false, "also build the images of dependencies")
	cosmetic(f, "quiet,q", "parallel", "compress", "force-rm", "no-rm")
	for _, spec := range []string{"memory,m=", "provenance=", "sbom="} {
		ignore(f, spec, "only docker compose build supports it")
	}

	refuse(f, "builder=", "to choose a builder, set BUILDX_BUILDER")
	refuse(f, "ssh=", "set build.ssh in the Compose file")
	refuse(f, "check", "no cluster is needed for this; run: docker compose build --check")
	refuse(f, "print", "no cluster is needed for this; run: docker compose build --print")
	return s.command(cmd, func(cmd *cobra.Command, services []string) error {
		if push {
			if err := s.checkPush(cmd, services); err != nil {
				return err
			}
		}

		b.Progress = s.buildProgress(cmd, "quiet")
		options := deploy.Options{Build: b, NoDeps: !withDependencies}
		return s.unlessDry("build", func() error {
			return s.invocation(cmd).deployer().Build(cmd.Context(), s.sourceOf(services), options, push)
		})
	})
}

// checkPush refuses the ignored flags and keys that make a difference once an image is in a registry.
func (s *session) checkPush(cmd *cobra.Command, services []string) error {
	const hint = "no cluster is needed for this; run: docker compose build --push"
	isOn := func(value string) bool { return value != "" && value != "false" }
	for _, name := range []string{"provenance", "sbom"} {
		if isOn(cmd.Flag(name).Value.String()) {
			return notSupported("--push with --"+name, hint)
		}
	}

	file, err := compose.Load(cmd.Context(), s.sourceOf(services))
	if err != nil {
		return unreadable(err)
	}
	for _, name := range file.ServiceNames() {
		service := file.Services[name]
		switch build := service.Build; {
		case build == nil, !cli.Matches(services, name):
		case isOn(build.Provenance), isOn(build.SBOM):
			return notSupported("--push with the attestations of service "+name, hint)
		case slices.ContainsFunc(build.Platforms, func(platform string) bool { return platform != service.Platform }):
			return notSupported("--push with the build.platforms of service "+name, hint)
		}
	}
	return nil
}

func newPullCommand(s *session) *cobra.Command {
	var withDependencies, ignoreFailures bool
	var policy string
	cmd := &cobra.Command{
		Use:   "pull [SERVICE...]",
		Short: "Pull service images on the nodes",
		Long: `Pull service images on the nodes, skipping images that are built locally. No task is replaced. The
next up from this host uses the new images.`,
		Example: "  orch compose pull && orch compose up -d",
	}
	f := cmd.Flags()
	f.BoolVar(&withDependencies, "include-deps", false, "also pull the images of dependencies")
	f.BoolVar(&ignoreFailures, "ignore-pull-failures", false, "succeed even if an image cannot be pulled")
	f.StringVar(&policy, "policy", "always", "`WHEN` to pull: always or missing")
	cosmetic(f, "quiet,q", "ignore-buildable", "parallel", "no-parallel")
	return s.command(cmd, func(cmd *cobra.Command, services []string) error {
		if err := cli.CheckChoice("--policy", policy, "always", "missing"); err != nil {
			return err
		}
		if policy == "missing" {
			s.env.Report().Notef("Nothing to pull: nodes pull missing images when a task needs them")
			return nil
		}
		options := deploy.Options{NoDeps: !withDependencies}
		return s.unlessDry("pull", func() error {
			return s.invocation(cmd).deployer().Pull(cmd.Context(), s.sourceOf(services), options, ignoreFailures)
		})
	})
}

// unlessDry calls do, which does what verb says to images. A dry run only says that.
func (s *session) unlessDry(verb string, do func() error) error {
	if s.dryRun {
		s.env.Report().DryRunf("%s the images", verb)
		return nil
	}
	return do()
}
