package rights

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A job that holds a name receives the traffic meant for it, so a token must not take the names of other projects.

// checkJobName returns a Forbidden error if a job name starts with the prefix of another project. orch deploy gives such names to that
// project's jobs, and other programs may connect to them.
func (c *Cluster) checkJobName(token api.Token, name string) error {
	if owner := c.projectByPrefix(token, name, jobSeparator); owner != "" && !slices.Contains(token.Projects, owner) {
		return foreignNameError(token, name, owner)
	}
	return nil
}

// checkDNSNames returns a Forbidden error if the job would answer to another project's DNS name on a shared network. Names that the job
// already has on that network are allowed. The current spec is nil for a new job.
func (c *Cluster) checkDNSNames(token api.Token, current, next *api.Job) error {
	for _, network := range next.Networks() {
		if err := c.checkDNSNamesOn(token, current, next, network); err != nil {
			return err
		}
	}

	for contest := range c.Contests(current, next) {
		// An admin may have taken the job off the network in order to give its name to another job, as an alias.
		displacesAlias := contest.Displaces && hasAlias(contest.Holder, contest.Name)
		if !displacesAlias && c.hadName(contest.Name, contest.Client.Networks()...) {
			continue
		}

		// A younger job gets the name once the holder stops. That is accepted for two services of the same name, and for a client that
		// has joined the job's own network, because many projects have a "web" behind one proxy.
		isAlias := hasAlias(next, contest.Name) || hasAlias(contest.Holder, contest.Name)
		takesAliasLater := isAlias && !c.ownsNetwork(token, contest.Network)
		if (contest.Displaces || takesAliasLater) && !token.Has(*contest.Holder) {
			return contest.refusal(token, next)
		}
	}

	for _, name := range dnsNames(next) {
		hasName := func(version *api.Job) bool { return version != nil && slices.Contains(dnsNames(version), name) }
		if hasName(current) || slices.ContainsFunc(c.History, hasName) {
			continue
		}
		if err := c.checkQualifiedName(token, projectOf(next), name); err != nil {
			return err
		}
	}
	return nil
}

// hadName reports whether a version in the job's history answers to the name on one of the networks. The job may have such a name again,
// so that a token can roll back its project, or remove it and deploy it again.
func (c *Cluster) hadName(name string, networks ...string) bool {
	isListed := func(network string) bool { return slices.Contains(networks, network) }
	return slices.ContainsFunc(c.History, func(version *api.Job) bool {
		return answersTo(version, name) && slices.ContainsFunc(version.Networks(), isListed)
	})
}

// checkQualifiedName returns a Forbidden error if a name in a project has a qualified form that another project owns. These forms resolve
// on every network: with the alias eu-db-1, a job of shop would answer to shop-eu-db-1, which is a container of shop-eu.
func (c *Cluster) checkQualifiedName(token api.Token, project, name string) error {
	for _, form := range []string{name, project + jobSeparator + name, project + resourceSeparator + name} {
		owner := c.projectByPrefix(token, form, anySeparator)
		if hasProjectPrefix(form, project, anySeparator) && !slices.Contains(token.Projects, owner) {
			return foreignNameError(token, form, owner)
		}
	}

	// The service "tasks" of a project "db" would hide the tasks of every service "db".
	if name == "tasks" {
		for _, other := range c.currentSpecs() {
			if !token.Has(*other) && answersTo(other, project) {
				return foreignNameError(token, name+"."+project, projectOf(other))
			}
		}
	}
	return nil
}

func foreignNameError(token api.Token, name, owner string) error {
	return api.Errorf(api.Forbidden, "the name %s belongs to project %s, but token %s is limited to %s",
		name, owner, token.Name, projects(token)).WithHint("choose another name")
}

// checkDNSNamesOn returns a Forbidden error if one of the job's new DNS names on the network belongs to another project.
func (c *Cluster) checkDNSNamesOn(token api.Token, current, next *api.Job, network string) error {
	// Any name is allowed on the token's own network while no other project uses that network.
	foreignJobs := c.foreignJobsOn(token, network)
	if len(foreignJobs) == 0 && slices.Contains(token.Projects, c.projectByPrefix(token, network, resourceSeparator)) {
		return nil
	}

	for _, name := range dnsNames(next) {
		if resolvesAs(current, network, name) {
			continue
		}
		if conflict := c.nameConflict(token, next, name, network, foreignJobs); conflict != "" {
			return api.Errorf(api.Forbidden,
				"job %s cannot use the name %s on the shared network %s: the name %s; token %s is limited to %s",
				next.Name, name, network, conflict, token.Name, projects(token)).
				WithHint("choose a name that has no dot and that no other project uses, or have an admin run the job")
		}
	}
	return nil
}

// foreignJobsOn returns the jobs on the network that are outside the token's projects.
func (c *Cluster) foreignJobsOn(token api.Token, network string) []*api.Job {
	var foreign []*api.Job
	for _, spec := range c.currentSpecs() {
		if !token.Has(*spec) && slices.Contains(spec.Networks(), network) {
			foreign = append(foreign, spec)
		}
	}
	return foreign
}

// resolvesAs reports whether the job, which may be nil, has the DNS name on the network.
func resolvesAs(job *api.Job, network, name string) bool {
	if job == nil {
		return false
	}
	return slices.Contains(job.Networks(), network) && slices.Contains(dnsNames(job), name)
}

// dnsNames returns the job's aliases and its service name.
func dnsNames(job *api.Job) []string { return append(aliases(job), job.NameInProject()) }

// nameConflict describes who else has a right to a DNS name on a shared network, as a phrase for an error message. It
// returns "" if the job may use the name. foreignJobs are the other projects' jobs on that network.
func (c *Cluster) nameConflict(token api.Token, job *api.Job, name, network string, foreignJobs []*api.Job) string {
	// Only aliases must be unique. Many projects have a service "web" or "app", and a proxy finds them by other names.
	for _, other := range foreignJobs {
		takesName := hasAlias(job, name) && (name == other.Name || slices.Contains(dnsNames(other), name))
		takesAlias := hasAlias(other, name) && answersTo(other, name) && answersTo(job, name) && !c.hadName(name, network)
		if takesName || takesAlias {
			return "belongs to job " + other.Name
		}
	}

	if _, suffix, hasDot := strings.Cut(name, "."); hasDot {
		if slices.Contains(token.Projects, suffix) {
			return ""
		}
		return "may belong to another project's service or to an internet host"
	}

	owner := c.projectByPrefix(token, name, anySeparator)
	if owner != "" && !slices.Contains(token.Projects, owner) {
		return "belongs to project " + owner
	}
	return ""
}

// hasAlias reports whether the name is an alias of the job that differs from its service name.
func hasAlias(job *api.Job, name string) bool {
	return name != job.NameInProject() && slices.Contains(aliases(job), name)
}

// aliases returns the job's DNS names other than its service name, in lower case. A host name with a dot is omitted, because it resolves
// to the job only if nothing else has that name.
func aliases(j *api.Job) (names []string) {
	for _, name := range j.Aliases {
		names = append(names, strings.ToLower(name))
	}
	if j.Hostname != "" && !strings.Contains(j.Hostname, ".") {
		names = append(names, strings.ToLower(j.Hostname))
	}
	return names
}

// checkDomains returns a Forbidden error unless the token may use the names, certificates and options of the job's
// domains. Anything that the token's projects already use is allowed, so that a deploy can keep what an admin has set.
func (c *Cluster) checkDomains(token api.Token, next *api.Job) error {
	if old := c.job(next.Name); old != nil {
		if err := checkExternalGuardsKept(token, old.current(), next); err != nil {
			return err
		}
	}

	withDefaults := next.Spec()
	for _, domain := range withDefaults.Domains {
		if err := c.checkDomainOptions(token, next, domain); err != nil {
			return err
		}
		if err := c.checkDomainName(token, domain.Name); err != nil {
			return err
		}
		if err := c.checkCertificate(token, domain.Cert); err != nil {
			return err
		}
	}
	return nil
}

// checkDomainName returns a Forbidden error unless the token's projects already serve the name, or the token allows it.
func (c *Cluster) checkDomainName(token api.Token, name string) error {
	servesName := func(job *api.Job) bool { return job.HasDomain(name) }
	if c.usedBy(token, servesName) {
		return nil
	}
	return token.MayServe(name)
}

// checkCertificate returns a Forbidden error unless the token's projects own the certificate's secret, or already use
// it as a certificate. The secret is "" for a domain without one.
func (c *Cluster) checkCertificate(token api.Token, secret string) error {
	usesCertificate := func(job *api.Job) bool { return job.HasCertificate(secret) }
	if secret == "" || c.usedBy(token, usesCertificate) {
		return nil
	}
	return c.CheckSecretOwner(token, secret)
}
