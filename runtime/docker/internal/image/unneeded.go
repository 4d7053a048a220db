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
	lowDisk  = 15               // per cent; with less free space than that, images are removed sooner
	leastAge = 10 * time.Minute // an image that nothing needs stays at least so long, in case its job comes back
)

// note is the note that this agent has brought an image to the engine.
type note struct {
	ID       string    `json:"id"`
	Names    []string  `json:"names"`             // canonical names under which it was pulled
	Unneeded time.Time `json:"unneeded,omitzero"` // since when nothing needs it, or zero
}

// inventory is all that decides which images have to go, at one moment.
type inventory struct {
	Now         time.Time
	Images      []imagetypes.Summary // that the engine has
	Used        map[string]bool      // IDs of images that a container has, running or not
	Needed      []string             // names of images that jobs need, as in the jobs
	Free, Total uint64               // bytes of the engine's disk; 0 if they are not known
}

// unneeded updates the notes by what is there now, and says which images have to be removed: those
// that nothing has needed for the time keep. Those with files to mount go sooner, since orch deploy makes them
// again. If the disk is short, others follow until it is not, the one first that has not been needed for the
// longest time.
//
// An image is forgotten, and so never removed, if it is gone or has a name under which this agent
// did not pull it, since then somebody else wants it too.
func unneeded(notes []note, inv inventory, keep time.Duration) (left []note, remove []imagetypes.Summary) {
	type idle struct {
		imagetypes.Summary
		since time.Time
	}
	var all []idle
	for _, i := range inv.Images {
		at := slices.IndexFunc(notes, func(n note) bool { return n.ID == i.ID })
		if at < 0 || !notes[at].coversNames(i) {
			continue
		}
		n := notes[at]
		if inv.Used[i.ID] || slices.ContainsFunc(inv.Needed, func(name string) bool { return refersTo(name, i) }) {
			n.Unneeded = time.Time{}
		} else {
			if n.Unneeded.IsZero() || n.Unneeded.After(inv.Now) { // after now if the clock was wrong
				n.Unneeded = inv.Now
			}
			all = append(all, idle{i, n.Unneeded})
		}
		left = append(left, n)
	}
	slices.SortFunc(all, func(a, b idle) int { return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.ID, b.ID)) })
	free := inv.Free
	for _, i := range all {
		age := inv.Now.Sub(i.since)
		if age >= keep || age >= leastAge && (hasFiles(i.Summary) || free < inv.Total/100*lowDisk) {
			remove = append(remove, i.Summary)
			free += uint64(ownSize(i.Summary))
		}
	}
	return left, remove
}

// hasFiles reports whether orch deploy made the image, of files to mount.
func hasFiles(i imagetypes.Summary) bool {
	return slices.ContainsFunc(i.RepoTags, func(tag string) bool { return strings.HasPrefix(tag, api.FilesImage) })
}

// coversNames reports whether all names of the image are from pulls in the note. An image whose tag has
// moved to another one has none.
func (n note) coversNames(i imagetypes.Summary) bool {
	for _, tag := range i.RepoTags {
		if name, ok := canonical(tag); ok && !slices.Contains(n.Names, name) {
			return false
		}
	}
	for _, digest := range i.RepoDigests { // the engine adds one to each pull by tag
		if name, ok := canonical(digest); ok && !slices.ContainsFunc(n.Names, func(own string) bool { return repository(own) == repository(name) }) {
			return false
		}
	}
	return true
}

// refersTo reports whether a job that names this image runs i.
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
