package compose

import (
	"bytes"
	"cmp"
	"maps"
	"os"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// configLists has the flags with which orch compose config prints names in place of the project.
var configLists = []struct {
	flag, what string
	names      func(*types.Project) []string
}{
	{"services", "services", (*types.Project).ServiceNames},
	{"volumes", "volumes", (*types.Project).VolumeNames},
	{"networks", "networks", (*types.Project).NetworkNames},
	{"profiles", "profiles", func(p *types.Project) []string { return p.AllServices().GetProfiles() }},
	{"images", "images", func(p *types.Project) []string {
		image := func(service string) string {
			return cmp.Or(p.Services[service].Image, compose.JobName(p.Name, service))
		}
		return output.Texts(p.ServiceNames(), image)
	}},
	{"environment", "variables available for interpolation", func(p *types.Project) []string {
		return output.Texts(slices.Collect(maps.Keys(p.Environment)), func(name string) string { return name + "=" + p.Environment[name] })
	}},
}

// config has the flags of orch compose config.
type config struct {
	quiet, noInterpolate bool
	format, output       string
}

func newConfigCommand(s *session) *cobra.Command {
	c := &config{}
	cmd := &cobra.Command{
		Use:     "config [SERVICE...]",
		Aliases: []string{"convert"},
		Short:   "Validate the Compose files and print the merged result",
		Long: `Validate the Compose files and print the merged result, with variables interpolated. No cluster is
needed. To also check that orch can run the project: orch compose --dry-run up`,
		Example: "  orch compose config -q\n  orch compose config --services",
	}
	f := cmd.Flags()
	f.BoolVarP(&c.quiet, "quiet", "q", false, "validate only; print nothing")
	f.StringVar(&c.format, "format", "yaml", "output `FORMAT`: yaml or json")
	f.StringVarP(&c.output, "output", "o", "", "write to `FILE` instead of stdout")
	f.BoolVar(&c.noInterpolate, "no-interpolate", false, "do not interpolate variables")
	for _, list := range configLists {
		f.Bool(list.flag, false, "print only the "+list.what)
	}

	for _, spec := range []string{"hash=", "variables", "models", "resolve-image-digests", "lock-image-digests",
		"no-consistency", "no-env-resolution", "no-normalize", "no-path-resolution"} {
		refuse(f, spec, "no cluster is needed for this; use docker compose config")
	}

	return s.command(cmd, func(cmd *cobra.Command, services []string) error {
		if err := cli.CheckChoice("--format", c.format, "yaml", "json"); err != nil {
			return err
		}
		if c.noInterpolate {
			return c.printUninterpolated(s, cmd)
		}

		p, err := c.load(s, cmd, services)
		if err != nil || c.quiet {
			return err
		}

		for _, list := range configLists {
			if asked, _ := f.GetBool(list.flag); asked {
				return printLines(s.env.Stdout, slices.Sorted(slices.Values(list.names(p))))
			}
		}

		text, err := c.render(p)
		if err != nil {
			return err
		}
		return c.write(s, text)
	})
}

// load returns the project as the files have it, reduced to these services and what they need.
func (c *config) load(s *session, cmd *cobra.Command, services []string) (*types.Project, error) {
	source := s.sourceOf(services)
	source.AsWritten = true
	file, err := compose.Load(cmd.Context(), source)
	if err != nil {
		return nil, unreadable(err)
	}

	for _, text := range file.Warnings {
		s.env.Report().Warnf("%s", text)
	}

	p, err := file.WithSelectedServices(services)
	if err != nil {
		return nil, exit.Usagef("%s", err)
	}

	if all, _ := cmd.Flags().GetBool("all-resources"); all || len(p.Jobs) > 0 { // compose-go looks only at what services use
		return p, nil
	}
	return p.WithoutUnnecessaryResources(), nil
}

// render returns p as a file that gives the same project again.
func (c *config) render(p *types.Project) ([]byte, error) {
	if c.format == "json" {
		text, err := p.MarshalJSON()
		return escapeDollars(text), err
	}
	text, err := marshalYAML(p)
	return escapeDollars(text), err
}

func escapeDollars(text []byte) []byte { return bytes.ReplaceAll(text, []byte("$"), []byte("$$")) }

// marshalYAML does not fold long values, since people search the output with grep.
func marshalYAML(model any) ([]byte, error) {
	return yaml.Dump(model, yaml.WithV3Defaults(), yaml.WithIndent(2), yaml.WithLineWidth(-1))
}

// printUninterpolated does --no-interpolate.
func (c *config) printUninterpolated(s *session, cmd *cobra.Command) error {
	for _, list := range configLists {
		if cmd.Flags().Changed(list.flag) {
			return exit.Usagef("--no-interpolate and --%s cannot be used together", list.flag)
		}
	}

	if cmd.Flags().NArg() > 0 {
		return exit.Usagef("--no-interpolate cannot be used with service names")
	}

	model, err := compose.Uninterpolated(cmd.Context(), s.sourceOf(nil))
	if err != nil {
		return unreadable(err)
	}

	var text []byte
	switch {
	case c.quiet:
		return nil
	case c.format == "json":
		var printed bytes.Buffer
		err = output.PrintJSON(&printed, model)
		text = printed.Bytes()
	default:
		text, err = marshalYAML(model)
	}
	if err != nil {
		return err
	}
	return c.write(s, text)
}

// write writes text, with one newline at its end, to stdout or the file of --output.
func (c *config) write(s *session, text []byte) error {
	text = append(bytes.TrimRight(text, "\n"), '\n')
	if c.output != "" {
		return os.WriteFile(c.output, text, 0o600) // it may have passwords
	}
	_, err := s.env.Stdout.Write(text)
	return err
}

func unreadable(err error) error {
	return &exit.UsageError{Text: err.Error(), Hint: "nothing was changed"}
}
