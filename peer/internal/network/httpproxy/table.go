package httpproxy

import (
	"cmp"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/urlpath"
)

// A Table says which sites there are, and which tasks are ready for them.
type Table struct {
	Sites   []Site
	Trusted []netip.Prefix // the proxies whose headers about their clients are believed
	// Gone reports whether a node does not answer. Requests that wait for its tasks end, and are repeated if they can be.
	Gone func(api.NodeID) bool
	// Silent reports whether a node may be gone. If its task is not ready, only the requests that can be repeated end. It may be nil.
	Silent func(api.NodeID) bool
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
	Canaries []Task          // those of Tasks that run that version
	Versions map[Task]string // the template hash of each of Tasks

	Guards       Guards
	RedirectPath string      // replaces Path in the URL to which clients are sent, or is ""
	To           *url.URL    // a server outside the cluster that takes the place of Tasks, or nil; its path comes before that of a request
	TLS          bool        // the tasks, or that server, speak TLS with a certificate that is not verified
	Strip        bool        // tasks get the path without Path
	Sticky       bool        // a cookie keeps each client with its task
	Headers      http.Header // replace those of each answer; an empty value deletes one

	isLogin bool // Path is a Login.Prefix, and Tasks are those of that service
}

func (r *Route) redirects() bool { return r.Redirect != "" || r.RedirectPath != "" }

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
	Route
	distrust
	loose    string // Path, see loosePath
	terms    string // a request that waits can change only to a route with the same
	cookie   string // the name of that for Sticky
	login    *route // to the tasks of Guards.Login, or nil
	backends []*backend
	counter  *counter
	trial    *trial // nil if the job has no canaries
	canaries []*backend
	versions map[*backend]*versionLog
}

// Set replaces the table. Requests that are under way go on.
func (p *Proxy) Set(t Table) {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := &routing{sites: make(map[string]*site, len(t.Sites)), trusted: t.Trusted, outdated: make(chan struct{})}
	build := builder{Proxy: p, table: t, ready: map[backendKey]bool{}, counted: map[string]*counter{}, logged: map[*versionLog]bool{}}
	bySite, byJob := distrusts(t.Sites)
	for _, s := range t.Sites {
		made := &site{name: s.Name, plain: s.Plain}
		for _, r := range withLoginRoutes(s.Routes) {
			to := build.route(s.Name, r)
			to.distrust = bySite[s.Name].and(byJob[r.Job])
			made.routes = append(made.routes, to)
		}
		slices.SortFunc(made.routes, func(a, b *route) int { return len(b.Path) - len(a.Path) })
		next.sites[s.Name] = made
		if !s.Plain {
			next.secure = append(next.secure, s.Name)
		}
	}
	p.counters = build.counted
	for _, c := range p.counters {
		for _, v := range c.versions {
			v.idle = !build.logged[v]
		}
	}
	close(p.routing.Swap(next).outdated)
	maps.DeleteFunc(p.backends, func(key backendKey, b *backend) bool {
		switch {
		case build.ready[key]:
			return false
		case !key.outside && t.Gone(key.Node):
			b.disconnect()
			return true
		case t.Silent != nil && t.Silent(key.Node):
			b.abandonReads()
		}
		b.pooled.CloseIdleConnections()
		return b.Open() == 0 // else its node may still die
	})
}

// A builder makes the routes of one table, and notes which backends and counters they use. Its user holds the mutex of the Proxy.
type builder struct {
	*Proxy
	table   Table
	ready   map[backendKey]bool
	counted map[string]*counter
	logged  map[*versionLog]bool
}

// route returns r, a route of the named site, in the form that requests need.
func (b builder) route(site string, r Route) *route {
	if b.counted[r.Job] == nil {
		b.counted[r.Job] = cmp.Or(b.counters[r.Job], newCounter(r.Job))
	}
	to := &route{Route: r, counter: b.counted[r.Job], terms: r.Guards.fingerprint(), versions: map[*backend]*versionLog{}}
	to.loose, _ = loosePath(r.Path) // if it fails, so does that of each request
	if r.Strip || r.isLogin {
		to.terms += " " + r.Path
	}
	if r.To != nil {
		to.terms += " " + r.To.String()
	}
	if r.Sticky {
		to.cookie = stickyCookie(r.Job)
	}
	if !r.isLogin && r.To == nil {
		to.trial = to.counter.trialFor(r)
	}
	if login := r.Guards.Login; login != nil {
		to.login = b.route(site, Route{Job: r.Job, Runs: login.Runs, Tasks: login.Tasks, isLogin: true})
	}
	for _, key := range b.table.backendKeys(site, r) {
		if b.backends[key] == nil {
			b.backends[key] = newBackend(key, b.dial)
		}
		b.ready[key] = true
		to.backends = append(to.backends, b.backends[key])
		if hash := r.Versions[key.Task]; hash != "" {
			log := to.counter.versionLog(hash)
			to.versions[b.backends[key]] = log
			b.logged[log] = true
		}
		if slices.Contains(r.Canaries, key.Task) {
			to.canaries = append(to.canaries, b.backends[key])
		}
	}
	return to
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
		if urlpath.IsBelow(path, r.Path) {
			return r
		}
	}
	return nil
}
