package rights

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// checkNetworks returns a Forbidden error unless the token may use the job's networks. Only an isolated cluster restricts them.
func (c *Cluster) checkNetworks(token api.Token, next *api.Job) error {
	if !c.Isolated {
		return nil
	}

	for _, network := range next.Networks() {
		if c.ownsNetwork(token, network) {
			continue
		}
		if err := c.checkForeignNetwork(token, next, network); err != nil {
			return err
		}
	}
	return nil
}

// checkForeignNetwork returns a Forbidden error unless the job may join another project's network. It may if one of the
// token's jobs is already on that network. The same rule applies to marking the network as internal, and to its address for ports.
func (c *Cluster) checkForeignNetwork(token api.Token, next *api.Job, network string) error {
	joins := func(job *api.Job) bool { return slices.Contains(job.Networks(), network) }
	if !c.usedBy(token, joins) {
		return api.Errorf(api.Forbidden, "job %s cannot join network %s: token %s is limited to %s",
			next.Name, network, token.Name, projects(token)).
			WithHint("choose a name that begins with %s_, or have an admin run the job once", projectOf(next))
	}

	// Marking the network as internal blocks the outbound traffic of other jobs.
	marksInternal := func(job *api.Job) bool { return slices.Contains(job.InternalNetworks(), network) }
	if marksInternal(next) && !c.usedBy(token, marksInternal) {
		return api.Errorf(api.Forbidden, "job %s cannot make network %s internal: token %s is limited to %s",
			next.Name, network, token.Name, projects(token)).
			WithHint("remove the internal option, or have an admin run the job once")
	}

	// The address applies to the ports of other projects too.
	hasAddress := func(job *api.Job) bool { return job.HostBinding(network) == next.HostBinding(network) }
	if next.HostBinding(network) != "" && !c.usedBy(token, hasAddress) {
		return api.Errorf(api.Forbidden, "job %s cannot set the address for ports on network %s: token %s is limited to %s",
			next.Name, network, token.Name, projects(token)).
			WithHint("remove the option host_binding_ipv4, or have an admin run the job once")
	}
	return nil
}

// ownsNetwork reports whether a network is named after one of the token's projects. A default network is reserved for its project even
// before that project exists, so project shop cannot claim shop_eu_default in advance.
func (c *Cluster) ownsNetwork(token api.Token, network string) bool {
	owner, isDefault := strings.CutSuffix(network, "_default")
	if !isDefault {
		owner = c.projectByPrefix(token, network, resourceSeparator)
	}
	return slices.Contains(token.Projects, owner)
}
