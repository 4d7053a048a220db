package rights

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// mayJoin checks the job's networks in an isolated cluster. It returns a Forbidden error if the job joins a network that the token's
// projects neither own nor already use. Newly marking another project's network as internal is forbidden too, because that blocks the
// outbound traffic of other jobs.
func (c *Cluster) mayJoin(token api.Token, next *api.Job) error {
	if !c.Isolated {
		return nil
	}

	for _, network := range next.Networks() {
		joins := func(j *api.Job) bool { return slices.Contains(j.Networks(), network) }
		marksInternal := func(j *api.Job) bool { return slices.Contains(j.InternalNetworks(), network) }
		switch {
		case c.ownsNetwork(token, network):
			// A token may do anything with its own networks.
		case !c.usedBy(token, joins):
			return api.Errorf(api.Forbidden, "job %s cannot join network %s: token %s is limited to %s",
				next.Name, network, token.Name, projects(token)).
				WithHint("choose a name that begins with %s_, or have an admin run the job once", projectOf(next))
		case marksInternal(next) && !c.usedBy(token, marksInternal):
			return api.Errorf(api.Forbidden, "job %s cannot make network %s internal: token %s is limited to %s",
				next.Name, network, token.Name, projects(token)).
				WithHint("remove the internal option, or have an admin run the job once")
		}
	}
	return nil
}

// ownsNetwork reports whether a network is named after one of the token's projects. A default network is reserved for its project even
// before that project exists, so project shop cannot claim shop_eu_default in advance.
func (c *Cluster) ownsNetwork(token api.Token, network string) bool {
	owner, isDefault := strings.CutSuffix(network, "_default")
	if !isDefault {
		owner = c.owner(token, network, "_")
	}
	return slices.Contains(token.Projects, owner)
}
