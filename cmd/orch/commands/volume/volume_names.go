package volume

import (
	"context"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// resolveVolume returns the volume that name means in this directory: in that of the project shop, data means shop_data. A volume that
// is itself called name wins.
func resolveVolume(ctx context.Context, env *console.Env, c console.Client, name string) (string, error) {
	project := cli.LocalProject(ctx, env)
	if project == "" || !api.ValidVolumeName(name) {
		return name, nil
	}
	if exists, err := volumeExists(ctx, c, name); exists || err != nil {
		return name, err
	}

	source := compose.Source{Environ: env.Environ(), Stdin: strings.NewReader(""), AsWritten: true}
	if loaded, err := compose.Load(ctx, source); err == nil && loaded.Volumes[name].Name != "" {
		return loaded.Volumes[name].Name, nil
	}

	// The project may have been deployed with other files or variables.
	full := project + "_" + name
	if exists, err := volumeExists(ctx, c, full); !exists {
		return name, err
	}
	return full, nil
}

func volumeExists(ctx context.Context, c console.Client, name string) (bool, error) {
	_, err := c.Volume(ctx, name)
	if api.CodeOf(err) == api.VolumeNotFound {
		return false, nil
	}
	return err == nil, err
}
