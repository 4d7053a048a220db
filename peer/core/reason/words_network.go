package reason

// This file has the sentences about domains, their guards, and floating addresses.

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

// How clients may get to a domain that is not meant for them.
const (
	PrivateNameOpen Code = "anybody who asks for %s at the public address of node %s gets it: " +
		"add allow=private to the domain, or allow=all if that is meant"
	GuardBesidePort Code = "%s also publishes port %s, where the guard of %s does not apply: " +
		"remove the port, or bind it to 127.0.0.1, if it leads to the same site"
	GuardOnHost    Code = "%s is in the network of its machine, where the guard of %s does not apply: have it listen on 127.0.0.1 only"
	GuardInherited Code = "%s of %s has the guards of %s, but only while that job has them: " +
		"give it the same options, or allow=all if it is public"
	GuardBypassed Code = "%s leads to %s of %s without the guard of %s: give %s the same options, or allow=all if that is meant"
	GuardUnknown  Code = "node %s runs an earlier release, which cannot guard %s: orch upgrade brings it to this one"
)

// AuthServiceDeaf says why forward-auth lets nobody in.
const AuthServiceDeaf Code = "nobody gets in, since no ready task of %s listens on port %d for forward-auth"

// RedirectLoops says why clients never arrive.
const RedirectLoops Code = "%s redirects for ever, unless a job has the domain %s"

// TryBringBack is the hint for a write that has to wait for an absent node.
const TryBringBack = "start that node; orch node rm %s forgets one that is gone for good"

// LateAuthPort is why the update of a login service has failed.
const LateAuthPort Code = "did not listen on 0.0.0.0:%d within its start timeout, and forward-auth needs that port. " +
	"To use another port, change forward-auth first"

// Why a guard of a domain lets nobody in.
const (
	LockedBySecret   Code = "nobody gets into %s, which needs the output of htpasswd -nB USER in secret %s: %s"
	LockedByAuthPort Code = "%s rejects all requests: its login service %s does not listen on 0.0.0.0:%d"
	LockedByLogin    Code = "nobody gets into %s, since its login service %s is stopped or unknown (in another project, it is NAME.PROJECT)"
)

// The alerts about floating addresses. The first fact is the address.
const (
	AddressUnheld   Code = "none of the nodes that answer holds the floating address %s"
	AddressOff      Code = "the floating address %s is off since the restore: add it again once the former cluster does not use it"
	AddressInUse    Code = "the device with the MAC address %[2]s uses the floating address %[1]s: give it another one, or no node can take it over"
	AddressLost     Code = "the device with the MAC address %[2]s has the floating address %[1]s, and no node does: give that device another one"
	AddressHeldMore Code = "the floating address %s is held by %s, which do not hear each other's ARP"
)

// The commands of these alerts.
const (
	ShowAddresses = "orch address ls"
	RunAddressAdd = "orch address add %s"
)
