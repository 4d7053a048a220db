package soak

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// specVar is the variable with the name of the specification that a task was started with.
const specVar = "LAB_SPEC"

// want is the state of a job that a request asks for.
type want struct {
	gone     bool   // removed
	spec     string // unique to the request that set it
	replicas int
	stopped  bool
}

func (w want) String() string {
	switch {
	case w.gone:
		return "gone"
	case w.stopped:
		return fmt.Sprintf("spec %s × %d, stopped", w.spec, w.replicas)
	}
	return fmt.Sprintf("spec %s × %d", w.spec, w.replicas)
}

// wantOf returns the state of a job as a node has it; nil is a job that it does not have.
func wantOf(j *api.Job) want {
	if j == nil {
		return want{gone: true}
	}
	return want{spec: j.Env[specVar], replicas: j.Replicas, stopped: j.Status != nil && j.Status.State == api.JobStopped}
}

// A claim is a version of a job that may be the current one.
type claim struct {
	want
	incarnation int64  // the job's incarnation, as in its ID: when it was created, in milliseconds; 0 if not known
	version     uint64 // within the incarnation
	etag        string // "" if not known
}

// claimOf returns the version that a node has. For nil, a removed job, only gone is set.
func claimOf(j *api.Job) claim {
	c := claim{want: wantOf(j)}
	if j != nil {
		_, ms, _ := strings.Cut(strings.TrimPrefix(j.ID, j.Name), "-")
		c.incarnation, _ = strconv.ParseInt(ms, 10, 64) // on an error it is 0, not known
		c.version, c.etag = j.Generation, j.ETag
	}
	return c
}

// mayBeat reports whether the nodes may settle on c although o was acknowledged after it. An unknown incarnation may be a later one, a
// removal holds for its whole incarnation, and of two changes with the same version either may win.
func (c claim) mayBeat(o claim) bool {
	switch {
	case c.incarnation == 0:
		return !c.gone
	case c.incarnation != o.incarnation:
		return c.incarnation > o.incarnation
	case c.gone || o.gone:
		return c.gone && !o.gone
	}
	return c.version >= o.version
}

// A journal notes the workload's requests and their responses, and from them which versions of each job may be current.
type journal struct {
	mu   sync.Mutex // guards what follows
	jobs map[string]*account
}

// An account is the journal of one job.
type account struct {
	name string
	// claims are the versions that may be current. The first was acknowledged last; the others
	// are of requests without a clear answer.
	claims []claim
	// under are the versions that may be current if a disk is lost while the first claim is on
	// fewer disks than promised.
	under   []claim
	ackedAt time.Time
	changes int // number of requests noted
}

func newJournal(names []string) *journal {
	jn := &journal{jobs: map[string]*account{}}
	for _, n := range names {
		jn.jobs[n] = &account{name: n, claims: []claim{{gone: true}}}
	}
	return jn
}

// may returns the versions of a job that may be current.
func (jn *journal) may(name string) []claim {
	jn.mu.Lock()
	defer jn.mu.Unlock()
	return slices.Clone(jn.jobs[name].claims)
}

// acknowledged notes that a write of c has succeeded. If it is not durable, earlier versions may come back when a disk is lost.
func (jn *journal) acknowledged(name string, c claim, durable bool, now time.Time) {
	jn.mu.Lock()
	defer jn.mu.Unlock()
	a := jn.jobs[name]
	if durable {
		a.under = nil
	} else {
		a.under = append(a.under, a.claims...)
	}
	a.claims = append([]claim{c}, slices.DeleteFunc(slices.Clone(a.claims), func(o claim) bool { return !o.mayBeat(c) })...)
	a.ackedAt = now
	a.changes++
}

// doubted notes a request without a response, or with one that leaves open whether it was executed.
func (jn *journal) doubted(name string, c claim) {
	jn.mu.Lock()
	defer jn.mu.Unlock()
	a := jn.jobs[name]
	a.claims = append(a.claims, c)
	a.changes++
}

// seen notes what a node has of a job, and returns the claim that matches it. It returns false
// if none does, for example because the node has missed a change.
func (jn *journal) seen(name string, got *api.Job) (claim, bool) {
	jn.mu.Lock()
	defer jn.mu.Unlock()
	a := jn.jobs[name]
	i := a.find(claimOf(got))
	if i < 0 {
		return claim{}, false
	}
	if got != nil {
		a.claims[i] = claimOf(got) // its incarnation and version are known now
	}
	return a.claims[i], true
}

// find returns the index of the claim that matches c, which a node has, or -1. Acknowledged claims are compared by their ETags, others
// by incarnation and version.
func (a *account) find(c claim) int {
	return slices.IndexFunc(a.claims, func(o claim) bool {
		switch {
		case o.want != c.want:
			return false
		case o.gone || o.incarnation == 0:
			return true
		case o.etag != "":
			return o.etag == c.etag
		}
		return o.incarnation == c.incarnation && o.version == c.version
	})
}

// spread notes that all nodes had the same jobs at some time after before. So what had been
// acknowledged by then is on enough disks.
func (jn *journal) spread(before time.Time) {
	jn.mu.Lock()
	defer jn.mu.Unlock()
	for _, a := range jn.jobs {
		if a.ackedAt.Before(before) {
			a.under = nil
		}
	}
}

// destroyed notes that a disk was lost. Writes on fewer disks than promised may be lost with it.
func (jn *journal) destroyed() {
	jn.mu.Lock()
	defer jn.mu.Unlock()
	for _, a := range jn.jobs {
		a.claims = append(a.claims, a.under...)
		a.under = nil
	}
}

// judge returns an error unless got, the job as all nodes have it, is one of the versions that may be current.
func (jn *journal) judge(name string, got *api.Job) error {
	jn.mu.Lock()
	defer jn.mu.Unlock()
	a := jn.jobs[name]
	if a == nil {
		return fmt.Errorf("job %s was never asked for", name)
	}
	c := claimOf(got)
	if a.find(c) >= 0 {
		return nil
	}
	may := make([]string, len(a.claims))
	for i, o := range a.claims {
		may[i] = o.String()
		if o.etag != "" {
			may[i] += " (" + o.etag + ")"
		}
	}
	what := "is not as acknowledged"
	switch {
	case c.gone:
		what = "is lost"
	case a.claims[0].gone:
		what = "is back though it was removed"
	}
	return fmt.Errorf("job %s %s: it is %s (%s), and may be: %s", name, what, c, c.etag, strings.Join(may, "; or "))
}

// open counts the jobs of which more than one version may be current.
func (jn *journal) open() int {
	jn.mu.Lock()
	defer jn.mu.Unlock()
	n := 0
	for _, a := range jn.jobs {
		if len(a.claims) > 1 {
			n++
		}
	}
	return n
}
