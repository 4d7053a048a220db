package httpproxy

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A Table says which sites there are, and which tasks are ready for them.
type Table struct {
	Sites   []Site
	Trusted []netip.Prefix // the proxies whose headers about their clients are believed
	// Gone reports whether a node does not answer. Requests that wait for its tasks end, and are repeated if they can be.
	Gone func(api.NodeID) bool
	// Links has a number for the way to each node. When that changes, the pooled connections to its tasks get no more requests.
	Links map[api.NodeID]int
}

// A Site is one name, which may begin with "*." for any one label.
type Site struct {
	Name   string
	Plain  bool // it has no TLS
	Routes []Route
}

// A Route leads a path, and all below it, to the tasks of a job.
type Route struct {
	Path     string // without a slash at the end
	Job      string
	Runs     bool   // the job should run, so a request waits for its tasks
	H2C      bool   // the tasks speak HTTP/2 without TLS
	Redirect string // the name to which clients are sent instead, or ""
	Tasks    []Task // those that are ready
	// Trial names the version that the job's canaries run, or is "". Their requests are counted anew when it changes.
	Trial    string
	Canaries []Task // those of Tasks that run that version
}

// routing is a Table in the form that requests need. It is immutable.
type routing struct {
	sites    map[string]*site
	secure   []string // the names of the sites with TLS, in the order of the Table
	trusted  []netip.Prefix
	outdated chan struct{} // closed when the next one is there
}

type site struct {
	name   string
	plain  bool
	routes []*route // the longest path first
}

type route struct {
	path, redirect string
	runs, h2c      bool
	backends       []*backend
	counter        *counter
	trial          *trial // nil if the job has no canaries
	canaries       []*backend
}

// Set replaces the table. Requests that are under way go on.
func (p *Proxy) Set(t Table) {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := &routing{sites: make(map[string]*site, len(t.Sites)), trusted: t.Trusted, outdated: make(chan struct{})}
	ready, counters := map[backendKey]bool{}, map[string]*counter{}
	for _, s := range t.Sites {
		made := &site{name: s.Name, plain: s.Plain}
		for _, r := range s.Routes {
			if counters[r.Job] == nil {
				counters[r.Job] = cmp.Or(p.counters[r.Job], newCounter(r.Job))
			}
			to := &route{path: r.Path, redirect: r.Redirect, runs: r.Runs, h2c: r.H2C, counter: counters[r.Job]}
			to.trial = to.counter.trialFor(r)
			for _, task := range r.Tasks {
				key := backendKey{task, r.H2C, t.Links[task.Node]}
				if p.backends[key] == nil {
					p.backends[key] = newBackend(key, p.cfg.Dial)
				}
				to.backends, ready[key] = append(to.backends, p.backends[key]), true
				if slices.Contains(r.Canaries, task) {
					to.canaries = append(to.canaries, p.backends[key])
				}
			}
			made.routes = append(made.routes, to)
		}
		slices.SortFunc(made.routes, func(a, b *route) int { return len(b.path) - len(a.path) })
		next.sites[s.Name] = made
		if !s.Plain {
			next.secure = append(next.secure, s.Name)
		}
	}
	p.counters = counters
	close(p.routing.Swap(next).outdated)
	maps.DeleteFunc(p.backends, func(key backendKey, b *backend) bool {
		switch {
		case ready[key]:
			return false
		case t.Gone(key.Node):
			b.disconnect()
			return true
		}
		b.pooled.CloseIdleConnections()
		return b.Open() == 0 // else its node may still die
	})
}

// hostName returns the name in the header Host, or in a handshake, as DNS compares it.
func hostName(host string) string {
	name, _, _ := strings.Cut(host, ":")
	return strings.TrimSuffix(strings.ToLower(name), ".")
}

// site returns the site for the header Host or the name in a handshake, or nil.
func (t *routing) site(host string) *site {
	name := hostName(host)
	if s := t.sites[name]; s != nil {
		return s
	}
	if _, rest, ok := strings.Cut(name, "."); ok && api.ValidDomainName(name) {
		return t.sites["*."+rest]
	}
	return nil
}

// route returns the route of a path, or nil. The site may be nil.
func (s *site) route(path string) *route {
	if s == nil {
		return nil
	}
	for _, r := range s.routes {
		if rest, ok := strings.CutPrefix(path, r.path); ok && (rest == "" || rest[0] == '/') {
			return r
		}
	}
	return nil
}
