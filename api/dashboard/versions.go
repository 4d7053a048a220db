package dashboard

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A version is one version of a job, as one viewer sees it.
type version struct {
	api.Generation
	Job     string
	Written time.Time // when its specification was
	Spec    api.Job   // with all values, so templates must not show it
	MayRoll bool      // the viewer may go back to it
	// Shadowed says that its number does not name it: a later version has the same, or it has had no effect.
	Shadowed bool
}

// versionsOf returns the versions of a job that the node knows, newest first.
func (p *Page) versionsOf(ctx context.Context, job api.Job) (all []version, err error) {
	history, err := fetch(ctx, p.service.History, job.Name)
	if err != nil {
		return nil, err
	}
	who := viewerOf(ctx)
	taken := map[uint64]bool{}
	for _, g := range history {
		spec, err := p.service.Generation(ctx, job.Name, g.ETag)
		if api.CodeOf(err) == api.JobNotFound { // the node has forgotten it meanwhile
			continue
		}
		if err != nil {
			return nil, err
		}
		spec = redacted(ctx, spec)
		v := version{Generation: g, Job: job.Name, Written: g.Time, Spec: spec}
		v.Shadowed = taken[g.Generation] || g.State == "void"
		differs := g.State != "current" && len(spec.Differs(job)) > 0
		v.MayRoll = differs && g.State != "failed" && who.Has(job) && who.mayRun(spec)
		taken[g.Generation] = taken[g.Generation] || !v.Shadowed
		all = append(all, v)
	}
	return all, nil
}

// withoutRepeats lets a version that has changed nothing, such as the one that each run of a schedule makes, stand for the one before it.
// It keeps its number and state, and takes the rest of that one.
func withoutRepeats(all []version) (kept []version) {
	for _, v := range all {
		last := len(kept) - 1
		if last < 0 || len(kept[last].Changed) > 0 || kept[last].State == "void" || v.State != "replaced" {
			kept = append(kept, v)
			continue
		}
		later := &kept[last]
		later.Changed, later.Token = v.Changed, v.Token
		later.Writer, later.WriterName = v.Writer, v.WriterName
		later.Written = v.Written
	}
	return kept
}

// Number returns the number by which people know v.
func (v version) Number() string { return strconv.FormatUint(v.Generation.Generation, 10) }

// Key names v in the address of its view. An ETag cannot, since it lets readers guess the values of variables.
func (v version) Key() string {
	if v.Shadowed {
		return v.Number() + "." + strconv.FormatInt(v.Time.UnixMilli(), 10)
	}
	return v.Number()
}

// Link returns the address of the view of v.
func (v version) Link() string { return "?spec=" + url.QueryEscape(v.Job) + "&version=" + v.Key() }

// Argument names v for orch rollback.
func (v version) Argument() string {
	if v.Shadowed {
		return v.ETag
	}
	return v.Number()
}

// Word returns the state of v as the dashboard words it.
func (v version) Word() string {
	switch {
	case v.State == "void":
		return "without effect"
	case v.State == "current" && v.Spec.Update.Canary > 0:
		return "paused at canary"
	case v.State == "canary":
		return "canaries only"
	case v.Unproven:
		return "never healthy"
	}
	return v.State
}

// Warning returns what to know before going back to v, or "".
func (v version) Warning() string {
	if v.Unproven {
		return "No task has ever run successfully with this version."
	}
	return ""
}

// Class returns the CSS class for the state of v.
func (v version) Class() string {
	switch {
	case v.State == "failed":
		return "bad"
	case v.State != "current":
		return "off"
	case v.Spec.Update.Canary > 0:
		return "busy"
	}
	return "ok"
}

// secrecy says whether a view shows the values of variables. They are hidden even from those who may see them until they ask, since
// screens are shared and photographed.
type secrecy struct {
	MayShow, Shown bool
	Link           string // the address of the view without values
}

func newSecrecy(r request, mayShow bool, link string) secrecy {
	return secrecy{MayShow: mayShow, Shown: mayShow && r.Has("values"), Link: link}
}

// token returns the token whose view of specifications is shown to who.
func (s secrecy) token(who viewer) api.Token {
	if s.Shown {
		return who.Token
	}
	return api.Token{Role: api.ReadRole}
}

// specView shows one version of a job: its specification, and how it differs from the one before and from the current one.
type specView struct {
	version
	Project  string
	Secrecy  secrecy
	Sections []section
	Before   *version // nil if the node knows none
	Changes  []section
	WayBack  []section // what differs from the current version to this one
}

func (p *Page) spec(ctx context.Context, r request) (view, error) {
	job, err := fetch(ctx, p.service.Job, r.Get("spec"))
	if err != nil {
		return view{}, err
	}
	all, err := p.versionsOf(ctx, job)
	if err != nil {
		return view{}, err
	}
	key := r.Get("version")
	at := slices.IndexFunc(all, func(v version) bool { return v.Key() == key || key == "" && v.State == "current" })
	if at < 0 {
		return view{}, api.Errorf(api.JobNotFound, "version %.40q of job %s not found on this node", key, job.Name).
			WithHint("the job's page lists the versions on this node; other nodes may have more")
	}
	who := viewerOf(ctx)
	s := specView{version: all[at], Project: job.Project(), Secrecy: newSecrecy(r, who.Has(job), all[at].Link())}
	reader := s.Secrecy.token(who)
	s.Sections = specification(s.Spec, reader)
	if at+1 < len(all) {
		s.Before = &all[at+1]
		s.Changes = differences(s.Before.Spec, s.Spec, reader)
	}
	s.WayBack = differences(job, s.Spec, reader)
	return view{Title: job.Name + ", version " + s.Number(), Tab: "jobs", Name: "spec.html", Data: s}, nil
}
