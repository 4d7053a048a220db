package record

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// CurrentSecrets returns files with the versions that their secrets have now. Files whose secrets do not exist
// keep their version.
func CurrentSecrets(files []api.SecretFile, secrets func(string) *Secret) []api.SecretFile {
	files = slices.Clone(files)
	for i := range files {
		if s := secrets(files[i].Secret); s != nil {
			files[i].Version = s.Version()
		}
	}
	return files
}
