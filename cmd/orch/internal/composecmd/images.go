package composecmd

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy"
)

func newBuildCommand(s *session) *cobra.Command {
	var b deploy.BuildOptions
	var push, withDependencies bool
	cmd := &cobra.Command{
		Use:   "build [SERVICE...]",
		Short: "Build the images of services on this machine",
		Long: `Build the images of services with the Docker of this machine. No service changes. The next up or
run from this machine takes these images, as long as their files stay the same.`,
		Example: "  orch compose build\n  orch compose build --no-cache --build-arg VERSION=1.2 web",
	}
	f := cmd.Flags()
	f.StringArrayVar(&b.Args, "build-arg", nil, "set an argument of the build: `NAME=VALUE`, or NAME to pass a variable on")
	f.BoolVar(&b.NoCache, "no-cache", false, "use no cache")
	f.BoolVar(&b.PullBases, "pull", false, "ask the registry for newer base images")
	f.BoolVar(&push, "push", false, "push the images to their registries")
	f.BoolVar(&withDependencies, "with-dependencies", false, "also build the images of the services on which they depend")
	cosmetic(f, "quiet,q", "parallel", "compress", "force-rm", "no-rm")
	for _, spec := range []string{"memory,m=", "provenance=", "sbom="} {
		ignore(f, spec, "only docker compose build has it")
	}

	refuse(f, "builder=", "the variable BUILDX_BUILDER chooses the builder")
	refuse(f, "ssh=", "write ssh below build in the file")
	refuse(f, "check", "docker compose build --check needs no cluster")
	refuse(f, "print", "docker compose build --print needs no cluster")
	return s.command(cmd, func(cmd *cobra.Command, services []string) error {
		options := deploy.Options{Build: b, NoDeps: !withDependencies}
		return s.unlessDry("build", func() error {
			return s.invocation(cmd).deployer().Build(cmd.Context(), s.sourceOf(services), options, push)
		})
	})
}

func newPullCommand(s *session) *cobra.Command {
	var withDependencies, ignoreFailures bool
	var policy string
	cmd := &cobra.Command{
		Use:   "pull [SERVICE...]",
		Short: "Have the nodes pull the images of services",
		Long: `Have the nodes pull the images of services, except those that are built. No task is replaced. The
next up from this machine takes the new images.`,
		Example: "  orch compose pull && orch compose up -d",
	}
	f := cmd.Flags()
	f.BoolVar(&withDependencies, "include-deps", false, "also pull the images of the services on which they depend")
	f.BoolVar(&ignoreFailures, "ignore-pull-failures", false, "succeed even if an image cannot be pulled")
	f.StringVar(&policy, "policy", "always", "`WHEN` to pull: always or missing")
	cosmetic(f, "quiet,q", "ignore-buildable", "parallel", "no-parallel")
	return s.command(cmd, func(cmd *cobra.Command, services []string) error {
		if err := cli.CheckChoice("--policy", policy, "always", "missing"); err != nil {
			return err
		}
		if policy == "missing" {
			s.env.Report().Notef("nothing is pulled now: a node pulls an image that it lacks when a task needs it")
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
