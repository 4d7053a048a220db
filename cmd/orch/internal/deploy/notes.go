package deploy

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// With Docker, a build or a pull changes what a name means on this machine, and the next start takes that image. A job keeps its image,
// whatever the name means by now. So a separate build and a separate pull leave a note in the user's cache, by which the next deploy
// finds their result.

// A note is what a command leaves for the next deploy of a job.
type note interface{ kind() string }

// A builtNote says which image a separate build has made.
type builtNote struct {
	ID       string `json:"id"`
	Platform string `json:"platform"`
	Hash     string `json:"hash"`     // of the inputs of the build
	OfFiles  string `json:"of_files"` // the hash that these have without the arguments of the command line
}

func (builtNote) kind() string { return "built" }

// A pulledNote says that a separate pull has found a new image for a job. It holds while the job has the image that it had then.
type pulledNote struct {
	JobID  string `json:"job_id"`
	From   string `json:"from"` // the name and digest of that image
	Digest string `json:"digest"`
}

func (pulledNote) kind() string { return "pulled" }

// A noteStore keeps notes in the user's cache.
type noteStore struct {
	env    *console.Env
	report output.Reporter
}

// path returns the file for a note like n about the named job.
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

// read fills n with the note about the named job, and reports whether there is one.
func (ns noteStore) read(job string, n note) bool {
	name, err := ns.path(job, n)
	if err != nil {
		return false
	}
	content, err := os.ReadFile(name)
	return err == nil && json.Unmarshal(content, n) == nil
}

// write leaves n for the next deploy of the named job. A failure is only a warning.
func (ns noteStore) write(job string, n note) {
	if err := ns.store(job, n); err != nil {
		ns.report.Warnf("cannot record this image for the next deploy of %s (%v); deploy with --build or --pull", job, err)
	}
}

func (ns noteStore) store(job string, n note) error {
	content, _ := json.Marshal(n) // it has only strings
	name, err := ns.path(job, n)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	return os.WriteFile(name, content, 0o600)
}

// forgetPull removes the note that has brought the stored job its image, so that the deploy after a rollback does not bring it again.
func (ns noteStore) forgetPull(job api.Job) {
	var note pulledNote
	if ns.read(job.Name, &note) && note.JobID == job.ID && note.Digest == job.Digest {
		name, _ := ns.path(job.Name, note) // it has just been read
		_ = os.Remove(name)                // if it stays, it only names an image that the user has asked for
	}
}
