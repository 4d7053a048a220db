package rights

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// mayJoin returns a Forbidden error if, in an isolated cluster, next joins a network that the token's projects neither own nor use
// already. Nor may it be the first of them to mark such a network as internal, which takes egress from the jobs of others.
func (c *Cluster) mayJoin(who api.Token, next *api.Job) error {
	if !c.Isolated {
		return nil
	}
	for _, network := range next.Networks() {
		joins := func(j *api.Job) bool { return slices.Contains(j.Networks(), network) }
		marks := func(j *api.Job) bool { return slices.Contains(j.InternalNetworks(), network) }
		switch {
		case c.ownsNetwork(who, network):
		case !c.usedBy(who, joins):
			return api.Errorf(api.Forbidden, "job %s cannot join network %s: token %s is limited to %s",
				next.Name, network, who.Name, projects(who)).
				WithHint("choose a name that begins with %s_, or have an admin run the job once", projectOf(next))
		case marks(next) && !c.usedBy(who, marks):
			return api.Errorf(api.Forbidden, "job %s cannot make network %s internal: token %s is limited to %s",
				next.Name, network, who.Name, projects(who)).
				WithHint("remove the internal option, or have an admin run the job once")
		}
	}
	return nil
}

// ownsNetwork reports whether a network is named after one of the token's projects. The default network of a project is its own even
// before that project exists, so shop cannot wait on shop_eu_default.
func (c *Cluster) ownsNetwork(who api.Token, network string) bool {
	owner, isDefault := strings.CutSuffix(network, "_default")
	if !isDefault {
		owner = c.owner(who, network, "_")
	}
	return slices.Contains(who.Projects, owner)
}
