package index

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// WasDone reports whether a request was carried out before. It returns an error if its key was used
// for another request, whatever the job.
func (x *Index) WasDone(name string, k record.UsedKey) (bool, error) {
	if x.Jobs[name].HasKey(k) {
		return true, nil
	}
	for _, j := range x.Jobs {
		if slices.ContainsFunc(j.Keys, func(u record.UsedKey) bool { return u.Key == k.Key }) {
			return false, api.Errorf(api.KeyReused, "the idempotency key was used for another request, which changed job %s", j.Spec.Name).
				WithHint("use a new key for every request; the same only to repeat one")
		}
	}
	return false, nil
}
