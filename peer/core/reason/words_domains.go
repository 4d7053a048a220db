package reason

// Why a name has no certificate, or no new one.
const (
	DomainStopped  Code = "no job with this domain runs"
	NotOrderedYet  Code = "no node has ordered a certificate yet"
	OrderUnderWay  Code = "node %s is ordering a certificate"
	OrderFailed    Code = "the last order has failed: %s"
	OrderLimited   Code = "the authority allows no order before %s"
	CertificateEnd Code = "its certificate expires at %s"
	HasExpired     Code = "its certificate has expired at %s"
	OwnUnusable    Code = "the certificate in secret %s cannot be used: %s"
	OwnEnds        Code = "the certificate in secret %s expires at %s: orch secret create %[1]s FILE stores the next one"
	OwnEnded       Code = "the certificate in secret %s has expired at %s: orch secret create %[1]s FILE stores the next one"
)

// What an authority cannot do for a name.
const (
	StagingCertificate Code = "its certificate is from a staging authority, which no browser trusts"
	StagingAuthority   Code = "its next certificate comes from a staging authority, which no browser trusts"
	WeeklyLimit        Code = "Let's Encrypt issues %d new certificates a week below %s, and %d names have or need one this week: " +
		"some may wait for days, unless a wildcard with cert=SECRET serves them"
)

// Why a job does not get the requests for one of its domains.
const (
	RouteShadowed    Code = "%s gets no requests for %s, since the older job %s has that too"
	RouteForeign     Code = "%s gets no requests for it, since the name belongs to the project of %s"
	RouteOtherTLS    Code = "the options cert and http of %s do not count, since those of the older job %s do"
	RouteDeaf        Code = "no ready task of %s listens on port %d: its ports are %v"
	RouteUnready     Code = "%s takes no requests: %s"
	DomainPortOf     Code = "port %d of all nodes is an ingress port of %s"
	DomainPortClosed Code = "port %d cannot be opened on %s: ss -ltnp 'sport = %[1]d' there shows which program has it, " +
		"and ORCH_NO_DOMAINS=true in /etc/orch/env leaves it to that"
	PortOfDomains Code = "port %d of all nodes serves the domains of %s"
)

// LateDomainPort says why a task of a new version has failed.
const LateDomainPort Code = "did not listen on port %d within its start timeout: if it serves %s on another port, name that in the domain"

// Alerts about domains.
const (
	TaskDeafToDomain  Code = "%s runs, but does not listen on port %d, to which the domain %s leads"
	DomainUncertified Code = "domain %s has no valid certificate: %s"
	DomainStaging     Code = "domain %s is not for visitors: %s"
	DomainExpiring    Code = "the certificate of domain %s is not renewed in time: %s"
)

// Hints and commands about domains.
const (
	TryOtherDomain    = "a name belongs to one project: choose another one, or take it from %s first"
	TryWholeName      = "a name belongs to one project: run the job in that project, or first give a job of yours %s without a path"
	TryFreePort       = "give %s a domain in place of that port, or stop it first: orch stop %[1]s"
	TryDomainInstead  = "give the job a domain too, or choose another port"
	TryUpgrade        = "orch upgrade brings all machines to this release; orch node rm %s forgets one that is gone for good"
	TryDomains        = "orch domain ls lists the domains"
	TryForceAuthority = "try that authority in a cluster without live sites; to replace them all the same, add --force"
	RunLeaveStaging   = "orch domain config --authority letsencrypt"
	RunDomains        = "orch domain ls --no-trunc"
)
