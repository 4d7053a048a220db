package reason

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
