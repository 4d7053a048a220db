package change

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// sign notes who wrote j. The entry comes first, since [record.Conflicting] compares the last one.
func sign(j *record.Job, who *api.Token) {
	j.Keys = slices.DeleteFunc(slices.Clone(j.Keys), func(k record.UsedKey) bool { return strings.HasPrefix(k.Key, record.SignaturePrefix) })
	if who == nil || who.Name == "" {
		return
	}
	j.Keys = append([]record.UsedKey{record.SignatureOf(j.Stamp, who.Name)}, j.Keys[max(0, len(j.Keys)-record.KeysKept+1):]...)
}
