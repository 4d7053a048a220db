package httpproxy

import (
	"maps"
	"slices"
)

// Set applies the changes in a table. Requests that are under way go on.
func (p *Proxy) Set(t Table) {
	p.mu.Lock()
	defer p.mu.Unlock()

	// Guards and counters span all sites of a job, so these are built again together.
	names, jobs := p.storeSites(t)
	for job := range jobs {
		maps.Copy(names, p.sitesOfJob[job])
	}

	next := &routing{sites: p.routing.Load().sites, trusted: t.Trusted, outdated: make(chan struct{})}
	build := builder{Proxy: p, table: t, logged: map[*versionLog]bool{}, distrusts: map[string]distrust{}}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if old := next.sites.Get(name); old != nil {
			p.releaseBackends(old.routes...)
		}
		if s, exists := p.sites[name]; exists {
			next.sites.Set(name, build.site(s))
		} else {
			next.sites.Delete(name)
		}
	}

	for job := range jobs {
		if len(p.sitesOfJob[job]) == 0 {
			delete(p.sitesOfJob, job)
			delete(p.counters, job)
			continue
		}
		for _, v := range p.counters[job].versions {
			v.idle = !build.logged[v]
		}
	}

	close(p.routing.Swap(next).outdated)
	p.closeUnusedBackends(t)
}

// storeSites records the changes in a table. It returns the names of the changed sites, and the jobs
// that had or have a route there.
func (p *Proxy) storeSites(t Table) (names, jobs map[string]bool) {
	names, jobs = map[string]bool{}, map[string]bool{}
	remove := func(name string) {
		names[name] = true
		for _, r := range p.sites[name].Routes {
			jobs[r.Job] = true
			delete(p.sitesOfJob[r.Job], name)
		}
		delete(p.sites, name)
	}

	for _, name := range t.Removed {
		remove(name)
	}
	for _, s := range t.Sites {
		remove(s.Name)
		p.sites[s.Name] = s
		for _, r := range s.Routes {
			jobs[r.Job] = true
			if p.sitesOfJob[r.Job] == nil {
				p.sitesOfJob[r.Job] = map[string]bool{}
			}
			p.sitesOfJob[r.Job][s.Name] = true
		}
	}

	// Links change rarely, as when an agent reloads, and may concern any site.
	if !maps.Equal(p.links, t.Links) {
		p.links = maps.Clone(t.Links)
		for name := range p.sites {
			names[name] = true
		}
	}
	return names, jobs
}

// releaseBackends notes that the routes no longer lead to their backends.
func (p *Proxy) releaseBackends(routes ...*route) {
	for _, r := range routes {
		for _, b := range r.backends {
			b.routes--
			p.released[b] = true
		}
		if r.login != nil {
			p.releaseBackends(r.login)
		}
	}
}

// closeUnusedBackends ends the connections of backends without a route, as far as no request can
// still succeed on them.
func (p *Proxy) closeUnusedBackends(t Table) {
	for b := range p.released {
		if b.routes > 0 {
			delete(p.released, b)
			continue
		}

		if !b.key.outside && t.Gone(b.key.Node) {
			b.disconnect()
		} else {
			if t.Silent != nil && t.Silent(b.key.Node) {
				b.abandonReads()
			}
			b.pooled.CloseIdleConnections()
			if b.Open() > 0 {
				continue // its node may still die
			}
		}
		delete(p.released, b)
		delete(p.backends, b.key)
	}
}

// A builder makes the routes for one call of Set. Its user holds the mutex of the Proxy.
type builder struct {
	*Proxy
	table     Table
	logged    map[*versionLog]bool // the versions that have a ready task
	distrusts map[string]distrust  // the results of distrustOfJob
}

// site returns s in the form that requests need.
func (b builder) site(s Site) *site {
	var ofSite distrust
	for _, r := range s.Routes {
		ofSite = ofSite.and(distrustOf(r.Guards))

		// A public path of a private site must not lead to the others, as in /public/../admin.
		if r.Guards.Private != s.Routes[0].Guards.Private {
			ofSite.nearGuard = true
		}
	}

	made := &site{name: s.Name, plain: s.Plain}
	for _, r := range withLoginRoutes(s.Routes) {
		to := b.route(s.Name, r)
		to.distrust = ofSite.and(b.distrustOfJob(r.Job))
		to.noteVersions(b.routing.Load().sites.Get(s.Name).route(r.Path), b.table)
		made.routes = append(made.routes, to)
	}
	slices.SortFunc(made.routes, func(a, b *route) int { return len(b.Path) - len(a.Path) })
	return made
}

// distrustOfJob returns what follows from the guards of a job's routes at all sites.
func (b builder) distrustOfJob(job string) distrust {
	sum, known := b.distrusts[job]
	if known {
		return sum
	}

	for name := range b.sitesOfJob[job] {
		for _, r := range b.sites[name].Routes {
			if r.Job == job {
				sum = sum.and(distrustOf(r.Guards))
			}
		}
	}
	b.distrusts[job] = sum
	return sum
}

// route returns r, a route of the named site, in the form that requests need.
func (b builder) route(site string, r Route) *route {
	if b.counters[r.Job] == nil {
		b.counters[r.Job] = newCounter(r.Job)
	}
	to := &route{Route: r, counter: b.counters[r.Job], terms: r.Guards.fingerprint(), versions: map[*backend]*versionLog{}}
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
		b.backends[key].routes++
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
