package compose

import (
	"fmt"
	"os"
	"slices"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"
)

// maxFile is how many bytes a Compose file or a file with variables can have. compose-go reads them whole, and needs many
// times their size.
const maxFile = 16 << 20

// checkSizes fails if one of the files is too large. What else is wrong with them, compose-go says.
func checkSizes(names ...string) error {
	for _, name := range names {
		if info, err := os.Stat(name); err == nil && info.Size() > maxFile {
			return fmt.Errorf("%s is larger than the limit of %d MiB", shorten(name), maxFile>>20)
		}
	}
	return nil
}

// withSizes is an option of compose-go that checks the files which the options before it have found.
func withSizes(o *cli.ProjectOptions) error {
	return checkSizes(slices.Concat(o.ConfigPaths, o.EnvFiles)...)
}

// readEnvFiles returns p with the variables that its services have from env_file.
func readEnvFiles(p *types.Project) (*types.Project, error) {
	for _, s := range p.AllServices() {
		for _, f := range s.EnvFiles {
			if err := checkSizes(f.Path); err != nil {
				return nil, err
			}
		}
	}
	return p.WithServicesEnvironmentResolved(false)
}
