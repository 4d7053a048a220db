package deploy

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// In Docker, a build or pull moves a tag on the local machine, and the next container uses the new image. An orch job keeps its image even
// if the tag moves. A standalone build or pull therefore saves a note in the user's cache directory, which tells the next deploy about the
// new image.

// A note is a small record that a command saves on this machine for a later deploy.
type note interface{ kind() string }

// A builtNote records the image that a standalone build produced.
type builtNote struct {
	ID              string `json:"id"`
	Platform        string `json:"platform"`
	Hash            string `json:"hash"`     // the hash of the build inputs
	HashWithoutArgs string `json:"of_files"` // the same hash without the command line's build arguments

	Bases map[string]string `json:"bases,omitempty"` // see [builder.baseContents]
}

func (builtNote) kind() string { return "built" }

// A pulledNote records that a standalone pull found a newer image for a job. It is valid only until the job's image changes.
type pulledNote struct {
	JobID  string `json:"job_id"`
	From   string `json:"from"` // see [pullOrigin]
	Digest string `json:"digest"`
	At     int64  `json:"at"` // the Unix time of the pull
}

// pullOrigin describes a job's image at the time when the given image is pulled for it. The job may be the zero value.
func pullOrigin(deployed api.Job, image string) string {
	if deployed.Image == image {
		return deployed.PinnedImage()
	}
	return deployed.PinnedImage() + " to " + image
}

func (pulledNote) kind() string { return "pulled" }

// A noteStore keeps notes in the user's cache.
type noteStore struct {
	env    *console.Env
	report output.Reporter
}

// path returns the path of the file that stores this kind of note for the named job.
func (ns noteStore) path(job string, n note) (string, error) {
	cache := ns.env.Getenv("XDG_CACHE_HOME")
	if !filepath.IsAbs(cache) {
		cache = filepath.Join(ns.env.Getenv("HOME"), ".cache")
	}
	if !filepath.IsAbs(cache) {
		return "", errors.New("HOME is not set")
	}
	return filepath.Join(cache, "orch", n.kind(), job+".json"), nil
}

// read loads the named job's note into n and reports whether a valid note was found.
func (ns noteStore) read(job string, n note) bool {
	name, err := ns.path(job, n)
	if err != nil {
		return false
	}
	content, err := os.ReadFile(name)
	return err == nil && json.Unmarshal(content, n) == nil
}

// write saves a note for the next deploy of the named job. It only warns if that fails.
func (ns noteStore) write(job string, n note) {
	if err := ns.store(job, n); err != nil {
		ns.report.Warnf("cannot record this image for the next deploy of %s (%v); deploy with --build or --pull", job, err)
	}
}

// store writes a note to the user's cache directory, replacing the job's previous note of the same kind.
func (ns noteStore) store(job string, n note) error {
	content, _ := json.Marshal(n) // cannot fail: notes contain only strings and numbers
	name, err := ns.path(job, n)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	return os.WriteFile(name, content, 0o600)
}

// pulledDigest returns the digest that "orch compose pull" on this machine has saved for a planned job, or "".
func (ns noteStore) pulledDigest(planned, deployed api.Job) string {
	var note pulledNote
	if !ns.read(planned.Name, &note) {
		return ""
	}
	if note.JobID != deployed.ID || note.From != pullOrigin(deployed, planned.Image) {
		return "" // the job or its image has changed since the pull
	}

	// Nothing ties a pull before the first deploy to its cluster, so such a note expires.
	if note.JobID == "" && ns.env.Now().Sub(time.Unix(note.At, 0)) > time.Hour {
		return ""
	}
	return note.Digest
}

// pulledSince returns the digest that "orch compose pull" on this machine has found for the tag of a planned job after the given
// image began to run on the job's data, or "". Unlike for [noteStore.pulledDigest], the pull may be old, or precede the last down.
func (ns noteStore) pulledSince(planned api.Job, last api.DataImage) string {
	var note pulledNote
	if !ns.read(planned.Name, &note) || last.Digest == "" {
		return ""
	}

	// This reverses [pullOrigin].
	pulled, _, _ := strings.Cut(note.From, "@")
	if _, newName, renamed := strings.Cut(note.From, " to "); renamed {
		pulled = newName
	}
	if pulled != planned.Image || note.At < last.Since.Unix() {
		return ""
	}
	return note.Digest
}

// forgetPull deletes the digest that "orch compose pull" saved on this machine, once the job uses that image. Otherwise a
// deploy after a rollback would apply the image again.
func (ns noteStore) forgetPull(job api.Job, isNew bool) {
	var note pulledNote
	found := ns.read(job.Name, &note)
	if !found {
		return
	}

	isForJob := note.JobID == job.ID || note.JobID == "" || isNew // the pull may precede a down
	if isForJob && note.Digest == job.Digest {
		name, _ := ns.path(job.Name, note) // cannot fail: the note was just read
		_ = os.Remove(name)                // a leftover note only names an image that the user asked for
	}
}
