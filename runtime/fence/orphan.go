package fence

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// outliveAgent enforces the leases in a folder after the agent has gone, for as long as [Serve] says. Held are those that it has left.
// They hold even if a person moves the data directory away, since the other nodes still count on them.
func outliveAgent(ctx context.Context, folder string, held []lease) {
	for {
		enforce(folder)
		found := leasesIn(folder)
		needed := anyWork(folder) && isLast(folder) && (ctx.Err() == nil || anyInReach(folder))
		if isGone(folder) { // asked last, so that a folder that has just gone does not pass for an empty one
			held = slices.DeleteFunc(held, settle)
			needed = len(held) > 0
		} else {
			held = found
		}
		if !needed {
			return
		}
		<-time.After(checkEvery)
	}
}

// isGone reports whether the folder of a fence process was moved or deleted, and no other one has started in its place.
func isGone(folder string) bool {
	_, err := os.Stat(filepath.Join(folder, lastFile))
	return errors.Is(err, fs.ErrNotExist)
}

// leasesIn returns the leases that are valid in a folder.
func leasesIn(folder string) (all []lease) {
	_, boot, _ := sinceBoot() // without it none is valid
	eachLease(folder, func(_ string, l lease) {
		if l.isValid(boot, folder) {
			all = append(all, l)
		}
	})
	return all
}

// settle kills the container of l if l has run out, and reports whether nothing is left to do about it.
func settle(l lease) bool {
	now, _, err := sinceBoot()
	if err != nil || !l.Container.inReach() {
		return true
	}
	if now < l.Until {
		return false
	}
	err = l.Container.kill()
	return err == nil || errors.Is(err, errConflict)
}
