// Package redact removes from responses what their reader may not see. The HTTP API and the dashboard both use it.
//
// Redaction happens on the way out, so stored values never change. [Reader.Apply] visits every string of a response. A string counts as
// another project's unless an enclosing value names a job of the reader.
package redact

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/consistency"
)

// ownershipLifetime is how long a Reader remembers whose a job is. A stream must notice that a job has changed its project.
const ownershipLifetime = time.Second

// A Reader is the caller of one request. It is safe for concurrent use.
type Reader struct {
	who  api.Token
	key  string
	find func(name string) (api.Job, error)

	// KeepValues leaves variables and volume options in jobs, for a caller that compares them before it calls [api.Token.Show].
	KeepValues bool

	mu      sync.Mutex
	owned   map[subject]bool
	ownedAt time.Time
}

// NewReader returns the Reader for a token. The key is for hashes, and must be secret and the same on all nodes.
func NewReader(ctx context.Context, service api.Service, who api.Token, key string) *Reader {
	find := func(name string) (api.Job, error) { return consistency.JobOrRemoved(ctx, service, who, name) }
	return &Reader{who: who, key: key, find: find}
}

// A subject is the job or project that a part of a response is about. The zero value belongs to admins only.
type subject struct {
	project string // if empty, the job is looked up
	job     string
	life    int64 // if not 0, a later job with the same name does not count
}

// owns reports whether the reader may change the subject. It returns false if the job cannot be found.
func (r *Reader) owns(of subject) bool {
	if r.who.Role != api.DeployRole {
		return r.who.Role == api.AdminRole
	}
	if of.project != "" || of.job == "" {
		return slices.Contains(r.who.Projects, of.project)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.ownedAt) > ownershipLifetime {
		r.owned = map[subject]bool{}
		r.ownedAt = time.Now()
	}
	if _, known := r.owned[of]; !known {
		job, err := r.find(of.job)
		r.owned[of] = err == nil && r.who.Has(job) && (of.life == 0 || subjectOfID(job.ID) == of)
	}
	return r.owned[of]
}

// readsLogs reports whether the reader may see what the subject's tasks print.
func (r *Reader) readsLogs(of subject) bool { return r.who.Role == api.ReadRole || r.owns(of) }

// hash returns the keyed form of a stored hash, with the same length. A reader sees most inputs of a stored hash, and could use it to guess
// a weak password among the others. The job name is an input, so that readers cannot test passwords in a job of their own.
func (r *Reader) hash(job, stored string) string {
	if r.who.Role == api.AdminRole {
		return stored
	}
	mac := hmac.New(sha256.New, []byte(r.key))
	fmt.Fprintf(mac, "orch hash\n%s\n%s", job, stored)
	sum := hex.EncodeToString(mac.Sum(nil))
	return sum[:min(len(stored), len(sum))]
}

// ETag returns the ETag of j. A reader that may change j gets the stored ETag, which it needs for conditional writes.
func (r *Reader) ETag(j api.Job) string {
	if r.who.Has(j) {
		return j.ETag
	}
	generation, sum, ok := strings.Cut(j.ETag, "-")
	if !ok {
		return r.hash(j.Name, j.ETag)
	}
	return generation + "-" + r.hash(j.Name, sum)
}

// Labels returns the labels of j, with keyed hashes of build arguments and of the variables of pre_start steps. A reader that may change j
// gets the stored labels, because a deploy compares them and writes them back.
func (r *Reader) Labels(j api.Job) map[string]string {
	if r.who.Has(j) {
		return j.Labels
	}
	labels := maps.Clone(j.Labels)
	for _, name := range []string{api.LabelBuild, api.LabelPreStart} {
		if stored, ok := labels[name]; ok {
			labels[name] = r.hash(j.Name, stored)
		}
	}
	return labels
}
