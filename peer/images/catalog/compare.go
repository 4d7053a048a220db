package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// A Job is one whose image has a tag.
type Job struct {
	api.Job
	Owners   []api.NodeID // the nodes that have its tasks
	Updating bool         // some tasks still run another version
}

// blank returns what is known of the image of j without asking anybody.
func (j Job) blank() api.JobImage {
	return api.JobImage{Job: j.Name, Project: j.Project(), Image: j.Image, State: api.ImagePending, Running: j.Digest}
}

// A comparison has the images that decide whether a job is outdated.
type comparison struct {
	job     Job
	name    name   // without the job's digest
	running []Held // what its tasks run, or would run
	tagged  []Held // what its tag means on the nodes
	silence string // why not all that its tasks run is known, or ""
}

// compare returns the images of s that decide about j. The tasks of a job without a digest run what the tag meant on their nodes when
// they started.
func (s Stock) compare(j Job) comparison {
	c := comparison{job: j, name: parseName(j.Image)}
	pinned := name{digest: j.Digest}
	// The images of old tasks say nothing about the job's tag, and the tag of a build always means the same image.
	byTasks := j.Digest == "" && !j.Updating && j.BuildID() == ""
	for _, h := range s.Images {
		if h.is(c.name) {
			c.tagged = append(c.tagged, h)
		}
		if h.is(pinned) || byTasks && slices.Contains(h.Jobs, j.Name) {
			c.running = append(c.running, h)
		}
	}
	if j.Digest != "" {
		return c
	}
	if len(c.running) == 0 {
		c.running = c.tagged
	}
	if i := slices.IndexFunc(s.Missing, func(n api.SilentNode) bool { return slices.Contains(j.Owners, n.Node) }); i >= 0 {
		c.silence = s.Missing[i].Reason
	}
	return c
}

// needsRegistry reports whether a registry says what the tag means. That is not so for an image that was built or loaded on a node:
// the registry may have a stranger's under that name.
func (c comparison) needsRegistry() bool {
	isPulled := func(h Held) bool { // a job gets a digest only from a registry that has confirmed its image
		return len(h.digestsIn(c.name.repository)) > 0 && (!h.Unverified || c.job.Digest != "")
	}
	switch {
	case c.job.Pull == "never":
		return false
	case len(c.running) > 0:
		return !slices.ContainsFunc(c.running, func(h Held) bool { return !isPulled(h) })
	}
	return c.job.Digest != "" && (len(c.tagged) == 0 || slices.ContainsFunc(c.tagged, isPulled))
}

// originQuestions returns the digests that the registry has to confirm before the images of a job without a digest count as pulled.
// Some engines cannot tell a pulled image from a local build.
func (c comparison) originQuestions() (questions []question) {
	if c.job.Pull == "never" || c.job.Digest != "" {
		return nil
	}
	for _, h := range c.running {
		digests := h.digestsIn(c.name.repository)
		if len(digests) == 0 {
			return nil // the image is known to be local
		}
		if h.Unverified {
			questions = append(questions, question{image: c.name.repository + "@" + digests[0]})
		}
	}
	return questions
}

// verdict decides by the registry if the job's images came from there, and otherwise by the nodes, which were asked at that time.
func (c comparison) verdict(answers map[question]answer, at time.Time) api.JobImage {
	origins := c.originQuestions()
	for _, q := range origins {
		err := answers[q].err
		if err == nil {
			continue
		}

		// Most local builds have names on Docker Hub, which refuses a request for a repository that does not exist.
		isUnknownToHub := errors.Is(err, runtime.ErrRefused) && c.name.registry == "docker.io"
		isLocal := cerrdefs.IsNotFound(err) || isUnknownToHub
		if !isLocal {
			c.silence = fmt.Sprintf("cannot query registry %s, from which the image may have been pulled: %v", c.name.registry, err)
		}
		return c.byNodes(at)
	}

	if c.needsRegistry() || len(origins) > 0 {
		return c.byRegistry(answers[c.question()])
	}
	return c.byNodes(at)
}

// An answer is what a registry has said of a tag.
type answer struct {
	digest string
	err    error
	at     time.Time
}

// byRegistry decides by the answer of the registry.
func (c comparison) byRegistry(a answer) api.JobImage {
	out := c.job.blank()
	out.Source, out.Checked, out.Latest, out.State = c.name.registry, a.at, a.digest, api.ImageCurrent
	if a.err != nil {
		return unknown(out, fmt.Sprintf("cannot query registry %s: %v", c.name.registry, a.err))
	}
	isOld := func(h Held) bool { return !slices.Contains(h.digestsIn(c.name.repository), a.digest) }
	old := slices.IndexFunc(c.running, isOld)
	switch {
	case c.job.Digest == a.digest:
		return out
	case old < 0 && len(c.running) > 0:
		out.Running = a.digest
		return c.unlessSilent(out)
	case c.job.Digest == "":
		out.Running = cmp.Or(c.running[old].digestsIn(c.name.repository)...)
	}
	out.State, out.Hint = api.ImageOutdated, c.update()
	if c.job.Project() != "" { // a deploy also runs the steps before the start, such as migrations
		out.Hint = "orch deploy --pull, in the directory of project " + c.job.Project()
	}
	return out
}

// byNodes decides by what the tag means on the nodes, which were asked at that time.
func (c comparison) byNodes(at time.Time) api.JobImage {
	out := c.job.blank()
	out.Checked, out.State = at, api.ImageCurrent
	if len(c.tagged) == 0 {
		return unknown(out, cmp.Or(c.silence, "image not found on any reachable node"))
	}
	latest := slices.MaxFunc(c.tagged, func(a, b Held) int { return a.Created.Compare(b.Created) })
	isOutdated := len(c.running) == 0
	for _, r := range c.running {
		out.Running = cmp.Or(c.job.Digest, r.ID)
		if successor, ok := c.successorOf(r); ok {
			latest, isOutdated = successor, true
			break
		}
	}
	out.Source, out.Latest = "node "+latest.Node, latest.ID
	if !isOutdated {
		for _, r := range c.running {
			for _, t := range c.tagged {
				if _, known := c.isSame(t, r); !known {
					why := fmt.Sprintf("cannot compare the images on %s and %s: the content of one is unknown", r.Node, t.Node)
					return unknown(out, why)
				}
			}
		}

		out.Latest = out.Running
		return c.unlessSilent(out)
	}
	then := c.update()
	if c.job.Digest == "" {
		then = "orch restart " + c.job.Name
	}
	out.State, out.Hint = api.ImageOutdated, fmt.Sprintf("orch image push %s on node %s, then %s", c.job.Image, latest.Node, then)
	return out
}

// successorOf returns the newest image that has taken the tag from r. An older image does so only if the tag means r nowhere, since a
// node may have missed a push.
func (c comparison) successorOf(r Held) (Held, bool) {
	mayBeSame := func(t Held) bool {
		same, known := c.isSame(t, r)
		return same || !known
	}
	others := slices.DeleteFunc(slices.Clone(c.tagged), mayBeSame)
	if len(others) == 0 {
		return Held{}, false
	}
	newest := slices.MaxFunc(others, func(a, b Held) int { return a.Created.Compare(b.Created) })
	return newest, len(others) == len(c.tagged) || !newest.Created.Before(r.Created)
}

// isSame reports whether the tagged image t is the running image r, and whether that is known. Engines may give one image different IDs, so
// images are told apart by their content. If the content is unknown, as it may be for an image from a registry, the time of the build
// decides. An incomplete image has neither.
func (c comparison) isSame(t, r Held) (same, known bool) {
	switch {
	case t.Content != "" && r.Content != "":
		return t.Content == r.Content, true
	case t.ID == r.ID:
		return true, true
	case t.Node == r.Node || c.isBeside(t, r):
		return false, true
	case t.Created.IsZero() || r.Created.IsZero():
		return false, false
	}
	return t.Created.Equal(r.Created), true
}

// isBeside reports whether the node of t runs r too.
func (c comparison) isBeside(t, r Held) bool {
	return slices.ContainsFunc(c.running, func(h Held) bool { return h.Node == t.Node && h.ID == r.ID })
}

// update returns the command that gives the job what its tag means now.
func (c comparison) update() string {
	return fmt.Sprintf("orch update %s --image %s", c.job.Name, c.job.Image)
}

// unlessSilent returns out, which is current, unless a task may run something else.
func (c comparison) unlessSilent(out api.JobImage) api.JobImage {
	if c.silence != "" {
		return unknown(out, c.silence)
	}
	return out
}

func unknown(out api.JobImage, reason string) api.JobImage {
	out.State, out.Reason = api.ImageUnknown, reason
	return out
}
