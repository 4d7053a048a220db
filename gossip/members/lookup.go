package members

// A FailedLookup has what a node knows of its own network after the lookup of a host's address (ARP or NDP) has failed.
type FailedLookup struct {
	OnWorkingLAN    bool // the interface of the lookup has a carrier, and is no tunnel
	HasDefaultRoute bool // on any interface
	RouterAnswers   bool // a default router on the interface of the lookup still answers
}

// ProvesMissing reports whether the host is missing from the subnet. Otherwise this node may have lost the subnet itself: a virtual
// machine or a bridge keeps its carrier then. A node without any default route has no router to ask, so its carrier has to do.
func (l FailedLookup) ProvesMissing() bool {
	return l.OnWorkingLAN && (l.RouterAnswers || !l.HasDefaultRoute)
}
