package image

import (
	"cmp"
	"slices"
	"strings"
	"time"

	imagetypes "github.com/docker/docker/api/types/image"

	"github.com/exitae337/orchestergo/api"
)

const (
	lowDisk  = 15               // in percent; with less free space than that, unneeded images are removed sooner
	leastAge = 10 * time.Minute // an image that nothing needs stays at least so long, in case its job comes back
)

// note records that this agent has brought an image to the engine, so that it may remove the image again.
type note struct {
	ID       string    `json:"id"`
	Names    []string  `json:"names"`             // canonical names under which it was pulled
	Unneeded time.Time `json:"unneeded,omitzero"` // since when no job and no container has needed the image; zero while one does
	Standby  bool      `json:"standby,omitempty"` // the image was fetched in case of a failover, and no container has used it

	broughtAt time.Time // zero if an earlier run of the agent has brought the image
}

// inventory is the state of the engine and the cluster that decides which images are removed.
type inventory struct {
	Now         time.Time
	Images      []imagetypes.Summary // the images that the engine has
	Used        map[string]bool      // IDs of images that a container has, running or not
	Needed      []string             // the names of the images that jobs need, as the jobs spell them
	Spare       []string             // the names of the images that a rollback may need, the most wanted first
	Free, Total uint64               // the free and the total bytes of the engine's disk; 0 if they are not known
}

// unneeded returns the notes, updated by the inventory, and the images to remove: those that nothing has needed for the duration keep.
// Images of files to mount go after leastAge, since orch deploy makes them again. If the disk is nearly full, other images go after
// leastAge too until there is room, the longest unneeded first. Spare images go only for room, and after all others.
//
// An image loses its note, and so is never removed, if it is gone or has a name under which this agent did not pull it, since then
// somebody else wants it too.
func unneeded(notes []note, inv inventory, keep time.Duration) (left []note, remove []imagetypes.Summary) {
	type idle struct {
		imagetypes.Summary
		since time.Time
		worth int // 0 unless the image is spare; greater for one that is wanted more
	}
	var all []idle
	for _, i := range inv.Images {
		at := slices.IndexFunc(notes, func(n note) bool { return n.ID == i.ID })
		if at < 0 || !notes[at].coversNames(i) {
			continue
		}
		n := notes[at]
		n.Standby = n.Standby && !inv.Used[i.ID]
		if inv.needs(i) {
			n.Unneeded = time.Time{}
		} else {
			if n.Unneeded.IsZero() || n.Unneeded.After(inv.Now) { // after now if the clock was wrong
				n.Unneeded = inv.Now
			}
			all = append(all, idle{i, n.Unneeded, inv.worthOf(i)})
		}
		left = append(left, n)
	}
	slices.SortFunc(all, func(a, b idle) int {
		return cmp.Or(cmp.Compare(a.worth, b.worth), a.since.Compare(b.since), cmp.Compare(a.ID, b.ID))
	})
	free := inv.Free
	for _, i := range all {
		age := inv.Now.Sub(i.since)
		expired := age >= keep || age >= leastAge && hasFiles(i.Summary)
		makesRoom := age >= leastAge && isLow(free, inv.Total)
		if expired && i.worth == 0 || makesRoom {
			remove = append(remove, i.Summary)
			free += uint64(ownSize(i.Summary))
		}
	}
	return left, remove
}

// isLow reports whether a disk is nearly full.
func isLow(free, total uint64) bool { return free < total/100*lowDisk }

// needs reports whether a container or a job needs the image.
func (inv inventory) needs(i imagetypes.Summary) bool {
	return inv.Used[i.ID] || slices.ContainsFunc(inv.Needed, func(name string) bool { return refersTo(name, i) })
}

// worthOf returns the place of an image in inv.Spare, counted from the end and from 1, or 0 if it is not there.
func (inv inventory) worthOf(i imagetypes.Summary) int {
	if at := slices.IndexFunc(inv.Spare, func(name string) bool { return refersTo(name, i) }); at >= 0 {
		return len(inv.Spare) - at
	}
	return 0
}

// hasFiles reports whether the image is one in which orch deploy has packed files for tasks to mount.
func hasFiles(i imagetypes.Summary) bool {
	return slices.ContainsFunc(i.RepoTags, func(tag string) bool { return strings.HasPrefix(tag, api.FilesImage) })
}

// coversNames reports whether all tags and digests of the image come from the pulls in the note, so that nobody else has named it. That
// is also so for an image without names, whose tag has moved to another one.
func (n note) coversNames(i imagetypes.Summary) bool {
	for _, tag := range i.RepoTags {
		if name, ok := canonical(tag); ok && !slices.Contains(n.Names, name) {
			return false
		}
	}
	for _, digest := range i.RepoDigests { // the engine adds one to each pull by tag
		if name, ok := canonical(digest); ok && digest != i.ID && // an incomplete image has its ID there
			!slices.ContainsFunc(n.Names, func(own string) bool { return repository(own) == repository(name) }) {
			return false
		}
	}
	return true
}

// refersTo reports whether name, as a job spells it, means the image i: by a tag, a digest, the ID or the beginning of the ID.
func refersTo(name string, i imagetypes.Summary) bool {
	if name == "" {
		return false
	}
	if strings.HasPrefix(strings.TrimPrefix(i.ID, "sha256:"), strings.TrimPrefix(name, "sha256:")) { // an ID, perhaps the beginning of one
		return true
	}
	full, ok := canonical(name)
	return ok && namesOf([]imagetypes.Summary{i})[full]
}

// ownSize returns the size in bytes of what i shares with no other image, or its whole size if the
// engine does not say that, as before Docker 23.
func ownSize(i imagetypes.Summary) int64 { return max(0, i.Size-max(0, i.SharedSize)) }
